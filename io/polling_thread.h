// Calls a function at an interval, on a thread of its own, and keeps its newest result for the owner. It is for work
// that may block, such as looking at files.
//
// Thread-safety: one owner calls take(). The destructor waits for a call of the function that is in progress.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "base/time.h"
#include "io/thread.h"

namespace chainring::io {

template <class News>
class PollingThread {
 public:
  using Poll = std::function<std::optional<News>()>;  // nullopt: nothing is new

  // The first call begins at once. Throws std::system_error if no thread can be started.
  PollingThread(Micros interval, Poll poll)
      : poll_(std::move(poll)), thread_(start_thread([this, interval] { run(interval); })) {}
  ~PollingThread() {
    {
      const std::lock_guard lock(mutex_);
      is_stopping_ = true;
    }
    stopped_.notify_one();
    thread_.join();
  }
  PollingThread(const PollingThread&) = delete;
  PollingThread& operator=(const PollingThread&) = delete;

  // The newest result, if there was one since the last call. It costs one read of memory otherwise.
  [[nodiscard]] std::optional<News> take() {
    if (!has_news_) return std::nullopt;
    const std::lock_guard lock(mutex_);
    has_news_ = false;
    return std::exchange(news_, std::nullopt);
  }

 private:
  void run(Micros interval) {
    for (;;) {
      std::optional<News> news = poll_();
      std::unique_lock lock(mutex_);
      if (news) {
        news_ = std::move(news);
        has_news_ = true;
      }
      if (stopped_.wait_for(lock, std::chrono::microseconds(interval), [this] { return is_stopping_; })) return;
    }
  }

  const Poll poll_;
  std::atomic<bool> has_news_ = false;
  std::mutex mutex_;  // guards all below but the thread
  std::condition_variable stopped_;
  bool is_stopping_ = false;
  std::optional<News> news_;
  std::thread thread_;
};

}  // namespace chainring::io
