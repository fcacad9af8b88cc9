// The copies of slots in this node's directory, except for the log that this process writes
// (docs/design/persistence.md). It describes them to the leader, loads slots from them, and removes them when no
// chain can need them. It never touches the files of another node or cluster.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include "node/disk/copy_name.h"
#include "node/disk/disk_budget.h"
#include "node/disk/disk_fiber.h"
#include "node/disk/log_loading.h"
#include "node/disk/recent_records.h"

namespace chainring::node {

class DiskCopies {
 public:
  // `disk` may be null.
  DiskCopies(const NodeView& view, Store& store, DiskBudget& budget, AppendLog& append_log, RecentRecords& recent,
             Log& log, BackgroundDisk* disk)
      : view_(view),
        store_(store),
        budget_(budget),
        append_log_(append_log),
        recent_(recent),
        log_(log),
        fiber_(view, disk),
        has_listed_(disk == nullptr) {}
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

  [[nodiscard]] bool has_listed() const { return has_listed_; }  // the report names the copies in the directory
  // Whether it loads complete copies, or has yet to look for them.
  [[nodiscard]] bool searches() const { return !has_looked_ || task_ == &DiskCopies::search; }
  [[nodiscard]] bool is_loading() const { return !wanted_.empty(); }                // sealed slots
  [[nodiscard]] bool is_reloading() const { return task_ == &DiskCopies::reload; }  // [own-disk-first]
  [[nodiscard]] bool reads_save() const { return !unverified_.empty(); }
  [[nodiscard]] bool has_log() const;  // of an earlier process, unless it is known to have no slots
  [[nodiscard]] uint64_t bytes_read() const { return fiber_.bytes_read(); }
  // The highest mark in the surveyed logs; 0 for none. New logs go on from there, even if the clock was set back.
  [[nodiscard]] protocol::Cut last_mark() const { return last_mark_; }
  [[nodiscard]] size_t kept_files() const;  // that stay because of a loss [lost-keys-stay]
  void add_to(protocol::DiskReport& report) const;
  // Whether the report has news for the leader, so that a heartbeat should be sent at once.
  [[nodiscard]] bool take_report_due() { return std::exchange(report_due_, false); }

 private:
  using Task = void (DiskCopies::*)();
  enum class Kept : uint8_t { no, by_predecessor, by_this_process };
  struct Copy {
    std::set<uint64_t> files;
    std::optional<LogSurvey> survey;
    bool is_used = false;     // this process has written it, or has loaded it without a fault
    bool is_damaged = false;  // a file of the save cannot be read, or is missing although a later one is there
    Kept kept = Kept::no;
  };
  // Where a sealed slot comes from.
  struct Source {
    Epoch epoch = 0;
    uint64_t id = 0;        // CopyName::id
    protocol::Cut cut = 0;  // 0 for a save, and LogSurvey::kAllRecords for a complete log
    friend bool operator==(const Source&, const Source&) = default;
  };

  void advance();
  void plan();
  void begin(Task task);
  void cancel();
  void want(Slot first, Slot last, const Source& source);
  [[nodiscard]] bool is_to_load(Slot slot, Epoch epoch) const;
  [[nodiscard]] bool has_predecessor(const protocol::TableRange& range) const;
  [[nodiscard]] bool is_own(const CopyName& name) const;
  [[nodiscard]] bool is_of_chain(const CopyName& name, const protocol::TableRange& range) const;
  [[nodiscard]] bool is_complete(const CopyName& name, const Copy& copy, Slot slot) const;
  [[nodiscard]] std::string why_incomplete() const;
  void end_search();
  void expect_bytes(uint64_t bytes, size_t slots);
  [[nodiscard]] SlotProgress progress() const;

  // These run on the fiber.
  void list();
  void look();
  void survey();
  void search();
  void load_chosen();
  [[nodiscard]] LoadSize size_of_saves();
  void load_save(const CopyName& name, Copy& copy, uint64_t number, const std::vector<Slot>& slots);
  void load_log(LogSurvey& survey, const std::vector<Slot>& slots, protocol::Cut cut);
  [[nodiscard]] std::string read_slots(LogSurvey& survey, const LogLoading::Wanted& wanted,
                                       const LogLoading::Take& take);
  [[nodiscard]] LogWriter::InheritedFiles sync_files(std::span<const LogFileName> files);

  // Loading slots whose chains go on without this node, in reloading.cc.
  enum class Reload : uint8_t { never, later, now };
  [[nodiscard]] std::bitset<kSlotCount>& on_disk() const { return store_.chains().learner().on_disk(); }
  [[nodiscard]] LogSurvey* newest_log();
  [[nodiscard]] const protocol::LogSource* source_of(Slot slot) const;
  [[nodiscard]] Reload when_to_reload(Slot slot) const;
  [[nodiscard]] bool plan_reload();
  void follow_table_with_reload();
  void give_up_reload();
  void reload();  // runs on the fiber

  // Which copies go, in spare_copies.cc.
  [[nodiscard]] bool may_count(const CopyName& name) const;
  [[nodiscard]] bool is_spare(const CopyName& name, const Copy& copy) const;
  [[nodiscard]] std::vector<CopyName> not_kept_back() const;
  [[nodiscard]] std::vector<CopyName> needless() const;
  [[nodiscard]] bool may_have_lost_slots(const CopyName& name, const Copy& copy) const;
  void keep_after_loss();
  // These run on the fiber.
  void read_kept_list();
  void update_kept_list();
  void remove_needless();

  const NodeView& view_;
  Store& store_;
  DiskBudget& budget_;
  AppendLog& append_log_;
  RecentRecords& recent_;
  Log& log_;
  DiskFiber fiber_;
  bool has_listed_;
  bool has_looked_ = false;  // since the registration, after which no earlier process writes
  bool has_surveyed_ = false;
  bool plan_due_ = true;
  bool report_due_ = false;
  bool is_wanted_ = false;
  bool is_stopped_ = false;
  bool was_tight_ = false;
  bool had_ancestors_ = false;

  Task task_ = nullptr;
  std::map<Slot, Source> wanted_;  // the slots that the task is to load
  std::vector<Slot> unverified_;   // loaded from a file whose checksum is still to come
  LogLoading::Wanted reloaded_;    // by the task reload()
  SlotProgress progress_;
  // While a log is read, its bytes show the progress.
  struct Reading {
    SlotProgress progress;
    uint64_t read_before = 0;
    uint64_t bytes = 0;
  };
  std::optional<Reading> reading_;

  std::map<CopyName, Copy> copies_;  // also those of other nodes and clusters
  std::map<Slot, Source> loaded_;    // while they are sealed
  std::set<Epoch> searched_;
  TableVersion loading_for_ = 0;  // LogStart::id, like the next one
  TableVersion loaded_for_ = 0;
  protocol::Cut last_mark_ = 0;
  std::string unreadable_;  // why the directory could not be read
  std::string trouble_;     // why a sealed slot has no complete copy

  TableVersion known_loss_ = 0;    // the last one for which this node has chosen the copies to keep
  TableVersion previous_map_ = 0;  // the last one that follow_table() has finished with
  Micros update_kept_at_ = kNever;
};

}  // namespace chainring::node
