// Loads sealed slots from an append-only log into a node's store [log-loading].
//
// Thread-safety: none; it lives within the work of a DiskFiber, and may throw engine::GivenUp. Its destructor removes
// the slots that it has not finished. The arguments of the constructor outlive it.
#pragma once

#include "node/disk/log_replay.h"
#include "node/store/store.h"

namespace chainring::node {

class LogLoading final : public LogReplay {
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
  // After run(): a warning about the keys that the present rules have no place for, or an empty text.
  [[nodiscard]] std::string dropped_keys_text() const;

 private:
  void on_copy_begin() override;
  void on_copy_end(Slot slot, const protocol::SlotSummary& summary) override;
  void on_record(const LogItem& item) override;
  void clear(Slot slot) override;
  void look_ahead_at(std::span<const engine::KeyPlace> keys) const override { store_.chains().look_ahead(keys); }
  void drop_misplaced_keys(Slot slot);
  void finish(const Wanted& wanted);

  const NodeView& view_;
  Store& store_;
  DiskFiber& fiber_;
  const LogSurvey& survey_;
  const std::vector<Wanted> wanted_;
  const protocol::Cut cut_;
  uint32_t slots_begun_ = 0;
  size_t dropped_keys_ = 0;
  std::string dropped_example_;
};

}  // namespace chainring::node
