// Makes a complete copy of the node's slots on its disk, when a cluster map seals them, or in its final save when no
// leader does (docs/design/persistence.md). If the append-only log has the slots, it only syncs that log. It writes RDB
// files if the log lacks a slot or fails, or if one of its files was removed or shortened. It writes them on a fiber,
// and for a few milliseconds in a turn, so the node keeps renewing its lease.
//
// **[saved-is-synced]** A member reports `saved` only when its files and their directory entries are synced, so that
// they survive a power cut. It exits when the map shows that the coordinators have recorded the save.
//
// A final save includes complete copies that the node has made for an intended chain, because the leader may have
// activated that chain without the node hearing of it. It skips slots that are already saved under a seal.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it. Memory: some times
// FileWriter::kBacklogBytesMax.
#pragma once

#include "node/disk/append_log.h"
#include "node/disk/disk_copies.h"

namespace chainring::node {

class SlotSaver {
 public:
  // `disk` may be null.
  SlotSaver(const NodeView& view, Store& store, AppendLog& append_log, DiskCopies& copies, const DiskBudget& budget,
            Log& log, BackgroundDisk* disk)
      : view_(view),
        store_(store),
        append_log_(append_log),
        copies_(copies),
        budget_(budget),
        log_(log),
        disk_(disk),
        fiber_(view, disk) {}
  ~SlotSaver() { fiber_.cancel(); }

  // The view has a new cluster map. REQUIRES: the store has not applied it yet.
  void follow_table();
  // Each turn.
  void work() {
    if (is_saving() || plan_due_) advance();
  }
  // The process was asked to exit. Its keys now matter more than the reserve of the disk.
  void use_reserve() { uses_reserve_ = true; }
  // Whether the last save has failed for lack of room, and a final save may fit into the reserve.
  [[nodiscard]] bool may_retry() const { return lacked_reserve_ && saves() && !is_saving() && !has_saved_all(); }
  // Closes the log, and saves every slot for which a chain may name this process, unless it is saved under a seal
  // [final-save]. REQUIRES: saves(), !is_saving(), the slots never change again, and no further table is applied.
  void begin_final_save();
  [[nodiscard]] Micros next_tick() const {
    return !is_saving() && plan_due_ && !copies_.searches() ? view_.now.mono : fiber_.next_tick();
  }

  [[nodiscard]] bool saves() const { return disk_ != nullptr && is_to_save(); }
  // An estimate of what a save would have to write now.
  [[nodiscard]] uint64_t bytes_to_save() const { return log_counts(append_log_.report().state) ? 0 : budget_.data(); }
  // Whether every slot for which a chain names this process is saved under a seal.
  [[nodiscard]] bool has_saved_all() const;
  [[nodiscard]] bool is_saving() const { return fiber_.is_running(); }
  [[nodiscard]] bool is_at_work() const { return is_saving() || copies_.reads_save(); }  // values must not move
  [[nodiscard]] bool is_final() const { return is_final_; }                              // the final save has begun
  [[nodiscard]] uint64_t bytes_saved() const { return bytes_saved_; }                    // since the start
  void add_to(protocol::DiskReport& report) const;
  // Whether the report has news for the leader, so that a heartbeat should be sent at once.
  [[nodiscard]] bool take_report_due() { return std::exchange(report_due_, false); }
  // For a process that exits now: an error when save-on-stop is on, and it has slots that it has not saved.
  [[nodiscard]] Status outcome() const;

 private:
  [[nodiscard]] bool is_to_save() const {
    return view_.settings.flag(Setting::save_on_stop) || view_.settings.flag(Setting::appendonly);
  }
  void advance();
  void plan();
  [[nodiscard]] std::vector<Slot> sealed_slots(Epoch epoch) const;
  [[nodiscard]] bool has_saved(const protocol::TableRange& range) const;
  [[nodiscard]] std::vector<Slot> unsaved_slots() const;
  void end_saving(const Status& outcome);

  // These run on the fiber. In a final save, the seal has the incarnation and the highest epoch in force.
  void save(const CopyName& name, const protocol::Seal& seal);
  [[nodiscard]] Status write_files(const CopyName& name, const protocol::Seal& seal);

  const NodeView& view_;
  Store& store_;
  AppendLog& append_log_;
  DiskCopies& copies_;
  const DiskBudget& budget_;
  Log& log_;
  BackgroundDisk* const disk_;
  DiskFiber fiber_;
  bool plan_due_ = false;
  bool uses_reserve_ = false;
  bool lacked_reserve_ = false;
  bool is_final_ = false;
  bool report_due_ = false;

  std::vector<Slot> slots_;  // that are being saved, in ascending order
  SlotProgress progress_;
  protocol::Saved saving_;
  uint64_t bytes_saved_ = 0;
  std::vector<protocol::Saved> saved_;  // of seals
  Status final_outcome_;
};

}  // namespace chainring::node
