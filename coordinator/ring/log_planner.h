// Decides which sealed slots are loaded from append-only logs, from which logs, and up to which cut
// (docs/design/append-only-log.md).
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
[[nodiscard]] LogWorth worth_of(const AppendLogNote& note, const protocol::SurveyedLog& log);

class LogPlanner {
 public:
  struct Plan {
    std::optional<LogStartEntry> start;
    std::optional<IntentionEntry> intention;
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

  LogPlanner(const RingState& ring, const LeaseBook& leases, const SealPlanner& seals, bool empty_on_loss)
      : ring_(ring), leases_(leases), seals_(seals), empty_on_loss_(empty_on_loss) {}

  // Call it when a leadership begins.
  void begin() {
    progress_ = {};
    may_need_logs_ = false;
  }
  // At most one part is set. REQUIRES: no fail-over is due, and what was proposed before has been applied or lost.
  [[nodiscard]] Plan plan(Micros now);

  [[nodiscard]] const Progress& progress() const { return progress_; }
  // Whether the nodes are to survey their logs, and to report what they have found.
  [[nodiscard]] bool wants_logs() const { return progress_.phase != Phase::none; }
  // Whether slots that have logs must not start from files yet [logs-together].
  [[nodiscard]] bool holds_files() const { return may_need_logs_ && progress_.phase != Phase::stuck; }
  // Sealed slots are about to be served, so a target would not last.
  [[nodiscard]] bool holds_moves() const {
    return progress_.phase == Phase::surveying || progress_.phase == Phase::loading;
  }

 private:
  using RangeList = std::vector<const protocol::TableRange*>;
  // A log from which a slot could be loaded.
  struct Offer {
    const Member* reader = nullptr;
    const protocol::SurveyedLog* log = nullptr;
    LogWorth worth = LogWorth::behind;  // also for a log whose writer is not in the slot's chain
    Millis until = 0;                   // see protocol::LoggedRun

    [[nodiscard]] bool counts() const;
    [[nodiscard]] bool is_better_than(const Offer& other) const;
  };
  struct Choice {
    const protocol::TableRange* range = nullptr;
    Slot slot = 0;
    Offer offer;
  };

  [[nodiscard]] bool needs_log(const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] bool has_files(const protocol::TableRange& range, Slot slot, Micros now) const;
  [[nodiscard]] std::vector<protocol::KeptCut> cuts_to_keep(const RangeList& ranges) const;
  [[nodiscard]] Phase check_nodes(const RangeList& ranges, Micros now);
  [[nodiscard]] std::vector<Offer> offers_for(const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] std::vector<Choice> choose(const RangeList& ranges, Micros now, Slots& in_no_log);
  [[nodiscard]] protocol::LogStart start_for(const std::vector<Choice>& choices, const RangeList& ranges) const;
  [[nodiscard]] std::optional<IntentionEntry> first_barrier(Micros now) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  const SealPlanner& seals_;
  const bool empty_on_loss_;
  Progress progress_;
  bool may_need_logs_ = false;  // some chain does, unless one of its members turns out to be alive
};

}  // namespace chainring::coordinator
