// The second reading of an append-only log, which loads sealed slots from it [log-loading].
//
// Thread-safety: none; it lives within the work of a DiskFiber, and may throw engine::GivenUp. Its destructor removes
// the slots that it has not finished. The arguments of the constructor outlive it.
#pragma once

#include "node/disk/log_survey.h"
#include "node/store/store.h"

namespace chainring::node {

class LogLoading final : private LogVisitor {
 public:
  struct Wanted {
    Slot slot = 0;
    Epoch epoch = 0;  // of its seal
  };

  // REQUIRES: the store has a database, and nothing of the wanted slots.
  LogLoading(const NodeView& view, Store& store, DiskFiber& fiber, const LogSurvey& survey, std::vector<Wanted> wanted,
             protocol::Cut cut);
  ~LogLoading() override;
  LogLoading(const LogLoading&) = delete;
  LogLoading& operator=(const LogLoading&) = delete;

  // Calls `loaded` for each slot as soon as the chains have it.
  void run(const std::function<void(Slot)>& loaded);
  // After run(): the slots that could not be loaded, and why the first of them could not.
  [[nodiscard]] const std::vector<Slot>& failed() const { return failed_; }
  [[nodiscard]] const std::string& trouble() const { return trouble_; }
  // After run(): a warning about the keys that the present rules have no place for, or an empty text.
  [[nodiscard]] std::string dropped_keys_text() const;

 private:
  struct Progress {
    LogSurvey::Span span;  // zeros: no item is applied, because the slot is not wanted, has failed or is finished
    bool is_copied = false;
    Sequence sequence = 0;
    Millis time = 0;
  };

  bool on_item(const LogItem& item, LogPosition position, Millis time) override;
  void on_gap(LogPosition position, std::string_view damage) override;
  [[nodiscard]] Status apply(const LogItem& item, Progress& progress);
  [[nodiscard]] Status apply_record(const LogItem& item, Progress& progress);
  void fail(Slot slot, std::string_view why);
  void clear(Slot slot);
  void drop_misplaced_keys(Slot slot);
  void finish(const Wanted& wanted);

  const NodeView& view_;
  Store& store_;
  DiskFiber& fiber_;
  const LogSurvey& survey_;
  const std::vector<Wanted> wanted_;
  const protocol::Cut cut_;
  protocol::Cut mark_ = 0;  // the last one that was read
  std::vector<Progress> slots_;
  LogPosition begins_at_ = UINT64_MAX;
  LogPosition stops_at_ = 0;
  uint32_t slots_begun_ = 0;
  std::string activity_;  // what a crash handler says about the item that is being applied
  std::vector<Slot> failed_;
  std::string trouble_;
  size_t dropped_keys_ = 0;
  std::string dropped_example_;
};

}  // namespace chainring::node
