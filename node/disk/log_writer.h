// Writes the files of this process's append-only log (node/disk/log_format.h) beside the event loop
// [log-of-a-process]. It knows nothing about the items, and decides nothing about when to write.
//
// Thread-safety: none; one owner. The disk is not owned and outlives it. Units: bytes of items, as LogPosition.
#pragma once

#include <deque>
#include <map>

#include "base/world/background_disk.h"
#include "node/disk/log_format.h"

namespace chainring::node {

class LogWriter {
 public:
  // `name` has no number yet.
  LogWriter(BackgroundDisk& disk, LogFileName name) : disk_(disk), name_(std::move(name)) {}

  // A write fails rather than leave less than this free [disk-budget].
  void set_reserve(uint64_t bytes) { reserve_ = bytes; }
  // Whether the end of a sync wakes the event loop.
  void set_awaited(bool is_awaited) { sync_kind_ = is_awaited ? Kind::awaited : Kind::plain; }
  // Begins a file after a gap. It fails unless the disk has `room`. REQUIRES: it is not open.
  void open(uint64_t room, Micros now);
  // Drops the items that were not flushed, and writes nothing more.
  void abandon();
  // The next four REQUIRE that it is open. `time` is the time of keys.
  [[nodiscard]] std::string& items() { return batch_; }  // for appending items
  void flush(Millis time);
  void sync(Millis time, uint64_t marks, Micros now);  // `marks` counts the marks so far
  void begin_file(Micros now);                         // REQUIRES: sync() was the last call

  // Fails the log if somebody has removed or shortened one of its files. It looks at `count` of them, in turns.
  // REQUIRES: it is open.
  void check_files(size_t count);
  // The sizes of the files of earlier logs that this one refers to. check_files() looks at them too [log-inherits].
  using InheritedFiles = std::map<std::string, uint64_t>;
  [[nodiscard]] InheritedFiles& inherited_files() { return inherited_files_; }
  // Removes the files with these numbers, one at a time. REQUIRES: none of them is being written.
  void remove_files(uint64_t first, uint64_t last);
  [[nodiscard]] bool has_ended_sync() const;  // that collect() has not seen
  // Looks at what the disk has done. The functions below change only then.
  void collect(Micros now);

  [[nodiscard]] LogPosition position() const { return flushed_ + unflushed_bytes(); }
  [[nodiscard]] size_t unflushed_bytes() const { return batch_.empty() ? 0 : batch_.size() - kBatchHeadBytes; }
  [[nodiscard]] uint64_t bytes_since_sync() const { return position() - syncing_; }  // since the last call of sync()
  [[nodiscard]] uint64_t unsynced_bytes() const { return position() - std::max(synced_, opened_at_); }
  [[nodiscard]] LogPosition synced() const { return synced_; }
  [[nodiscard]] uint64_t synced_marks() const { return synced_marks_; }  // 0 before the first sync since open()
  // When the oldest sync that has not ended was asked for; kNever for none.
  [[nodiscard]] Micros syncing_since() const;
  [[nodiscard]] Micros last_sync_took() const { return last_sync_took_; }      // as seen by collect()
  [[nodiscard]] Micros usual_sync_takes() const { return usual_sync_takes_; }  // a moving average of that
  [[nodiscard]] const Status& status() const { return status_; }               // the first failure since open()
  [[nodiscard]] bool is_idle() const { return jobs_.empty(); }
  [[nodiscard]] uint64_t bytes_in_removal() const { return bytes_in_removal_; }  // until the last file has gone
  [[nodiscard]] bool is_removing() const { return removal_ != nullptr || !to_remove_.empty(); }

  [[nodiscard]] uint64_t file_number() const { return name_.number; }  // of the latest file
  [[nodiscard]] uint64_t file_bytes() const { return position() - file_begins_at_; }
  [[nodiscard]] uint64_t bytes_in_files() const;  // without the files that are being removed
  // The files that were written to since this time.
  [[nodiscard]] std::vector<LogFileName> files_since(Micros time) const;

 private:
  static constexpr size_t kBatchHeadBytes = 32;  // the header of the frame, and the time

  using Kind = BackgroundDisk::Kind;
  struct Stream;  // belongs to the jobs
  struct Submitted {
    std::shared_ptr<const BackgroundDisk::Job> job;
    Micros at = kNever;  // kNever: it does not sync
    LogPosition syncs_to = 0;
    uint64_t marks = 0;
  };
  struct File {
    uint64_t number = 0;
    uint64_t bytes = 0;
    Micros ended_at = kNever;
  };

  Submitted& submit(std::function<Status(Disk&, Stream&)> work, Kind kind = Kind::plain);
  void create_file(uint64_t room, Micros now);
  void check_file(std::string name, uint64_t offset);

  BackgroundDisk& disk_;
  LogFileName name_;
  uint64_t reserve_ = 0;
  Kind sync_kind_ = Kind::plain;
  std::shared_ptr<Stream> stream_;  // while it is open
  std::string batch_;               // begins with room for kBatchHeadBytes while it is open
  std::deque<Submitted> jobs_;
  Status status_;

  LogPosition opened_at_ = 0;
  LogPosition file_begins_at_ = 0;
  LogPosition flushed_ = 0;
  LogPosition syncing_ = 0;
  LogPosition synced_ = 0;
  uint64_t synced_marks_ = 0;
  Micros last_sync_took_ = 0;
  Micros usual_sync_takes_ = 0;

  std::deque<File> files_;
  InheritedFiles inherited_files_;
  uint64_t first_file_ = 0;  // since open()
  size_t checks_ = 0;
  uint64_t bytes_in_removal_ = 0;
  std::deque<uint64_t> to_remove_;
  std::shared_ptr<const BackgroundDisk::Job> removal_;
};

}  // namespace chainring::node
