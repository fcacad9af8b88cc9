// What the first reading of an append-only log finds: how far the log goes, and where it has which slots
// [log-loading].
//
// Thread-safety: none; one owner. Memory: a few megabytes.
#pragma once

#include <deque>

#include "node/disk/log_findings.h"
#include "node/disk/log_reader.h"
#include "node/limits/compression_choice.h"

namespace chainring::node {

class LogSurvey final : private LogVisitor {
 public:
  // A loader applies the records of the span only as far as they were made before the cut.
  struct Span : LogSpan {
    std::optional<LogInheritance> inherited;  // the keys of the copy are there
  };

  // Reads the files. `stop_at` has items that must not be applied [log-stop-at].
  // REQUIRES: there are files, of one log, in ascending order.
  LogSurvey(const LogInput& input, std::vector<LogFileName> files, std::vector<LogPosition> stop_at);
  LogSurvey(DiskFiber& fiber, std::vector<LogFileName> files, std::vector<LogPosition> stop_at)
      : LogSurvey(LogInput::of(fiber), std::move(files), std::move(stop_at)) {}

  [[nodiscard]] const protocol::DiskCopy& report() const { return report_; }
  [[nodiscard]] LogFindings findings() const;
  // These slots could not be loaded, so the log is not offered for them any more.
  void withdraw(std::span<const Slot> slots, std::string why);

  // For a reader without a cluster map: the log counts as closed if no record follows its last seal.
  void close_at_last_seal();
  // The cut up to which this log is loaded when that one is asked for.
  [[nodiscard]] protocol::Cut cut_for(protocol::Cut asked) const {
    return asked == protocol::kAllRecords ? asked : std::min(asked, highest_cut_);
  }
  // Returns nothing when the log lacks the slot.
  [[nodiscard]] std::optional<Span> span_of(Slot slot, protocol::Cut cut) const;
  // The files that have the items from this position on.
  [[nodiscard]] std::span<const LogFileName> files_from(LogPosition position) const;
  // The files with the records of this last period.
  [[nodiscard]] LogEnd last_records(Millis period) const;
  // The files of earlier logs that this one refers to, by their writers [log-inherits].
  [[nodiscard]] const std::map<Incarnation, std::vector<LogFileName>>& ancestors() const { return ancestors_; }
  [[nodiscard]] uint64_t inherited_bytes() const;  // an estimate of the size of those files
  [[nodiscard]] LoadSize load_size() const;        // of all slots
  // Whether these encoded placement rules were in force from the cut to the end of the log.
  [[nodiscard]] bool has_rules_from(protocol::Cut cut, std::string_view rules) const {
    return rules_ == rules && rules_since_ < position_of(cut);
  }

 private:
  static constexpr LogPosition kNowhere = UINT64_MAX;

  struct Copy {
    LogPosition begins_at = 0;
    LogPosition ends_at = 0;
    std::optional<LogInheritance> inherited;
  };
  // The last stretch of the log in which the node had the slot, without a gap.
  struct History {
    std::vector<Copy> copies;  // the complete ones
    LogPosition ends_at = kNowhere;
    Millis until = protocol::CopyRun::kToTheEnd;
    LogPosition copying_since = kNowhere;
    std::optional<LogInheritance> inheriting;  // for that copy
    bool is_outdated = false;
    std::vector<LogPosition> refused;  // records that must not be applied
  };

  void on_file(const LogFileHead& head) override;
  bool on_item(const LogItem& item, LogPosition position, Millis time) override;
  void on_gap(LogPosition position, std::string_view damage) override;
  void end_history(History& history, LogPosition position) const;
  [[nodiscard]] LogPosition position_of(protocol::Cut cut) const;
  [[nodiscard]] bool may_continue(Slot slot) const;
  void add_ancestor(const LogInheritance& inherited);
  void list_marks();
  void list_slots();

  std::vector<LogFileName> files_;
  std::vector<LogPosition> stop_at_;
  std::vector<LogFileHead> heads_;
  std::vector<Millis> times_before_;  // for each of them, the time at which the earlier files end
  std::map<Incarnation, std::vector<LogFileName>> ancestors_;
  std::vector<History> slots_;
  std::deque<std::pair<LogMark, LogPosition>> marks_;  // the last ones
  protocol::Cut highest_cut_ = protocol::kNoCut;
  std::vector<uint64_t> seals_;
  uint64_t memory_bytes_ = kUnstatedMemoryBytes;  // the highest that was stated
  bool ends_sealed_ = false;
  bool is_damaged_ = false;
  std::string rules_;
  LogPosition rules_since_ = 0;
  protocol::DiskCopy report_;
};

}  // namespace chainring::node
