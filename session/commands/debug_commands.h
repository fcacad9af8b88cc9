// DEBUG OBJECT and DEBUG SLEEP, whose replies come later than a Handler could give them. DEBUG offers only what the
// test suites of clients use, and what harms nobody.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>

#include "session/diagnostics/slow_log.h"

namespace chainring::session {

// The request that answers DEBUG OBJECT.
[[nodiscard]] std::array<std::string_view, 4> describe_value(std::string_view key);

// DEBUG SLEEP: only the client that has asked waits.
class Sleepers {
 public:
  Sleepers(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  void add(Client& client, std::string_view seconds);
  void tick(SlowLog& slow_log);
  [[nodiscard]] Micros next_tick() const { return sleeping_.empty() ? kNever : sleeping_.begin()->first; }

 private:
  struct Sleeping {
    Ticket ticket;
    Micros length = 0;
    std::string seconds;  // as the client has said it
  };
  const Environment env_;
  Connections& connections_;
  std::multimap<Micros, Sleeping> sleeping_;  // by their end
};

}  // namespace chainring::session
