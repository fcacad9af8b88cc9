// The signals that a parent process receives. They are blocked and read in wait(), so they
// interrupt no other code.
//
// **[one-shutdown]** Ctrl-C (SIGINT), SIGTERM, io::kStopSignal and the death of the parent start exactly one graceful
// shutdown. Only a second Ctrl-C cuts that of `up` short, because terminals, service managers and `timeout` repeat the
// other signals on their own. A parent stops its children with io::kStopSignal (SIGUSR2), and the kernel sends them the
// same signal when the parent dies. It never counts as a second signal, so it interrupts no save. The children inherit
// a lock on the file .children.lock, and a new parent waits for it because they may still be saving.
//
// Thread-safety: none. A program has at most one Signals, on its only thread.
#pragma once

#include <poll.h>

#include <utility>
#include <vector>

#include "base/time.h"
#include "io/fd.h"

namespace chainring::supervisor {

class Signals {
 public:
  // A wrapper such as sudo may forward the Ctrl-C that the terminal has already sent to the whole process group. So
  // SIGINTs within this time of the first one count as one.
  static constexpr Micros kEchoWithin = 100 * kMicrosPerMilli;

  // What the SIGHUP of a closed terminal means.
  enum class ClosedTerminal { asks_to_stop, is_hangup };

  // Also ignores SIGPIPE: the cluster does not depend on whoever reads the output.
  explicit Signals(ClosedTerminal closed_terminal);

  // Waits until a signal arrives (also for the exit of a child) or one of `others` is ready, but no longer than
  // `at_most`. After the first Ctrl-C it waits for kEchoWithin in addition.
  void wait(Micros at_most, std::vector<pollfd> others = {});

  [[nodiscard]] bool stop_asked() const { return interrupts_ > 0 || terminated_; }
  [[nodiscard]] bool interrupted() const { return interrupts_ > 0; }  // by Ctrl-C
  [[nodiscard]] bool forced() const { return interrupts_ > 1; }
  // Whether two of SIGINT and SIGTERM have arrived, which end a node or a router at once.
  [[nodiscard]] bool repeated() const { return interrupts_ + terminations_ > 1; }
  // Whether one Ctrl-C and nothing else has asked for the shutdown, so that an operator is there to read a refusal.
  [[nodiscard]] bool only_interrupted() const { return interrupts_ == 1 && !terminated_; }
  void forget_interrupts() { interrupts_ = 0; }

  // Whether SIGHUP has arrived since the last call, other than one that asks to stop.
  [[nodiscard]] bool take_hangup() { return std::exchange(hangup_, false); }

 private:
  // Returns the number of SIGINTs among the pending signals.
  int read_pending();

  const ClosedTerminal closed_terminal_;
  const bool had_terminal_;  // at the start
  io::Fd fd_;
  int interrupts_ = 0;
  int terminations_ = 0;     // SIGTERMs
  bool terminated_ = false;  // by anything but Ctrl-C
  bool hangup_ = false;
};

}  // namespace chainring::supervisor
