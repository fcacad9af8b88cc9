#include "io/fatal_log.h"

#include <poll.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <string>

#include "base/check_reporter.h"
#include "base/settings/process_name.h"
#include "base/text.h"
#include "io/log_queue.h"

namespace chainring::io {
namespace {

constexpr std::string_view kErrorPriority = "<3>";
constexpr std::string_view kJsonLineEnd = "\"}\n";
// A process that has crashed waits only briefly for its log, because the failover may be waiting for its exit.
constexpr Micros kLastLinesTimeout = 100 * kMicrosPerMilli;

struct BugLog {
  std::array<char, kNameBytesMax + 1> name{};  // ends with a zero byte
  LogFormat format = LogFormat::text;
  bool has_priority = false;
};
BugLog bug_log;

// Lets the queued lines go first. Returns false if a write to `fd` would still block [log-never-blocks].
bool await_log(int fd, Micros timeout) {
  await_queued_log_lines(timeout);
  pollfd writable{fd, POLLOUT, 0};
  return ::poll(&writable, 1, static_cast<int>(timeout / kMicrosPerMilli)) != 0;
}

void print_plain_failed_check(const char* file, int line, const char* condition, const char* why) {
  if (!await_log(STDERR_FILENO, kLastLinesTimeout)) return;
  std::fprintf(stderr, "%s:%d: ASSERT failed: %s: %s\n", file, line, condition, why);
}

void log_failed_check(const char* file, int line, const char* condition, const char* why) {
  FatalLine out(bug_log.name.data(), bug_log.format);
  out.text(file).text(":").number(line).text(": ASSERT failed: ").text(condition).text(": ").text(why);
  out.write_to(STDERR_FILENO, bug_log.has_priority);
}

[[noreturn]] void log_termination() {
  FatalLine out(bug_log.name.data(), bug_log.format);
  out.text("terminate was called");
  try {
    if (const std::exception_ptr thrown = std::current_exception()) std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    out.text(" after an exception: ").text(error.what());
  } catch (...) {
    out.text(" after an exception of an unknown type");
  }
  out.write_to(STDERR_FILENO, bug_log.has_priority);
  std::abort();
}

}  // namespace

FatalLine::FatalLine(std::string_view name, LogFormat format) : format_(format) {
  const bool is_json = format == LogFormat::json;
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  const auto midnight = std::chrono::floor<std::chrono::days>(now);
  const std::chrono::year_month_day date(midnight);
  const std::chrono::hh_mm_ss time(now - midnight);
  append(kErrorPriority).append(is_json ? R"({"time":")" : "");
  number(static_cast<int>(date.year()), 4).text("-").number(static_cast<unsigned>(date.month()), 2).text("-");
  number(static_cast<unsigned>(date.day()), 2).text("T").number(time.hours().count(), 2).text(":");
  number(time.minutes().count(), 2).text(":").number(time.seconds().count(), 2).text(".");
  number(time.subseconds().count(), 3).text("+00:00").append(is_json ? R"(","level":"error","name":")" : " error ");
  text(name.substr(0, kNameBytesMax)).append(is_json ? R"(","message":")" : ": ");
}

// It leaves room for the end of the line, and never splits `bytes`, which may be an escape sequence.
FatalLine& FatalLine::append(std::string_view bytes) {
  if (size_ + bytes.size() + kJsonLineEnd.size() <= bytes_.size()) size_ += bytes.copy(&bytes_[size_], bytes.size());
  return *this;
}

FatalLine& FatalLine::text(std::string_view more) {
  for (const char& c : more) {
    const auto byte = static_cast<unsigned char>(c);
    if (format_ == LogFormat::json && (c == '"' || c == '\\')) {
      append(c == '"' ? R"(\")" : R"(\\)");
    } else if (format_ == LogFormat::json && (byte < ' ' || byte > '~')) {
      append("?");
    } else {
      append({&c, 1});
    }
  }
  return *this;
}

std::string_view FatalLine::beginning(bool has_priority) const {
  return std::string_view(bytes_.data(), size_).substr(has_priority ? 0 : kErrorPriority.size());
}

void FatalLine::write_to(int fd, bool has_priority) {
  if (!await_log(fd, kLastLinesTimeout)) return;
  const std::string_view end = format_ == LogFormat::json ? kJsonLineEnd : "\n";
  end.copy(&bytes_[size_], end.size());
  const std::string_view line = beginning(has_priority);
  static_cast<void>(!::write(fd, line.data(), line.size() + end.size()));
}

void print_fatal_error(std::string_view name, LogFormat format, std::string_view text) {
  const bool has_priority = is_journal_at_stderr();
  std::string out;
  if (format == LogFormat::json) {
    out = concat(FatalLine(name, format).beginning(has_priority), json_log_text(text), kJsonLineEnd);
  } else {
    const std::string_view priority = has_priority ? kErrorPriority : "";
    out = concat(priority, "chainring: ");
    for (const char c : text) append_text(out, c, c == '\n' ? priority : "");
    out.push_back('\n');
  }
  if (await_log(STDERR_FILENO, kLogFlushTimeout)) std::fputs(out.c_str(), stderr);
}

void log_bugs_as(std::string_view name, LogFormat format) {
  bug_log = {{}, format, is_journal_at_stderr()};
  const bool is_plain = format == LogFormat::text && !bug_log.has_priority;
  name.copy(bug_log.name.data(), kNameBytesMax);
  set_check_reporter(is_plain ? print_plain_failed_check : log_failed_check);
  std::set_terminate(log_termination);
}

}  // namespace chainring::io
