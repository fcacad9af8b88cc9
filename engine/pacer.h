// Lets a command that runs for long give way to other work (Call::pace). Thread-safety: the implementation's.
#pragma once

#include <cstddef>
#include <functional>

namespace chainring::engine {

// Thrown by Pacer::pace(). Whoever catches it has to end, too: each later pace() throws again.
struct GivenUp {};

class Pacer {
 public:
  virtual ~Pacer() = default;
  // May suspend the caller and return later. Throws GivenUp to end a command that was given up.
  virtual void pace(size_t elements) = 0;
  // The command is about to reserve memory for work that counts as so many elements. A pacer that would give it up
  // during that work throws GivenUp now.
  virtual void expect_elements(size_t /*elements*/) {}
  // The command is about to make a large change, and no undo log is being recorded: this is the time to begin one. So
  // far the command has only dropped keys that had expired. Changes that are large because the arguments are, are not
  // announced.
  virtual void expect_large_change() {}
  // Suspends the caller until the condition holds, if this pacer can wait. Throws like pace().
  virtual void await(const std::function<bool()>& /*condition*/) {}
};

}  // namespace chainring::engine
