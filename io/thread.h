// The way in which a process starts a thread beside its event loop.
//
// Thread-safety: safe.
#pragma once

#include <cstdlib>
#include <thread>
#include <utility>

#include "io/blocked_signals.h"

namespace chainring::io {

// The thread takes no signals. Throws std::system_error if the system has no thread left.
template <class Work>
[[nodiscard]] std::thread start_thread(Work work) {
  const BlockedSignals blocked;
  return std::thread([run = std::move(work)]() mutable {
    // With our extent hooks, jemalloc 5.3 deadlocks when it has to set up a thread within free(). A thread that takes
    // its work from a queue may do nothing but free memory, so every thread allocates first.
    void* volatile const first = std::malloc(1);
    std::free(first);
    run();
  });
}

}  // namespace chainring::io
