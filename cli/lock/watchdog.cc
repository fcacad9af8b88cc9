#include "cli/lock/watchdog.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <thread>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/lock/descendants.h"
#include "console/command_error.h"
#include "io/real_clock.h"
#include "io/thread.h"
#include "supervisor/child.h"

namespace chainring::cli {
namespace {

constexpr int kCannotRun = 126, kNoSuchProgram = 127;  // exit statuses, as in a shell
constexpr int kReapsPerRoundMax = 1000;                // a loop of forks must not keep the watchdog from its clock
constexpr int64_t kWatchdogStopNanosMax = 40'000'000;

// Its main thread never waits for the network or for a reader of its output while the command runs.
class Watchdog {
 public:
  Watchdog(const Job& job, JobState& state, io::Fd wrapper) : job_(job), state_(state), wrapper_(std::move(wrapper)) {}

  [[noreturn]] void run(const sigset_t& mask) {
    prepare();
    start_command(mask);
    while (reap()) {
      enforce(io::read_mono());
      if (needs_stand_in() && !stand_in_.joinable()) stand_in_ = io::start_thread([this] { renew_for_wrapper(); });
      wait();
    }
    ::_exit(status_);
  }

 private:
  [[noreturn]] void fail_to_run() const {
    const int error = errno;
    console::print_error("lock run", concat("cannot run ", printable(job_.command[0]), ": ", std::strerror(error)));
    ::_exit(error == ENOENT ? kNoSuchProgram : kCannotRun);
  }

  void prepare() {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, nullptr);
    signals_ = io::Fd(::signalfd(-1, &all, SFD_NONBLOCK | SFD_CLOEXEC));
    sigevent event{};
    event.sigev_notify = SIGEV_SIGNAL;
    event.sigev_signo = SIGCONT;
    if (!signals_.is_open() || ::timer_create(CLOCK_MONOTONIC, &event, &wake_up_) != 0) fail_to_run();
    if (!adopt_orphans().ok()) fail_to_run();
    ::prctl(PR_SET_NAME, "lock-watchdog");
  }

  // SIGSTOP cannot be blocked, but the SIGCONT of a timer undoes it.
  void arm_wake_up() const {
    const itimerspec once{{}, {0, kWatchdogStopNanosMax}};
    ::timer_settime(wake_up_, 0, &once, nullptr);
  }

