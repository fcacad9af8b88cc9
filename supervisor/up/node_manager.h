// Adds and removes nodes of a local cluster while it runs. `chainring up` starts one more node on request, and stops
// nodes that have left the ring. Each change is first written to cluster.toml, for the next start.
//
// Thread-safety: none; used on the thread of the LocalCluster, which outlives it.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>

#include "client/status_report.h"
#include "supervisor/up/cluster_plan.h"
#include "supervisor/up/local_cluster.h"

namespace chainring::supervisor {

// The path of the file with the peers' secret that `up` has drawn.
[[nodiscard]] std::string peer_secret_path(const std::string& directory);

// What to do with the process of a node that is being removed from the ring.
enum class RemovalStep {
  wait,  // its slots are still moving away
  stop,  // it has no slots any more
  stay,  // the removal was cancelled
};
[[nodiscard]] RemovalStep removal_step(const client::StatusReport& report, std::string_view node);

enum class UpPhase { starting, serving, stopping };

class NodeManager {
 public:
  // `up` outlives it; only its secrets change. `shape` is the content of cluster.toml in `directory`.
  NodeManager(LocalCluster& cluster, UpCommand& up, std::string directory, ClusterShape shape)
      : cluster_(cluster), up_(up), directory_(std::move(directory)), shape_(std::move(shape)) {}

  // Answers the requests of `chainring` commands at the control socket, in RESP:
  //   CLUSTER           -> the JSON of an UpReport
  //   NODE ADD          -> the name of a new node, which was started
  //   NODE RETIRE name  -> OK; the node will be stopped and removed from cluster.toml once it has left the ring
  //   NODE KEEP name    -> OK; the node is no longer retired. It is an error if the node is being stopped already
  //   CONFIG SET name value ...  -> OK; secrets, for nodes that are added later and for the next start
  // NODE ADD is refused while the cluster starts, and all but CLUSTER while it stops.
  [[nodiscard]] std::string answer(std::span<const std::string_view> words, UpPhase phase, Micros now);

  // Stops the retired nodes that have left the ring. While there are retired nodes, it asks the ring about them, which
  // blocks for a bounded time.
  void check_leaving_nodes(Micros now);
  // Writes cluster.toml for the next start: without retired nodes, and with the current number of copies. Call it
  // before an orderly stop, because that empties the ring. Blocks for a bounded time.
  void save_for_next_start();

 private:
  [[nodiscard]] Result<std::string> add_node(Micros now);
  [[nodiscard]] Status retire(std::string_view name);
  [[nodiscard]] Status keep(const std::string& name);
  [[nodiscard]] Status set_secrets(std::span<const std::string_view> pairs);
  [[nodiscard]] std::string describe() const;
  [[nodiscard]] Result<int> free_node_number() const;
  [[nodiscard]] Status save_shape(ClusterShape shape);
  [[nodiscard]] ClusterShape shape_without(const std::set<std::string>& names) const;

  LocalCluster& cluster_;
  UpCommand& up_;
  const std::string directory_;
  ClusterShape shape_;
  const UpOutput output_{up_.settings};
  std::set<std::string> leaving_;   // retired nodes that have not left the ring
  std::set<std::string> stopping_;  // nodes that have left the ring, until their processes have ended
  Micros ask_at_ = 0;
};

}  // namespace chainring::supervisor
