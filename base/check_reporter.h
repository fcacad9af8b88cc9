// Lets a program decide how a failed ASSERT is written. Thread-safety: set the reporter before other threads exist.
#pragma once

namespace chainring {

// The process is aborted after the call.
using CheckReporter = void (*)(const char* file, int line, const char* condition, const char* why);

// Without a reporter, one line of plain text goes to standard error.
void set_check_reporter(CheckReporter reporter);

}  // namespace chainring
