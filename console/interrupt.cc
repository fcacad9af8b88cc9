#include "console/interrupt.h"

namespace chainring::console {

Interrupts::Interrupts() {
  sigemptyset(&stops_);
  sigaddset(&stops_, SIGINT);
  sigaddset(&stops_, SIGTERM);
  // A process that was started by nohup has to outlive its terminal.
  struct sigaction on_hangup{};
  if (::sigaction(SIGHUP, nullptr, &on_hangup) == 0 && on_hangup.sa_handler != SIG_IGN) sigaddset(&stops_, SIGHUP);
  sigprocmask(SIG_BLOCK, &stops_, nullptr);
}

bool Interrupts::wait(Micros how_long) {
  const timespec limit{how_long / kMicrosPerSecond, how_long % kMicrosPerSecond * 1000};
  if (!interrupted_) interrupted_ = ::sigtimedwait(&stops_, nullptr, &limit) > 0;
  return !interrupted_;
}

}  // namespace chainring::console
