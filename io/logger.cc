#include "io/logger.h"

#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "io/fatal_log.h"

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

using SinkPtr = spdlog::sink_ptr;

Result<SinkPtr> open_sink(const std::string& file) {
  try {
    if (file.empty()) return SinkPtr(std::make_shared<spdlog::sinks::stderr_sink_st>());
    return SinkPtr(std::make_shared<spdlog::sinks::rotating_file_sink_st>(file, kFileBytesMax, kOldFiles));
  } catch (const spdlog::spdlog_ex& error) {
    return Status(ErrorCode::io_error,
                  concat("cannot write the log ", file, ": ", error.what(), "; give a writable file with --logfile"));
  }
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

class SpdLogger final : public Logger {
 public:
  SpdLogger(const LoggerOptions& options, SinkPtr sink)
      : options_(options), logger_(line_text(options.format, options.name), std::move(sink)) {
    logger_.set_formatter(line_formatter(options_.format, options_.file.empty() && is_journal_at_stderr()));
    if (options_.format == LogFormat::json) {
      logger_.set_error_handler([this](const std::string& error) { report_failure(error); });
    }
    logger_.flush_on(spdlog::level::debug);
    set_min_level(options.min_level);
  }
  void write(LogLevel level, std::string_view text) override {
    const auto spd_level = to_spdlog(level);
    if (logger_.should_log(spd_level)) logger_.log(spd_level, line_text(options_.format, text));
  }
  void set_min_level(LogLevel level) override { logger_.set_level(to_spdlog(level)); }
  Status reopen() override {
    if (options_.file.empty()) return {};
    Result<SinkPtr> sink = open_sink(options_.file);
    if (!sink) {
      return Status(sink.status().code(), concat(sink.status().message(), "; logging continues in the old file"));
    }
    (*sink)->set_formatter(line_formatter(options_.format, false));
    has_failed_ = false;
    logger_.sinks().front() = *std::move(sink);
    return {};
  }

 private:
  // spdlog itself would report this in plain text.
  void report_failure(const std::string& error) {
    if (std::exchange(has_failed_, true)) return;
    print_fatal_error(options_.name, options_.format, concat("cannot write the log (logged once): ", error));
  }

  const LoggerOptions options_;
  bool has_failed_ = false;
  spdlog::logger logger_;
};

}  // namespace

Result<std::unique_ptr<Logger>> open_logger(const LoggerOptions& options) {
  Result<SinkPtr> sink = open_sink(options.file);
  if (!sink) return sink.status();
  return std::unique_ptr<Logger>(new SpdLogger(options, *std::move(sink)));
}

std::string log_line(LogFormat format, LogLevel level, std::string_view name, std::string_view text) {
  const std::string shown_name = line_text(format, name), shown_text = line_text(format, text);
  spdlog::memory_buf_t line;
  line_formatter(format, false)->format(spdlog::details::log_msg(shown_name, to_spdlog(level), shown_text), line);
  return {line.data(), line.size()};
}

LogLevel log_level(std::string_view name) {
  if (name == "debug") return LogLevel::debug;
  if (name == "warning") return LogLevel::warning;
  if (name == "error") return LogLevel::error;
  return LogLevel::info;  // also for Redis' `verbose` and `notice`
}

}  // namespace chainring::io
