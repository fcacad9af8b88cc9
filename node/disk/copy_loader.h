// Surveys logs and loads slots as the steps of node/disk/disk_steps.h say, and notes the results in the inventory.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it. Memory: a few megabytes for each log.
#pragma once

#include "node/disk/disk_fiber.h"
#include "node/disk/disk_steps.h"
#include "node/disk/log_loading.h"
#include "node/disk/recent_records.h"

namespace chainring::node {

class CopyLoader {
 public:
  CopyLoader(const NodeView& view, Store& store, const DiskBudget& budget, AppendLog& append_log, RecentRecords& recent,
             Log& log, DiskFiber& fiber, Inventory& inventory)
      : view_(view),
        store_(store),
        budget_(budget),
        append_log_(append_log),
        recent_(recent),
        log_(log),
        fiber_(fiber),
        inventory_(inventory) {}

  // The loads of a search share their progress, and their estimate of the memory. `files` are its sought_files().
  void begin_search(size_t slots, std::set<std::string> files);
  // `otherwise` says why slots lack a complete copy, unless a load has failed.
  void end_search(const SealedSlots& sought, std::string otherwise);
  [[nodiscard]] bool searches() const { return search_.has_value(); }

  // These two run on the fiber.
  void survey(const disk_step::Survey& step);
  // A catch-up takes only the slots that are still `of_use` when they are loaded.
  void load(const disk_step::Load& step, const std::function<bool(Slot)>& of_use);
  // Ends the search, and removes the slots that were not verified. REQUIRES: the fiber does not run.
  void abandon();
  void forget_removed_logs();

  [[nodiscard]] bool reads_save() const { return !unverified_.empty(); }
  [[nodiscard]] protocol::Cut last_mark() const { return last_mark_; }  // of all surveyed logs; 0 for none
  // Sets the progress, and why a sealed slot has no complete copy.
  void add_to(protocol::DiskReport& report) const;

 private:
  struct Search {
    size_t slots = 0;
    std::set<std::string> files;
    std::optional<LoadSize> of_saves;
  };
  // While a log is read, its bytes show the progress.
  struct Reading {
    SlotProgress progress;
    uint64_t read_before = 0;
    uint64_t bytes = 0;
    bool follows_survey = false;
  };

  void expect_bytes(uint64_t bytes, size_t slots, bool follows_survey);
  [[nodiscard]] LoadSize size_of_saves();
  void load_save(const disk_step::Load& step);
  void load_file(const disk_step::Load& step, uint64_t number);
  void load_log(const disk_step::Load& step);
  void reload(const disk_step::Load& step, const std::function<bool(Slot)>& of_use);
  [[nodiscard]] std::string read_slots(const disk_step::Load& step, const LogLoading::Take& take);
  [[nodiscard]] LogWriter::InheritedFiles sync_files(std::span<const LogFileName> files);

  const NodeView& view_;
  Store& store_;
  const DiskBudget& budget_;
  AppendLog& append_log_;
  RecentRecords& recent_;
  Log& log_;
  DiskFiber& fiber_;
  Inventory& inventory_;
  std::map<CopyName, LogSurvey> surveys_;
  protocol::Cut last_mark_ = 0;
  std::optional<Search> search_;
  std::vector<Slot> unverified_;  // loaded from a file whose checksum is still to come
  SlotProgress progress_;
  std::optional<Reading> reading_;
  std::string trouble_;
};

}  // namespace chainring::node
