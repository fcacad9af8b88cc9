#include "supervisor/supervised_child.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/check.h"
#include "io/stop_signal.h"
#include "server/parent/exit_notices.h"

namespace chainring::supervisor {

Status SupervisedChild::start(ChildCommand command, Micros now) {
  ASSERT(!runs(), "a child has one process at a time");
  if (role_ == kNodeRole) incarnation_ = server::choose_child_incarnation(command.environment);
  const Result<pid_t> pid = start_child(command);
  if (!pid) return pid.status();
  pid_ = *pid;
  has_own_group_ = command.own_group;
  started_at_ = now;
  restart_at_ = kNever;
  return {};
}

std::optional<ChildExit> SupervisedChild::poll() {
  const std::optional<ChildExit> exit = runs() ? reap_child(pid_) : std::nullopt;
  if (exit) note_exit(*exit);
  return exit;
}

void SupervisedChild::kill() {
  if (!runs()) return;
  signal(SIGKILL);
  note_exit(await_child(pid_));
}

// This is the only place where a parent learns that a child has exited. The system has confirmed it by waitpid().
void SupervisedChild::note_exit(const ChildExit& exit) {
  pid_ = 0;
  last_exit_ = exit;
}

void SupervisedChild::signal(int number) const {
  if (!runs()) return;
  const bool to_group = has_own_group_ && (number == SIGKILL || number == SIGCONT);
  ::kill(to_group ? -pid_ : pid_, number);
}

void SupervisedChild::retire() {
  is_retired_ = true;
  restart_at_ = kNever;
  signal(io::kStopSignal);
}

Micros SupervisedChild::schedule_restart(Micros now) {
  const Micros started_at = std::exchange(started_at_, kNever);
  if (started_at != kNever && now - started_at >= policy_.stable_after) restarts_in_a_row_ = 0;
  restart_delay_ = restarts_in_a_row_ == 0 ? policy_.first_delay : std::min(2 * restart_delay_, policy_.longest_delay);
  ++restarts_in_a_row_;
  restart_at_ = now + restart_delay_;
  return restart_delay_;
}

std::optional<ChildExit> SupervisedChild::failure() const {
  if (runs() || !last_exit_) return std::nullopt;
  // The stop signal kills only a process that has just been started.
  const int harmless = last_exit_->by_signal ? io::kStopSignal : 0;
  return last_exit_->number == harmless ? std::nullopt : last_exit_;
}

}  // namespace chainring::supervisor
