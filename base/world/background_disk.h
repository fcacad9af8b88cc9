// Work on a disk that the event loop does not wait for, and a file that is written by it.
//
// Thread-safety: none; all calls come from the loop. Jobs run one after the other, in their order, on another thread.
// So a job touches only what it owns or shares with other jobs, and its owner looks at that when it is done.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/time.h"
#include "base/world/disk.h"

namespace chainring {

class BackgroundDisk {
 public:
  // Where a finished job does not wake the loop (io/disk_thread.h), its owner looks again after so long.
  static constexpr Micros kPollInterval = kMicrosPerMilli;

  enum class Kind : uint8_t {
    plain,
    awaited,  // its end wakes the loop
    aside,    // later jobs need not wait for its end, so it may share only the disk with them
  };
  struct Job {
    std::function<Status(Disk&)> work;
    Kind kind = Kind::plain;
    Status status;  // once it is done
    std::atomic<bool> done = false;

    void run(Disk& disk) {
      status = std::exchange(work, nullptr)(disk);
      done = true;
    }
  };

  virtual ~BackgroundDisk() = default;
  std::shared_ptr<const Job> submit(std::function<Status(Disk&)> work, Kind kind = Kind::plain);

 private:
  virtual void enqueue(std::shared_ptr<Job> job) = 0;
};

// Runs each job at once, on the caller's thread. The disk outlives it.
class ImmediateDisk final : public BackgroundDisk {
 public:
  explicit ImmediateDisk(Disk& disk) : disk_(disk) {}

 private:
  void enqueue(std::shared_ptr<Job> job) override { job->run(disk_); }

  Disk& disk_;
};

// How much of a disk is left free beside so many bytes of data, so that a coordinator on the same disk can reserve its
// space, and can enlarge it for more locks [disk-budget].
[[nodiscard]] uint64_t coordinators_reserve(uint64_t data_bytes);
// Fails unless the disk has so many free bytes.
[[nodiscard]] Status check_room(const Disk& disk, uint64_t bytes);

// The file gets its name when all of it is synced, and then replaces another of that name. One that has failed, or is
// destroyed before finish(), leaves nothing behind. The disk outlives it.
class FileWriter {
 public:
  static constexpr size_t kBacklogBytesMax = size_t{8} << 20;

  // `unfinished_name` is its name meanwhile.
  FileWriter(BackgroundDisk& disk, std::string name, std::string unfinished_name);
  // Overwrites the beginning of an existing file instead. The file keeps its name and its space, even after a failure.
  struct InPlace {
    std::string_view name;
  };
  FileWriter(BackgroundDisk& disk, InPlace file) : FileWriter(disk, std::string(file.name), std::string(file.name)) {}
  ~FileWriter();
  FileWriter(const FileWriter&) = delete;
  FileWriter& operator=(const FileWriter&) = delete;

  // With a `reserve`, the file fails rather than leave less than that free.
  void append(std::string bytes, uint64_t reserve = 0);
  // `before_rename` runs as a job when the file is synced and still has its unfinished name. Its error fails the file.
  void finish(std::function<Status(Disk&)> before_rename = nullptr);

  // Whether less than kBacklogBytesMax wait for the disk.
  [[nodiscard]] bool has_room();
  // Whether the disk has done all that was asked. After finish(), status() then tells whether the file is there.
  [[nodiscard]] bool idle();
  // The first failure, as of the last has_room() or idle().
  [[nodiscard]] const Status& status() const { return status_; }

 private:
  struct File;  // belongs to the jobs
  void submit(size_t bytes, std::function<Status(Disk&, File&)> work);
  void collect();

  BackgroundDisk& disk_;
  const std::shared_ptr<File> file_;
  std::deque<std::pair<std::shared_ptr<const BackgroundDisk::Job>, size_t>> jobs_;  // with their bytes
  size_t backlog_bytes_ = 0;
  bool finished_ = false;
  Status status_;
};

}  // namespace chainring
