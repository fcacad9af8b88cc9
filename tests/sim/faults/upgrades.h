// Directs a simulated cluster through a rolling upgrade (docs/design/upgrades.md). Processes are restarted or killed,
// and come back with either of two releases. Then all get the newer one, and the upgrade is finished.
//
// Both releases are this program, limited to different wire versions. So the older one could read more than the real
// one, and this class checks what it is sent. In most seeds the newer release is a made-up successor, in which an
// existing command and its op count as new. If this program speaks two versions, every second seed plays these.
//
// Thread-safety: none. The cluster is not owned and outlives it. It occupies the world's hook on_send.
#pragma once

#include <bitset>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/clients/pipeline_caller.h"
#include "tests/sim/cluster.h"

namespace chainring::sim {

class Upgrades {
 public:
  // Changes a drawn shape into one for Scenario::upgrade.
  static void adapt(Shape& shape, Random& random);

  // REQUIRES: no process has started yet.
  explicit Upgrades(Cluster& cluster);
  ~Upgrades();
  Upgrades(const Upgrades&) = delete;
  Upgrades& operator=(const Upgrades&) = delete;

  // A violation is the cluster's. REQUIRES: the cluster serves all slots.
  void run();

 private:
  void stop(HostId host);
  void restart(HostId host, const Release& release);
  void use_new_command(bool must_work);
  void try_to_finish_early();
  void finish();
  void start_misfit(const Release& release);
  void check_output(HostId to, std::string_view bytes);
  const PipelineCaller& call(const std::vector<PipelineCaller::Command>& commands);
  [[nodiscard]] std::string ask(const std::vector<PipelineCaller::Command>& commands);  // the text of the last reply
  [[nodiscard]] bool is_old(HostId host) const;
  [[nodiscard]] HostId any_of(const std::vector<HostId>& hosts) { return hosts[world_.random().below(hosts.size())]; }

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  const std::function<void(HostId)> on_end_;  // the cluster's own
  const bool is_made_up_;
  Release old_, new_;
  std::bitset<256> old_ops_;  // the codes that the older release knows
  std::vector<HostId> servers_;
  HostId caller_ = 0;
  std::optional<HostId> exiting_;  // this process is expected to exit,
  Status outcome_;                 // and has done so with this
};

}  // namespace chainring::sim
