#include "tests/sim/cluster.h"

#include <algorithm>
#include <map>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "tests/sim/clients/expiry_client.h"
#include "tests/sim/clients/waiting_client.h"
#include "tests/sim/faults/cut_off.h"
#include "tests/sim/faults/outage.h"
#include "tests/sim/faults/restores.h"
#include "tests/sim/faults/rollouts.h"
#include "tests/sim/faults/sickness.h"
#include "tests/sim/faults/upgrades.h"
#include "tests/sim/greedy/loads.h"
#include "tests/sim/greedy/overload.h"
#include "tests/sim/misplaced_key.h"
#include "tests/sim/power/power_cuts.h"
#include "tests/sim/users/revocations.h"
#include "tests/sim/wait_judge.h"

namespace chainring::sim {
namespace {

constexpr Micros kTableLateMost = 4 * kMicrosPerSecond;  // at a router that is cut off
constexpr Micros kFoundedWithin = 10 * kMicrosPerSecond;
constexpr Micros kKnownWithin = 200 * kMicrosPerMilli;
constexpr Micros kServedAgainWithin = 8 * kMicrosPerSecond;
constexpr Micros kInPlaceWithin = 30 * kMicrosPerSecond;
constexpr Micros kDefaultDrainTimeout = 25 * kMicrosPerSecond;
constexpr Micros kGroupWholeWithin = 20 * kMicrosPerSecond;
constexpr Micros kAnsweredWithin = 10 * kMicrosPerSecond;
// A client's request has reached the head by way of the router; few messages take as long as 15 ms (World::delay).
constexpr Micros kWaitsWithin = 35 * kMicrosPerMilli;
constexpr Micros kGoesOnFor = kMicrosPerSecond;
// Locks expire by the leader's clock, and the next request notices it.
constexpr Micros kLocksFreeWithin = kLockTtl + kLockTtl / 1'000 * kDriftPpmMost / 1'000 + 50 * kMicrosPerMilli;
constexpr Micros kLookEvery = 10 * kMicrosPerMilli;
constexpr Micros kCachesJudgedEvery = 50 * kMicrosPerMilli;
constexpr size_t kJudgeStatesMax = 2'000'000;
constexpr uint64_t kUnjudgedKeysMost = 3;  // of a run
constexpr size_t kBackupSocketBytes = size_t{256} << 10;
constexpr int64_t kGreedyLinkBytesPerUs = 25;

bool has_greedy_client(const ClusterPlan& plan) {
  return plan.scenario == Scenario::all_faults && plan.seed % 16 == 13;
}

// Some scenarios choose their kind of fault by a remainder of the seed. Every seventh seed meets all of these kinds.
bool moves_keys(const ClusterPlan& plan) {
  return plan.moves_keys || plan.switches || plan.seed % (plan.scenario == Scenario::all_faults ? 4 : 7) == 2;
}

// The other courses judge pauses, which the flushes of these clients would lengthen. A crash can set logs back.
bool has_spread_siblings(const ClusterPlan& plan) {
  return plan.scenario == Scenario::all_faults && !plan.logs && (plan.unsharded || plan.switches || plan.seed % 4 == 0);
}

// The courses `power` and `greedy` keep no history against which a backup could be checked.
bool takes_backups(const ClusterPlan& plan) {
  return (plan.backups || plan.follower || plan.seed % 5 == 3) && plan.scenario != Scenario::power &&
         plan.scenario != Scenario::greedy;
}

// The course `cut_off` starts its own caches.
bool has_caches(const ClusterPlan& plan) {
  return (plan.caches || plan.seed % 3 == 0) && plan.scenario != Scenario::cut_off;
}

// A router notices a slow reader only if sockets are finite and the file is long.
void prepare_for_backups(Shape& shape, Scenario scenario, Random& random) {
  shape.router_disks = random.percent(70);
  if (scenario == Scenario::all_faults && shape.long_per_mille > 0 && shape.socket_bytes == 0)
    shape.socket_bytes = kBackupSocketBytes;
}

bool is_pair(const std::string& key) {
  const std::vector<std::string> all = pairs();
  return std::find(all.begin(), all.end(), key) != all.end();
}

// Some clusters keep a separate router, like one that changes its layout host by host. Where each node is a failure
// domain, a router sends even the declined reads to its own node.
void put_routers_inside(Shape& shape, Random& random) {
  shape.routers = 3;
  shape.inner_routers = random.percent(25) ? 2 : 3;
  if (shape.nodes_per_host == 0 && random.percent(50)) shape.nodes_per_host = 1;
}

// Mostly the smallest cluster that survives the loss of a node and a coordinator.
Shape draw_shape(Random& random, const ClusterPlan& plan) {
  Shape shape;
  if (random.percent(25)) shape.nodes = 3 + random.below(3);
  if (random.percent(10)) shape.coordinators = 5;
  if (random.percent(5)) shape.coordinators = 1;
  if (random.percent(20)) shape.routers = 1 + random.below(3);
  if (random.percent(50)) shape.eager_clients = true;
  if (random.percent(20)) shape.long_per_mille = 10;
  if (random.percent(15)) shape.flushes = true;
  if (random.percent(20)) shape.slow_commands = !shape.flushes;  // a FLUSHALL would write to their slot
  if (random.percent(25)) shape.reads_keep_to_heads = true;
  if (random.percent(40)) shape.queue_clients = 2 + random.below(5);
  if (random.percent(40)) shape.listening_clients = 2 + random.below(2);
  if (random.percent(25)) shape.repair_after = 600 + static_cast<Millis>(random.below(1000));
  if (random.percent(40)) shape.expiry_clients = 3;
  if (random.percent(50)) shape.waiting_clients = 3 + random.below(3);
  if (shape.eager_clients) shape.spanning_clients = 4;  // so that several wait for one, and form a group
  if (random.percent(15)) {                             // what these clients count on would be gone
    shape.evicts = true;
    shape.spanning_clients = shape.expiry_clients = shape.queue_clients = shape.listening_clients =
        shape.waiting_clients = 0;
  }
  if (random.percent(30) && shape.long_per_mille == 0 && !shape.slow_commands) shape.piece_bytes = 6;
  if (plan.scenario == Scenario::restart) {
    shape.saves = true;
    shape.slow_commands = false;
  }
  // This course judges the pause of one moving slot. A transaction may wait for several in turn.
  shape.splits_commands = plan.scenario == Scenario::calm;
  shape.splits_flushes = shape.splits_commands && plan.seed % 2 == 0;
  if (plan.logs) shape.saves = shape.logs = true;
  shape.syncs = plan.syncs;
  if (plan.scenario == Scenario::power) PowerCuts::adapt(shape, plan.nodes, random);
  if (plan.scenario == Scenario::users) Revocations::adapt(shape);
  if (plan.scenario == Scenario::rolling) Rollouts::adapt(shape);
  if (plan.scenario == Scenario::upgrade) Upgrades::adapt(shape, random);
  if (plan.scenario == Scenario::sick) Sickness::adapt(shape, random);
  if (plan.scenario == Scenario::restore) Restores::adapt(shape, plan.seed, random);
  if (plan.scenario == Scenario::zones) Outage::adapt(shape, plan.seed);
  if (plan.scenario == Scenario::cut_off) CutOff::adapt(shape, random);
  if (plan.scenario == Scenario::greedy) Overload::adapt(shape);
  if (has_greedy_client(plan)) Overload::adapt_to_faults(shape);
  const bool has_usual_load =
      plan.scenario == Scenario::all_faults || plan.scenario == Scenario::calm || plan.scenario == Scenario::failure;
  if (has_usual_load && shape.queue_clients > 0 && !shape.logs) shape.scripting_clients = 2;
  if (shape.evicts && plan.seed % 2 == 1)
    shape.evictable_prefixes = {"key1", "key2", "count0", "brief0", "bull:queue:a", "{key1}long0"};
  shape.begins_unsharded = plan.unsharded;
  shape.switches = plan.switches;
  if ((plan.unsharded || has_spread_siblings(plan)) && !shape.evicts) shape.sibling_clients = 3;
  if (plan.router_inside) put_routers_inside(shape, random);
  if (takes_backups(plan)) prepare_for_backups(shape, plan.scenario, random);
  if (plan.follower) shape.stream_backlog = uint64_t{256} << 20;
  return shape;
}

// The history of any other key is judged without that excuse [kept-keys].
bool may_be_evicted(const std::string& key, const Shape& shape) {
  const auto matches = [&](const std::string& prefix) { return key.starts_with(prefix); };
  return shape.evicts && !key.starts_with("lock:") &&
         (shape.evictable_prefixes.empty() || std::ranges::any_of(shape.evictable_prefixes, matches));
}

// With more nodes than a chain has, a home of this size is spread by itself [spread-again].
bool is_worth_spreading(uint64_t bytes, uint64_t maxmemory) {
  constexpr uint64_t kBytes = 4 << 20, kPartsOfLimit = 16;
  return bytes >= std::min(kBytes, maxmemory == 0 ? kBytes : maxmemory / kPartsOfLimit);
}

// The stricter checks of an unsharded cluster end here, also for the pipelines that are in flight.
void note_first_spreading(Notebook& notebook) {
  notebook.sharding = Sharding::sometimes;
  notebook.keys_move = true;
  for (ListTransaction& transaction : notebook.list_transactions) {
    if (transaction.outcome != Operation::Outcome::returned) transaction.follows.reset();
  }
}

int64_t slots_of_busiest_head(const std::vector<protocol::TableRange>& ranges) {
  std::map<MemberId, int64_t> slots;
  int64_t most = 0;
  for (const protocol::TableRange& range : ranges) {
    if (!range.chain.empty()) most = std::max(most, slots[range.chain.front()] += range.last - range.first + 1);
  }
  return most;
}

// Whether the operator or a fault has given a reason for one node to head more than a third of the slots.
bool may_have_busy_head(const Operator* the_operator, const Excuses& excuses, Micros now) {
  const bool is_asked_for =
      the_operator != nullptr && (the_operator->has_set_weights() || the_operator->has_lowered_copies());
  return is_asked_for || excuses.nodes_hit(0, now) > 0;
}

}  // namespace

Cluster::Cluster(const ClusterPlan& plan)
    : plan_(plan),
      world_(plan.seed, plan.verbose),
      hosts_(world_, draw_shape(world_.random(), plan), notebook_, world_time_),
      invariants_(world_, hosts_, hosts_.watched_slots()),
      duties_(hosts_, invariants_, notebook_, world_time_),
      fault_injector_(world_, hosts_),
      recovery_operator_(hosts_.add_recovery_operator([this] {
        notebook_.lost_locks.back().returned = world_time_;
        notebook_.lost_locks.back().certain = true;
      })) {
  if (!hosts_.is_always_sharded()) notebook_.sharding = plan.unsharded ? Sharding::never : Sharding::sometimes;
  notebook_.has_spread_siblings = has_spread_siblings(plan);
  hosts_.add_second_node();
  fault_injector_.on_coordinators_lost = [this] { coordinators_lost(); };
  // This comes before the output is sent, because an event tells the process when that has made room.
  world_.code_ended = [this](HostId host) {
    if (const Process& process = *world_.process(host); !process.finished() && !process.overslept().empty())
      violate(concat("[always-woken] a part has work and is not woken: ", process.overslept()));
  };
  world_.after_turn = [this](HostId host) {
    if (hosts_.is_node(host)) {
      if (const node::Node* const node = hosts_.node(host)) note_map(*node);
      fault_injector_.note_turn(host);
      if (hosts_.is_pair(host) && (world_.record().lasts(Harm::stopping, host) || is_leaving_replaced(host)))
        notebook_.drained_until[hosts_.inner_router_port(host)] = world_time_;
    }
    invariants_.after_turn(host);
    if (!invariants_.violation().empty()) violate(invariants_.violation());
    if (hosts_.is_node(host) && hosts_.shape().logs) violate(loads_.after_turn(host));
    violate(lock_invariants_.after_turn(host));
    if (hosts_.is_coordinator(host)) duties_.check_begun_slots();
  };
  world_.after_start = [this](HostId host) {
    if (hosts_.is_coordinator(host)) invariants_.coordinator_started(host);
  };
  world_.before_kill = [this](HostId host) {
    if (hosts_.is_coordinator(host)) invariants_.coordinator_killed(host);
    local_reads_ += hosts_.local_reads(host);
    parent_.on_exit(host);
  };
  world_.on_end = [this](HostId host) { judge_exit(host); };
}

bool Cluster::is_leaving_replaced(HostId node) const {
  return hosts_.node(node) != nullptr && hosts_.node(node)->finished() && excuses_.may_be_replaced(node, world_.now());
}

void Cluster::judge_exit(HostId host) {
  const Status outcome = world_.process(host)->outcome();
  const bool could_not_save = outcome.message().starts_with("the slots could not be saved") &&
                              excuses_.has_disk_failed(host, world_.now() - kInPlaceWithin, world_.now());
  if ((plan_.scenario == Scenario::restart || plan_.scenario == Scenario::power) && (outcome.ok() || could_not_save))
    return;
  if (plan_.scenario == Scenario::rolling && outcome.ok()) return;
  const auto failed_with = [&](ErrorCode code) { return !outcome.ok() && outcome.code() == code; };
  // It is refused, or had taken the name and has lost it again.
  const bool lacks_a_name = failed_with(ErrorCode::already_exists) || failed_with(ErrorCode::unavailable);
  if (host == hosts_.second_node() && lacks_a_name) return;
  const bool is_node = hosts_.is_node(host);
  const bool has_lost_its_place =
      is_node && excuses_.may_be_replaced(host, world_.now()) && failed_with(ErrorCode::unavailable);
  // The second process took the name over while the node was away, so the node is refused when it comes back.
  const bool has_lost_its_name =
      is_node && fault_injector_.may_lose_its_name(host) && failed_with(ErrorCode::already_exists);
  if (has_lost_its_place && restarts_.is_stopping()) return;  // A supervisor does not restart what it is stopping.
  if (has_lost_its_place || has_lost_its_name) return fault_injector_.on_node_end(host);
  if (fault_injector_.ended_by_its_disk(host)) return;
  if (!fault_injector_.ended_as_asked(host) || !outcome.ok())
    violate(concat(world_.name(host), " ended by itself: ", outcome.message()));
}

void Cluster::violate(std::string what) {
  if (violation_.empty()) violation_ = std::move(what);
}

void Cluster::note_map(const node::Node& node) {
  if (const engine::Database* const database = node.store().database()) {
    const uint64_t bytes = database->memory_bytes();
    most_bytes_of_a_node_ = std::max(most_bytes_of_a_node_, bytes);
    has_had_large_home_ |= hosts_.shape().nodes > 3 && is_worth_spreading(bytes, node.store().memory.max());
  }
  const protocol::TableMessage& map = node.table().message();
  if (map.version <= notebook_.newest_map) return;
  notebook_.newest_map = map.version;
  const bool has_new_chains = std::exchange(notebook_.newest_chains, map.ranges) != map.ranges;
  const bool has_new_rules = std::exchange(notebook_.newest_rules, map.rules) != map.rules;
  if (has_new_chains || has_new_rules) notebook_.placed_anew_at.push_back(world_time_);
  if (has_new_chains && may_have_busy_head(hosts_.the_operator(), excuses_, world_time_))
    notebook_.busiest_head_from[world_time_] = slots_of_busiest_head(map.ranges);
  notebook_.era_from[world_time_] = map.move.era;
  notebook_.rules_change = node.table().placement().changing();
  if (map.ranges.empty()) return;
  const protocol::Placement& placement = node.table().placement();
  if (std::exchange(has_home_, placement.has_home()) != has_home_) ++switches_;
  if (notebook_.sharding != Sharding::never || placement.is_unsharded()) return;
  if (!has_had_large_home_ && (hosts_.the_operator() == nullptr || !hosts_.the_operator()->has_allowed_spreading()))
    violate("the keys are spread although they are few, and the operator has neither switched nor added a node");
  note_first_spreading(notebook_);
}

void Cluster::coordinators_lost() {
  notebook_.lost_locks.push_back({.called = world_time_});
  invariants_.group_lost();
  lock_invariants_.group_lost();
  hosts_.let_coordinators_recover();
  world_.start(recovery_operator_);
}

void Cluster::run_for(Micros length) {
  const Micros until = world_.now() + length;
  while (violation_.empty() && world_.next_at() <= until) {
    world_time_ = world_.next_at();
    world_.step();
  }
  world_.run_until(until);  // no action is left, so only time passes
}

void Cluster::wait(Micros most, std::string_view violation, const std::function<bool()>& done) {
  const Micros until = world_.now() + most;
  while (violation_.empty() && !done()) {
    if (world_.now() >= until) return violate(std::string(violation));
    run_for(kLookEvery);
  }
}

void Cluster::found() {
  if (plan_.scenario != Scenario::all_faults) {
    world_.faults() = NetworkFaults();
    if (plan_.scenario == Scenario::calm || plan_.scenario == Scenario::failure) notebook_.no_errors_from = 0;
    notebook_.memory_is_short = false;
  }
  parent_.begin();
  for (const HostId host : hosts_.servers()) world_.start(host);
  wait(kFoundedWithin, "the cluster did not come up", [this] { return all_served(); });
  duties_.check_begun_slots();
  if (switches_ != 0) violate("the new cluster does not follow its setting `sharding`");
  notebook_.lost_slots.clear();  // the first beginning is no loss
}

RunReport Cluster::run() {
  RunReport report = play();
  report.disk_catch_ups = loads_.caught_up();
  report.switches = switches_;
  report.local_reads = local_reads_;
  for (const HostId host : hosts_.nodes()) report.local_reads += hosts_.local_reads(host);
  return report;
}

RunReport Cluster::play() {
  std::optional<Upgrades> upgrades;
  if (plan_.scenario == Scenario::upgrade) upgrades.emplace(*this);
  found();
  notebook_.keys_move = moves_keys(plan_);
  if (plan_.scenario == Scenario::power) return PowerCuts(*this).run();
  if (plan_.scenario == Scenario::greedy) return Overload(*this).run();
  for (const HostId host : hosts_.clients()) world_.start(host);
  for (const HostId host : hosts_.node_clients()) world_.start(host);
  for (const HostId host : hosts_.spanning_clients()) world_.start(host);
  for (const HostId host : hosts_.expiry_clients()) world_.start(host);
  for (const HostId host : hosts_.queue_clients()) world_.start(host);
  for (const HostId host : hosts_.scripting_clients()) world_.start(host);
  for (const HostId host : hosts_.listening_clients()) world_.start(host);
  for (const HostId host : hosts_.memory_clients()) world_.start(host);
  for (const HostId host : hosts_.waiting_clients()) world_.start(host);
  for (const HostId host : hosts_.sibling_clients()) world_.start(host);
  world_.start(hosts_.operator_host());
  hosts_.the_operator()->follow(duties_);
  if (plan_.scenario != Scenario::all_faults) hosts_.the_operator()->leave_the_rules();
  hosts_.the_operator()->move_keys(notebook_.keys_move);
  if (takes_backups(plan_)) backups_.emplace(world_, hosts_, notebook_, world_time_);
  if (plan_.follower && backups_) following_.emplace(world_, hosts_, backups_->history());
  if (has_caches(plan_)) caches_.emplace(world_, hosts_, notebook_, world_time_);
  if (caches_ || plan_.scenario == Scenario::cut_off) watch_caches();
  everybody_knows_at_ = world_.now() + kKnownWithin;
  RunReport report;
  if (plan_.scenario == Scenario::users) {
    Revocations(*this).run(report);
  } else if (plan_.scenario == Scenario::rolling) {
    Rollouts(*this).run();
  } else if (plan_.scenario == Scenario::sick) {
    Sickness(*this).run();
  } else if (plan_.scenario == Scenario::restore) {
    Restores(*this).run();
  } else if (plan_.scenario == Scenario::zones) {
    Outage(*this).run();
  } else if (plan_.scenario == Scenario::cut_off) {
    CutOff(*this).run();
  } else if (upgrades) {
    upgrades->run();
  } else {
    go_through(plan_.scenario);
  }

  const Micros healed = world_.now();
  notebook_.memory_is_short = false;
  duties_.end_pauses();
  wait(kServedAgainWithin, "faults stopped, and a slot that somebody holds is not served again",
       [this] { return hosts_.leader() != nullptr && all_served_but(duties_.orphans()); });
  wait(kInPlaceWithin, "faults stopped, and beside lost slots others do not come to where they belong",
       [this] { return hosts_.leader() != nullptr && rest_is_in_place(duties_.orphans()); });
  duties_.leave_lost_slots(false);
  wait(kServedAgainWithin, "faults stopped, and some slot is not served again", [this] { return all_served(); });
  report.served_after = world_.now() - healed;
  wait(kGroupWholeWithin, "faults stopped, and a coordinator still has no vote",
       [this] { return hosts_.group_is_whole(); });
  hosts_.the_operator()->retire();
  hosts_.the_operator()->move_keys(false);
  wait(kInPlaceWithin, "faults stopped, and the slots do not come to where they belong",
       [this] { return hosts_.the_operator()->has_retired() && all_in_place(); });
  finish_with_clients();
  wait(kInPlaceWithin, "all is quiet, and copies differ", [this] { return all_in_place() && difference().empty(); });
  if (!violation_.empty() && !all_in_place()) append_text(violation_, "; ", misplaced());
  if (!violation_.empty()) append_text(violation_, "; ", difference());
  if (violation_.empty()) violate(misplaced_key(hosts_));
  if (violation_.empty()) invariants_.check_all_slots();
  if (violation_.empty()) violation_ = invariants_.violation();
  if (violation_.empty() && following_) judge_follower(report);
  duties_.update_losses();
  // Transactions and queues are not judged after a loss.
  const bool keeps_all = plan_.scenario == Scenario::calm || plan_.scenario == Scenario::restart ||
                         plan_.scenario == Scenario::rolling || plan_.scenario == Scenario::sick ||
                         plan_.scenario == Scenario::zones || plan_.scenario == Scenario::restore ||
                         plan_.scenario == Scenario::cut_off || upgrades;
  if (keeps_all && !notebook_.lost_slots.empty()) violate("nothing failed, and slots count as lost");
  const bool may_lose_chain = excuses_.has_node_exited() && excuses_.nodes_hit(0, world_.now()) >= 2;
  if (!may_lose_chain && !notebook_.lost_slots.empty()) violate("slots count as lost, and no fault explains it");
  if (violation_.empty() && !notebook_.complaints.empty()) violate(notebook_.complaints.front());
  if (violation_.empty()) judge_waits(report);
  if (violation_.empty()) judge_backups(report);
  if (violation_.empty()) judge_histories(report);
  if (violation_.empty()) judge_spanning(report);
  if (violation_.empty()) judge_expiry(report);
  if (violation_.empty()) judge_queues_of_workers(report);
  if (violation_.empty()) judge_locks(report);
  if (violation_.empty()) judge_what_was_given_up();
  report.operations = notebook_.operations.size();
  report.answered = notebook_.answered;
  report.errors = notebook_.errors;
  report.cached_values = caches_ ? caches_->values_held() : 0;
  report.grants = notebook_.grants.size();
  report.ring_changes = hosts_.the_operator()->granted();
  for (const HostId host : hosts_.nodes()) {
    const node::Node* const node = hosts_.node(host);
    if (node == nullptr || node->store().database() == nullptr) continue;
    report.given_up += node->store().database()->statistics().evicted;
  }
  if (violation_.empty() && plan_.logs) PowerCuts(*this).cut_at_rest();
  report.violation = violation_;
  report.loads_compared = loads_.compared();
  report.faults = world_.counts();
  return report;
}

// Clients go on for a while without any faults. At the end all keys are read through each router.
void Cluster::finish_with_clients() {
  wait(kAnsweredWithin, "faults stopped, and their effects do not end", [this] { return world_.at_rest(); });
  run_for(kKnownWithin);  // so that the routers know that all is well
  // A node may learn only now that it was replaced. Its router then exits with it.
  const auto is_away = [this](HostId host) {
    return hosts_.is_pair(host) && !(world_.running(host) && hosts_.router(host)->health(world_.local_now(host)).ok());
  };
  if (std::ranges::any_of(hosts_.nodes(), is_away)) {
    wait(kInPlaceWithin, "faults stopped, and a pair does not come back",
         [&] { return std::ranges::none_of(hosts_.nodes(), is_away) && all_in_place(); });
    run_for(kKnownWithin);
  }
  const auto is_short = [this](HostId host) {
    return hosts_.node(host) != nullptr && hosts_.node(host)->store().memory.max() != 0;
  };
  if (hosts_.shape().evicts) {
    wait(kAnsweredWithin, "faults stopped, and a node does not get its memory back",
         [&] { return std::ranges::none_of(hosts_.nodes(), is_short); });
    run_for(kKnownWithin);  // so that the heads know of it
  }
  notebook_.at_rest_from = world_.now();
  notebook_.failing_router = 0;
  notebook_.no_errors_from = std::min(notebook_.no_errors_from, notebook_.at_rest_from);
  run_for(kGoesOnFor);
  wait(kAnsweredWithin, "faults stopped, and a backup does not end",
       [this] { return !backups_ || backups_->have_ended(); });
  for (const HostId host : hosts_.clients()) hosts_.client(host)->stop_calling();
  for (const HostId host : hosts_.node_clients()) hosts_.node_client(host)->stop_calling();
  for (RouterClient* const client : hosts_.router_clients()) client->stop_calling();
  if (caches_) finish_with_caches();
  wait(kAnsweredWithin, "faults stopped, and a client still waits for a reply", [this] { return all_answered(); });
  run_for(kLocksFreeWithin);
  notebook_.locks_free_from = world_.now();
  hosts_.client(hosts_.clients().front())->read_all();
  world_.wake(hosts_.clients().front());
  if (!hosts_.spanning_clients().empty()) make_last_calls(hosts_.spanning_clients().front());
  if (!hosts_.expiry_clients().empty()) make_last_calls(hosts_.expiry_clients().front());
  if (!hosts_.queue_clients().empty()) make_last_calls(hosts_.queue_clients().front());
  if (!hosts_.waiting_clients().empty()) make_last_calls(hosts_.waiting_clients().front());
  if (!hosts_.listening_clients().empty()) {
    hosts_.listening_client(hosts_.listening_clients().front())->say_last();
    make_last_calls(hosts_.listening_clients().front());
  }
  wait(kAnsweredWithin, "all is quiet, and a client waits for a reply", [this] { return all_answered(); });
  wait(kAnsweredWithin, "all is quiet, and a client did not hear the last message or event", [this] {
    return std::all_of(hosts_.listening_clients().begin(), hosts_.listening_clients().end(),
                       [this](HostId host) { return hosts_.listening_client(host)->heard_last(); });
  });
  for (const HostId host : hosts_.listening_clients()) make_last_calls(host);
  wait(kAnsweredWithin, "all is quiet, and a client waits for a reply", [this] { return all_answered(); });
}

void Cluster::watch_caches() {
  if (caches_) violate(caches_->violation());
  world_.at(world_.now() + kCachesJudgedEvery, [this] { watch_caches(); });
}

void Cluster::finish_with_caches() {
  caches_->stop_calling();
  const auto are_quiet = [this] { return caches_->are_quiet(); };
  wait(kAnsweredWithin, "faults stopped, and a client with a cache still waits for a reply", are_quiet);
  if (violation_.empty()) caches_->read_all_keys();
  wait(kAnsweredWithin, "all is quiet, and a client cannot read the cached keys", are_quiet);
  wait(kAnsweredWithin, "all is quiet, and a cache stays stale", [this] { return caches_->are_fresh(); });
}

void Cluster::make_last_calls(HostId router_client) {
  static_cast<RouterClient*>(world_.process(router_client))->make_last_calls();
  world_.wake(router_client);
}

void Cluster::stop_and_start(bool with_faults) {
  if (!violation_.empty()) return;
  restarts_.stop();
  // A node stops after the router inside it, which may wait for a client's export until drain-timeout-ms.
  const Micros drain = plan_.router_inside && backups_ ? kDefaultDrainTimeout : 0;
  wait(kInPlaceWithin + drain, "all were asked to end, and some process goes on",
       [this] { return restarts_.has_stopped(); });
  if (violation_.empty()) restarts_.start(with_faults);
}

void Cluster::restart_twice() {
  duties_.leave_lost_slots(true);
  for (int round = 0; round < 2 && violation_.empty(); ++round) {
    run_for(plan_.faults_for / 6);
    const bool stops_again = world_.random().percent(30);  // before the start has ended
    stop_and_start(!stops_again);
    if (stops_again) {
      wait(kFoundedWithin, "some process was not started", [this] { return restarts_.has_started(); });
      run_for(static_cast<Micros>(world_.random().below(kMicrosPerSecond / 2)));
      stop_and_start(false);
    }
    wait(kFoundedWithin, "all were started again, and some slot is not served",
         [this] { return restarts_.has_started() && all_served(); });
  }
}

// The operator may change the number of copies until the node's lease ends.
void Cluster::fail_a_node() {
  constexpr Micros kFirstLogsCountAfter = 6 * kMicrosPerSecond;  // Until then, a node that returns loads nothing.
  if (hosts_.shape().logs) run_for(kFirstLogsCountAfter);
  wait(plan_.faults_for, "no node could be made to fail", [this] {
    const std::optional<HostId> failed = fault_injector_.fail_a_node();
    if (failed) notebook_.failing_router = hosts_.inner_router_port(*failed);
    return failed.has_value();
  });
  for (const Micros failed_at = world_.now(); world_.now() < failed_at + kFailureWaitMost; run_for(kLookEvery)) {
    if (hosts_.leader() == nullptr || invariants_.lapsed_between(failed_at, world_.now()) > 0) break;
    const coordinator::RingState& ring = hosts_.leader()->state().ring();
    const auto has_two = [](const protocol::TableRange& range) { return range.chain.size() == 2; };
    failed_with_two_copies_ =
        hosts_.the_operator()->has_lowered_copies() && ring.copies() > 2 && std::ranges::any_of(ring.ranges(), has_two);
  }
}

void Cluster::go_through_all_faults() {
  const int64_t usual_speed = world_.faults().bytes_per_us;
  std::optional<HostId> greedy;  // its replies are not judged
  if (has_greedy_client(plan_)) {
    world_.faults().bytes_per_us = kGreedyLinkBytesPerUs;
    greedy = Overload::start_crowd(world_, loads::bursts(hosts_.router_port(0)));
    world_.note_harm(Harm::network, hosts_.routers()[0], true);
  }
  fault_injector_.begin();
  if (hosts_.shape().logs) {  // A return from disk takes seconds, and the other faults have to meet all its steps.
    run_for(plan_.faults_for / 6);
    fault_injector_.cause(Fault::node_killed);
    run_for(plan_.faults_for / 3);
  }
  run_for(plan_.faults_for / 3 * 2);
  duties_.leave_lost_slots(true);
  run_for(plan_.faults_for / 3);
  if (greedy) world_.kill(*greedy);
  world_.faults().bytes_per_us = usual_speed;
}

void Cluster::go_through(Scenario scenario) {
  if (scenario == Scenario::all_faults) {
    go_through_all_faults();
  } else if (scenario == Scenario::restart) {
    restart_twice();
  } else {
    run_for(plan_.faults_for / 2);
    if (scenario == Scenario::failure) fail_a_node();
    run_for(plan_.faults_for / 2);
  }
  fault_injector_.end();
}

void Cluster::judge_waits(RunReport& report) {
  const Micros most = plan_.scenario == Scenario::calm
                          ? kCalmWaitMost
                          : kFailureWaitMost + (failed_with_two_copies_ ? coordinator::kDoubtFor : 0);
  const WaitVerdict verdict = judge_waits_at_routers(notebook_, {.most = most,
                                                                 .from = everybody_knows_at_,
                                                                 .until = world_time_,
                                                                 .last_client = hosts_.clients().size(),
                                                                 .splits_flushes = hosts_.shape().splits_flushes});
  report.longest_wait = verdict.longest;
  if (!verdict.violation.empty()) violate(verdict.violation);
}

// A router may give up a request before its timeout only when two members lapsed while they had the request
// [short-turns]. The router may learn about a lapse late.
void Cluster::judge_what_was_given_up() {
  for (const Notebook::GivenUp& one : notebook_.given_up_early) {
    const Micros from = one.called - kTableLateMost;
    if (excuses_.nodes_hit(from, one.answered) >= 2 && invariants_.lapsed_between(from, one.answered) >= 2) continue;
    return violate(concat(one.what, " at ", one.answered, ", called at ", one.called));
  }
}

bool Cluster::all_served_but(const RecoveryDuties::Slots& lost) const {
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (lost.test(slot)) continue;
    const bool served = std::any_of(hosts_.nodes().begin(), hosts_.nodes().end(),
                                    [&](HostId host) { return invariants_.serves(host, static_cast<Slot>(slot)); });
    if (!served) return false;
  }
  return true;
}

