// Decides which slots are lost, and restart empty without an operator [one-loss-rule]. It does not ask why the nodes of
// a slot have ended, but only what may still bring the slot back (docs/design/persistence.md).
//
// A saved file is *missing* if the coordinators have recorded its save as complete, if a later file of the same save
// exists, or if a final save that was found has vanished. Otherwise the save was cut short, and the file never existed.
//
// **[loss-patience]** With `on-loss empty`, the leader stops waiting for a node for which unavailable slots have waited
// for repair-after-ms in total, and at least for a lease. The node is then gone, so the copies of the other members may
// count. Time passes only while the node has no lease, and another node of the ring keeps its own. So a slow load costs
// no data, and neither do coordinators that start first or are cut off from all nodes. The same limit ends the wait for
// all nodes after a shutdown without saving.
//
// Volatile: a new leader waits for absent nodes from the beginning. Pure: time is an argument. Thread-safety: none; one
// owner. What the constructor takes is not owned and outlives it. Limits: one timer for each member.
#pragma once

#include <map>
#include <optional>

#include "coordinator/ring/kept_book.h"
#include "coordinator/ring/start_planner.h"

namespace chainring::coordinator {

// What may bring back a slot that no member serves. A slot has the last of these that any source offers.
enum class Prospect : uint8_t {
  none,
  by_operator,  // there may be older copies, or files that are missing or damaged
  awaited,      // a node without a lease may have it, in memory or on disk
  returning,    // a running node has it, or is still looking for it
};

// The rule. `all_restarted`: the slot has not been served since all nodes of the cluster were replaced together.
[[nodiscard]] bool restarts_empty(Prospect prospect, bool empty_on_loss, bool all_restarted);

class LossPlanner {
 public:
  struct Options {
    bool empty_on_loss = false;
    Micros patience = 0;              // for how long a node is awaited with `empty_on_loss`
    bool empties_pure_cache = false;  // a pure cache has `empty_on_loss`, and awaits a failed node for a lease
  };
  // At most one part is set.
  struct Plan {
    std::optional<StopLapsedEntry> end_of_stop = {};  // of a stop without saving, which waits for all nodes
    std::optional<ServeEmptyEntry> given_up = {};     // has only `gone`; they get no lease until it is applied
    std::optional<ServeOlderEntry> recovered_logs = {};
    std::optional<IntentionEntry> empty = {};
  };

  LossPlanner(const RingState& ring, const LeaseBook& leases, const StartPlanner& starts, const KeptBook& kept,
              Options options)
      : ring_(ring), leases_(leases), starts_(starts), kept_(kept), options_(options) {}

  // REQUIRES: the Planner and the StartPlanner have just planned, and have nothing to propose.
  [[nodiscard]] Plan plan(Micros now, bool is_pure_cache = false);
  [[nodiscard]] Micros next_check() const { return next_check_; }
  // Whether some slots had no running member at the last plan().
  [[nodiscard]] bool has_unserved_slots() const { return !absences_.empty(); }

 private:
  using RangeList = std::vector<const protocol::TableRange*>;
  struct Absence {
    Micros length = 0;  // the sum of the times for which the member was awaited
    bool lasts = false;
    bool is_planned = false;  // it was stopped gracefully, so it is likely to return with its keys
  };

  [[nodiscard]] bool empties() const { return options_.empty_on_loss || is_cache_; }
  [[nodiscard]] Micros longest_service(Micros now) const;
  void count_absences(const RangeList& unserved, Micros now);
  [[nodiscard]] bool is_overdue(MemberId id) const;
  [[nodiscard]] Prospect prospect_at(const Member& holder, const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] Prospect prospect_of(const protocol::TableRange& range, Micros now) const;
  [[nodiscard]] std::vector<MemberId> members_to_give_up(const RangeList& unserved, Micros now) const;
  [[nodiscard]] std::vector<MemberId> members_with_recovered_logs(const RangeList& unserved, const Slots& lost) const;
  [[nodiscard]] Slots lost_slots(const RangeList& unserved, Micros now) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  const StartPlanner& starts_;
  const KeptBook& kept_;
  const Options options_;
  std::map<MemberId, Absence> absences_;  // of the members of the chains that nobody serves
  bool is_cache_ = false;                 // [pure-cache]
  Micros counted_at_ = 0;
  Micros next_check_ = kNever;
};

}  // namespace chainring::coordinator
