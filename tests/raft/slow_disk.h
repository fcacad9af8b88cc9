// A BackgroundDisk that runs its jobs at once, or, while it is slow, when the test says so.
//
// Thread-safety: none. The disk outlives it.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "base/world/background_disk.h"

namespace chainring::raft::testing {

class SlowDisk final : public BackgroundDisk {
 public:
  explicit SlowDisk(Disk& disk) : disk_(disk) {}

  // A disk that stops being slow runs the jobs that wait.
  void set_slow(bool slow) {
    slow_ = slow;
    if (!slow_) run();
  }
  void run(size_t jobs_max = SIZE_MAX) {
    for (; jobs_max > 0 && !jobs_.empty(); --jobs_max, jobs_.pop_front()) jobs_.front()->run(disk_);
  }
  void drop_jobs() { jobs_.clear(); }  // its process has ended
  [[nodiscard]] size_t waiting() const { return jobs_.size(); }

 private:
  void enqueue(std::shared_ptr<Job> job) override {
    jobs_.push_back(std::move(job));
    if (!slow_) run();
  }

  Disk& disk_;
  bool slow_ = false;
  std::deque<std::shared_ptr<Job>> jobs_;
};

}  // namespace chainring::raft::testing
