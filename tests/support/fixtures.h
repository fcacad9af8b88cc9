// Fixtures for tests that use the operating system. Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

// clang-format off
#include <catch2/catch.hpp>
// clang-format on

namespace chainring {

inline constexpr Micros kTestPatience = 30 * kMicrosPerSecond;

// Fails the running test if `output`, which a process has written to `source`, reports a failed assertion.
void check_no_assertion_failed(std::string_view source, std::string_view output);

// A directory that is removed after the test. The test fails if a log in it reports a failed assertion.
class TempDirectory {
 public:
  TempDirectory();
  ~TempDirectory();
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// Sets a variable for this process and the programs that it starts, and restores it.
class EnvironmentVariable {
 public:
  EnvironmentVariable(std::string name, const std::string& value);
  ~EnvironmentVariable();
  EnvironmentVariable(const EnvironmentVariable&) = delete;
  EnvironmentVariable& operator=(const EnvironmentVariable&) = delete;

 private:
  const std::string name_;
  std::optional<std::string> before_;
};

// Asks again and again for up to half a minute.
[[nodiscard]] bool eventually(const std::function<bool()>& holds);

[[nodiscard]] bool contains(std::string_view text, std::string_view part);

}  // namespace chainring
