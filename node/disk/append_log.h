// The append-only log of this process (docs/design/persistence.md). It decides when the log is written, synced,
// rewritten and given up, whether commits wait for it, and in which state the coordinators are to note it.
//
// **[always-agreed]** A node reports a complete log when it holds all new records, and has synced the earlier ones. It
// goes on holding until the map shows a later state. So each member keeps its own promise, whatever the others know.
// CONFIG SET answers when each chain has a complete log, and none that merely counts.
//
// **[slow-disk-leaves]** A complete log is behind when a sync has taken one lease. Its member lets the records go when
// the map shows that. It holds records again only after two seconds without such a sync, so a slow disk costs one
// pause.
//
// **[served-slots-first]** No head waits for the disk of a learner, so the records of learned slots can overrun it.
// While this log is the only one that counts for some chain, it drops such a slot instead of falling behind, and copies
// it again when the disk has time. The node joins that slot's chain only afterwards.
//
// While a log stands for sealed slots, the node neither rewrites nor removes it, even if appendonly is switched off.
//
// A pass [log-passes] begins when the log is twice as large as the latest copies of its slots, and has at least
// `auto-aof-rewrite-min-size` bytes.
//
// A slot that the old log had itself inherited [log-inherits] is rewritten at once, so a log needs only the one before
// it. If the disk has no room for a second copy, the pass that rewrites inherited slots waits. A node that only catches
// up then inherits nothing, so that its old log can go.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it. Memory: what waits for the disk, which
// is kWaitingBytesMax and one record at most.
#pragma once

#include "node/disk/disk_budget.h"
#include "node/disk/log_copier.h"
#include "node/limits/copy_pace.h"
#include "node/member/node_view.h"
#include "node/store/store.h"

namespace chainring::node {

class AppendLog final : private ChainLog {
 public:
  // Beyond this the log is given up. A node with little memory has a lower limit. The node takes no requests beyond a
  // quarter of it [log-behind, log-brakes].
  static constexpr uint64_t kWaitingBytesMax = uint64_t{128} << 20;
  static constexpr Micros kSyncPatience = 2 * kMicrosPerSecond;
  static constexpr Micros kRetryAfter = 2 * kMicrosPerSecond;  // after a failure

  // For INFO and metrics.
  struct Figures {
    uint64_t bytes = 0;           // in its files
    uint64_t base_bytes = 0;      // of the latest copies of its slots
    uint64_t unsynced_bytes = 0;  // that wait for the disk
    uint64_t written_bytes = 0;   // since the start of the process, like the next two
    uint64_t passes = 0;
    uint64_t times_behind = 0;
    bool is_in_pass = false;  // or it copies slots that it lacks
    Micros last_sync_took = 0;
  };

  // `disk` may be null.
  AppendLog(const NodeView& view, Store& store, DiskBudget& budget, Log& log, std::shared_ptr<BackgroundDisk> disk);

  // The view has a higher cut number. Call it before another record is applied [one-cut].
  void write_mark();
  // REQUIRES: the store has just applied the view's cluster map.
  void follow_table();
  // Both in each turn. Call copy() when suspended executions have gone on and before new ones begin, so that a slot
  // that is always busy gets its turn, too.
  void copy() {
    if (is_writing() && copier_->has_work()) copy_some();
  }
  void work() {
    if (!has_begun_ || report_.change != 0 || is_wanted()) advance();
  }
  // Lets the chains go on with the records that need not wait for this log any more. Call it when the view has a new
  // cluster map, and at the beginning of each turn while it holds records [sync-in-parallel].
  void release_records();
  using ChainLog::holds_records;
  // Whether that call is due at once. The disk's thread only ends the wait of the event loop, which then asks.
  [[nodiscard]] bool has_disk_news() const { return holds_records() && writer_ && writer_->has_ended_sync(); }
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] bool has_begun() const { return has_begun_; }  // it knows whether it is switched on
  using ChainLog::is_writing;
  // The next three REQUIRE is_writing().
  // Later jobs of the disk find all that was written so far in its files, and synced.
  void sync();
  // The files with the records of this last period. Later jobs of the disk can read them.
  [[nodiscard]] LogEnd last_records(Millis period);
  // A slot that was just loaded from an earlier log [log-inherits].
  struct Inherited {
    Slot slot = 0;
    LogInheritance from;
    uint64_t bytes = 0;         // of its copy there
    uint64_t marks = 0;         // marks() before it was loaded
    Millis outdated_since = 0;  // 0: it is loaded for a start
  };
  // `files` are those of that log, and are synced.
  void inherit(const Inherited& slot, const LogWriter::InheritedFiles& files);
  // The writers of the logs that have to stay, because this one refers to them.
  [[nodiscard]] const std::set<Incarnation>& ancestors() const { return ancestors_; }

