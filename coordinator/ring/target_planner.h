// Decides which target the slots move to. That is the result of ring::target_table, without the spare copies for which
// there is no memory [spare-copies]. A spare copy is a third or later one that replaces a lost copy, and either adds
// no host to its chain or stands in for a missing zone. The target also follows the size of the home [home-is-pinned].
//
// **[spare-copies]** A spare copy is not worth an eviction or a refused write. The target has spare copies only if they
// fill no member beyond 3/4 of its maxmemory, or make the fullest member hardly any fuller. Those that stand in for a
// host or a zone are dropped again when a member is 7/8 full, or would be within kLookAhead. A host or zone is
// *missing* if all its nodes have been absent for `repair-after-ms`, and chains can no longer be spread as widely as
// before. It stops being missing when an operator removes these nodes.
//
// **[home-is-pinned]** The home keeps its members through a growth, as far as the failure domains allow. The target
// records which fraction of all bytes it assumes to be at home, and gives these members fewer other slots for it. The
// leader compares that with the heartbeats, and makes a new target if that relieves the fullest member by 4 %. A
// failure or a restart keeps the figure, so it moves no slot without need.
//
// While spare copies are left out, the status has the problem `copies_without_room`. Dropping them takes a few dozen
// barriers, so a burst that fills all free memory within a fraction of a second can still evict keys or be refused.
//
// Volatile: a new leader checks the replicated target against the heartbeats. Pure: time is an argument.
// Thread-safety: none; one owner.
#pragma once

#include <optional>
#include <set>

#include "coordinator/health/lease.h"
#include "coordinator/ring/candidates.h"
#include "coordinator/ring/memory_forecast.h"

namespace chainring::coordinator {

class TargetPlanner {
 public:
  using Runs = std::vector<IntendedRun>;

  // How often memory is checked while spare copies exist or are withheld. A check looks at every range.
  static constexpr Micros kReviewEvery = 100 * kMicrosPerMilli;
  static constexpr Micros kReviewWaitPerRange = 100;
  // Dropping spare copies takes a moment, so it begins this long before growing data would need their memory.
  static constexpr Micros kLookAhead = 3 * kMicrosPerSecond;
  // How long dropped spare copies are not made again. It doubles each time, because the forecast may be too low.
  static constexpr Micros kFirstHoldOff = 5 * kMicrosPerSecond;
  static constexpr Micros kHoldOffMax = 600 * kMicrosPerSecond;

  // How often the size of the home is compared with what the target assumes.
  static constexpr Micros kWeighHomeEvery = 2 * kMicrosPerSecond;

  // A member's heartbeat. Returns whether plan() is due.
  bool on_load(MemberId member, const protocol::NodeLoad& load);
  // A new target, if one is needed. While a node is lost, it first waits for a heartbeat of each member with a lease.
  // REQUIRES: there are ranges, and all earlier proposals have been applied or lost.
  [[nodiscard]] std::optional<TargetEntry> plan(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] Micros next_check() const { return next_check_; }
  // The target that a state would get, such as the one after a change, once this fraction of its home is spread.
  // REQUIRES: there are ranges.
  [[nodiscard]] Runs target_for(const RingState& ring, double spread = 0) const;
  // Before kGrowthVersion, a target cannot record the size of the home.
  void set_weighs_home(bool weighs) { weighs_home_ = weighs; }
  [[nodiscard]] bool weighs_home() const { return weighs_home_; }

  // A target that leaves all slots where they are, because these members have no room for so many [cancel-ends]. It
  // holds until the placement changes, or until thaw() is called for one of the members.
  [[nodiscard]] TargetEntry freeze(const RingState& ring, SlotsByMember without_room);
  void thaw(MemberId with_room);

  // How many copies the target leaves out for lack of memory at each member.
  [[nodiscard]] const SlotsByMember& withheld() const { return withheld_; }
  [[nodiscard]] const MemoryByMember& memory() const { return memory_; }
  [[nodiscard]] const WorkerCounts& workers() const { return workers_; }
  [[nodiscard]] bool has_limits() const;  // some member has a maxmemory
  // Whether each member of the ring has sent this leader a heartbeat, or has no lease.
  [[nodiscard]] bool has_heard_all(const RingState& ring, const LeaseBook& leases, Micros now) const;

 private:
  struct Choices {
    Runs full;
    Runs lean;  // without spare copies; empty if there are none
  };
  enum class Frost { none, frozen, thawed };

  [[nodiscard]] Choices choices_for(const RingState& ring, uint16_t home_permille) const;
  [[nodiscard]] uint16_t measured_home(const RingState& ring, double spread = 0) const;
  [[nodiscard]] uint16_t assumed_home(const RingState& ring, double spread = 0) const;
  [[nodiscard]] std::optional<TargetEntry> rebalance(const RingState& ring, Micros now);
  [[nodiscard]] SlotsByMember unaffordable(const RingState& ring, const Choices& choices, bool is_held_off) const;
  [[nodiscard]] bool is_unsound(const RingState& ring) const;
  [[nodiscard]] bool needs_review(const RingState& ring, Micros now);
  void measure_trend(const RingState& ring, Micros now);
  void schedule_review(const RingState& ring, Micros now);

  MemoryByMember memory_;
  WorkerCounts workers_;
  Choices choices_;  // as last computed
  SlotsByMember withheld_;
  bool is_checked_ = false;  // the replicated target is known to agree with the heartbeats
  Frost frost_ = Frost::none;
  double trend_ = 1;  // by which factor the data would grow within kLookAhead at its present rate
  uint64_t sampled_bytes_ = 0;
  Micros sampled_at_ = 0;
  Micros rests_since_ = kNever;  // when the slots were first seen at their target
  Micros hold_off_ = kFirstHoldOff;
  Micros held_off_until_ = 0;
  Micros review_at_ = kNever;
  bool weighs_home_ = true;
  Micros weigh_home_at_ = 0;
  bool has_planned_ = false;
  bool is_home_unweighed_ = false;            // since keys have moved
  std::optional<uint16_t> weighed_permille_;  // for which a new target was last found not to be worth its moves
  Micros next_check_ = kNever;
};

// The nodes that still have a place in the ring, but have been absent for too long or are about to exit.
[[nodiscard]] std::vector<std::string> lost_nodes(const RingState& ring);

// The members that are to restore missing copies, and may use all their memory for that [full-repairs].
[[nodiscard]] std::set<MemberId> members_to_fill(const RingState& ring, const MemoryByMember& memory);

}  // namespace chainring::coordinator