bool Cluster::all_in_place() const {
  const coordinator::Coordinator* leading = hosts_.leader();
  if (leading == nullptr) return false;
  const coordinator::RingState& ring = leading->state().ring();
  if (ring.placement_revision() != ring.target_revision() || ring.slots_left() != 0 || ring.rules_change().since != 0)
    return false;
  for (const HostId host : hosts_.nodes()) {
    const node::Node* node = hosts_.node(host);
    if (node == nullptr || node->table().version() != ring.version()) return false;
  }
  return all_served();
}

bool Cluster::rest_is_in_place(const RecoveryDuties::Slots& lost) const {
  if (lost.none()) return true;  // the next wait is for all slots
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  bool in_place = true;
  coordinator::for_each_part(ring.ranges(), ring.target(),
                             [&](Slot first, Slot, const protocol::TableRange& range, const auto& run) {
                               in_place = in_place && (lost.test(first) || range.chain == run.chain);
                             });
  return in_place;
}

bool Cluster::all_answered() const {
  const std::vector<RouterClient*> all = hosts_.router_clients();
  return std::all_of(hosts_.clients().begin(), hosts_.clients().end(),
                     [&](HostId host) { return hosts_.client(host)->quiet(); }) &&
         std::all_of(hosts_.node_clients().begin(), hosts_.node_clients().end(),
                     [&](HostId host) { return hosts_.node_client(host)->quiet(); }) &&
         std::all_of(all.begin(), all.end(), [](const RouterClient* client) { return client->quiet(); });
}

