// What an operator took from users, what their clients did meanwhile, and the judgement of both [ok-means-everywhere].
// All times are the world's.
//
// Thread-safety: none; plain values.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace chainring::sim {

// What a revocation takes away. Everything needs the last three.
enum class Right : uint8_t { keys, commands, scripts, channels, admin, on, existence, password };
inline constexpr std::array<std::string_view, 8> kRightNames = {"keys",   "commands", "scripts",   "channels",
                                                                "@admin", "state on", "existence", "password"};

// The rights that something needs.
class RightSet {
 public:
  RightSet(std::initializer_list<Right> rights = {}) {
    for (const Right right : rights) bits_ |= 1U << static_cast<unsigned>(right);
  }
  [[nodiscard]] bool has(Right right) const {
    return right >= Right::on || (bits_ >> static_cast<unsigned>(right) & 1U) != 0;
  }

 private:
  unsigned bits_ = 0;
};

struct RightsHistory {
  struct Revocation {
    std::string user;
    Right right = Right::keys;
    Micros asked = 0;
    Micros acknowledged = kNever;
    Micros given_back = kNever;  // when the next grant was sent
  };
  // A command, or a transaction. Its index is the text that it writes, pushes or publishes.
  struct Call {
    std::string user;
    std::string what;  // for messages
    RightSet needs = {};
    // Its write is in a node's memory at the end of the turn in which it begins. That is not so for a transaction over
    // several slots, which may begin before an OK and take effect after it.
    bool writes_at_once = false;
    // The refusal came from within its script. A new head runs a script again if a fault has rolled it back.
    bool failed_in_script = false;
    Micros called = 0;
    Micros done = kNever;     // when its client got a result
    Micros refused = kNever;  // when its client got NOPERM
    Micros seen = kNever;     // when a node first had its write, or a listener its message
    bool is_kept = false;     // what was seen has not been rolled back
    Micros caused = 0;        // when the call began that pushed the element which this one has popped
    int64_t token = 0;        // of the lock that it was granted
  };
  struct Hearing {
    std::string user;
    size_t publish = 0;  // an index of `calls`
    Micros at = 0;
  };
  // A process has closed a connection that was logged in.
  struct Closing {
    std::string user;
    uint16_t port = 0;
    bool listened = false;
    Micros dialled = 0;
    Micros at = 0;
    bool is_due_to_fault = false;  // a fault of the world explains it
  };
  struct Death {
    uint16_t port = 0;
    Micros at = 0;
  };

  // Returns the first violation, or nothing.
  [[nodiscard]] std::string judge() const;
  // Whether only those lost their connections who had to [clients-follow]. REQUIRES: the network broke no stream.
  [[nodiscard]] std::string judge_closings() const;

  std::vector<Revocation> revocations;
  std::vector<Call> calls;
  std::vector<Hearing> hearings;
  std::vector<Closing> closings;
  std::vector<Death> deaths;
};

}  // namespace chainring::sim
