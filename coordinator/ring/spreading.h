// Decides which kinds of keys leave the home, and when (docs/design/growth.md). It asks the head of the home for a
// census when the ring grows, and again whenever the home has outgrown its share.
//
// **[one-head-stays]** The head of the home keeps that role while the target has it in the chain. Another head would
// get the same load, so the leader changes the order in the target instead.
//
// **[collections-by-consent]** A kind with collections is only suggested, because queues keep their jobs in hashes.
//
// **[spread-again]** The leader also spreads when the home exceeds its share by a quarter, and announces that first. It
// never brings keys home by itself.
//
// Volatile: a new leader asks for a new census. Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coordinator/ring/home_sizes.h"
#include "coordinator/ring/target_planner.h"

namespace chainring::coordinator {

// Whether no running member has auto-spread no.
[[nodiscard]] bool spreads_by_itself(const RingState& ring, const MemoryByMember& memory);

// The present target with the present head of the home, if that differs from the target's [one-head-stays].
// REQUIRES: there are ranges.
[[nodiscard]] std::optional<TargetEntry> target_with_same_head(const RingState& ring);

// What has to leave the home, so that it fits its share.
struct Spreading {
  enum class All : uint8_t { no, for_cluster_clients, for_pure_cache, for_earlier_release };
  using Kinds = std::vector<protocol::HomeCensus::Kind>;

  bool lacks_figures = false;  // a heartbeat or a census is needed first, and nothing else is set
  bool stays_too_large = false;
  All all = All::no;     // why the cluster gives up its home
  Kinds kinds = {};      // otherwise these leave
  Kinds suggested = {};  // [collections-by-consent]
  HomeSizes sizes = {};

  [[nodiscard]] bool moves_keys() const { return all != All::no || !kinds.empty(); }
  // The fractions of the home that leave.
  [[nodiscard]] double bytes() const;
  [[nodiscard]] double keys() const;
  // It keeps the kinds that are spread already.
  [[nodiscard]] RulesEntry entry(const RingState& ring) const;
};

class Spreader {
 public:
  static constexpr Micros kLookEvery = kMicrosPerSecond;
  static constexpr Micros kCensusLasts = 10 * kMicrosPerSecond;
  static constexpr Micros kNotice = 5 * kMicrosPerSecond;  // [spread-again]
  // After a refusal, or a census that has found nothing to spread. Each attempt makes the head count its keys.
  static constexpr Micros kAgainAfter = 15 * kMicrosPerSecond;

  // What a ring that is growing would spread. In a cluster without a home, it is what could not come home.
  // REQUIRES: there are ranges.
  [[nodiscard]] Spreading forecast(const RingState& ring, const TargetPlanner& targets, Micros now) const;
  // The next grant to the head of the home asks for a census, unless one is under way.
  void want_census(Micros now);
  [[nodiscard]] std::optional<uint64_t> census_wanted_of(const RingState& ring, MemberId member) const;
  // A member's heartbeat. Returns whether plan() is due.
  bool on_census(const protocol::HomeCensus& census, Micros now);
  // The leader has decided whether a move of keys may begin. `refusal` is empty if it may.
  void on_key_move_decided(std::string refusal, Micros now);

  // The next proposal. Call it whenever the moves of slots are planned, and before holds_slots().
  // REQUIRES: there are ranges.
  [[nodiscard]] std::optional<RulesEntry> plan(const RingState& ring, const TargetPlanner& targets, Micros now);
  [[nodiscard]] Micros next_check() const { return next_check_; }
  // Whether the change in progress has to wait until keys are spread [growth-spreads].
  [[nodiscard]] bool holds_slots(const RingState& ring, const WorkerCounts& workers) const;

  // What the last look has found. Keys are about to move if it says so, or if it lacks figures.
  [[nodiscard]] const Spreading& finding() const { return finding_; }
  [[nodiscard]] const std::string& refusal() const { return refusal_; }  // of the last attempt

 private:
  [[nodiscard]] Spreading judge(const RingState& ring, const TargetPlanner& targets, bool grows, Micros now) const;
  void choose_kinds(const RingState& ring, double share, Spreading& found) const;

  std::optional<uint64_t> wanted_census_;
  protocol::HomeCensus census_;
  Micros census_ends_at_ = 0;
  uint64_t era_ = 0;                          // of the keys that the census and the finding are about
  std::optional<uint64_t> settled_revision_;  // the placement for which the growth needs no further spreading
  Spreading finding_;
  std::string refusal_;
  Micros announced_at_ = kNever;
  Micros look_at_ = 0;
  Micros count_at_ = 0;  // a census that has found nothing is not repeated earlier
  Micros next_check_ = kNever;
};

}  // namespace chainring::coordinator
