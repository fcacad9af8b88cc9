// The BackgroundDisk (base/world/background_disk.h) of a real process. Its destructor waits for all jobs.
//
// Thread-safety: none; one owner.
#pragma once

#include <semaphore.h>

#include <mutex>
#include <thread>

#include "base/world/background_disk.h"

namespace chainring::io {

class DiskThread final : public BackgroundDisk {
 public:
  enum class Wakes : uint8_t { after_each_job, after_awaited_jobs };

  // `wake` is called on the disk's thread. It may be empty.
  explicit DiskThread(std::shared_ptr<Disk> disk, std::function<void()> wake = {}, Wakes wakes = Wakes::after_each_job);
  ~DiskThread() override;

 private:
  void enqueue(std::shared_ptr<Job> job) override;
  void work();

  const std::shared_ptr<Disk> disk_;
  const std::function<void()> wake_;
  const Wakes wakes_;
  std::mutex mutex_;
  // Counts the jobs, and one more for the end. It takes one system call on each side. A condition variable takes more,
  // and std::counting_semaphore yields several times before it sleeps.
  sem_t has_jobs_{};
  std::deque<std::shared_ptr<Job>> jobs_;
  std::thread thread_;                 // from the first job on
  std::unique_ptr<DiskThread> aside_;  // that thread makes it for the first job of Kind::aside
};

}  // namespace chainring::io
