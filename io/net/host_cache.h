// Remembers the addresses of host names, and decides when a name must be looked up.
//
// A look-up may take seconds when a name server does not answer. So a name keeps its last known address: it is used at
// once, and a new look-up runs beside it when the address is older than kFreshFor. If the host has moved, the
// connection to the old address fails, and the next attempt has the new one. The last address also survives a failed
// look-up.
//
// Pure: time is passed in. Thread-safety: none; one owner.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "io/net/socket.h"

namespace chainring::io {

class HostCache {
 public:
  // It is short because a name can still have its old address at the first look-up, as after a pod was replaced. Only a
  // new connection causes a look-up, so a healthy cluster makes none.
  static constexpr Micros kFreshFor = kMicrosPerSecond;
  static constexpr size_t kHostsMax = 256;  // beyond it the host is forgotten that was asked for least recently

  struct Found {
    std::optional<SocketAddress> address;  // its port is 0
    bool look_up = false;                  // the caller must start a look-up; only one runs for each host
  };
  [[nodiscard]] Found find(const std::string& host, Micros now);

  // The end of a look-up. True when its outcome differs from the one before: the operator should be told of a name that
  // cannot be found, and when that is over, but not of each attempt.
  [[nodiscard]] bool on_answer(const std::string& host, const Result<SocketAddress>& answer, Micros now);

 private:
  struct Host {
    std::optional<SocketAddress> address;
    Micros fresh_until = 0;
    Micros asked_at = 0;
    bool looking_up = false;
    bool failed = false;  // the last look-up
  };
  void make_room();

  std::map<std::string, Host> hosts_;
};

}  // namespace chainring::io
