// Decides from which copies sealed slots come back (docs/design/persistence.md). Members that never ended come first,
// and then complete copies on disk. When some slots have neither, it chooses append-only logs, and a cut through them.
//
// The leader waits up to kAwaitedFor for further nodes that have saved a slot, because a node that comes later with RDB
// files has to copy it.
//
// **[stalled-disk]** A start goes on without a node whose disk has not answered for 5 s, if other copies count for all
// slots. Otherwise it waits, and the status names the disk. After a minute, the node withdraws its copies. RING
// SHUTDOWN goes on without such a disk too, if its log is behind and other members have saved its slots.
//
// Volatile: a new leader hears the nodes' reports again, and comes to the same choice. Pure: time is an argument.
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <set>
#include <string>

#include "coordinator/ring/planner.h"
#include "coordinator/ring/seal_planner.h"

namespace chainring::coordinator {

// Whether a member's log may be used without an operator, as far as the replicated state can tell.
enum class LogWorth : uint8_t {
  counts,
  doubtful,  // it counts after all others, because it is shorter than its last note [log-lengths]
  behind,    // it did not count when its writer ended [log-behind]
  too_short,
};
[[nodiscard]] LogWorth worth_of(const AppendLogNote& note, const protocol::DiskCopy& log);

// What has to be committed about the copies of a new process before it is registered [log-noted-first].
struct CopyNotes {
  LogsFoundEntry final_saves;
  std::vector<LogStateEntry> logs;  // only recovered coordinators lack these notes, so such logs do not count
};
// Returns nullopt while the process has to wait for its disk [stalled-disk].
[[nodiscard]] std::optional<CopyNotes> copies_to_note(const RingState& ring, std::string_view node,
                                                      const protocol::DiskReport& report);

// Whether the node has loaded its complete copies for this seal, or will not begin with that.
[[nodiscard]] inline bool has_searched(const protocol::DiskReport& report, const protocol::Seal& seal) {
  return report.ending != protocol::Ending::no || std::ranges::count(report.searched, seal.epoch) != 0;
}

class StartPlanner {
 public:
  // How long a start waits for further nodes that have saved a slot. A node that comes later has to copy it.
  static constexpr Micros kAwaitedFor = 30 * kMicrosPerSecond;

  struct Plan {
    std::optional<LogStartEntry> start;
    std::optional<IntentionEntry> intention;
    Millis ends_at = 0;  // the latest time of keys in the chosen copies
  };
  enum class Phase : uint8_t {
    none,       // no slot needs a log
    awaiting,   // nodes have to be started
    surveying,  // running nodes read their logs
    loading,
    stuck,  // the remaining slots have no log that may be used
  };
  // For operators, as of the last plan().
  struct Progress {
    Phase phase = Phase::none;
    std::set<std::string> awaited = {};                 // names of nodes that do not run
    std::vector<protocol::SlotRange> slots = {};        // that wait for the logs
    std::vector<protocol::SlotRange> without_log = {};  // known from Phase::loading on
  };

  StartPlanner(const RingState& ring, const LeaseBook& leases, const SealPlanner& seals)
      : ring_(ring), leases_(leases), seals_(seals) {}

  // REQUIRES: no fail-over is due, and what was proposed before has been applied or lost.
  [[nodiscard]] Plan plan(Micros now);

  [[nodiscard]] const Progress& progress() const { return progress_; }
  // Whether the nodes are to survey their logs, and to report what they have found.
  [[nodiscard]] bool wants_logs() const { return progress_.phase != Phase::none; }
  [[nodiscard]] const SealPlanner::Reports& reports() const { return seals_.reports(); }
  [[nodiscard]] Micros next_check() const { return next_check_; }
  // Sealed slots are about to be served, so a target would not last.
  [[nodiscard]] bool holds_moves() const {
    return holds_moves_ || progress_.phase == Phase::surveying || progress_.phase == Phase::loading;
  }

 private:
  using RangeList = std::vector<const protocol::TableRange*>;
  // A copy from which a slot could be loaded.
  struct Offer {
    const Member* reader = nullptr;
    const protocol::DiskCopy* copy = nullptr;
    LogWorth worth = LogWorth::behind;  // also for a log whose writer is not in the slot's chain
    Millis until = 0;                   // see protocol::CopyRun
    bool is_complete = false;           // no record was committed before it was synced there [logs-are-complete]

    [[nodiscard]] bool counts() const;
    [[nodiscard]] bool is_better_than(const Offer& other) const;
  };
  struct Choice {
    const protocol::TableRange* range = nullptr;
    Slot slot = 0;
    Offer offer;
  };

  [[nodiscard]] const protocol::DiskReport* report_of_heir(MemberId id, Micros now) const;
  [[nodiscard]] bool any_loads(Micros now) const;
  [[nodiscard]] bool is_in_first_barrier(const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] std::vector<Offer> complete_offers(const protocol::TableRange& range, Slot first, Slot& last,
                                                   Micros now) const;
  void resume(const protocol::TableRange& range, const protocol::Seal& seal, Micros now, std::vector<IntendedRun>& runs,
              Millis& ends_at);
  [[nodiscard]] Plan plan_cut(Micros now);
  [[nodiscard]] bool needs_log(const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] std::vector<protocol::KeptCut> cuts_to_keep(const RangeList& ranges) const;
  [[nodiscard]] Phase check_nodes(const RangeList& ranges, Micros now);
  [[nodiscard]] std::vector<Offer> offers_for(const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] std::vector<Choice> choose(const RangeList& ranges, Micros now);
  [[nodiscard]] std::optional<protocol::Cut> end_without_cut(const Offer& offer) const;
  [[nodiscard]] protocol::LogStart start_for(const std::vector<Choice>& choices, const RangeList& ranges) const;
  [[nodiscard]] std::optional<IntentionEntry> first_barrier(Micros now) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  const SealPlanner& seals_;
  Progress progress_;
  Micros loaded_at_ = kNever;  // since when loaded slots wait
  Micros next_check_ = kNever;
  bool holds_moves_ = false;
  bool may_need_logs_ = false;  // some chain does, unless one of its members turns out to be alive
};

}  // namespace chainring::coordinator
