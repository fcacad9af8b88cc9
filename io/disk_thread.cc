#include "io/disk_thread.h"

#include <system_error>

#include "io/thread.h"

namespace chainring::io {

DiskThread::~DiskThread() {
  stop_.request_stop();
  if (thread_.joinable()) thread_.join();
}

void DiskThread::enqueue(std::shared_ptr<Job> job) {
  if (!thread_.joinable()) {
    try {
      thread_ = start_thread([this] { work(stop_.get_token()); });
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
