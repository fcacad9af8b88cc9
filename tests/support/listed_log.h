// A log that keeps its warnings and errors for the test. Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"

namespace chainring {

class ListedLog final : public Log {
 public:
  void write(LogLevel level, std::string_view text) override {
    if (level >= LogLevel::warning) warnings.emplace_back(text);
  }
  std::vector<std::string> warnings;
};

}  // namespace chainring
