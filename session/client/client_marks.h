// The clients whose requests carry a bit in their `db`: protocol::kNoTouchInDb [no-touch], or protocol::kFollowerInDb
// [standby-state]. Most processes have none, so asking costs next to nothing.
//
// Thread-safety: none; owned by the Connections. Memory: an entry for each marked client.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "protocol/wire/messages.h"
#include "session/client/backend.h"

namespace chainring::session {

class ClientMarks {
 public:
  // A write may still be routed again after its connection has closed. It must not lose its fence then.
  static constexpr Micros kFollowerKeptFor = 60 * kMicrosPerSecond;

  [[nodiscard]] uint8_t of(ClientId client) const { return marks_.empty() ? uint8_t{0} : find(client); }
  [[nodiscard]] bool has_no_touch(ClientId client) const { return (of(client) & protocol::kNoTouchInDb) != 0; }
  [[nodiscard]] bool is_follower(ClientId client) const { return (of(client) & protocol::kFollowerInDb) != 0; }
  [[nodiscard]] bool any_follower() const { return followers_ != 0; }

  void set(ClientId client, uint8_t bits, bool on) {
    const uint8_t before = of(client);
    const auto now = static_cast<uint8_t>(on ? before | bits : before & ~bits);
    if ((before & protocol::kFollowerInDb) != 0) --followers_;
    if ((now & protocol::kFollowerInDb) != 0) ++followers_;
    now == 0 ? static_cast<void>(marks_.erase(client)) : static_cast<void>(marks_[client] = now);
  }
  void clear(ClientId client) { set(client, UINT8_MAX, false); }
  void note_departure(ClientId client, Micros now) {
    is_follower(client) ? departed_.push_back({now + kFollowerKeptFor, client}) : clear(client);
  }
  void forget_departed(Micros now) {
    for (; !departed_.empty() && departed_.front().first <= now; departed_.pop_front()) clear(departed_.front().second);
  }

 private:
  [[nodiscard]] [[gnu::noinline]] uint8_t find(ClientId client) const {
    const auto at = marks_.find(client);
    return at == marks_.end() ? uint8_t{0} : at->second;
  }

  std::map<ClientId, uint8_t> marks_;
  std::deque<std::pair<Micros, ClientId>> departed_;  // followers, and until when their marks stay
  size_t followers_ = 0;
};

}  // namespace chainring::session
