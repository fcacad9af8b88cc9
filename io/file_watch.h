// Reads a small file again and again. It does so on a thread of its own, because a file system may block. It opens the
// path each time, so it follows a file that is replaced, also through symbolic links.
//
// Thread-safety: none; one owner, which takes the readings on its own thread.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "io/polling_thread.h"

namespace chainring::io {

class FileWatch {
 public:
  struct Reading {
    // The error is not_found if the file does not exist. Its message does not name the file.
    Result<std::string> contents;
    Micros began_at = 0;  // monotonic; a change that was complete by then is in `contents`
  };

  // Begins the first reading at once. A file with more than `bytes_max` is an error. Throws std::system_error if no
  // thread can be started.
  FileWatch(std::string path, size_t bytes_max, Micros interval);

  // The newest reading, if there was one since the last call. It costs one read of memory otherwise.
  [[nodiscard]] std::optional<Reading> take() { return thread_.take(); }

 private:
  [[nodiscard]] std::optional<Reading> read();  // on the thread

  const std::string path_;
  const size_t bytes_max_;
  bool had_success_ = false;
  PollingThread<Reading> thread_;
};

}  // namespace chainring::io
