// What `chainring up` prints.
//
// For a terminal, the endpoints go to standard output and everything else goes to standard error.
//
// **[one-log]** In a container, every line that `up` or one of its processes prints is a log entry on standard output,
// with the name of that process. Each child writes to a pipe of its own, from which `up` passes on whole lines. `up`
// makes an entry of any other line, such as a library's complaint.
//
// Thread-safety: safe. No method waits for the reader of the output [log-never-blocks].
#pragma once

#include <string>
#include <string_view>

#include "base/settings/settings.h"
#include "base/world/process.h"
#include "io/log_format.h"

namespace chainring::supervisor {

class UpOutput {
 public:
  explicit UpOutput(const Settings& up);

  void announce(std::string_view line) const;  // a line that programs read
  void progress(std::string_view line) const;
  void trouble(std::string_view line) const;  // something has happened that the operator should know
  void warning(std::string_view text) const;  // about the command itself
  void error(std::string_view text) const;

  // Prints a line of the child process `name`. A line that is no log entry, such as the report of a failed assertion,
  // is made into one.
  void relay(std::string_view name, std::string_view line) const;

 private:
  void print(int fd, std::string line) const;
  void log(LogLevel level, std::string_view name, std::string_view text) const;
  void tell(LogLevel level, std::string_view line) const;
  void complain(LogLevel level, std::string_view text) const;

  bool is_log_;
  io::LogFormat format_;
};

}  // namespace chainring::supervisor
