#include "cli/lock/job.h"

#include "base/text.h"
#include "cli/host/system.h"
#include "io/real_clock.h"
#include "tests/cli/program.h"

namespace chainring::cli {
namespace {

// Starts jobs, and gives the test process its signal mask back.
class Jobs {
 public:
  Jobs() { sigprocmask(SIG_BLOCK, nullptr, &mask_); }
  ~Jobs() {
    if (child_ != 0 && !child_is_dead()) ::kill(child_, SIGKILL);  // after a failure, ctest would wait for its output
    sigprocmask(SIG_SETMASK, &mask_, nullptr);
  }

  Job start(const std::vector<std::string>& command, Micros deadline = kNever) {
    sigprocmask(SIG_SETMASK, &mask_, nullptr);
    Result<Job> job = Job::start(command, deadline);
    REQUIRE(job.ok());
    return *std::move(job);
  }

  // The shell starts a child in its group, and then runs `rest`.
  Job start_with_child(std::string_view rest) {
    const std::string file = concat(directory_.path(), "/pids");
    Job job = start({"sh", "-c", concat("sleep 600 & echo $! >", file, ".new; mv ", file, ".new ", file, "; ", rest)});
    REQUIRE(eventually([&] { return read_file(file).ok(); }));
    child_ = std::stoi(*read_file(file));
    return job;
  }

  [[nodiscard]] bool child_is_dead() const {
    const Result<std::string> stat = read_file(concat("/proc/", child_, "/stat"));
    return !stat || contains(*stat, ") Z ");
  }

  static Job::End await(Job& job) {
    CHECK(eventually([&] { return job.wait(kNever); }));
    return job.finish();
  }

 private:
  sigset_t mask_{};
  TempDirectory directory_;
  pid_t child_ = 0;
};

}  // namespace

TEST_CASE_METHOD(Jobs, "Job: the exit status is that which a shell would report") {
  const auto status_of = [&](const std::vector<std::string>& command) {
    Job job = start(command);
    const Job::End end = await(job);
    CHECK_FALSE(end.by_deadline);
    return end.status;
  };
  CHECK(status_of({"sh", "-c", "exit 3"}) == 3);
  CHECK(status_of({"sh", "-c", "kill -KILL $$"}) == 128 + SIGKILL);
  CHECK(status_of({"/no/such/program"}) == 127);
  CHECK(status_of({"/"}) == 126);
}

TEST_CASE_METHOD(Jobs, "Job: the group dies at the deadline while its owner does nothing", "[run-kills-first]") {
  Job job = start_with_child("wait");
  CHECK_FALSE(child_is_dead());
  job.set_deadline(io::read_mono());
  CHECK(eventually([&] { return child_is_dead(); }));
  CHECK(await(job).by_deadline);
}

TEST_CASE_METHOD(Jobs, "Job: the group dies when its owner is gone", "[run-kills-first]") {
  static_cast<void>(start_with_child("wait"));  // closes the socket, as the death of the owner does
  CHECK(eventually([&] { return child_is_dead(); }));
}

TEST_CASE_METHOD(Jobs, "Job: what the command leaves behind is killed", "[run-kills-first]") {
  Job job = start_with_child("exit 0");
  CHECK(await(job).status == 0);
  CHECK(eventually([&] { return child_is_dead(); }));
}

TEST_CASE_METHOD(Jobs, "Job: a command is not run after its deadline", "[run-kills-first]") {
  Job job = start({"true"}, io::read_mono());
  CHECK(await(job).status == 128 + SIGKILL);
}

TEST_CASE_METHOD(Jobs, "Job: SIGTERM is forwarded to the command") {
  Job job = start_with_child("wait");
  ::raise(SIGTERM);
  CHECK(await(job).status == 128 + SIGTERM);
}

}  // namespace chainring::cli
