// Directs a simulated cluster with append-only logs through power cuts and disk faults, and judges the data after each
// (docs/design/persistence.md). A run consists of a few episodes. The seed decides their details.
//
// The judgement rests on the clients of Ledger, and on the cluster's LoadChecker. The ordinary clients only add all
// kinds of commands to the logs. Their histories are not judged, because a power cut takes acknowledged writes back.
//
// Thread-safety: none. The cluster is not owned and outlives it. Once it is destroyed, the cluster must not run again.
#pragma once

#include "tests/sim/cluster.h"
#include "tests/sim/power/ledger_client.h"

namespace chainring::sim {

class PowerCuts final : private Duties {
 public:
  // Changes a drawn shape into one for Scenario::power. With `nodes` 0, it draws their number.
  static void adapt(Shape& shape, size_t nodes, Random& random);

  // REQUIRES: the cluster serves all slots.
  explicit PowerCuts(Cluster& cluster);

  [[nodiscard]] RunReport run();
  // For the end of another scenario: a power cut of a cluster at rest must bring all slots back from the logs.
  void cut_at_rest();

 private:
  using Condition = std::function<bool()>;
  using Disks = std::map<HostId, testing::SimDisk::Files>;

  void add_clients(bool may_move_ledgers);
  [[nodiscard]] RunReport report() const;

  // ---- the episodes
  void play(Episode episode);
  void cut();
  void cut_in_start();
  void cut_in_pass();
  void cut_in_move();
  void cut_in_shutdown();
  void frozen_member();
  void chain_lost();
  void bad_disk();
  void spoilt_disk();
  void left_behind();
  void logs_behind();
  void old_disks();
  void switched_on();
  void moving_keys();
  class KeyMove;  // the steps of that episode
  // In complete_logs.cc, like the next two steps.
  void cut_in_barrier();
  void syncs_switched();
  void disks_hang();
  void order_syncs();
  // All hosts crash at the same moment. Some disks are lost too, but no chain loses its last complete log.
  void crash_and_lose_disks();

  // ---- their steps
  void start_writing();
  void stop_clients();
  void write_for(Micros least, Micros most);
  void crash(std::vector<HostId> hosts, Micros spread);
  void crash_all();
  void start_again();
  void recover();
  void stand_still(const Disks& good_disks, bool has_older = true);
  void read_and_judge();
  void make_whole();
  void check_files();
  void spoil(HostId node);
  [[nodiscard]] Disks copy_disks() const;
  [[nodiscard]] Disks lose_disks_but(HostId node);
  // The operator sends the command again and again, until `done()`.
  void order(std::vector<std::string> words, const Condition& done);
  [[nodiscard]] std::vector<std::string> next() override { return order_; }
  // The next four throw when anything is violated, which ends the run.
  [[noreturn]] void fail(std::string what);
  void run_for(Micros length);
  void wait(Micros most, std::string_view violation, const Condition& done);
  // Runs until `done()`, and stops within a millisecond of that. It is no violation when `most` passes first.
  void run_until(Micros most, const Condition& done);

  [[nodiscard]] const coordinator::RingState* ring() const;       // the leader's; nullptr without a leader
  [[nodiscard]] protocol::LogState log_state(HostId node) const;  // as the node's own cluster map has it
  [[nodiscard]] bool all_logs_are(protocol::LogState state) const;
  [[nodiscard]] bool syncs() const { return hosts_.shape().syncs; }
  [[nodiscard]] bool all_logs_count() const {
    return all_logs_are(syncs() ? protocol::LogState::complete : protocol::LogState::counts);
  }
  [[nodiscard]] bool is_whole() const;
  [[nodiscard]] std::vector<HostId> servers() const;  // coordinators, nodes and routers
  [[nodiscard]] HostId any_member();                  // a node that has a slot of a ledger
  // Where the keys are now that have this slot in a sharded cluster.
  [[nodiscard]] Slot current_slot(Slot sharded) const;
  [[nodiscard]] Micros up_to(Micros most) { return static_cast<Micros>(random_.below(static_cast<uint64_t>(most))); }

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  Random& random_;
  std::vector<Ledger> ledgers_;
  std::vector<HostId> ledger_clients_;
  std::vector<HostId> other_clients_;                    // empty in most runs, because they cost time
  LedgerClient::Task task_ = LedgerClient::Task::write;  // of the clients of the ledgers, when they are started
  std::optional<HostId> caller_;                         // a PipelineCaller, from its first use on
  std::vector<std::string> order_;
  std::string_view episode_name_;
  Rollback rollback_;  // what the present episode may do to the data
};

}  // namespace chainring::sim
