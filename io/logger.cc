#include "io/logger.h"

#include <fcntl.h>
#include <spdlog/pattern_formatter.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "io/directory.h"
#include "io/fd.h"
#include "io/log_queue.h"

namespace chainring::io {
namespace {

constexpr size_t kFileBytesMax = 16 * 1024 * 1024;
constexpr size_t kOldFiles = 4;

spdlog::level::level_enum to_spdlog(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return spdlog::level::debug;
    case LogLevel::info:
      return spdlog::level::info;
    case LogLevel::warning:
      return spdlog::level::warn;
    case LogLevel::error:
      return spdlog::level::err;
  }
  return spdlog::level::info;
}

// Writes the level as a priority of syslog.
class JournalPriority final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& entry, const std::tm& /*time*/, spdlog::memory_buf_t& out) override {
    out.push_back(entry.level == spdlog::level::debug  ? '7'
                  : entry.level == spdlog::level::info ? '6'
                  : entry.level == spdlog::level::warn ? '4'
                                                       : '3');
  }
  [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<JournalPriority>();
  }
};

std::unique_ptr<spdlog::formatter> line_formatter(LogFormat format, bool has_priority) {
  constexpr std::string_view kTime = "%Y-%m-%dT%H:%M:%S.%e%z";
  const std::string line = format == LogFormat::json
                               ? concat(R"({"time":")", kTime, R"(","level":"%l","name":"%n","message":"%v"})")
                               : concat(kTime, " %l %n: %v");
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<JournalPriority>('*');
  formatter->set_pattern(has_priority ? concat("<%*>", line) : line);
  return formatter;
}

std::string line_text(LogFormat format, std::string_view text) {
  return format == LogFormat::json ? json_log_text(text) : printable(text);
}

std::string format_line(LogFormat format, bool has_priority, LogLevel level, std::string_view name,
                        std::string_view text) {
  const std::string shown_name = line_text(format, name), shown_text = line_text(format, text);
  spdlog::memory_buf_t line;
  line_formatter(format, has_priority)
      ->format(spdlog::details::log_msg(shown_name, to_spdlog(level), shown_text), line);
  return {line.data(), line.size()};
}

// Standard error, or a file that is rotated. Once the writer thread runs, other threads may call only line().
class LogSink {
 public:
  explicit LogSink(LoggerOptions options) : options_(std::move(options)) {}

  [[nodiscard]] std::string line(LogLevel level, std::string_view text) const {
    return format_line(options_.format, is_journal_ && options_.file.empty(), level, options_.name, text);
  }

  [[nodiscard]] Status open() {
    if (options_.file.empty()) return {};
    // The directory may also be that of the data. Opening the file reports an error.
    static_cast<void>(make_directory(std::filesystem::path(options_.file).parent_path(), 0777));
    Fd file(::open(options_.file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666));
    if (!file.is_open()) {
      const ErrorCode code = errno == ENOSPC || errno == EDQUOT ? ErrorCode::resource_exhausted : ErrorCode::io_error;
      return {code, concat("cannot write the log ", options_.file, ": ", std::strerror(errno),
                           "; give a writable file with --logfile")};
    }
    file_ = std::move(file);
    has_failed_ = false;
    return {};
  }

  // Opens the file again if `reopenings` has grown. Returns false if that fails.
  bool follow_reopenings(uint64_t reopenings) {
    if (std::exchange(reopenings_, reopenings) == reopenings) return true;
    const Status opened = open();
    if (!opened.ok()) warn(concat(opened.message(), "; logging continues in the old file"));
    return opened.ok();
  }

  void warn(std::string_view text) { write(line(LogLevel::warning, text)); }

  void write(std::string_view bytes) {
    if (!file_.is_open()) return static_cast<void>(write_log_bytes(STDERR_FILENO, bytes));
    struct stat file{};
    const bool is_full =
        ::fstat(file_.number(), &file) == 0 && static_cast<size_t>(file.st_size) + bytes.size() > kFileBytesMax;
    if (is_full) rotate();
    if (const int error = write_log_bytes(file_.number(), bytes); error != 0) report_failure(std::strerror(error));
  }

 private:
  // The old files of n1.log are n1.1.log, n1.2.log and so on.
  [[nodiscard]] std::filesystem::path numbered_file(size_t number) const {
    std::filesystem::path path(options_.file);
    if (number > 0) path.replace_extension(concat(number, path.extension().string()));
    return path;
  }

  // A file that cannot be replaced is emptied, so that the log never fills the disk.
  void rotate() {
    std::error_code error;
    for (size_t number = kOldFiles; number > 0; --number) {
      std::filesystem::rename(numbered_file(number - 1), numbered_file(number), error);
    }
    const bool is_moved = !error || error == std::errc::no_such_file_or_directory;
    if (is_moved && open().ok()) return;
    report_failure("the file cannot be rotated");
    static_cast<void>(!::ftruncate(file_.number(), 0));
  }

  void report_failure(std::string_view why) {
    if (std::exchange(has_failed_, true)) return;
    const std::string text = concat("cannot write the log (logged once): ", why);
    write_log_bytes(STDERR_FILENO, format_line(options_.format, is_journal_, LogLevel::error, options_.name, text));
  }

  const LoggerOptions options_;
  const bool is_journal_ = is_journal_at_stderr();
  Fd file_;
  uint64_t reopenings_ = 0;
  bool has_failed_ = false;
};

class QueuedLogger final : public Logger {
 public:
  QueuedLogger(LogLevel min_level, const std::shared_ptr<LogSink>& sink)
      : min_level_(min_level), sink_(sink), queue_([sink](std::string_view text) { sink->warn(text); }) {}

  void write(LogLevel level, std::string_view text) override {
    if (level < min_level_) return;
    queue_.push(sink_->line(level, text), [sink = sink_, reopenings = reopenings_](std::string_view line) {
      sink->follow_reopenings(reopenings);
      sink->write(line);
    });
  }
  void set_min_level(LogLevel level) override { min_level_ = level; }
  void reopen(std::string_view first_text) override {
    const bool has_line = !first_text.empty() && min_level_ <= LogLevel::info;
    queue_.push(has_line ? sink_->line(LogLevel::info, first_text) : "",
                [sink = sink_, reopenings = ++reopenings_](std::string_view line) {
                  if (sink->follow_reopenings(reopenings)) sink->write(line);
                });
  }

 private:
  LogLevel min_level_;
  uint64_t reopenings_ = 0;  // every line carries it, so a full queue cannot lose the request to reopen
  const std::shared_ptr<LogSink> sink_;
  LogQueue queue_;
};

}  // namespace

Result<std::unique_ptr<Logger>> open_logger(const LoggerOptions& options) {
  const auto sink = std::make_shared<LogSink>(options);
  if (Status opened = sink->open(); !opened.ok()) {
    if (opened.code() != ErrorCode::resource_exhausted) return opened;
    sink->warn(concat(opened.message(), "; logging to standard error until SIGHUP"));  // a full disk prevents no start
  }
  return std::unique_ptr<Logger>(new QueuedLogger(options.min_level, sink));
}

std::string log_line(LogFormat format, LogLevel level, std::string_view name, std::string_view text) {
  return format_line(format, false, level, name, text);
}

LogLevel log_level(std::string_view name) {
  if (name == "debug") return LogLevel::debug;
  if (name == "warning") return LogLevel::warning;
  if (name == "error") return LogLevel::error;
  return LogLevel::info;  // also for Redis' `verbose` and `notice`
}

}  // namespace chainring::io
