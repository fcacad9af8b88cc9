// Finds out whether a node or a router is overloaded.
//
// **[overload-named]** A process is overloaded when, for kLastsMin, its event loop is at least kBusyPercentMin busy or
// clients wait for buffer space. It says so in its heartbeats, and the status shows a warning. A node logs its busiest
// slot, and sends Overloaded to the routers. A router then logs the client whose long commands have taken most time
// there, or whose long command is still running. Without long commands, it logs the client with the most in flight.
// Each line appears at most once a minute, and has no key or value.
//
// Thread-safety: none; one owner. The Clients are not owned and outlive it.
#pragma once

#include <string>

#include "session/clients.h"

namespace chainring::session {

class OverloadWatch {
 public:
  static constexpr uint32_t kBusyPercentMin = 80;
  static constexpr Micros kLastsMin = 3 * kMicrosPerSecond;
  static constexpr Micros kLogEvery = 60 * kMicrosPerSecond;  // for each overloaded process

  explicit OverloadWatch(const Clients& clients) : clients_(clients) {}

  // Call it at the beginning of each turn. Returns true about once a second, when it has renewed state().
  [[nodiscard]] bool begin_turn(const Now& now) {
    worked_ += now.worked;
    if (now.mono < sample_at_) [[likely]]
      return false;
    sample(now.mono);
    return true;
  }
  [[nodiscard]] const protocol::Overload& state() const { return state_; }

  // Whether the process is overloaded, and has not logged that for kLogEvery.
  [[nodiscard]] bool is_log_due() const { return state_.seconds > 0 && sample_at_ >= log_at_; }
  // `cause` names the slot and the client. It may be empty.
  void log(std::string_view cause);
  // Of the clients that were active in the last second, the one with most replies per second since it has connected.
  // Returns 0 if there is none. It looks at all clients.
  [[nodiscard]] ClientId most_active_client() const;

 private:
  void sample(Micros now);

  const Clients& clients_;
  Micros sample_at_ = 0;
  Micros worked_ = 0;  // since the last sample
  Micros cpu_ = 0;     // at the last sample
  Micros strained_for_ = 0;
  Micros log_at_ = 0;
  protocol::Overload state_;
};

}  // namespace chainring::session
