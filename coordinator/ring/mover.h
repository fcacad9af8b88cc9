// Moves slots from the table in force to the target [intention-first, one-barrier, copy-stream]. Slots get goals, a
// batch at a time. When the new members have copied them, one barrier changes the chain to its goal.
//
// **[goals-carry-over]** When a slot needs another goal, the leader replaces the old one in a single step. A learner
// that is in both goals keeps its copy. A goal is replaced or cancelled when the target changes, when a member loses
// its lease or is excluded, and when a new member is full or is shutting down.
//
// **[cancel-ends]** A cancellation is never refused for lack of memory. If the rollback has waited kRollbackPatience
// for memory, it ends, and the slots stay where they are. They move on when a node that was full has free memory again.
// Writes may fill more memory than copies may. So a member that was over 15/16 full may use all of its maxmemory for
// copies, until it has as many slots as it had then. It forgets that number when it restarts, or when maxmemory
// changes.
//
// No planned barrier begins for 100 ms after a failover, so that the requests that have waited for it are not paused
// twice. The same pause follows the first goals of a node. Empty slots are copied at once, and a router that had not
// yet connected would have to close its subscribers [gap-closes]. This pause begins no earlier than five heartbeats
// after an election, because a router takes that long to time out on a frozen leader.
//
// Volatile: which slots members have copied, which members have no room, and how long a barrier has been open. A new
// leader continues from the goals in the replicated state and receives the rest within a heartbeat. Pure: time is an
// argument. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/health/lease.h"
#include "coordinator/ring/spreading.h"
#include "coordinator/ring/target_planner.h"
#include "coordinator/state/entries/ring_entries.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class Mover {
 public:
  static constexpr uint32_t kSlotsPerBarrier = 512;                 // paused by one barrier
  static constexpr uint32_t kSlotsLearning = 2 * kSlotsPerBarrier;  // copied at the same time
  // For a planned change; doubled after each one that took too long.
  static constexpr Micros kPatience = 100 * kMicrosPerMilli;
  static constexpr Micros kPatienceMax = 2 * kMicrosPerSecond;
  // How long slots that are ready wait for others that are being copied.
  static constexpr Micros kReadyWait = 250 * kMicrosPerMilli;
  // Second copies that are complete this soon after a repair began are cheap. The third ones are then made while they
  // settle, and join together with them [second-before-third].
  static constexpr Micros kQuickRepair = 3 * kMicrosPerSecond;
  // While this many ranges have goals, no barrier cuts slots out of the middle of one [small-map].
  static constexpr uint32_t kRangesLearningMax = 32;
  // A plan looks at every range, and learners report often. So their statements wait this long for each range after a
  // plan, and share the next one.
  static constexpr Micros kStatementWaitPerRange = 10;
  static constexpr Micros kForecastEvery = kMicrosPerSecond;         // while slots wait for memory
  static constexpr Micros kRollbackPatience = 5 * kMicrosPerSecond;  // how long a cancelled change waits for memory

  struct Plan {
    std::optional<TargetEntry> target;
    std::optional<GoalsEntry> goals;
    std::optional<IntentionEntry> intention;
    std::optional<RulesEntry> spreading;  // [growth-spreads]
    bool withdraws = false;               // the intention takes back a change that took too long
  };

  // The state of the moves, for operators.
  struct Progress {
    uint32_t learning = 0;                      // slots with goals
    std::string trouble;                        // why nothing moves; empty: slots move, or need not
    std::map<MemberId, uint32_t> without_room;  // how many slots wait for room at each member
    bool awaits_spreading = false;              // nothing moves until the keys are spread over the slots
  };
  // What learners have copied since this leader's first report from them. Only grows.
  struct Copied {
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint32_t earlier_learners = 0;  // learners that had copied something before that, for an unknown change
  };

  Mover() = default;  // no earlier leader has moved slots
  // `newest` is the newest member at the beginning of the term. Until `routers_follow_at`, a router may still be
  // waiting for the previous leader.
  explicit Mover(MemberId newest, Micros routers_follow_at = 0);

  // A learner's statement of what it has copied. Ignored when the learner did not know yet that goals were taken back:
  // it forgets what it copied for them, although the same goals may be set again. next_check() tells when to plan.
  void on_learned(const protocol::Learned& statement);
  // A member's heartbeat says for which copies of further slots it has room. Returns whether that has changed.
  bool on_room_report(MemberId member, protocol::CopyRoom room);
  // The same heartbeat says whether it is loading its old log [repair-first]. Returns whether that has changed.
  bool on_reload_report(MemberId member, bool reloads);
  // The same heartbeat has its memory and its number of workers. Returns whether a plan is due.
  bool on_load(MemberId member, const protocol::NodeLoad& load) { return targets_.on_load(member, load); }
  // No planned barrier begins before then [flush-holds-moves].
  void hold_barriers(Micros until) { retry_at_ = std::max(retry_at_, until); }
  void follow_version(WireVersion version) { targets_.set_weighs_home(version >= kGrowthVersion); }
  // The next proposal: at most one entry. REQUIRES: everything proposed from earlier plans has been applied or
  // lost.
  [[nodiscard]] Plan plan(const RingState& ring, const LeaseBook& leases, Micros now);
  // When plan() may return something else although no input has changed; kNever: not by time alone.
  [[nodiscard]] Micros next_check() const { return next_check_; }
  [[nodiscard]] const Progress& progress() const { return progress_; }
  // Whether the copies that the member lacks may use all of its maxmemory [full-repairs].
  [[nodiscard]] bool may_fill(MemberId member) const { return filling_.contains(member); }
  [[nodiscard]] Copied copied() const;
  [[nodiscard]] const TargetPlanner& targets() const { return targets_; }
  [[nodiscard]] Spreader& spreader() { return spreader_; }
  [[nodiscard]] const Spreader& spreader() const { return spreader_; }

 private:
  // Slots by the next step that they need.
  struct Work {
    std::vector<IntendedRun> ready;      // copied by all new members
    std::vector<IntendedRun> reorders;   // need only another order of the same members
    std::vector<IntendedRun> to_begin;   // could get goals
    std::vector<IntendedRun> to_widen;   // have a second copy that settles, and could get further learners
    std::vector<IntendedRun> to_revise;  // have goals that are to be replaced by these, which may be empty
    std::set<MemberId> sole_holders;     // members that have yet to send a second copy
    bool has_single_copies = false;      // some slots are on their way to a second copy
    uint32_t learning_ranges = 0;        // ranges that have goals once the ready slots have moved, at most
    uint32_t ready_slots = 0;
    uint32_t learning_slots = 0;
    uint32_t settling_slots = 0;  // among learning_slots: they are copied, and wait for logs [logged-before-joining]
    uint32_t changing_slots = 0;
    std::set<std::string> awaited;  // what the remaining slots wait for
    std::map<MemberId, uint32_t> without_room;
    std::map<MemberId, uint32_t> own_left;  // slots that a member may still get although it has room for its own alone
    bool awaits_spreading = false;          // only repairs go on
    bool rescues = false;  // some slots are about to end with their holders: scarce room is for them alone
  };
  // The reports of one learner.
  struct Learner {
    TableVersion applied = 0;
    std::vector<protocol::LearnedRun> runs;
    std::vector<protocol::LearnedRun> copied;    // with those that are settling
    uint64_t keys_before = 0, bytes_before = 0;  // before this leader's first report from it
    uint64_t keys = 0, bytes = 0;
  };

  [[nodiscard]] bool is_rollback_stuck(const RingState& ring, const LeaseBook& leases, const Work& work, Micros now);
  [[nodiscard]] GoalsEntry goals_entry(const RingState& ring, std::vector<IntendedRun> runs, Micros now);
  void choose_filling(const RingState& ring, Micros now);
  [[nodiscard]] SlotsByMember allowances(const RingState& ring) const;
  [[nodiscard]] std::optional<IntentionEntry> withdrawal(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] Work collect_work(const RingState& ring, const LeaseBook& leases, Micros now) const;
  void collect_part(const RingState& ring, const LeaseBook& leases, Micros now, const protocol::TableRange& range,
                    const IntendedRun& target, Work& work) const;
  void choose_goals(const RingState& ring, Micros now, Work& work) const;
  [[nodiscard]] std::optional<IntentionEntry> merge(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] std::vector<MemberId> with_second_copy(const RingState& ring, const protocol::TableRange& range,
                                                       const std::vector<MemberId>& wanted, Slot first, Slot& last,
                                                       Work& work) const;
  [[nodiscard]] bool can_move(const RingState& ring, const LeaseBook& leases, Micros now,
                              const protocol::TableRange& range, const std::vector<MemberId>& wanted, Work& work) const;
  void classify_copies(Slot first, Slot last, const protocol::TableRange& range, const std::vector<MemberId>& wanted,
                       Work& work) const;
  void classify(const RingState& ring, const LeaseBook& leases, Micros now, Slot first, Slot last,
                const protocol::TableRange& range, const std::vector<MemberId>& wanted, Work& work) const;
  [[nodiscard]] Slot chain_with_room(const RingState& ring, const protocol::TableRange& range,
                                     const std::vector<MemberId>& target, Slot first, Slot last,
                                     std::vector<MemberId>& found, Work& work) const;
  [[nodiscard]] bool has_room(const RingState& ring, MemberId member, const protocol::TableRange& range, Slot first,
                              Slot& last, const Work& work) const;
  using Runs = std::vector<protocol::LearnedRun> Learner::*;
  [[nodiscard]] bool has_learned(MemberId member, Runs which, Epoch epoch, Slot first, Slot& last) const;
  [[nodiscard]] Slot learned_through(const protocol::TableRange& range, const std::vector<MemberId>& wanted, Runs which,
                                     Slot first, Slot last, bool& learned) const;
  void check_withdrawn_goals(const RingState& ring);
  void update_progress(const RingState& ring, const Work& work);
  void check_at(Micros when) { next_check_ = std::min(next_check_, when); }

  TargetPlanner targets_;
  Spreader spreader_;
  std::map<MemberId, Learner> learners_;
  MemberId newest_at_begin_ = kNoMember;  // members up to this id may have copied slots under an earlier leader
  std::map<MemberId, protocol::CopyRoom> short_of_room_;  // members that have not room for every copy
  std::set<MemberId> filling_;
  Micros filling_chosen_at_ = kNever;
  std::set<MemberId> reloading_;
  TableVersion min_statement_version_ = 0;  // statements made under older tables are ignored
  // The ranges_version() at which the last plan proposed to take goals back; nullopt: it did not.
  std::optional<TableVersion> forgetting_since_;
  std::map<Epoch, Micros> open_since_;  // of planned changes: since when their barrier has been open
  Micros patience_ = kPatience;
  Micros retry_at_ = 0;  // no planned barrier begins earlier
  Micros routers_follow_at_ = 0;
  Micros ready_since_ = kNever;
  Micros single_copies_since_ = kNever;
  Micros stalled_since_ = kNever;  // of a rollback
  Micros statements_wait_until_ = 0;
  Micros next_check_ = kNever;
  Progress progress_;
};

}  // namespace chainring::coordinator