std::string Cluster::misplaced() const {
  const coordinator::Coordinator* leading = hosts_.leader();
  if (leading == nullptr) return "nobody leads";
  const coordinator::RingState& ring = leading->state().ring();
  std::string text =
      concat("wishes ", ring.placement_revision(), ", target for ", ring.target_revision(),
             ring.reshard().paused() ? ", paused" : "", ring.rules_change().since != 0 ? ", rules change" : "", ", ",
             ring.slots_left(), " slots left");
  for (const coordinator::IntendedRun& run : ring.target()) {
    const protocol::TableRange& range = ring.range_of(run.first);
    if (range.chain == run.chain) continue;
    append_text(text, "; slot ", run.first, " epoch ", range.epoch, " next ", range.next_epoch, " goal of ",
                range.goal.size());
    for (const MemberId member : range.chain) append_text(text, " has ", member);
    for (const MemberId member : run.chain) {
      append_text(text, " wants ", member);
      const node::Node* node = hosts_.node_of(member);
      if (node == nullptr) continue;
      const node::Chains& chains = node->store().chains();
      const node::Chains::View view = chains.view(run.first);
      append_text(text, " (epoch ", view.epoch, " promised ", view.promised, " applied ", view.applied,
                  view.learning ? " learning" : "", chains.copies().has_work() ? " copying" : "", ")");
      for (const protocol::LearnedRun& learned : chains.learner().learned().runs) {
        if (learned.first <= run.first && run.first <= learned.last) append_text(text, " learned at ", learned.epoch);
      }
    }
    break;
  }
  for (const coordinator::Member& member : ring.members()) {
    append_text(text, "; ", member.listed.id, " ", member.listed.name, " state ", static_cast<int>(member.listed.state),
                member.placed ? " placed" : "", member.draining ? " draining" : "");
    const node::Node* node = hosts_.node_of(member.listed.id);
    if (node == nullptr) continue;
    append_text(text, " table ", node->table().version(), " of ", ring.version());
  }
  return text;
}

