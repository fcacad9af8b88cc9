#include "cli/lock/job.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/command_error.h"
#include "cli/host/child.h"
#include "io/real_clock.h"

namespace chainring::cli {
namespace {

constexpr int kCannotRun = 126, kNoSuchProgram = 127, kSignalBase = 128;  // exit statuses, as in a shell
constexpr int kDeadlinePassed = 1;                                        // exit status of the watchdog
// The waits of the system do not count a suspend, so the clock is read this often.
constexpr Micros kClockCheckEvery = 20 * kMicrosPerMilli;

struct KillOrder {
  int64_t group = 0;  // 0: the command has not started
  Micros deadline = kNever;
};

timespec slice_until(Micros until) {
  return {0, std::clamp<Micros>(until - io::read_mono(), 0, kClockCheckEvery) * 1000};
}

bool send_order(const io::Fd& to_watchdog, const KillOrder& order) {
  return ::send(to_watchdog.number(), &order, sizeof order, MSG_DONTWAIT | MSG_NOSIGNAL) == sizeof order;
}

// Kills the group when the latest deadline passes, or when the other end of `orders` is closed.
[[noreturn]] void be_watchdog(const io::Fd& orders) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  ::setpgid(0, 0);  // a SIGKILL or SIGSTOP for the parent's group must not reach the watchdog
  ::prctl(PR_SET_NAME, "lock-watchdog");
  KillOrder order;
  bool is_late = false;
  for (bool is_open = true; is_open && !is_late;) {
    pollfd readable{orders.number(), POLLIN, 0};
    const timespec slice = slice_until(order.deadline);
    if (::ppoll(&readable, 1, &slice, nullptr) > 0) {
      is_open = ::recv(orders.number(), &order, sizeof order, 0) == sizeof order;
    } else {
      is_late = io::read_mono() >= order.deadline;
    }
  }
  if (order.group != 0) ::kill(-static_cast<pid_t>(order.group), SIGKILL);
  ::_exit(is_late ? kDeadlinePassed : 0);
}

// The child names its group to the watchdog itself, so the command never runs unwatched.
[[noreturn]] void be_command(const std::vector<std::string>& command, const io::Fd& to_watchdog, Micros deadline,
                             const sigset_t& mask) {
  ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // in case the watchdog is killed together with the parent
  if (!send_order(to_watchdog, {::getpid(), deadline})) ::_exit(kCannotRun);
  if (io::read_mono() >= deadline) ::raise(SIGKILL);
  std::signal(SIGPIPE, SIG_DFL);
  sigprocmask(SIG_SETMASK, &mask, nullptr);
  const std::vector<char*> arguments = exec_list(command);
  ::execvp(arguments[0], arguments.data());
  const int error = errno;
  print_error("lock run", concat("cannot run ", printable(command[0]), ": ", std::strerror(error)));
  ::_exit(error == ENOENT ? kNoSuchProgram : kCannotRun);
}

Status cannot_start_job() {
  return {ErrorCode::resource_exhausted, concat("cannot start a process: ", std::strerror(errno))};
}

}  // namespace

Result<Job> Job::start(const std::vector<std::string>& command, Micros deadline) {
  Job job;
  std::signal(SIGCHLD, SIG_DFL);  // an inherited SIG_IGN would discard the exit status
  sigemptyset(&job.signals_);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGCHLD, SIGTSTP, SIGTTOU}) {
    sigaddset(&job.signals_, number);
  }
  sigset_t inherited;
  sigprocmask(SIG_BLOCK, &job.signals_, &inherited);

  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return cannot_start_job();
  io::Fd orders(ends[0]);
  job.to_watchdog_ = io::Fd(ends[1]);
  job.watchdog_ = ::fork();
  if (job.watchdog_ < 0) return cannot_start_job();
  if (job.watchdog_ == 0) {
    job.to_watchdog_.reset();
    be_watchdog(orders);
  }
  orders.reset();
  ::setpgid(job.watchdog_, job.watchdog_);  // both sides do this, because either may run first

  job.command_ = ::fork();
  if (job.command_ < 0) return cannot_start_job();
  if (job.command_ == 0) be_command(command, job.to_watchdog_, deadline, inherited);
  ::setpgid(job.command_, job.command_);
  return job;
}

// If the order is lost, the watchdog keeps the earlier deadline, which is safe.
void Job::set_deadline(Micros deadline) { send_order(to_watchdog_, {command_, deadline}); }

bool Job::wait(Micros until) {
  const timespec slice = slice_until(until);
  const int number = ::sigtimedwait(&signals_, nullptr, &slice);
  if (number == SIGCHLD) {
    continue_if_stopped();
  } else if (number > 0 && number != SIGTSTP && number != SIGTTOU) {
    ::kill(-command_, number);
    ::kill(-command_, SIGCONT);  // a stopped command would not see the signal
  }
  return has_ended();
}

// The command stays a zombie until finish(), so no other group can get its id.
bool Job::has_ended() const {
  siginfo_t info{};
  return ::waitid(P_PID, static_cast<id_t>(command_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

// The terminal stops a group in the background that uses it. The command then gets the terminal, if this process has
// it. Ctrl-Z is undone, because the shell would not notice it, and the stopped command would keep the lock.
void Job::continue_if_stopped() {
  siginfo_t info{};
  if (::waitid(P_PID, static_cast<id_t>(command_), &info, WSTOPPED | WNOHANG) != 0 || info.si_pid == 0) return;
  if (info.si_status == SIGTTIN || info.si_status == SIGTTOU) {
    io::Fd terminal(::open("/dev/tty", O_RDWR | O_CLOEXEC));
    if (::tcgetpgrp(terminal.number()) != ::getpgrp() || ::tcsetpgrp(terminal.number(), command_) != 0) return;
    terminal_ = std::move(terminal);
  }
  if (info.si_status != SIGSTOP) ::kill(-command_, SIGCONT);
}

Job::End Job::finish() {
  ::kill(-command_, SIGKILL);
  to_watchdog_.reset();
  const ChildExit watchdog = await_child(watchdog_);
  const ChildExit command = await_child(command_);
  if (terminal_.is_open()) ::tcsetpgrp(terminal_.number(), ::getpgrp());
  const bool was_killed = command.by_signal && command.number == SIGKILL;
  return {command.by_signal ? kSignalBase + command.number : command.number,
          was_killed && !watchdog.by_signal && watchdog.number == kDeadlinePassed};
}

}  // namespace chainring::cli
