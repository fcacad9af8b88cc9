// A whole cluster in one simulated world: coordinators, nodes, routers and clients. All but the clients is production
// code. The seed decides the faults. Invariants are checked after every turn, and the clients' histories at the end.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tests/sim/backups/backups.h"
#include "tests/sim/backups/following.h"
#include "tests/sim/caches/caches.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/faults/excuses.h"
#include "tests/sim/faults/fault_injector.h"
#include "tests/sim/faults/parent.h"
#include "tests/sim/faults/recovery_duties.h"
#include "tests/sim/faults/restarts.h"
#include "tests/sim/hosts.h"
#include "tests/sim/invariants.h"
#include "tests/sim/lock_invariants.h"
#include "tests/sim/power/episode.h"
#include "tests/sim/power/load_checker.h"
#include "tests/sim/world.h"

namespace chainring::sim {

// Which faults a cluster meets.
enum class Scenario {
  all_faults,  // all kinds of faults, again and again
  calm,        // no faults; only the operator's changes
  failure,     // the same, and one fault: a node dies, stalls or is cut off
  restart,     // the same as calm, and the whole cluster is stopped and started twice
  power,       // nodes have append-only logs, and meet power cuts and bad disks (power/power_cuts.h)
  users,       // operators take rights away, while faults are aimed at these moments (users/revocations.h)
  rolling,     // the nodes are restarted one by one, within a grace period, while copying is slow (faults/rollouts.h)
  sick,        // one machine is sick for long, and then recovers or dies (faults/sickness.h)
  zones,       // links and zones fail, while nodes have workers and the cache is full (faults/outage.h)
  restore,     // the disks of one whole machine are put back to an earlier snapshot (faults/restores.h)
  cut_off,     // one machine loses the others for long, and keeps its clients (faults/cut_off.h)
  greedy,      // no faults, but more load than the links and the memory can take (greedy/overload.h)
  upgrade,     // processes go back and forth between two releases, and the upgrade is finished (faults/upgrades.h)
};

struct ClusterPlan {
  uint64_t seed = 1;
  Scenario scenario = Scenario::all_faults;
  Micros faults_for = 6 * kMicrosPerSecond;
  bool verbose = false;
  bool moves_keys = false;     // placement rules move keys, whatever the seed is
  bool logs = false;           // nodes have append-only logs in any scenario, and the run ends with a power cut
  bool syncs = false;          // they have `appendfsync always`; REQUIRES: logs
  bool router_inside = false;  // routers run inside nodes, in any scenario
  bool follower = false;       // a follower runs too; it implies backups
  bool backups = false;        // clients take backups, whatever the seed is
  bool caches = false;         // clients cache keys, whatever the seed is
  bool unsharded = false;      // the cluster is bootstrapped with `sharding no`
  bool switches = false;       // the operator switches sharding off and on
                               // For Scenario::power. The seed decides what is not given.
  std::optional<Episode> episode = std::nullopt;
  size_t nodes = 0;
};

// The result of a run. `violation` is empty when everything held.
struct RunReport {
  std::string violation;
  uint64_t operations = 0;
  uint64_t answered = 0;
  uint64_t errors = 0;
  uint64_t grants = 0;
  uint64_t guarded_writes = 0;
  Operator::Granted ring_changes;
  uint64_t spanning = 0;          // judged transactions over several slots that read something
  uint64_t on_expiring_keys = 0;  // judged calls of clients whose keys expire soon
  uint64_t taken = 0;             // elements that blocking commands took from queues
  uint64_t given_up = 0;          // keys, for lack of memory, by nodes that lived until the end
  uint64_t waiters_in_order = 0;  // pairs of clients that waited for the same queue
  uint64_t unjudged_keys = 0;     // keys for which the search for a linearization was cut off
  uint64_t loads_compared = 0;    // slots from logs whose content was compared with that in their writer's memory
  uint64_t disk_catch_ups = 0;    // see LoadChecker::caught_up()
  uint64_t writes_undone = 0;     // acknowledged writes that power cuts took back
  uint64_t revocations = 0;       // that were acknowledged
  uint64_t limited_calls_done = 0;
  uint64_t limited_calls_refused = 0;
  uint64_t local_reads = 0;  // [local-read]
  uint64_t backups = 0;      // that are complete
  uint64_t failed_backups = 0;
  uint64_t segments = 0;  // that a follower has applied
  uint64_t full_copies = 0;
  uint64_t cached_values = 0;
  uint64_t switches = 0;  // of sharding, in either direction
  FaultCounts faults;
  Micros served_after = 0;  // from the end of the faults until every slot was served again
  Micros longest_wait = 0;  // of a router's client, for the answer to one request
};

class Cluster {
 public:
  explicit Cluster(const ClusterPlan& plan);
  [[nodiscard]] RunReport run();

