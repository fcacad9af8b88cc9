#include "base/check.h"

#include <cstdio>
#include <cstdlib>

#include "base/check_reporter.h"

namespace chainring {
namespace {

void print_failed_check(const char* file, int line, const char* condition, const char* why) {
  std::fprintf(stderr, "%s:%d: ASSERT failed: %s: %s\n", file, line, condition, why);
  std::fflush(stderr);
}

CheckReporter check_reporter = print_failed_check;

}  // namespace

void set_check_reporter(CheckReporter reporter) { check_reporter = reporter; }

void check_failed(const char* file, int line, const char* condition, const char* why) noexcept {
  check_reporter(file, line, condition, why);
  std::abort();
}

}  // namespace chainring