  // The process was asked to stop. Its log keeps the slots that it hands over from now on.
  void keep_files() { keeps_files_ = true; }
  // Whether the log can stand in for a save of these slots [complete-copy].
  [[nodiscard]] bool has_all(std::span<const Slot> slots) const;
  // The log keeps its files, and gets no gap, for as long as slots of this node are sealed. REQUIRES: has_all() of
  // them.
  void write_seal(uint64_t id);
  // REQUIRES: no chain can commit another record that this node applies.
  void close();
  // After write_seal() or close(): whether that waits for the disk, and whether it is synced.
  [[nodiscard]] bool is_saving() const { return writer_ && !has_saved() && !writer_->is_idle(); }
  [[nodiscard]] bool has_saved() const { return writer_ && writer_->synced() >= saved_to_; }
  // Whether the process should wait for the disk before it exits.
  [[nodiscard]] bool is_closing() const;

  // Whether this node raises the cut number. Without a lease it does so only once more, for its last records, so that
  // the logs of a cluster that stands still end at the same mark.
  [[nodiscard]] bool needs_marks() const { return is_writing() && (view_.serving() || has_unmarked_records_); }
  [[nodiscard]] bool brakes() const { return brakes_; }  // [log-brakes]
  [[nodiscard]] const protocol::LogReport& report() const { return report_; }
  [[nodiscard]] bool is_in_use() const { return report_.change != 0; }  // it is on, or has been
  [[nodiscard]] bool has_report_due() const { return report_due_; }
  // Whether report() has a new state, so that a heartbeat should be sent at once.
  [[nodiscard]] bool take_report_due() { return std::exchange(report_due_, false); }
  [[nodiscard]] Figures figures() const;
  [[nodiscard]] Micros sync_time() const;  // for the status; 0 unless the log counts
  // Counts the rises of the cut number, from 1, even while the log is off.
  [[nodiscard]] uint64_t marks() const { return marks_; }
  // How many of them are on the disk. If the log does not count, no start depends on that, so it is all of them.
  [[nodiscard]] uint64_t synced_marks() const {
    return writer_ && log_counts(report_.state) ? writer_->synced_marks() : marks_;
  }

  // For simulations, whose values are small.
  void set_waiting_bytes_max(uint64_t bytes) { waiting_bytes_max_ = bytes; }

 private:
  // The copies after which the earlier files are needless: those of a pass, or the first copies after a gap.
  struct Pass {
    uint64_t first_file = 0;
    bool follows_gap = false;
    std::optional<uint64_t> ended_under;  // the number of marks before its end
    bool has_inherited = false;           // a slot was inherited after it began
  };

  void applied(const protocol::RecordHead& head, const RecordBody& body) override;
  void arrived(Slot slot) override;
  void dropped(Slot slot) override { copier_->remove(slot); }
  [[nodiscard]] bool may_join(Slot slot, bool is_served) const override;
  [[nodiscard]] uint64_t position_to_sync() const override { return is_writing() ? writer_->position() : UINT64_MAX; }
  [[nodiscard]] bool lacks_disk(Slot slot) const override;

