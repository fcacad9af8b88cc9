// What routers tell the leader about following, at the source and at the standby (docs/design/standby.md). All of it
// exists from kGrowthVersion on.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>

#include "base/time.h"
#include "protocol/wire/log_messages.h"

namespace chainring::protocol {

// What a router knows of a server that follows it.
struct FollowerReport {
  std::string address;       // its host, and the port at which it listens if it has named one
  bool speaks_cuts = false;  // it is a Chainring, and no Redis
  Cut cut = 0;               // it has all records with lower numbers; 0: it has not loaded the snapshot yet
  uint64_t offset = 0;       // that it has acknowledged
  Millis lag_ms = 0;         // the age of the state that it has, or is loading
  void fields(auto& a) { a(address, speaks_cuts, cut, offset, lag_ms); }
};

// What the follower of a standby has last said of itself.
struct StandbyReport {
  static constexpr size_t kNoteBytesMax = 1024;
  // It reports about once a second. After so long without a report it counts as silent, and routers stop repeating it.
  static constexpr Millis kSilentAfterMs = 10 * kMillisPerSecond;

  std::string state = "connecting";  // see is_standby_state()
  Millis lag_ms = 0;
  std::string note = {};
  Millis age_ms = 0;  // since it has said so
  void fields(auto& a) { a(state, lag_ms, note, age_ms); }
};

[[nodiscard]] constexpr bool is_standby_state(std::string_view state) {
  return state == "connecting" || state == "copying" || state == "following" || state == "applying" || state == "stuck";
}

}  // namespace chainring::protocol
