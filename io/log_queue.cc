#include "io/log_queue.h"

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "base/text.h"
#include "io/thread.h"

namespace chainring::io {
namespace {

std::atomic<size_t> unwritten_log_lines = 0;  // of all queues; a signal handler cannot take their locks

}  // namespace

struct LogQueue::Shared {
  struct Line {
    std::string text;
    Write write;
    uint64_t dropped_after = 0;
    [[nodiscard]] size_t bytes() const { return sizeof(Line) + text.size(); }
  };

  void write_lines(const Write& warn) {
    std::unique_lock lock(mutex);
    for (;;) {
      changed.wait(lock, [this] { return is_closed || !lines.empty(); });
      if (lines.empty()) break;
      const Line line = std::move(lines.front());
      lines.pop_front();
      bytes -= line.bytes();
      lock.unlock();
      line.write(line.text);
      if (line.dropped_after > 0) warn(concat("the log was blocked or too slow; lines dropped: ", line.dropped_after));
      --unwritten_log_lines;
      lock.lock();
    }
    is_finished = true;
    changed.notify_all();
  }

  std::mutex mutex;  // guards all below, and is never held during a write
  std::condition_variable changed;
  std::deque<Line> lines;
  size_t bytes = 0;
  bool is_closed = false;
  bool is_finished = false;
};

LogQueue::LogQueue(Write warn, Micros flush_timeout)
    : shared_(std::make_shared<Shared>()), flush_timeout_(flush_timeout) {
  writer_ = start_thread([shared = shared_, on_drop = std::move(warn)] { shared->write_lines(on_drop); });
}

LogQueue::~LogQueue() {
  std::unique_lock lock(shared_->mutex);
  shared_->is_closed = true;
  shared_->changed.notify_all();
  const bool is_finished = shared_->changed.wait_for(lock, std::chrono::microseconds(flush_timeout_),
                                                     [this] { return shared_->is_finished; });
  lock.unlock();
  is_finished ? writer_.join() : writer_.detach();
}

void LogQueue::push(std::string line, Write write) {
  const std::lock_guard lock(shared_->mutex);
  if (shared_->bytes >= kLogQueueBytesMax) {
    ++shared_->lines.back().dropped_after;
    return;
  }
  shared_->lines.push_back({std::move(line), std::move(write)});
  shared_->bytes += shared_->lines.back().bytes();
  ++unwritten_log_lines;
  shared_->changed.notify_all();
}

void await_queued_log_lines(Micros timeout) {
  for (; timeout > 0 && unwritten_log_lines > 0; timeout -= kMicrosPerMilli) ::poll(nullptr, 0, 1);
}

int write_log_bytes(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written >= 0) {
      bytes.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {  // another process that shares the pipe has made it non-blocking
      pollfd writable{fd, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return errno;
    }
  }
  return 0;
}

}  // namespace chainring::io
