#include "io/logger.h"

#include <spdlog/logger.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include "base/text.h"
#include "base/utf8.h"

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

class SpdLogger final : public Logger {
 public:
  SpdLogger(const LoggerOptions& options, SinkPtr sink) : file_(options.file), logger_(options.name, std::move(sink)) {
    logger_.set_pattern(kPattern);
    logger_.flush_on(spdlog::level::debug);
    set_min_level(options.min_level);
  }
  void write(LogLevel level, std::string_view text) override {
    const auto spd_level = to_spdlog(level);
    if (logger_.should_log(spd_level)) logger_.log(spd_level, printable(text));
  }
  void set_min_level(LogLevel level) override { logger_.set_level(to_spdlog(level)); }
  Status reopen() override {
    if (file_.empty()) return {};
    Result<SinkPtr> sink = open_sink(file_);
    if (!sink) {
      return Status(sink.status().code(), concat(sink.status().message(), "; logging continues in the old file"));
    }
    (*sink)->set_pattern(kPattern);
    logger_.sinks().front() = *std::move(sink);
    return {};
  }

 private:
  static constexpr char kPattern[] = "%Y-%m-%dT%H:%M:%S.%e%z %l %n: %v";

  const std::string file_;
  spdlog::logger logger_;
};

}  // namespace

Result<std::unique_ptr<Logger>> open_logger(const LoggerOptions& options) {
  Result<SinkPtr> sink = open_sink(options.file);
  if (!sink) return sink.status();
  return std::unique_ptr<Logger>(new SpdLogger(options, *std::move(sink)));
}

LogLevel log_level(std::string_view name) {
  if (name == "debug") return LogLevel::debug;
  if (name == "warning") return LogLevel::warning;
  if (name == "error") return LogLevel::error;
  return LogLevel::info;  // also for Redis' `verbose` and `notice`
}

}  // namespace chainring::io