// Compares the members of each chain. Returns which member differs, or an empty text.
std::string Cluster::difference() const {
  const coordinator::Coordinator* leading = hosts_.leader();
  if (leading == nullptr) return "nobody leads";
  for (const protocol::TableRange& range : leading->state().ring().ranges()) {
    if (range.chain.empty()) return concat("slot ", range.first, " has no chain yet");
    const node::Node* head = hosts_.node_of(range.chain.front());
    for (const MemberId member : range.chain) {
      const node::Node* node = hosts_.node_of(member);
      if (head == nullptr || node == nullptr) return "a chain names somebody who is not there";
      for (uint32_t at = range.first; at <= range.last; ++at) {
        const auto slot = static_cast<Slot>(at);
        const Sequence ours = head->store().chains().applied(slot), theirs = node->store().chains().applied(slot);
        if (ours != theirs || node->store().database()->digest(slot) != head->store().database()->digest(slot)) {
          return concat("slot ", slot, " epoch ", range.epoch, ": member ", member, " holds something else at ", theirs,
                        " than its head at ", ours);
        }
      }
    }
  }
  return {};
}

// ---- histories -----------------------------------------------------------------------------------------------------

void Cluster::judge_histories(RunReport& report) {
  if (!hosts_.shape().splits_commands) doubt_undecided_msets(notebook_);
  std::map<std::string, std::vector<Operation>> by_key;
  for (const Operation& operation : notebook_.operations) by_key[operation.key].push_back(operation);
  const auto began_anew = [&](const std::string& key) {
    const std::vector<Operation>& of_key = by_key[key];
    return may_be_evicted(key, hosts_.shape()) || !losses_of(key, notebook_).empty() ||
           std::any_of(of_key.begin(), of_key.end(),
                       [](const Operation& one) { return one.kind == Operation::Kind::flush; });
  };
  for (const std::string& key : counted_keys()) {
    if (began_anew(key)) continue;
    // The last operation was a read.
    const int64_t total = parse_int(by_key[key].back().result.value_or("0")).value_or(0);
    if (const auto wrong = judge_total(by_key[key], total)) return violate(*wrong);
    const std::string name = is_pair(key) ? half_of(key, "left") : key;
    if (const auto wrong = judge_walks(notebook_.walks, name, by_key[key])) return violate(*wrong);
  }
  if (const std::string key = ordered_keys().front(); !began_anew(key)) {
    if (const auto wrong = judge_order(notebook_.ordered_reads, by_key[key])) return violate(*wrong);
  }
  if (backups_) {
    for (const Operation& read : backups_->history().reads()) by_key[read.key].push_back(read);
  }
  for (auto& [key, operations] : by_key) {
    for (const Loss& loss : losses_of(key, notebook_)) add_loss(key, loss, operations);
    const Verdict verdict = judge(std::move(operations), kJudgeStatesMax, may_be_evicted(key, hosts_.shape()));
    if (verdict.gave_up) ++report.unjudged_keys;
    if (!verdict.linearizable) return violate(verdict.explanation);
  }
  if (report.unjudged_keys > kUnjudgedKeysMost) {
    violate(concat(report.unjudged_keys, " keys could not be judged within ", kJudgeStatesMax, " states each"));
  }
}

