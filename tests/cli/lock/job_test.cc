#include "cli/lock/job.h"

#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <csignal>

#include "base/text.h"
#include "io/fd.h"
#include "io/real_clock.h"
#include "io/whole_file.h"
#include "supervisor/child.h"
#include "tests/support/fixtures.h"

namespace chainring::cli {
namespace {

// Makes kill() fail in this process and its descendants, as it does for a process of another user.
void forbid_signals() {
  sock_filter steps[] = {{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                         {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SYS_kill},
                         {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM},
                         {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}};
  const sock_fprog filter{std::size(steps), steps};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) != 0)
    ::_exit(1);
}

// Runs a job in a forked wrapper, in a directory of its own. Files there tell the fake lock service what to answer.
class Jobs {
 public:
  using enum JobEnd::Cause;
  static constexpr Millis kHour = 3'600'000;
  // Starts an orphan in a new session, which ignores SIGTERM.
  static constexpr std::string_view kEscape = "(setsid sh -c 'trap \"\" TERM; : >ready; exec sleep 100' &); ";

  ~Jobs() {
    if (wrapper <= 0) return;
    ::kill(-wrapper, SIGKILL);
    static_cast<void>(supervisor::await_child(wrapper));
  }

  // The lease has begun `age` ago. By default its renewal is due, and its end is far away.
  void start(const std::vector<std::string>& command, Millis age = kHour / 2) {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    alive_ = io::Fd(ends[0]);
    const io::Fd inherited(ends[1]);
    wrapper = ::fork();
    REQUIRE(wrapper >= 0);
    if (wrapper == 0) be_wrapper(command, age);
  }

  // Returns once the script has created the file `ready`.
  void start_script(std::string_view script) {
    start({"sh", "-c", concat("echo $PPID >watchdog; ", script)});
    REQUIRE(eventually([&] { return has("ready"); }));
    watchdog = std::stoi(*io::read_file(path("watchdog")));
  }

  [[nodiscard]] bool has(std::string_view file) const { return io::read_file(path(file)).ok(); }
  [[nodiscard]] std::string output() const { return *io::read_file(path("output")); }
  void create(std::string_view file) const { const io::Fd created(::creat(path(file).c_str(), 0600)); }

  // Every process inherits a pipe, which hangs up when the last one has exited.
  [[nodiscard]] bool all_are_dead() const {
    pollfd end{alive_.number(), POLLIN, 0};
    return ::poll(&end, 1, 0) == 1;
  }

  // Returns the status of the job.
  int await(JobEnd::Cause cause) {
    REQUIRE(eventually([&] { return contains(*io::read_file(concat("/proc/", wrapper, "/stat")), ") Z "); }));
    CHECK(all_are_dead());
    CHECK(has(concat("cause", static_cast<int>(cause))));
    return supervisor::await_child(std::exchange(wrapper, 0)).number;
  }

  Micros grace = kHour * kMicrosPerMilli;
  bool may_signal = true;
  pid_t wrapper = 0, watchdog = 0;

 private:
  [[nodiscard]] std::string path(std::string_view file) const { return concat(directory_.path(), '/', file); }

  [[nodiscard]] Job::Renew renewal(const char* trace) const {
    return [this, trace](const Lease&) -> Result<std::optional<Lease>> {
      create(trace);
      if (has("broken")) return std::optional<Lease>();
      return Status(ErrorCode::unavailable, "no answer");
    };
  }

  [[noreturn]] void be_wrapper(const std::vector<std::string>& command, Millis age) const {
    ::setpgid(0, 0);
    if (!may_signal) forbid_signals();
    for (const int number : {SIGTERM, SIGTSTP}) std::signal(number, SIG_DFL);
    if (::chdir(directory_.path().c_str()) != 0) ::_exit(1);
    const io::Fd output(::creat("output", 0600));  // ctest would wait for a survivor that has its pipe
    for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) ::dup2(output.number(), stream);
    const Lease lease(io::read_mono() - age * kMicrosPerMilli, kHour);
    const Result<JobEnd> end = run_job({command, lease, grace, renewal("wrapper-renews"), renewal("watchdog-renews")});
    if (!end) ::_exit(1);
    create(concat("cause", static_cast<int>(end->cause)));
    ::_exit(end->status);
  }

  TempDirectory directory_;
  io::Fd alive_;
};

}  // namespace

