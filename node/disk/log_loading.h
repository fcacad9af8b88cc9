// Loads slots from an append-only log into a node's store.
//
// **[log-loading]** A node reads a log twice. The survey finds the complete copies of each slot. The second reading
// applies the last copy before the cut, and the later records that were made before the cut. A broken entry ends the
// log. If later entries prove that it had been synced, the log is damaged. It then counts only for the slots that have
// a settled copy after the damage, because a younger copy may have writes from after the cut.
//
// Loading evicts nothing, and sends no event, message or invalidation. It drops keys that the present placement rules
// put into another slot, unless they are still moving, and logs how many. Only a log that does not count can have such
// keys [rules-after-logs]. The time of keys goes on from no earlier than the end of the log.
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
    std::vector<Slot> slots;
    protocol::Cut cut = protocol::kNoCut;
    Millis until = INT64_MAX;       // later records are left out
    bool has_other_source = false;  // slots that do not fit into maxmemory are left out
  };
  struct Loaded {
    Slot slot = 0;
    protocol::SlotSummary summary;
    std::optional<Epoch> written_in;  // see protocol::SlotPosition
    std::optional<LogSpan> span;      // if these items alone make the slot
    uint64_t copy_bytes = 0;
  };
  // Hands the slot to the chains. If it returns false, the slot is deleted.
  using Take = std::function<bool(const Loaded&)>;

  // REQUIRES: the store has a database, and nothing of the wanted slots.
  LogLoading(const NodeView& view, Store& store, DiskFiber& fiber, const LogSurvey& survey, Wanted wanted);
  ~LogLoading() override;
  LogLoading(const LogLoading&) = delete;
  LogLoading& operator=(const LogLoading&) = delete;

  void run(const Take& take_slot);
  // After run(): a warning about the keys that the present rules have no place for, or an empty text.
  [[nodiscard]] std::string dropped_keys_text() const;

 private:
  void on_copy_end(Slot slot, const protocol::SlotSummary& summary) override;
  void on_record(const LogItem& item) override;
  void after_item() override;
  [[nodiscard]] std::vector<LogPosition> refused_in(Incarnation writer) const override;
  void clear(Slot slot) override;
  void look_ahead_at(std::span<const engine::KeyPlace> keys) const override { store_.chains().look_ahead(keys); }
  [[nodiscard]] bool drop_misplaced_keys(Slot slot);
  [[nodiscard]] Loaded finish(Slot slot);

  const NodeView& view_;
  Store& store_;
  DiskFiber& fiber_;
  const LogSurvey& survey_;
  Wanted wanted_;
  size_t dropped_keys_ = 0;
  std::string dropped_example_;
};

}  // namespace chainring::node