// A Redis continues only at the process that it has left [resume-by-cut].
void Cluster::judge_follower(RunReport& report) {
  FollowerClient& follower = following_->follower();
  for (Micros waited = 0;; waited += kKnownWithin) {
    const std::string other = difference_from_cluster(follower.data(), hosts_);
    if (other.empty()) break;
    if (waited > kInPlaceWithin) return violate(concat("[stream-by-cuts] all is quiet, and at the follower ", other));
    run_for(kKnownWithin);
  }
  if (!follower.fault().empty()) violate(concat("[stream-by-cuts] the follower's stream ", follower.fault()));
  const bool is_gentle = plan_.scenario == Scenario::calm || plan_.scenario == Scenario::failure || is_rollout_gentle_;
  if (is_gentle && follower.speaks_cuts() && follower.full_copies() > 1)
    violate("[resume-by-cut] the follower has needed a second full copy");
  report.segments = follower.segments();
  report.full_copies = follower.full_copies();
}

void Cluster::judge_backups(RunReport& report) {
  if (!backups_) return;
  violate(backups_->history().violation());
  report.backups = backups_->history().size();
  report.failed_backups = backups_->failed();
}

// Where a slot began anew because all its copies were lost, a transaction may be there by half.
void Cluster::judge_spanning(RunReport& report) {
  const std::vector<std::string> keys = spanning_keys();
  if (hosts_.spanning_clients().empty()) return;
  if (!notebook_.lost_locks.empty() || std::any_of(keys.begin(), keys.end(), [&](const std::string& key) {
        return !losses_of(key, notebook_).empty();
      })) {
    return;
  }
  if (!notebook_.seen_in_part.empty()) return violate(notebook_.seen_in_part.front());
  for (const Notebook::Sum& read : notebook_.sums) {
    if (read.sum != 0) return violate(concat("the sum of all accounts was ", read.sum, " from ", read.called));
  }
  if (const auto wrong = judge_lists(notebook_.list_transactions)) return violate(*wrong);
  report.spanning = notebook_.sums.size();
  for (const ListTransaction& one : notebook_.list_transactions) {
    if (one.outcome == Operation::Outcome::returned) ++report.spanning;
  }
}

