// Writes the lines of a log on a thread of its own.
//
// **[log-never-blocks]** No event loop waits for a full pipe or a hanging disk. Lines that do not fit into the queue
// are dropped, and a later line reports their number. A process that exits waits up to kLogFlushTimeout for the queue.
// After a crash or a failed assertion, it waits up to 100 ms before it writes each last line directly.
//
// Thread-safety: safe. The child of a fork() has no writer thread, so it must not use or destroy its parent's queue.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "base/time.h"

namespace chainring::io {

inline constexpr size_t kLogQueueBytesMax = size_t{1} << 20;
// How long a process that exits waits for its log. A reader that works at all takes a full queue within this time.
inline constexpr Micros kLogFlushTimeout = 2 * kMicrosPerSecond;

class LogQueue {
 public:
  // It runs on the writer thread and may block. It must own all that it uses, because it can outlive the queue.
  using Write = std::function<void(std::string_view text)>;

  // `warn` gets a message with the number of dropped lines, at the place in the log where they are missing.
  explicit LogQueue(Write warn, Micros flush_timeout = kLogFlushTimeout);
  // Waits up to `flush_timeout` for the queued lines. After that the thread is left behind.
  ~LogQueue();
  LogQueue(const LogQueue&) = delete;
  LogQueue& operator=(const LogQueue&) = delete;

  void push(std::string line, Write write);

 private:
  struct Shared;
  const std::shared_ptr<Shared> shared_;
  const Micros flush_timeout_;
  std::thread writer_;
};

// Waits until all queues of this process are written, for about `timeout` at most. A signal handler may call it.
void await_queued_log_lines(Micros timeout);

// Blocks until all bytes are written. Returns 0, or an errno. It avoids stdio, whose locks exit() would wait for.
int write_log_bytes(int fd, std::string_view bytes);

}  // namespace chainring::io
