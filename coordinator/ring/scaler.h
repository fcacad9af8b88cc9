// Decides which nodes enter and leave the ring without an operator [removal-stands, count-removes]. The workers of a
// node enter and leave together. See docs/design/scaling.md.
//
// A node is added only when all its workers run, and not if an operator has removed one of them. The ordinal is that of
// the node: `node-3-1` has the ordinal 3 if its heartbeats say that it is a worker, and 1 otherwise. When the number of
// workers changes, the parent runs the former members with `join no`, so that they do not come back. The leader waits
// at least three seconds before it adds new workers of a node that is in the ring, so that the parent usually comes
// first and passes the node's weight on.
//
// **[join-together]** The leader adds new nodes in one Raft entry, so they cause one resharding. It waits a limited
// time until as many nodes run as the count asks for, or without a count, until no further node comes. With
// `initial-nodes`, it adds nobody before the first cluster map.
//
// Without a count file, all nodes join and nobody leaves. Nobody joins or leaves while the file is damaged or has not
// been read, while resharding is paused, or between a graceful shutdown and the moment when the slots are served again.
//
// The leader refuses to cancel an automatic removal, or to add a node beyond the count, because the count would remove
// the node again. An automatic change that begins during another change becomes a part of it, and is cancelled with it.
//
// Volatile: the count comes from this coordinator's own file, and the settings of nodes from their heartbeats. Pure:
// time is an argument. Thread-safety: none; one owner.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/health/lease.h"
#include "coordinator/ring/node_count.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class Scaler {
 public:
  // Without a count, nodes are added when no further one has come for kGatherFor. No node waits for others longer than
  // kGatherForMax.
  static constexpr Micros kGatherFor = 3 * kMicrosPerSecond;
  static constexpr Micros kGatherForMax = 30 * kMicrosPerSecond;

  struct Options {
    bool has_count_file = false;
    bool has_initial_nodes = false;  // the Planner chooses the nodes of the first cluster map
  };

  // A member *runs* if it has a lease from this leader and has not been asked to stop.
  struct Node {
    std::string name;
    uint32_t workers = 1;
    uint32_t running = 0;  // of its workers
    uint32_t idle = 0;     // of those that run: they have no place
    bool joins = false;    // a worker that runs has `join yes`
    bool is_in_ring = false;
    bool is_beyond_count = false;  // only if it joins
    std::optional<Holdouts::Reason> held_out = {};
    std::vector<MemberId> members = {};

    [[nodiscard]] bool runs() const { return running == workers; }
    [[nodiscard]] bool is_to_join() const { return joins && idle > 0 && !is_beyond_count && !held_out; }
    [[nodiscard]] bool is_to_leave() const { return is_in_ring && is_beyond_count; }
  };

  // Why nodes that are to join or to leave cannot do so.
  enum class Obstacle { none, stopped, paused, count_in_doubt, no_first_map, count_below_copies, too_few_stay };

  struct Survey {
    NodeCount count;
    std::vector<Node> nodes = {};  // by ascending name
    uint32_t in_ring = 0;
    uint32_t running = 0;  // nodes that run with all their workers, and are not beyond the count
    uint32_t staying = 0;  // those of them that are in the ring
    Obstacle to_joining = Obstacle::none;
    Obstacle to_leaving = Obstacle::none;

    [[nodiscard]] uint32_t missing() const { return count.nodes - std::min(count.nodes, running); }
  };

  explicit Scaler(Options options);

  // The count file has been read, beginning at this time. Returns whether the result differs from the last one.
  bool on_count(NodeCount count, Micros read_at);
  // A member's heartbeat has come. Returns whether that may change the plan.
  bool on_report(const Member& member, bool joins, uint32_t workers);

  // The next proposal, if any. REQUIRES: everything proposed from earlier plans has been applied or lost.
  [[nodiscard]] std::optional<ScaleEntry> plan(const RingState& ring, const LeaseBook& leases, Micros now);
  // When plan() may return something else although no input has changed; kNever: not by time alone.
  [[nodiscard]] Micros next_check() const { return next_check_; }

  // Whether this member, which has `join yes` and no place, is going to be added without an operator. That is assumed
  // while the count is in doubt. REQUIRES: on_report() has been called for it.
  [[nodiscard]] bool will_add(const RingState& ring, const Member& member) const;
  // Refuses an operator's request that would put a node into the ring which the count would take out again.
  [[nodiscard]] Status check(const RingState& ring, const ReshardEntry& request) const;
  // Whether this is the name of a worker that a running node no longer has. The node's parent removes such members
  // [workers-take-over], which is no decision of an operator about the node.
  [[nodiscard]] bool is_former_worker(const RingState& ring, std::string_view name) const;

  [[nodiscard]] Survey survey(const RingState& ring, const LeaseBook& leases, Micros now) const;
  [[nodiscard]] const NodeCount& count() const { return count_; }
  [[nodiscard]] Micros count_read_at() const { return count_read_at_; }  // kNever: it has not been read
  // Whether any member is known to have `join yes`.
  [[nodiscard]] bool has_joiners() const;

 private:
  // These settings do not change while a process runs.
  struct Report {
    std::string node;
    bool joins = false;
    uint32_t workers = 1;
    friend bool operator==(const Report&, const Report&) = default;
  };

  [[nodiscard]] bool is_beyond_count(std::string_view node) const;
  [[nodiscard]] std::map<std::string, Node, std::less<>> nodes_of(const RingState& ring, const LeaseBook& leases,
                                                                  Micros now) const;
  void find_obstacles(const RingState& ring, Survey& survey) const;
  [[nodiscard]] bool has_gathered(const Survey& survey, Micros now);

  Options options_;
  NodeCount count_;
  Micros count_read_at_ = kNever;
  std::map<MemberId, Report> reports_;
  std::set<std::string> gathered_;  // the nodes that were to join at the last plan
  Micros first_came_at_ = 0;        // of these
  Micros last_came_at_ = 0;
  Micros next_check_ = kNever;
};

}  // namespace chainring::coordinator
