// The second reading of an append-only log, which applies slots from it to a database [log-loading].
//
// **[log-stop-at]** If a record cannot be applied, its slot is taken from the next log. If a record crashes the node,
// the node's last log line names the place. With that place in appendonly-stop-at, the node loads that slot up to the
// record, and all other slots in full.
//
// Thread-safety: none; whatever the input throws passes through. The database and the survey outlive it.
#pragma once

#include "engine/database.h"
#include "node/disk/log_survey.h"

namespace chainring::node {

class LogReplay : private LogVisitor {
 public:
  // Only the records that were made before the cut, and no later than `until`, are applied.
  LogReplay(LogInput input, const LogSurvey& survey, engine::Database& database, protocol::Cut cut,
            Millis until = INT64_MAX);
  ~LogReplay() override;
  LogReplay(const LogReplay&) = delete;
  LogReplay& operator=(const LogReplay&) = delete;

  // Afterwards, each of the slots is in the database, or it is empty and has failed.
  // REQUIRES: it is the first call, and the database has nothing of these slots.
  void replay(std::vector<Slot> wanted);
  [[nodiscard]] bool has(Slot slot) const { return slots_[slot].span.stops_at != 0; }
  // The slots that could not be loaded, and why the first of them could not.
  [[nodiscard]] const std::vector<Slot>& failed() const { return failed_; }
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

 protected:
  struct Progress {
    LogSpan span;            // zeros: no item is applied, because the slot is not wanted, has failed or was taken
    Incarnation writer = 0;  // of the log that has the span
    bool has_begun = false;  // the copy, like the next one
    bool is_copied = false;
    bool is_inherited = false;  // its keys have come from an earlier log
    Sequence sequence = 0;
    Millis time = 0;
    std::optional<Epoch> written_in = std::nullopt;  // the last record, if the log tells it
    uint64_t copy_bytes = 0;
  };

  // For what a node keeps of a slot outside its database.
  virtual void on_copy_end(Slot /*slot*/, const protocol::SlotSummary& /*summary*/) {}
  virtual void on_record(const LogItem& /*item*/) {}
  virtual void after_item() {}  // it may clear any slot
  // The items of an earlier log that must not be applied [log-stop-at].
  [[nodiscard]] virtual std::vector<LogPosition> refused_in(Incarnation /*writer*/) const { return {}; }
  virtual void clear(Slot slot);
  virtual void look_ahead_at(std::span<const engine::KeyPlace> keys) const { database_.look_ahead(keys); }

  [[nodiscard]] Progress take(Slot slot) { return std::exchange(slots_[slot], {}); }

 private:
  void read(Incarnation writer, std::span<const LogFileName> files);
  [[nodiscard]] bool reads_own_log() const { return writer_ == survey_.report().writer; }
  void look_ahead(std::span<const LogItem> items) override;
  bool on_item(const LogItem& item, LogPosition position, Millis time) override;
  void on_gap(LogPosition position, std::string_view damage) override;
  [[nodiscard]] Status apply(const LogItem& item, Progress& progress);
  [[nodiscard]] Status apply_record(const LogItem& item, Progress& progress);
  void fail(Slot slot, std::string_view why);

  const LogInput input_;
  const LogSurvey& survey_;
  engine::Database& database_;
  const protocol::Cut cut_;
  const Millis until_;
  std::vector<Slot> wanted_;
  Incarnation writer_ = 0;            // of the log that is being read
  std::vector<LogPosition> refused_;  // in that log
  protocol::Cut mark_ = 0;            // the last one that was read
  std::vector<Progress> slots_;
  LogPosition stops_at_ = 0;
  std::string activity_;  // what a crash handler says about the item that is being applied
  std::vector<Slot> failed_;
  std::string trouble_;
};

}  // namespace chainring::node
