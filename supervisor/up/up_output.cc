#include "supervisor/up/up_output.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "client/redis_client.h"
#include "io/log_queue.h"
#include "io/logger.h"
#include "protocol/command/words.h"

namespace chainring::supervisor {
namespace {

constexpr std::string_view kOwnLogName = "up";

bool begins_with_date(std::string_view line) {
  constexpr std::string_view kForm = "0000-00-00T";
  const auto fits = [](char form, char c) { return form == '0' ? c >= '0' && c <= '9' : c == form; };
  return std::ranges::equal(kForm, line.substr(0, kForm.size()), fits);
}

}  // namespace

UpOutput::UpOutput(const Settings& up)
    : is_log_(up.flag(Setting::container)), format_(io::log_format(up.text(Setting::log_format))) {}

void UpOutput::announce(std::string_view line) const {
  if (is_log_) return log(LogLevel::info, kOwnLogName, line);
  print(STDOUT_FILENO, concat(line, '\n'));
}

void UpOutput::progress(std::string_view line) const { tell(LogLevel::info, line); }
void UpOutput::trouble(std::string_view line) const { tell(LogLevel::warning, line); }
void UpOutput::warning(std::string_view text) const { complain(LogLevel::warning, text); }
void UpOutput::error(std::string_view text) const { complain(LogLevel::error, text); }

void UpOutput::relay(std::string_view name, std::string_view line) const {
  const bool is_entry =
      format_ == io::LogFormat::json ? line.starts_with("{\"") && line.ends_with('}') : begins_with_date(line);
  if (!is_entry) return log(LogLevel::error, name, line);
  print(STDOUT_FILENO, concat(line, '\n'));
}

// The process has one queue for both streams, which keeps their lines in order. It is flushed when the process exits.
void UpOutput::print(int fd, std::string line) const {
  static io::LogQueue queue([is_log = is_log_, format = format_](std::string_view text) {
    io::write_log_bytes(is_log ? STDOUT_FILENO : STDERR_FILENO,
                        is_log ? io::log_line(format, LogLevel::warning, kOwnLogName, text) : concat(text, '\n'));
  });
  queue.push(std::move(line), [fd](std::string_view text) { io::write_log_bytes(fd, text); });
}

void UpOutput::log(LogLevel level, std::string_view name, std::string_view text) const {
  print(STDOUT_FILENO, io::log_line(format_, level, name, text));
}

void UpOutput::tell(LogLevel level, std::string_view line) const {
  if (is_log_) return log(level, kOwnLogName, line);
  print(STDERR_FILENO, concat(line, '\n'));
}

void UpOutput::complain(LogLevel level, std::string_view text) const {
  if (is_log_)
    return log(level, kOwnLogName, join_with("; ", protocol::split_words(console::without_error_code(text), '\n')));
  print(STDERR_FILENO, concat("chainring up: ", console::without_error_code(text), '\n'));
}

}  // namespace chainring::supervisor
