// The socket on which a running host answers `chainring recover` [survivor-recovers]. client/host_control.h has the
// requests.
//
// Thread-safety: none; one owner. Nothing in it blocks, except the owner's functions.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "client/control_socket.h"

namespace chainring::supervisor {

class HostSocket {
 public:
  class Owner {
   public:
    virtual ~Owner() = default;
    // Returns an error while the host can answer no request.
    [[nodiscard]] virtual Status check_member() const = 0;
    // The others are called only after that has succeeded.
    [[nodiscard]] virtual std::vector<std::string> listed_nodes() const = 0;
    [[nodiscard]] virtual Result<std::string> start_new_group() = 0;
    [[nodiscard]] virtual uint64_t generation() const = 0;  // 0 while its identity is not saved
  };

  // A failure is only logged, because a host serves without the socket, for example on a full disk.
  // REQUIRES: the caller holds the directory.
  void open(const std::string& directory, Log& log);

  [[nodiscard]] std::vector<pollfd> poll_fds() const;
  void turn(Micros now, Owner& owner);

 private:
  std::optional<client::ControlSocket> socket_;
};

}  // namespace chainring::supervisor
