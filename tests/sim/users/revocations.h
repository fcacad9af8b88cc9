// Directs a simulated cluster in which operators take rights away and give them back, while limited clients use them
// (docs/design/users.md). Faults are aimed at the moments before each revocation. The ordinary clients run too, as the
// user `default`, and are judged as in every other run.
//
// Thread-safety: none. The cluster is not owned and outlives it.
#pragma once

#include <deque>

#include "tests/sim/cluster.h"
#include "tests/sim/users/limited_client.h"

namespace chainring::sim {

class Revocations {
 public:
  // Changes a drawn shape into one for Scenario::users.
  static void adapt(Shape& shape);

  // REQUIRES: the cluster serves all slots.
  explicit Revocations(Cluster& cluster);
  ~Revocations();
  Revocations(const Revocations&) = delete;
  Revocations& operator=(const Revocations&) = delete;

  // Goes through the faults, ends them, and adds its counts to the report. A violation is the cluster's.
  void run(RunReport& report);

 private:
  using Habit = LimitedClient::Habit;

  void add_account(Account::Kind kind, std::string prefix);
  void add_client(const Account& account, const Endpoint& server, Habit habit);
  void start(const std::string& name, World::Factory factory);
  void aim_faults(Micros revocation_at);
  void note_death(HostId host);
  void apply_excuses();
  void note_writes(HostId node, bool are_final);
  [[nodiscard]] HostId any(const std::vector<HostId>& hosts) { return hosts[world_.random().below(hosts.size())]; }
  [[nodiscard]] uint64_t acknowledged() const;

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  const std::function<void(HostId)> after_turn_, before_kill_;  // the cluster's own
  RightsHistory history_;
  std::deque<Account> accounts_;
  std::vector<HostId> own_hosts_;
};

}  // namespace chainring::sim
