// A disk in memory that loses unsynced data in a crash, tears writes, and fails when the test says so. It guarantees no
// more than POSIX does: sync_directory() makes names durable, sync() makes a file's bytes durable, and neither implies
// the other.
//
// A crash keeps the synced bytes of each file. Of the unsynced bytes it keeps a random prefix, possibly with lost
// blocks. Of the directory's unsynced changes it keeps a random selection. A sync that fails makes nothing durable.
// Later syncs of that file report success but make nothing durable either, as on Linux with lost pages.
//
// A file that is written in place is tracked by blocks. A crash keeps, tears or loses each unsynced block. After a
// failed sync, a block becomes durable only if it is written again. Reserved space takes no memory, and is not read.
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/world/background_disk.h"

namespace chainring::testing {

class SimDisk final : public Disk {
 public:
  [[nodiscard]] Result<std::unique_ptr<DiskFile>> open(std::string_view name) override;
  [[nodiscard]] Result<std::string> read_part(std::string_view name, uint64_t offset, size_t bytes_max) const override;
  [[nodiscard]] Result<std::vector<std::string>> list() const override;
  [[nodiscard]] Status rename(std::string_view from, std::string_view to) override;
  [[nodiscard]] Status remove(std::string_view name) override;
  [[nodiscard]] Status sync_directory() override;
  [[nodiscard]] uint64_t free_bytes() const override;
  [[nodiscard]] bool is_writable() const override { return true; }

  // The power fails. Open files are unusable from now on, and the disk has only the data that survived.
  void crash(Random& random);
  // The same, but every name and exactly this many unsynced bytes of each file survive. Unsynced writes in place are
  // lost.
  void crash_keeping(uint64_t unsynced_bytes);

  // The disk is replaced by an empty one. Open files are unusable from now on.
  void wipe();

  // After `syncs` successful syncs of files the next one fails.
  void fail_sync_after(uint64_t syncs) { failing_sync_ = syncs_ + syncs; }
  [[nodiscard]] bool sync_failed() const { return syncs_ > failing_sync_; }
  // After this many more changes (appends, syncs, names) everything fails until crash(). An append that fails is half
  // done.
  void cut_power_after(uint64_t changes) { power_cut_ = changes_ + changes; }
  void disarm() { failing_sync_ = power_cut_ = UINT64_MAX; }
  // While the disk is full, each append is half done and fails, and so is a write beyond the space that its file
  // has. A crash does not change that.
  void set_full(bool is_full) { is_full_ = is_full; }
  void set_copy_on_write(bool copies) { copies_on_write_ = copies; }  // then all writes fail while it is full
  void set_capacity(uint64_t bytes) { capacity_ = bytes; }            // only free_bytes() follows it

  // For tests that damage or inspect a file. REQUIRES: the file exists.
  [[nodiscard]] const std::string& contents(std::string_view name) const;
  void replace_contents(std::string_view name, std::string bytes);  // durably
  // A backup of all files, by name. restore() replaces the disk by one that has exactly these files.
  using Files = std::map<std::string, std::string>;
  [[nodiscard]] Files files() const;
  void restore(const Files& files);

  [[nodiscard]] uint64_t syncs() const { return syncs_; }
  [[nodiscard]] uint64_t directory_syncs() const { return directory_syncs_; }
  [[nodiscard]] uint64_t lost_bytes() const { return lost_bytes_; }  // in all crashes together

 private:
  class File;
  struct Inode {
    std::string data;
    uint64_t durable = 0;     // this many bytes of `data` are synced ...
    std::string durable_cut;  // ... and these bytes followed them before a truncation that is not synced
    bool poisoned = false;    // a sync failed
    uint64_t reserved = 0;
    // From the first write in place, these two replace `durable`, `durable_cut` and `poisoned`.
    std::optional<std::string> image = {};  // what is on the disk
    std::set<uint64_t> dirty_blocks = {};

    [[nodiscard]] uint64_t size() const { return std::max<uint64_t>(data.size(), reserved); }
    void write_back(uint64_t block, uint64_t bytes_max);
  };
  using Names = std::map<std::string, std::shared_ptr<Inode>, std::less<>>;
  struct NameChange {
    std::string removed;  // empty: none
    std::string set;      // empty: none
    std::shared_ptr<Inode> inode;
  };

  [[nodiscard]] Status change();
  void apply(const NameChange& change, Names& names) const;
  void crash_file(Inode& inode, Random& random);
  void restart();

  Names names_;
  Names durable_names_;
  std::vector<NameChange> unsynced_names_;
  uint64_t life_ = 0;  // grows with each crash
  uint64_t changes_ = 0;
  uint64_t power_cut_ = UINT64_MAX;
  uint64_t syncs_ = 0;
  uint64_t failing_sync_ = UINT64_MAX;
  uint64_t directory_syncs_ = 0;
  uint64_t lost_bytes_ = 0;
  uint64_t capacity_ = UINT64_MAX;
  bool is_full_ = false;
  bool copies_on_write_ = false;
};

// Its jobs run when the test says so. The disk outlives it.
class SimBackgroundDisk final : public BackgroundDisk {
 public:
  explicit SimBackgroundDisk(Disk& disk) : disk_(disk) {}

  void run(size_t jobs_max = SIZE_MAX) {
    for (; jobs_max > 0 && !jobs_.empty(); --jobs_max, jobs_.pop_front()) jobs_.front()->run(disk_);
  }
  void drop_jobs() { jobs_.clear(); }  // its process was killed

 private:
  void enqueue(std::shared_ptr<Job> job) override { jobs_.push_back(std::move(job)); }

  Disk& disk_;
  std::deque<std::shared_ptr<Job>> jobs_;
};

}  // namespace chainring::testing
