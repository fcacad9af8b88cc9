#include "io/disk_thread.h"

#include <system_error>

#include "io/thread.h"

namespace chainring::io {

DiskThread::DiskThread(std::shared_ptr<Disk> disk, std::function<void()> wake, Wakes wakes)
    : disk_(std::move(disk)), wake_(std::move(wake)), wakes_(wakes) {
  ::sem_init(&has_jobs_, 0, 0);
}

DiskThread::~DiskThread() {
  ::sem_post(&has_jobs_);
  if (thread_.joinable()) thread_.join();
  ::sem_destroy(&has_jobs_);
}

void DiskThread::enqueue(std::shared_ptr<Job> job) {
  if (!thread_.joinable()) {
    try {
      thread_ = start_thread([this] { work(); });
    } catch (const std::system_error&) {
      return job->run(*disk_);  // a long turn is better than data that is not saved
    }
  }
  {
    const std::scoped_lock lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  ::sem_post(&has_jobs_);
}

void DiskThread::work() {
  for (;;) {
    if (::sem_wait(&has_jobs_) != 0) continue;  // a signal has come
    std::unique_lock lock(mutex_);
    if (jobs_.empty()) return;
    const std::shared_ptr<Job> job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    if (job->kind == Kind::aside) {
      if (!aside_) aside_ = std::make_unique<DiskThread>(disk_, wake_, wakes_);
      job->kind = Kind::plain;
      aside_->enqueue(job);
      continue;
    }
    job->run(*disk_);
    if (wake_ && (wakes_ == Wakes::after_each_job || job->kind == Kind::awaited)) wake_();
  }
}

}  // namespace chainring::io
