#include "io/disk_thread.h"

#include <cstdlib>
#include <system_error>

#include "io/blocked_signals.h"

namespace chainring::io {

void DiskThread::enqueue(std::shared_ptr<Job> job) {
  if (!thread_.joinable()) {
    try {
      const BlockedSignals blocked;
      thread_ = std::jthread([this](const std::stop_token& stop) { work(stop); });
    } catch (const std::system_error&) {
      return job->run(*disk_);  // a long turn is better than data that is not saved
    }
  }
  {
    const std::scoped_lock lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  has_jobs_.notify_one();
}

void DiskThread::work(const std::stop_token& stop) {
  // Jobs may only free memory. jemalloc 5.3 deadlocks when it has to set up a thread within the release of a large
  // block, so this thread allocates first.
  void* volatile const first = std::malloc(1);
  std::free(first);
  std::unique_lock lock(mutex_);
  while (has_jobs_.wait(lock, stop, [this] { return !jobs_.empty(); })) {
    const std::shared_ptr<Job> job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job->run(*disk_);
    if (on_done_) on_done_();
    lock.lock();
  }
}

}  // namespace chainring::io
