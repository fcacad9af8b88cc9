// However a run ends the program, the program prints which run it was.
#include "tests/support/abort_line.h"

#include <sys/wait.h>

#include <cstdlib>
#include <functional>

#include <catch2/catch.hpp>

using namespace chainring;

namespace {

constexpr std::string_view kLine = "SEED=4711\n";

struct Ended {
  std::string said;
  int status = 0;
};

Ended end_by(const std::function<void()>& way) {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  const pid_t child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    dup2(ends[1], STDOUT_FILENO);
    for (const int signal : {SIGILL, SIGSEGV}) std::signal(signal, SIG_DFL);  // removes the test framework's handlers
    testing::set_abort_line(std::string(kLine));
    way();
    _exit(0);
  }
  close(ends[1]);
  Ended ended;
  char bytes[256];
  for (ssize_t got = 0; (got = read(ends[0], bytes, sizeof bytes)) > 0;) {
    ended.said.append(bytes, static_cast<size_t>(got));
  }
  close(ends[0]);
  waitpid(child, &ended.status, 0);
  return ended;
}

int use_stack(int depth) {
  volatile char frame[4096];
  frame[0] = static_cast<char>(depth);
  const int below = depth == 0 ? 0 : use_stack(depth - 1);
  return below + frame[0];  // a read after the call: the compiler cannot turn the recursion into a loop
}

}  // namespace

TEST_CASE("set_abort_line: a run that aborts, crashes or does not end is named") {
  const auto spin = [] {
    testing::set_abort_line(std::string(kLine), 10 * kMicrosPerMilli);
    for (volatile bool goes_on = true; goes_on;) {
    }
  };
  const std::pair<std::function<void()>, std::string> ways[] = {
      {[] { std::abort(); }, ""},
      {[] { __builtin_trap(); }, ""},
      {[] { static_cast<void>(use_stack(1'000'000)); }, ""},
      {spin, "the run has taken too much processor time\n"},
  };
  for (const auto& [way, reason] : ways) {
    const Ended ended = end_by(way);
    CHECK(ended.said == reason + std::string(kLine));
    CHECK(ended.status != 0);
  }
}

TEST_CASE("set_abort_line: says nothing of a run that ends well") {
  const Ended ended = end_by([] {});
  CHECK(ended.said.empty());
  CHECK(ended.status == 0);
}
