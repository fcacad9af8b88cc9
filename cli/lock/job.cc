#include "cli/lock/job.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/text.h"
#include "cli/lock/descendants.h"
#include "cli/lock/watchdog.h"
#include "io/real_clock.h"
#include "supervisor/child.h"

namespace chainring::cli {
namespace {

// Without a watchdog, the wrapper kills for this long before it risks blocking in a renewal.
constexpr Micros kKillBeforeRenewal = 100 * kMicrosPerMilli;

Status cannot_start_job() {
  return {ErrorCode::resource_exhausted, concat("cannot start a process: ", std::strerror(errno))};
}

// Leaves out the signals that this process ignores, as it does SIGHUP under nohup.
sigset_t heeded_signals(std::initializer_list<int> numbers) {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : numbers) {
    struct sigaction action = {};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_IGN) sigaddset(&set, number);
  }
  return set;
}

class JobWrapper {
 public:
  JobWrapper(const Job& job, JobState& state) : job_(job), state_(state) {}

  Result<JobEnd> run() {
    if (Status started = start_watchdog(); !started.ok()) return started;
    std::optional<supervisor::ChildExit> exit;
    while (!exit) {
      state_.keep_lock(job_.renew);
      pollfd pending{signals_.number(), POLLIN, 0};
      ::poll(&pending, 1, kJobCheckMillis);
      forward_signals();
      stop_if_asked();
      exit = reap_watchdog();
    }
    forward_signals();  // notices a Ctrl-C that has just ended the command
    if (exit->by_signal) kill_orphans();
    const int status = exit->by_signal ? kSignalStatusBase + SIGKILL : exit->number;
    return JobEnd{state_.cause, status, saw_ctrl_c_ && status == kSignalStatusBase + SIGINT, state_.lease()};
  }

 private:
  Status start_watchdog() {
    sigset_t all, inherited;
    sigemptyset(&all);
    sigorset(&all, &handled_, &stops_);
    sigprocmask(SIG_BLOCK, &all, &inherited);
    signals_ = io::Fd(::signalfd(-1, &all, SFD_CLOEXEC));
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return cannot_start_job();
    io::Fd to_wrapper(ends[0]);
    to_watchdog_ = io::Fd(ends[1]);
    // The kernel sends SIGCONT when the watchdog's end closes, so even a stopped wrapper takes over.
    ::fcntl(to_watchdog_.number(), F_SETOWN, ::getpid());
    ::fcntl(to_watchdog_.number(), F_SETSIG, SIGCONT);
    ::fcntl(to_watchdog_.number(), F_SETFL, O_ASYNC);
    watchdog_ = ::fork();
    if (watchdog_ < 0) return cannot_start_job();
    if (watchdog_ > 0) return {};
    to_watchdog_.reset();
    be_watchdog(job_, state_, std::move(to_wrapper), inherited);
  }

  void forward_signals() {
    const timespec at_once{};
    for (siginfo_t info{}; ::sigtimedwait(&handled_, &info, &at_once) > 0;) {
      if (info.si_signo == SIGCHLD) continue;
      // A key signals the whole process group, but a hangup may reach only the leader of the session.
      const bool is_key = info.si_code == SI_KERNEL && info.si_signo != SIGHUP;
      if (is_key && info.si_signo == SIGINT) saw_ctrl_c_ = true;
      const ForwardedSignal signal{info.si_signo, is_key ? ::getpgrp() : -1};
      ::send(to_watchdog_.number(), &signal, sizeof signal, MSG_DONTWAIT | MSG_NOSIGNAL);
    }
  }

  // A pending stop takes effect when it is unblocked, and that call returns after `fg` or `bg`.
  void stop_if_asked() {
    sigset_t pending{};
    sigpending(&pending);
    sigandset(&pending, &pending, &stops_);
    if (sigisemptyset(&pending) != 0) return;
    state_.is_suspended = true;
    sigprocmask(SIG_UNBLOCK, &stops_, nullptr);
    sigprocmask(SIG_BLOCK, &stops_, nullptr);
    state_.is_suspended = false;
  }

  std::optional<supervisor::ChildExit> reap_watchdog() {
    while (const std::optional<pid_t> child = supervisor::exited_child()) {
      const supervisor::ChildExit exit = supervisor::await_child(*child);
      if (*child == watchdog_) return exit;
      std::erase(unrelated_, *child);
    }
    return std::nullopt;
  }

  // There is no grace period, because nothing would end the job if this process were frozen during it.
  void kill_orphans() {
    if (state_.cause == JobEnd::Cause::finished) state_.cause = JobEnd::Cause::watchdog_killed;
    for (const Micros began = io::read_mono();;) {
      std::vector<pid_t> orphans = children_of(::getpid());
      for (const pid_t child : unrelated_) std::erase(orphans, child);
      if (orphans.empty()) return;
      state_.out_of_reach = signal_trees(orphans, SIGKILL);
      const bool takes_long = io::read_mono() - began >= kKillBeforeRenewal;
      if (takes_long) state_.keep_lock(job_.renew);
      if (std::erase_if(orphans, [](pid_t orphan) { return supervisor::reap_child(orphan).has_value(); }) == 0) {
        ::poll(nullptr, 0, takes_long ? kJobCheckMillis : 1);
      }
    }
  }

  const Job& job_;
  JobState& state_;
  const sigset_t handled_ = heeded_signals({SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGCHLD});
  const sigset_t stops_ = heeded_signals({SIGTSTP, SIGTTIN, SIGTTOU});
  // A shell may have given this process children that are not part of the job, as with `> >(logger)`.
  std::vector<pid_t> unrelated_ = children_of(::getpid());
  io::Fd signals_;  // only ends a wait early, and is never read
  io::Fd to_watchdog_;
  pid_t watchdog_ = 0;
  bool saw_ctrl_c_ = false;
};

}  // namespace

Result<JobEnd> run_job(const Job& job) {
  if (Status adopts = adopt_orphans(); !adopts.ok()) return adopts;
  std::signal(SIGCHLD, SIG_DFL);  // an inherited SIG_IGN would discard the exit status
  void* const shared = ::mmap(nullptr, sizeof(JobState), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return cannot_start_job();
  Result<JobEnd> end = JobWrapper(job, *std::construct_at(static_cast<JobState*>(shared), job.lease)).run();
  ::munmap(shared, sizeof(JobState));
  return end;
}

}  // namespace chainring::cli
