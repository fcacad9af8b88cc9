// The log of a process. Each entry is one line (io/log_format.h). In the journal, it begins with its priority.
//
// Thread-safety: none; one event loop.
#pragma once

#include <memory>
#include <string>

#include "base/world/process.h"
#include "io/log_format.h"

namespace chainring::io {

struct LoggerOptions {
  std::string name;  // of the process; part of every line
  std::string file;  // empty: standard error output
  LogLevel min_level = LogLevel::info;
  LogFormat format = LogFormat::text;
};

class Logger : public Log {
 public:
  virtual void set_min_level(LogLevel level) = 0;
  // Opens the file of this name again, because another program has moved it away (log rotation). After an error the log
  // goes on in the old file, with a warning. Otherwise `first_text` is logged, unless it is empty.
  virtual void reopen(std::string_view first_text) = 0;
};

// Log files are rotated; five of 16 MiB are kept. A thread writes the lines (io/log_queue.h), so only this function and
// the Logger's destructor wait for the file.
[[nodiscard]] Result<std::unique_ptr<Logger>> open_logger(const LoggerOptions& options);

// The line that a Logger would write now, with its line break and without a priority.
[[nodiscard]] std::string log_line(LogFormat format, LogLevel level, std::string_view name, std::string_view text);

// Of a value of the setting `loglevel`.
[[nodiscard]] LogLevel log_level(std::string_view name);

}  // namespace chainring::io
