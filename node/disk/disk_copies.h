// The copies of slots in this node's directory, except for the log that this process writes
// (docs/design/persistence.md). It takes the steps that next_step() returns, one at a time on a fiber, and describes
// the copies to the leader. It never touches the files of another node or cluster.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include "node/disk/copy_loader.h"

namespace chainring::node {

class DiskCopies {
 public:
  // `disk` may be null.
  DiskCopies(const NodeView& view, Store& store, DiskBudget& budget, AppendLog& append_log, RecentRecords& recent,
             Log& log, BackgroundDisk* disk);
  ~DiskCopies() { cancel(); }
  DiskCopies(const DiskCopies&) = delete;
  DiskCopies& operator=(const DiskCopies&) = delete;

  // Whether the leader asks for the logs (Grant::wants_logs). Call it with each grant.
  void set_wanted(bool wanted);
  // The view has a new cluster map. REQUIRES: the store has not applied it yet.
  void follow_table();
  // This process begins to write a file.
  void add_own(const CopyName& name, uint64_t number);
  // Each turn.
  void work() {
    if (fiber_.is_running() || plan_due_) advance();
  }
  void stop();  // the process is about to exit
  [[nodiscard]] Micros next_tick() const {
    return plan_due_ && !fiber_.is_running() ? view_.now.mono : fiber_.next_tick();
  }

  // Whether the report names the copies in the directory.
  [[nodiscard]] bool has_listed() const { return inventory_.listing != Inventory::Listing::none; }
  // Whether it loads complete copies, or has yet to look for them.
  [[nodiscard]] bool searches() const { return inventory_.listing != Inventory::Listing::final || loader_.searches(); }
  // Whether it loads sealed slots.
  [[nodiscard]] bool is_loading() const { return loader_.searches() || loads_for(disk_step::Load::Purpose::start); }
  [[nodiscard]] bool is_reloading() const { return loads_for(disk_step::Load::Purpose::catch_up); }
  [[nodiscard]] bool reads_save() const { return loader_.reads_save(); }
  [[nodiscard]] bool has_log() const;  // of an earlier process, unless it is known to have no slots
  [[nodiscard]] uint64_t bytes_read() const { return fiber_.bytes_read(); }
  // The highest mark in the surveyed logs; 0 for none. New logs go on from there, even if the clock was set back.
  [[nodiscard]] protocol::Cut last_mark() const { return loader_.last_mark(); }
  [[nodiscard]] size_t kept_files() const;  // that stay because of a loss [lost-keys-stay]
  void add_to(protocol::DiskReport& report) const;
  // Whether the report has news for the leader, so that a heartbeat should be sent at once.
  [[nodiscard]] bool take_report_due() { return std::exchange(report_due_, false); }

 private:
  [[nodiscard]] DiskSituation situation() const;
  [[nodiscard]] std::bitset<kSlotCount>& on_disk() const { return store_.chains().learner().on_disk(); }
  [[nodiscard]] bool loads_for(disk_step::Load::Purpose purpose) const;
  [[nodiscard]] std::string why_incomplete() const;
  void advance();
  void plan();
  void cancel();
  void note_loss();

  // These run on the fiber.
  void take(const disk_step::Idle& /*step*/) {}
  void take(const disk_step::List& step);
  void take(const disk_step::ReviseKeptList& step);
  void take(const disk_step::Survey& step) { loader_.survey(step); }
  void take(const disk_step::Load& step);
  void take(const disk_step::EndSearch& step);
  void take(const disk_step::EndStart& /*step*/) { inventory_.loaded_for = view_.table.message().log_start.id; }
  void take(const disk_step::Skip& step);
  void take(const disk_step::Remove& step);

  const NodeView& view_;
  Store& store_;
  DiskBudget& budget_;
  const AppendLog& append_log_;
  Log& log_;
  DiskFiber fiber_;
  Inventory inventory_;
  CopyLoader loader_;
  DiskStep step_;  // the one that the fiber runs
  bool plan_due_ = true;
  bool report_due_ = false;
  bool is_wanted_ = false;
  bool is_stopped_ = false;
  std::string unreadable_;         // why the directory could not be read
  TableVersion previous_map_ = 0;  // the last one that follow_table() has finished with
};

}  // namespace chainring::node