void Cluster::judge_expiry(RunReport& report) {
  const auto was_lost = [&](const std::string& key) { return !losses_of(key, notebook_).empty(); };
  if (std::ranges::any_of(expiry_keys(), was_lost)) return;
  if (const auto wrong = judge_lists(notebook_.expiry.transactions)) return violate(*wrong);
  if (!notebook_.expiry.faults.empty()) return violate(notebook_.expiry.faults.front());
  for (const ListTransaction& one : notebook_.expiry.transactions) {
    if (one.outcome == Operation::Outcome::returned) ++report.on_expiring_keys;
  }
}

void Cluster::judge_queues_of_workers(RunReport& report) {
  const std::vector<std::string> keys = queue_keys();
  const bool lost =
      std::any_of(keys.begin(), keys.end(), [&](const std::string& key) { return !losses_of(key, notebook_).empty(); });
  if (lost) return;
  if (const auto wrong = judge_queues(notebook_.queues, std::string(kMovedTo))) return violate(*wrong);
  const auto wrong =
      judge_order_of_waiters(notebook_.queues, notebook_.at_rest_from, kWaitsWithin, report.waiters_in_order);
  if (wrong) return violate(*wrong);
  report.taken = notebook_.queues.taken.size();
}

void Cluster::judge_locks(RunReport& report) {
  for (const Loss& loss : notebook_.lost_locks) add_loss(loss, notebook_.grants);
  if (const auto wrong = judge_grants(notebook_.grants)) return violate(*wrong);
  const bool any_granted = std::any_of(notebook_.grants.begin(), notebook_.grants.end(),
                                       [&](const Grant& grant) { return grant.called < notebook_.at_rest_from; });
  if (!any_granted) return violate("no lock was granted in all that time");
  const Micros calm_from = plan_.scenario == Scenario::calm ? everybody_knows_at_ : notebook_.at_rest_from;
  if (const auto wrong = judge_line(notebook_.locks.waits, calm_from, kWaitsWithin)) return violate(*wrong);
  if (!notebook_.lost_locks.empty() || !losses_of(std::string(kGuardedList), notebook_).empty()) return;
  if (const auto wrong = judge_guarded_writes(notebook_.locks)) return violate(*wrong);
  report.guarded_writes = notebook_.locks.guarded.size();
}

}  // namespace chainring::sim
