// Directs a simulated cluster of three machines, one of which loses the others for long but keeps its clients. It is
// the machine of a head, of the router that the Sentinels name, or of the leader. These checks apply:
//
// - Its blocked clients get an error or are closed, and its subscribers are closed, also those that come later.
// - Its caches keep no stale value (caches/caches.h).
// - With `outage-reply loading`, it answers PING and INFO as a loading Redis does.
// - If the Sentinels had named it, it disconnects the client that had asked them.
// - The blocked clients and the subscribers of the other machines go on waiting [only-a-pause].
//
// Thread-safety: none. The cluster is not owned and outlives it.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "tests/sim/clients/pipeline_caller.h"
#include "tests/sim/cluster.h"

namespace chainring::sim {

class CutOff {
 public:
  // Changes a drawn shape into one for Scenario::cut_off.
  static void adapt(Shape& shape, Random& random);

  // REQUIRES: the cluster serves all slots.
  explicit CutOff(Cluster& cluster) : cluster_(cluster), world_(cluster.world_), hosts_(cluster.hosts_) {}

  // Goes through the fault, and ends it. A violation is the cluster's.
  void run();

 private:
  using Command = PipelineCaller::Command;
  struct Waiter {
    HostId host = 0;
    std::string what;  // for messages
    bool is_subscriber = false;
  };

  [[nodiscard]] size_t choose_machine();
  [[nodiscard]] size_t named_master();
  void cut();
  [[nodiscard]] std::vector<Waiter> start_waiters(size_t router);
  void check_told(const std::vector<Waiter>& waiters);
  void check_still_waiting(const std::vector<Waiter>& waiters);
  void check_health_commands();
  void note(std::string finding);
  // Each call is made by a new client. Routers see `address` as its IP address.
  HostId call(size_t router, const std::vector<Command>& commands, const std::string& address = "application");
  protocol::ReplyValue ask(size_t router, const Command& command, const std::string& address = "application");
  [[nodiscard]] const PipelineCaller& caller(HostId host) const;

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  size_t machine_ = 0;  // that is cut off; its router has the same number
  std::vector<HostId> callers_;
  std::vector<std::string> findings_;  // they are reported together, because they often have one cause
};

}  // namespace chainring::sim
