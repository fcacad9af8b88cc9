// Decides when the cluster stops, which slots are sealed, and who serves them again (docs/design/stop-and-start.md).
//
// Volatile: a new leader hears the nodes' reports again. Pure: time is an argument. Thread-safety: none; one owner.
// What the constructor takes is not owned and outlives it.
#pragma once

#include <map>
#include <optional>

#include "coordinator/ring/lease.h"

namespace chainring::coordinator {

// How far the recorded stop has come, by the replicated state alone.
enum class Saving { under_way, done, failed };
[[nodiscard]] Saving saving_of(const RingState& ring);

// The entry for those logs of a node's report that the ring names the writers of, and has not noted; nullopt for none.
[[nodiscard]] std::optional<LogsFoundEntry> logs_to_note(const RingState& ring, std::string_view node,
                                                         const protocol::DiskReport& report);

// The same for append-only logs. Only coordinators that were recovered lack their notes, so these logs do not count.
[[nodiscard]] std::vector<LogStateEntry> append_logs_to_note(const RingState& ring, std::string_view node,
                                                             const protocol::DiskReport& report);

// Whether the node has ended its search for the files of this seal, or will not begin it.
[[nodiscard]] inline bool has_searched(const protocol::DiskReport& report, const protocol::Seal& seal) {
  return report.ending != protocol::Ending::no || std::ranges::count(report.searched, seal.epoch) != 0;
}

class SealPlanner {
 public:
  using Chain = std::vector<MemberId>;
  using Reports = std::map<MemberId, protocol::DiskReport>;
  // How long a start waits for further nodes that have saved a slot. Who comes later has to copy it.
  static constexpr Micros kAwaitedFor = 30 * kMicrosPerSecond;

  SealPlanner(const RingState& ring, const LeaseBook& leases) : ring_(ring), leases_(leases) {}

  void begin();  // of a leadership
  void table_changed(Micros now);
  // Returns whether it differs from the last one.
  bool on_report(MemberId member, const protocol::DiskReport& report, Micros now);
  [[nodiscard]] const Reports& reports() const { return reports_; }

  // Whether a stop would keep data.
  [[nodiscard]] bool saves(Micros now) const;
  // `majority_ends`: too many coordinators were asked to end.
  [[nodiscard]] bool stop_is_due(bool majority_ends, Micros now) const;
  [[nodiscard]] bool stop_is_over(bool majority_ends, Micros now) const;
  [[nodiscard]] uint32_t slots_for_crash_seal() const;
  // What nodes have reported, and the note lacks.
  [[nodiscard]] std::optional<SavedEntry> news() const;
  // The last barrier of slots that are to be sealed, or the first of sealed ones. With `awaits_logs`, slots that have
  // append-only logs are not started from files [logs-together]. REQUIRES: no fail-over is due.
  [[nodiscard]] std::optional<IntentionEntry> plan(Micros now, bool awaits_logs = false);
  // Whether the intended epoch is to be sealed instead of activated.
  [[nodiscard]] bool seals(Epoch intended, Micros now) const;

  // Whether a node reads files.
  [[nodiscard]] bool any_loads(Micros now) const;
  // As of plan(): sealed slots are about to be served, so a target would not last.
  [[nodiscard]] bool holds_moves() const { return holds_moves_; }
  [[nodiscard]] Micros next_check() const { return next_check_; }

  [[nodiscard]] bool is_live(MemberId id, Micros now) const;
  [[nodiscard]] const protocol::DiskReport* report_of(MemberId id, Micros now) const;  // of a live member
  // The newest process with the member's name, which has its files; kNoMember for none.
  [[nodiscard]] MemberId heir_of(MemberId id) const;
  // The nodes that have loaded the sealed slot `first` from files. Lowers `last` to where the result is the same.
  [[nodiscard]] Chain loaders_of(const protocol::TableRange& range, Slot first, Slot& last, Micros now) const;

 private:
  [[nodiscard]] bool is_to_be_sealed(const Chain& chain, Micros now) const;
  void resume(const protocol::TableRange& range, const protocol::Seal& seal, Micros now, bool awaits_logs,
              std::vector<IntendedRun>& runs);
  [[nodiscard]] Chain by_latest_log(Chain chain) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  Reports reports_;
  std::vector<MemberId> draining_;
  Micros node_ended_at_ = kNever;  // when a node was last known to end
  Micros loaded_at_ = kNever;      // since when loaded slots wait
  Micros next_check_ = kNever;
  bool holds_moves_ = false;
};

}  // namespace chainring::coordinator
