// The signal by which `chainring up` asks its children for a graceful shutdown. The kernel sends them the same signal
// when `up` dies. Unlike SIGTERM and SIGINT, it never counts as the second signal that ends a process at once. So it is
// safe to send it any number of times, and beside the signals of an operator or a service manager [one-shutdown].
#pragma once

#include <csignal>

namespace chainring::io {

inline constexpr int kStopSignal = SIGUSR2;
// `up` sends this one to a node with a router inside. Only the router stops, and it then frees all its ports.
inline constexpr int kStopRouterSignal = SIGUSR1;

// For a process that is about to exit. The signal may come again, and must not kill it before its log is written.
inline void block_stop_signal() {
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, kStopSignal);
  sigaddset(&stop, kStopRouterSignal);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);
}

}  // namespace chainring::io
