#include "tests/support/fixtures.h"

#include <poll.h>

#include <cstdlib>
#include <filesystem>

#include "io/real_clock.h"
#include "io/whole_file.h"

namespace chainring {

void check_no_assertion_failed(std::string_view source, std::string_view output) {
  // An assertion writes only to stderr. The crash handler also writes to the log file.
  if (contains(output, "ASSERT failed") || contains(output, "crashed with SIGABRT")) {
    FAIL_CHECK(source << ": " << output);
  }
}

TempDirectory::TempDirectory() {
  std::string name = (std::filesystem::temp_directory_path() / "chainring-test-XXXXXX").string();
  REQUIRE(::mkdtemp(name.data()) != nullptr);
  path_ = name;
}

TempDirectory::~TempDirectory() {
  std::error_code ignored;
  for (std::filesystem::recursive_directory_iterator at(path_, ignored), end; at != end; at.increment(ignored)) {
    const std::filesystem::path& file = at->path();
    const bool is_log = file.stem() == "log" || file.extension() == ".log" || file.filename() == "output";
    if (!is_log || !at->is_regular_file(ignored)) continue;
    if (const Result<std::string> text = io::read_file(file.string())) check_no_assertion_failed(file.string(), *text);
  }
  std::filesystem::remove_all(path_, ignored);
}

EnvironmentVariable::EnvironmentVariable(std::string name, const std::string& value) : name_(std::move(name)) {
  if (const char* before = std::getenv(name_.c_str())) before_ = before;
  REQUIRE(::setenv(name_.c_str(), value.c_str(), 1) == 0);
}

EnvironmentVariable::~EnvironmentVariable() {
  if (before_) {
    ::setenv(name_.c_str(), before_->c_str(), 1);
  } else {
    ::unsetenv(name_.c_str());
  }
}

bool eventually(const std::function<bool()>& holds) {
  const Micros end = io::read_mono() + kTestPatience;
  while (!holds()) {
    if (io::read_mono() > end) return false;
    ::poll(nullptr, 0, 5);
  }
  return true;
}

bool contains(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

}  // namespace chainring
