#include "supervisor/signals.h"

#include <sys/signalfd.h>
#include <unistd.h>

#include <csignal>

#include "base/check.h"
#include "io/stop_signal.h"

namespace chainring::supervisor {
namespace {

// A terminal that was closed no longer counts as one.
bool has_terminal() { return ::isatty(STDIN_FILENO) == 1 || ::isatty(STDERR_FILENO) == 1; }

}  // namespace

Signals::Signals(ClosedTerminal closed_terminal) : closed_terminal_(closed_terminal), had_terminal_(has_terminal()) {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGCHLD, SIG_DFL);  // an inherited SIG_IGN would discard the children's exit statuses
  sigset_t set;
  sigemptyset(&set);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGCHLD, io::kStopSignal}) sigaddset(&set, number);
  sigprocmask(SIG_BLOCK, &set, nullptr);
  fd_ = io::Fd(::signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC));
  ASSERT(fd_.is_open(), "Linux has signalfd");
}

void Signals::wait(Micros at_most, std::vector<pollfd> others) {
  others.push_back({fd_.number(), POLLIN, 0});
  ::poll(others.data(), others.size(), static_cast<int>(at_most / kMicrosPerMilli));
  if (read_pending() == 0 || ++interrupts_ > 1) return;
  ::poll(nullptr, 0, static_cast<int>(kEchoWithin / kMicrosPerMilli));
  read_pending();
}

int Signals::read_pending() {
  int interrupts = 0;
  signalfd_siginfo signal{};
  while (::read(fd_.number(), &signal, sizeof signal) == sizeof signal) {
    if (signal.ssi_signo == SIGINT) {
      ++interrupts;
    } else if (signal.ssi_signo == SIGHUP &&
               (closed_terminal_ == ClosedTerminal::is_hangup || had_terminal_ == has_terminal())) {
      hangup_ = true;
    } else if (signal.ssi_signo != SIGCHLD) {
      terminated_ = true;
      if (signal.ssi_signo == SIGTERM) ++terminations_;
    }
  }
  return interrupts;
}

}  // namespace chainring::supervisor
