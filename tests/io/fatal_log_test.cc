#include "io/fatal_log.h"

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <stdexcept>

#include "base/check.h"
#include "io/fd.h"
#include "io/logger.h"
#include "tests/io/support.h"

namespace chainring::io {
namespace {

std::string written_fatal_line(LogFormat format, std::string_view text, bool has_priority = false) {
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  const Fd reading(ends[0]), writing(ends[1]);
  FatalLine("n1", format).text(text).write_to(writing.number(), has_priority);
  std::array<char, 4096> bytes{};
  const ssize_t size = ::read(reading.number(), bytes.data(), bytes.size());
  REQUIRE(size > 0);
  return {bytes.data(), static_cast<size_t>(size)};
}

// What a process with a JSON log writes when `bug` aborts it.
std::string output_of_bug(void (*bug)()) {
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  const Fd reading(ends[0]);
  Fd writing(ends[1]);
  const pid_t child = ::fork();
  if (child == 0) {
    ::dup2(writing.number(), STDERR_FILENO);
    std::signal(SIGABRT, [](int) { ::_exit(0); });
    log_bugs_as("n1", LogFormat::json);
    bug();
    ::_exit(1);
  }
  writing.reset();
  int status = -1;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(status == 0);
  std::array<char, 4096> bytes{};
  const ssize_t size = ::read(reading.number(), bytes.data(), bytes.size());
  REQUIRE(size > 0);
  return {bytes.data(), static_cast<size_t>(size)};
}

}  // namespace

TEST_CASE("log_bugs_as: a failed assertion and an uncaught exception are lines of JSON") {
  CHECK_THAT(output_of_bug([] { ASSERT(::getpid() == 0, "a reason"); }),
             Catch::Matches(R"(\{"time":".*","name":"n1","message":".*: ASSERT failed: .*: a reason"\}\n)"));
  const auto leave_uncaught = [] {
    try {
      throw std::runtime_error("a reason");
    } catch (const std::runtime_error&) {
      std::terminate();
    }
  };
  CHECK_THAT(output_of_bug(leave_uncaught), Catch::Matches(R"(\{"time":".* after an exception: a reason"\}\n)"));
}

TEST_CASE("FatalLine: it has the form of the log, and begins with its priority for the journal") {
  CHECK_THAT(written_fatal_line(LogFormat::text, "a \"b\""),
             Catch::Matches(R"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}\+00:00 error n1: a "b"\n)"));
  const std::string json = written_fatal_line(LogFormat::json, "a \"b\"\\\n\xff", true);
  CHECK(json.starts_with(R"(<3>{"time":")"));
  CHECK(json.ends_with(R"(+00:00","level":"error","name":"n1","message":"a \"b\"\\??"})"
                       "\n"));
}

TEST_CASE("FatalLine: a line that is cut off stays JSON") {
  for (const std::string_view before : {"", "x"}) {
    const std::string line = written_fatal_line(LogFormat::json, std::string(before) + std::string(2000, '"'));
    CHECK(line.ends_with("\\\"\\\"\"}\n"));
  }
}

TEST_CASE("log_line: a user's text cannot leave its JSON string") {
  const std::string line = log_line(LogFormat::json, LogLevel::warning, "n\"1", "\",\"x\":\"\n\xff \xc3\xa9 %v {}");
  CHECK(line.starts_with(R"({"time":")"));
  CHECK(line.ends_with(R"(","level":"warning","name":"n\"1","message":"\",\"x\":\"\\n\\xff )"
                       "\xc3\xa9 %v {}\"}\n"));
}

}  // namespace chainring::io
