// Turns Ctrl-C into a return value instead of the end of the process.
// Thread-safety: none; at most one in a process, created before other threads.
#pragma once

#include <csignal>

#include "base/time.h"

namespace chainring::console {

class Interrupts {
 public:
  // From now on SIGINT, SIGTERM and SIGHUP are blocked, and wait() notices them.
  Interrupts();
  // Waits for this long. Returns false as soon as one of the signals has arrived, and on every later call.
  [[nodiscard]] bool wait(Micros how_long);

 private:
  sigset_t stops_;
  bool interrupted_ = false;
};

}  // namespace chainring::console