 private:
  friend class PowerCuts;    // it directs the run in Scenario::power
  friend class Revocations;  // it directs the faults in Scenario::users
  friend class Rollouts;     // it directs the restarts in Scenario::rolling
  friend class Upgrades;     // it directs the restarts in Scenario::upgrade
  friend class Overload;     // it directs the run in Scenario::greedy
  friend class Sickness;     // it directs the faults in Scenario::sick
  friend class Restores;     // it directs the faults in Scenario::restore
  friend class Outage;       // it directs the faults in Scenario::zones
  friend class CutOff;       // it directs the fault in Scenario::cut_off

  // Runs until `done()`. It is a violation when that takes longer than `most`.
  void wait(Micros most, std::string_view violation, const std::function<bool()>& done);
  void run_for(Micros length);
  [[nodiscard]] RunReport play();
  void found();
  void go_through(Scenario scenario);
  void go_through_all_faults();
  void stop_and_start(bool with_faults);
  void restart_twice();
  void fail_a_node();
  void finish_with_clients();
  void finish_with_caches();
  void watch_caches();
  void make_last_calls(HostId router_client);

  [[nodiscard]] bool all_served_but(const RecoveryDuties::Slots& lost) const;
  [[nodiscard]] bool all_served() const { return all_served_but({}); }
  [[nodiscard]] bool rest_is_in_place(const RecoveryDuties::Slots& lost) const;  // REQUIRES: somebody leads
  [[nodiscard]] bool all_in_place() const;       // every slot has the chain of the target
  [[nodiscard]] std::string misplaced() const;   // the slots that all_in_place() is waiting for, for messages
  [[nodiscard]] std::string difference() const;  // between copies; empty for none
  [[nodiscard]] bool all_answered() const;
  // Whether the node has ended, and faults may have cost it its place. The router inside it may still drain.
  [[nodiscard]] bool is_leaving_replaced(HostId node) const;
  void judge_exit(HostId host);
  void note_map(const node::Node& node);
  void coordinators_lost();
  void judge_histories(RunReport& report);
  void judge_backups(RunReport& report);
  void judge_follower(RunReport& report);
  void judge_spanning(RunReport& report);
  void judge_expiry(RunReport& report);
  void judge_queues_of_workers(RunReport& report);
  void judge_locks(RunReport& report);
  void judge_what_was_given_up();
  void judge_waits(RunReport& report);
  void violate(std::string what);

  ClusterPlan plan_;
  World world_;
  Notebook notebook_;
  Micros world_time_ = 0;
  Micros everybody_knows_at_ = 0;        // when all processes knew the first table
  bool failed_with_two_copies_ = false;  // a chain had only two of its three copies [second-copy]
  uint64_t local_reads_ = 0;             // of the pairs that have exited
  uint64_t most_bytes_of_a_node_ = 0;    // of keys, at any time so far
  bool has_had_large_home_ = false;
  bool has_home_ = plan_.unsharded;  // by the newest map that a node has applied
  uint64_t switches_ = 0;
  Hosts hosts_;
  const Excuses excuses_{world_, hosts_};
  Invariants invariants_;
  LockInvariants lock_invariants_{hosts_, invariants_, notebook_};
  LoadChecker loads_{hosts_};
  RecoveryDuties duties_;
  FaultInjector fault_injector_;
  Parent parent_{world_, hosts_};
  Restarts restarts_{world_, hosts_};
  std::optional<Backups> backups_;
  std::optional<Following> following_;
  bool is_rollout_gentle_ = false;  // it has waited for readiness, and nothing has failed
  std::optional<Caches> caches_;
  HostId recovery_operator_;
  std::string violation_;
};

}  // namespace chainring::sim