TEST_CASE_METHOD(Jobs, "Job: the exit status is that which a shell would report") {
  const auto status_of = [&](const std::vector<std::string>& command) {
    start(command);
    return await(finished);
  };
  CHECK(status_of({"sh", "-c", "exit 3"}) == 3);
  CHECK(status_of({"sh", "-c", "kill -KILL $$"}) == 128 + SIGKILL);
  CHECK(status_of({"/no/such/program"}) == 127);
  CHECK(status_of({"/"}) == 126);
}

TEST_CASE_METHOD(Jobs, "Job: all descendants die when the lock is gone", "[run-kills-first]") {
  start_script(concat(kEscape, "timeout 100 sleep 100"));
  ::kill(watchdog, SIGSTOP);  // it wakes up by itself
  create("broken");
  await(lock_gone);
}

TEST_CASE_METHOD(Jobs, "Job: all descendants die when the wrapper's group is killed", "[run-kills-first]") {
  grace = 0;
  start_script(concat(kEscape, "sleep 100"));
  ::kill(-wrapper, SIGKILL);
  CHECK(eventually([&] { return all_are_dead(); }));
}

TEST_CASE_METHOD(Jobs, "Job: a stopped wrapper takes over from a killed watchdog", "[run-kills-first]") {
  start_script(concat(kEscape, "sleep 100"));
  ::kill(wrapper, SIGSTOP);
  ::kill(watchdog, SIGKILL);
  CHECK(await(watchdog_killed) == 128 + SIGKILL);
}

TEST_CASE_METHOD(Jobs, "Job: a loop of forks does not escape", "[run-kills-first]") {
  start_script("echo ': >ready; setsid sh ./hop &' >hop; sh ./hop; sleep 100");
  create("broken");
  await(lock_gone);
}

TEST_CASE_METHOD(Jobs, "Job: SIGTERM reaches every descendant first", "[run-kills-first]") {
  start_script(
      R"sh(trap : TERM; setsid sh -c 'trap ": >cleaned; exit" TERM; (: >ready; exec sleep 100) & wait'; exit 4)sh");
  SECTION("when the wrapper receives it") {
    ::kill(wrapper, SIGTERM);
    CHECK(await(finished) == 4);
  }
  SECTION("when the wrapper is killed") {
    ::kill(wrapper, SIGKILL);
    CHECK(eventually([&] { return all_are_dead(); }));
  }
  CHECK(has("cleaned"));
}

TEST_CASE_METHOD(Jobs, "Job: leftover processes may finish") {
  start_script("(while kill -0 $$; do :; done; : >ready; until [ -e go ]; do :; done; : >complete) & exit 3");
  create("go");
  CHECK(await(finished) == 3);
  CHECK(has("complete"));
}

TEST_CASE_METHOD(Jobs, "Job: leftover processes are killed after the grace period", "[run-kills-first]") {
  grace = 0;
  start_script(concat(kEscape, "until [ -e ready ]; do :; done"));
  CHECK(await(leftovers_terminated) == 0);
}

TEST_CASE_METHOD(Jobs, "Job: a process that cannot be signalled keeps the lock", "[run-kills-first]") {
  may_signal = false;
  start_script("sleep 100 & : >ready; wait");
  SECTION("when the wrapper is killed") {
    ::kill(wrapper, SIGKILL);
    CHECK(eventually([&] { return has("watchdog-renews"); }));
  }
  SECTION("when the watchdog is killed") { ::kill(watchdog, SIGKILL); }
  CHECK(eventually([&] { return contains(output(), "no permission to signal process"); }));
  CHECK_FALSE(has(concat("cause", static_cast<int>(watchdog_killed))));
}

TEST_CASE_METHOD(Jobs, "Job: a command is not run after its deadline", "[run-kills-first]") {
  start({"touch", "ran"}, kHour);
  await(not_renewed);
  CHECK_FALSE(has("ran"));
}

TEST_CASE_METHOD(Jobs, "Job: the watchdog renews the lock while the job is suspended") {
  start_script(": >ready; exec sleep 100");
  CHECK(eventually([&] { return has("wrapper-renews"); }));
  CHECK_FALSE(has("watchdog-renews"));
  ::kill(-wrapper, SIGTSTP);
  CHECK(eventually([&] { return has("watchdog-renews"); }));
  create("broken");
  await(lock_gone);
}

}  // namespace chainring::cli
