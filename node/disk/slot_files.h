// The files in which a node keeps its slots over a stop (docs/design/stop-and-start.md): it writes them when a table
// seals its slots, or in its final save when no leader does. It reads them when a table has a seal of an earlier
// process with its name, and removes them when the slots have all their copies again.
//
// One file has the node's slots of one seal, or of its final save, among kSlotsPerFile neighbours. The work runs on a
// fiber, a few milliseconds in a turn, and the disk beside the loop. Memory: some times FileWriter::kBacklogBytesMax.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <set>

#include "base/world/background_disk.h"
#include "engine/rdb/rdb_file.h"
#include "node/disk/disk_fiber.h"
#include "node/disk/final_file_name.h"
#include "node/store/store.h"

namespace chainring::node {

class SlotFiles {
 public:
  static constexpr uint32_t kSlotsPerFile = 256;

  // `disk` may be null.
  SlotFiles(const NodeView& view, Store& store, Log& log, std::shared_ptr<BackgroundDisk> disk)
      : view_(view),
        store_(store),
        log_(log),
        disk_(std::move(disk)),
        fiber_(view, disk_.get()),
        plan_due_(disk_ != nullptr),
        has_listed_(disk_ == nullptr) {}
  ~SlotFiles() { cancel(); }

  // The view has a new cluster map. REQUIRES: the store has not applied it yet.
  void follow_table();
  // Each turn.
  void work() {
    if (task_ != Task::none || plan_due_) advance();
  }
  // Saves every slot for which a chain may name this process, unless a seal's files have it [final-save]. No other work
  // follows. REQUIRES: saves(), !is_saving(), the slots never change again, and no further table is applied.
  void begin_final_save();
  // With each regular heartbeat. Operators are to hear of a full disk before a stop needs it. `log_bytes` is
  // what the append-only log takes already.
  void measure_room(uint64_t log_bytes);
  // The slot is loaded from an append-only log instead.
  void forget_loaded(Slot slot) { loaded_.erase(slot); }
  [[nodiscard]] Micros next_tick() const {
    return task_ == Task::none && plan_due_ ? view_.now.mono : fiber_.next_tick();
  }

  [[nodiscard]] bool saves() const { return disk_ != nullptr && is_to_save(); }
  // An estimate of the size of the files for all slots that this node has now.
  [[nodiscard]] uint64_t bytes_to_save() const;
  // Whether the files of seals have every slot for which a chain names this process.
  [[nodiscard]] bool has_saved_all() const;
  // Whether slots have restarted empty since this process began.
  [[nodiscard]] bool has_seen_loss() const { return last_loss_at_start_ != view_.table.message().last_loss; }
  [[nodiscard]] bool is_at_work() const { return !files_.empty(); }  // it saves or loads
  [[nodiscard]] bool is_saving() const { return task_ == Task::save; }
  [[nodiscard]] bool is_final() const { return is_final_; }      // the final save has begun
  [[nodiscard]] bool has_listed() const { return has_listed_; }  // report() names the logs in the directory
  [[nodiscard]] bool is_loading() const { return loads() && !view_.table.message().seals.empty(); }
  [[nodiscard]] uint64_t bytes_moved() const { return bytes_saved_ + fiber_.bytes_read(); }  // since the start
  [[nodiscard]] protocol::DiskReport report() const;                                         // without `ending`
  // Whether report() has news for the leader, so that a heartbeat should be sent at once.
  [[nodiscard]] bool take_report_due() { return std::exchange(report_due_, false); }
  // For a process that exits now: an error when save-on-stop is on, and it has slots that it has not saved.
  [[nodiscard]] Status outcome() const;

 private:
  enum class Task { none, list, load, save };
  struct File {
    // Without `saved`. In a final save its id is the incarnation, and its epoch is the highest one in force.
    protocol::Seal seal;
    std::vector<Slot> slots;  // ascending
  };
  using Files = std::map<std::string, File>;  // by name

  void advance();
  [[nodiscard]] bool is_to_save() const {
    return view_.settings.flag(Setting::save_on_stop) || view_.settings.flag(Setting::appendonly);
  }
  void plan();
  void begin(Task task, Files files, void (SlotFiles::*run)());
  void cancel();
  // The files for sealed slots whose chain has a member of which `whose` holds.
  [[nodiscard]] Files files_of(const std::function<bool(const protocol::Seal&, MemberId)>& whose) const;
  [[nodiscard]] bool is_sealed(Slot slot, Epoch epoch) const;
  [[nodiscard]] bool has_saved(const protocol::TableRange& range) const;
  [[nodiscard]] std::vector<Slot> unsaved_slots() const;
  [[nodiscard]] bool loads() const { return !has_looked_ || task_ == Task::load; }
  [[nodiscard]] std::optional<FinalFileName> own_final_file(std::string_view name) const;
  [[nodiscard]] bool may_count(std::string_view name) const;
  void remove_void_files();
  void remove_unless_needed(std::set<std::string>& names);

  // These run on the fiber.
  void save();
  void find_logs();
  void load();
  void note_leftovers(const std::set<std::string>& present);
  [[nodiscard]] Status load_slots(const std::string& name, const File& file, const std::set<std::string>& present);
  // Loads those of the wanted slots that the file has.
  [[nodiscard]] Status load_file(const std::string& name, const File& wanted,
                                 const std::function<bool(const engine::SlotFileHead&)>& is_expected);
  [[nodiscard]] std::string why_absent(const std::string& name, const std::set<std::string>& present) const;

  void end_saving(const Status& outcome);
  void end_loading();

  const NodeView& view_;
  Store& store_;
  Log& log_;
  const std::shared_ptr<BackgroundDisk> disk_;
  DiskFiber fiber_;  // it runs while there is a task
  bool plan_due_;
  bool has_listed_;
  bool has_looked_ = false;  // for files to load, at least once
  bool is_final_ = false;
  bool report_due_ = false;

  // The task.
  Task task_ = Task::none;
  Files files_;
  Micros began_at_ = 0;
  uint32_t slots_done_ = 0;
  uint32_t slots_total_ = 0;
  protocol::Saved saving_;
  std::vector<Slot> unverified_;  // loaded from a file whose checksum is still to come

  std::shared_ptr<const BackgroundDisk::Job> measuring_;  // it fails when there is too little room
  Micros measure_at_ = 0;
  bool lacks_room_ = false;

  uint64_t bytes_saved_ = 0;
  std::vector<protocol::Saved> saved_;  // of seals
  Status final_outcome_;
  std::vector<protocol::FoundLog> logs_;
  std::set<Incarnation> append_logs_;  // the writers of those that the directory had at the start
  std::set<Epoch> searched_;           // seals whose loading has ended
  std::map<Slot, Epoch> loaded_;
  std::string trouble_;                             // of the loading
  std::optional<TableVersion> last_loss_at_start_;  // as the first table of this process had it
  std::set<std::string> owned_;                     // files that this process has written or loaded
  std::set<std::string> leftovers_;                 // files of this node and cluster that it has not used
};

}  // namespace chainring::node