  // The command inherits the wrapper's process group. It waits at a gate until the watchdog has left that group, so
  // that no signal for the group can leave it unwatched.
  void start_command(const sigset_t& mask) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) fail_to_run();
    const io::Fd gate(ends[0]);
    io::Fd holds_gate(ends[1]);
    const pid_t watchdog = ::getpid();
    command_ = ::fork();
    if (command_ < 0) fail_to_run();
    if (command_ > 0) {
      ::setsid();
      arm_wake_up();
      return;
    }
    holds_gate.reset();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // in case the watchdog is killed together with the wrapper
    if (char none = 0; ::read(gate.number(), &none, 1) != 0 || ::getppid() != watchdog) ::_exit(kCannotRun);
    exec_command(mask);
  }

  [[noreturn]] void exec_command(const sigset_t& mask) {
    if (state_.due_step(io::read_mono()) >= RunStep::terminate) {
      state_.cause = JobEnd::Cause::not_renewed;
      ::_exit(kCannotRun);
    }
    std::signal(SIGPIPE, SIG_DFL);
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    const std::vector<char*> arguments = supervisor::exec_list(job_.command);
    ::execvp(arguments[0], arguments.data());
    fail_to_run();
  }

  // Returns whether any process of the job is left.
  bool reap() {
    for (int i = 0; i < kReapsPerRoundMax; ++i) {
      int status = 0;
      const pid_t child = ::waitpid(-1, &status, WNOHANG | __WALL);
      if (child <= 0) return child == 0;
      if (child != command_) continue;
      command_ = 0;
      status_ = WIFSIGNALED(status) ? kSignalStatusBase + WTERMSIG(status) : WEXITSTATUS(status);
      leftovers_until_ = io::read_mono() + job_.grace;
    }
    return true;
  }

  void enforce(Micros now) {
    const Lease lease = state_.lease();
    const RunStep step = lease.step(now);
    if (state_.is_lock_gone) {  // another owner may hold it already
      state_.cause = JobEnd::Cause::lock_gone;
      kill_at_ = now;
    } else if (step >= RunStep::terminate || !wrapper_.is_open()) {
      state_.cause = JobEnd::Cause::not_renewed;
      if (step != RunStep::kill) terminate(now);
      kill_at_ = std::min(kill_at_, lease.kill_at());
    } else if (command_ == 0 && now < forwarded_until_) {  // the user wants the whole job to end
      terminate(now);
    } else if (now >= leftovers_until_ && kill_at_ == kNever) {
      state_.cause = JobEnd::Cause::leftovers_terminated;
      terminate(now);
    }
    if (now >= kill_at_) signal_job(SIGKILL);
  }

  // SIGTERM is not repeated, because a second one would hit the processes that clean up after the first.
  void terminate(Micros now) {
    if (kill_at_ != kNever) return;
    kill_at_ = now + job_.grace;
    if (forwarded_ != SIGTERM || now >= forwarded_until_) signal_job(SIGTERM);
  }

  void signal_job(int number, pid_t spared_group = -1) {
    state_.out_of_reach = signal_trees(children_of(::getpid()), number, spared_group);
  }

  void wait() {
    arm_wake_up();
    pollfd events[] = {{wrapper_.number(), POLLIN, 0}, {signals_.number(), POLLIN, 0}};
    const bool is_killing = io::read_mono() >= kill_at_ && state_.out_of_reach == 0;
    ::poll(events, std::size(events), is_killing ? 1 : kJobCheckMillis);
    signalfd_siginfo discarded{};  // a signal only ends the wait
    if (events[1].revents != 0) std::ignore = ::read(signals_.number(), &discarded, sizeof discarded);
    if (events[0].revents == 0) return;
    if (ForwardedSignal signal{}; ::recv(wrapper_.number(), &signal, sizeof signal, 0) == sizeof signal) {
      forwarded_ = signal.number;
      forwarded_until_ = io::read_mono() + job_.grace;
      signal_job(signal.number, signal.spared_group);
    } else {
      wrapper_.reset();
      state_.is_suspended = false;
    }
  }

  // A suspended job keeps its lock. So does a job that cannot be killed, whatever happens to the wrapper.
  [[nodiscard]] bool needs_stand_in() const { return state_.is_suspended || state_.out_of_reach != 0; }

  [[noreturn]] void renew_for_wrapper() {
    for (;; ::poll(nullptr, 0, kJobCheckMillis)) {
      if (needs_stand_in()) state_.keep_lock(job_.renew_in_watchdog);
    }
  }

  const Job& job_;
  JobState& state_;
  io::Fd wrapper_;  // closed once the wrapper is dead
  io::Fd signals_;
  timer_t wake_up_{};
  std::thread stand_in_;  // runs until the process exits
  pid_t command_ = 0;     // 0 once it has exited
  int status_ = 0;
  int forwarded_ = 0;           // the last signal from the wrapper
  Micros forwarded_until_ = 0;  // until then, an exit of the command counts as the result of that signal
  Micros leftovers_until_ = kNever;
  Micros kill_at_ = kNever;
};

}  // namespace

void JobState::keep_lock(const Job::Renew& renew) {
  if (const Micros now = io::read_mono(); !is_lock_gone && now >= retry_at && due_step(now) != RunStep::go_on) {
    const Result<std::optional<Lease>> answer = renew(lease());
    if (!answer) {
      retry_at = io::read_mono() + Lease::kRetryPause;
    } else if (const auto& next = *answer) {
      // The other process may have stored a later lease meanwhile.
      for (Micros old = lease_start; old < next->start() && !lease_start.compare_exchange_weak(old, next->start());) {
      }
    } else {
      is_lock_gone = true;
    }
  }
  if (const pid_t process = out_of_reach; process != 0 && !has_reported.exchange(true)) {
    console::print_error("lock run",
                         concat("no permission to signal process ", process,
                                " of the command; waiting for it to exit, and renewing the lock if possible"));
  }
}

void be_watchdog(const Job& job, JobState& state, io::Fd wrapper, const sigset_t& mask) {
  Watchdog(job, state, std::move(wrapper)).run(mask);
}

}  // namespace chainring::cli