  [[nodiscard]] bool is_wanted() const {
    return !is_closed_ && (holds_seal_ || view_.settings.flag(Setting::appendonly));
  }
  [[nodiscard]] bool is_noted() const { return noted_.change == report_.change; }
  [[nodiscard]] bool is_settled(uint64_t marks) const;
  [[nodiscard]] bool should_be_complete() const;
  // From before it reports a complete log until the cluster map shows a later state [always-agreed].
  [[nodiscard]] bool awaits_syncs() const {
    return completes_at_ != 0 || (complete_in_change_ != 0 && noted_.change <= complete_in_change_);
  }
  [[nodiscard]] Micros sync_patience() const;
  [[nodiscard]] bool is_late() const;
  [[nodiscard]] uint64_t unsynced_copies_max() const;
  [[nodiscard]] uint64_t waiting_max() const;
  [[nodiscard]] bool has_room_for_copies() const;
  [[nodiscard]] bool has_settled_slots() const;

  void postpone_if_learned(Slot slot);
  void advance();
  void begin();
  void check_state();
  void begin_to_count();
  void hold_records(bool holds);
  void update_brakes();
  void change_to(protocol::LogState state, std::string trouble = {});
  void open();
  void stop_writing();
  void give_up(std::string why);
  void write_out();
  void forget_ancestors();
  void state_memory();
  void write_file_start();
  void await_sync();
  void begin_file();
  void write_rules();
  void follow_slots();
  void copy_some();
  void check_pass();

  const NodeView& view_;
  Store& store_;
  DiskBudget& budget_;
  Log& log_;
  const std::shared_ptr<BackgroundDisk> disk_;
  std::optional<LogWriter> writer_;  // from the first open() on
  std::optional<LogCopier> copier_;  // while it is writing
  uint64_t waiting_bytes_max_ = kWaitingBytesMax;

  protocol::LogReport report_;
  protocol::LogStatus noted_;  // as the cluster map has it
  bool report_due_ = false;
  bool has_begun_ = false;  // the node has had a lease, so it knows the settings of the cluster
  bool keeps_files_ = false;
  bool holds_seal_ = false;
  bool is_closed_ = false;
  LogPosition saved_to_ = 0;
  bool brakes_ = false;
  bool serves_slots_ = false;
  bool is_joining_ = false;  // a barrier waits for slots that were loaded, or that begin empty
  bool is_learning_ = false;
  bool is_last_log_ = false;         // no other member of one of its chains has a log that counts
  Micros waits_until_ = 0;           // for the next open(), or for the disk after close()
  LogPosition completes_at_ = 0;     // the log is complete when this is synced; 0: it is not about to be
  uint32_t complete_in_change_ = 0;  // the last report that has said `complete`
  Micros late_at_ = -kNever;         // when a sync was last overdue

  LogMark mark_;
  protocol::Cut earlier_mark_ = 0;  // the number of the one before
  uint64_t marks_ = 1;              // counts them
  uint64_t checked_marks_ = 0;      // that were synced when has_settled_slots() was last asked
  bool has_unmarked_records_ = false;
  Millis time_ = 0;    // of keys, as long as the node has had a lease; its slots may have gone on without it since
  std::string rules_;  // encoded
  Micros flush_at_ = kNever;
  size_t longest_record_bytes_ = 0;  // among those that may wait
  LogPosition awaited_ = 0;          // this node joins no chain until that is synced; 0: nothing is awaited

  std::optional<Pass> pass_;  // until it has settled
  std::set<Incarnation> ancestors_;
  uint64_t stated_memory_ = 0;  // in the latest file
  CopyPace pace_;
  uint64_t owed_bytes_ = 0;  // of records, for which nothing was copied yet
  uint64_t recorded_bytes_ = 0;
  uint64_t combined_before_pass_ = 0;  // Store::combined_nanos() when the last pass began
  Micros copy_at_ = 0;
  Figures counted_;
};

}  // namespace chainring::node
