// Plans the processes of `chainring up`: names, ports, directories, configuration files. Pure.
//
// Ports (P is the first router's): routers P, P-1, P-2 ...; node nK P+21+K; coordinators from P-78. Each process
// answers HTTP at its port + 1000. With N workers, each node and router takes N times as many ports. The routers'
// Sentinel ports count up from sentinel-port, and their TLS ports from tls-port. If tls-port is P, every process
// accepts only TLS at its own port instead. The ports that the routers announce count down from announce-port.
//
// `up` passes settings to its children only by their configuration files. It removes the variables of all settings from
// their environment, because a variable would override the file.
//
// In a container, `bind` and `announce-host` are only for the routers, and all other processes stay on the loopback
// address [only-routers-are-open]. Thread-safety: pure functions.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/settings/settings.h"
#include "base/time.h"
#include "client/find_cluster.h"
#include "server/role_command.h"
#include "supervisor/up/up.h"

namespace chainring::supervisor {

// The size of a cluster and its ports. They are stored in cluster.toml in its directory, so that the next start runs
// the same cluster.
struct ClusterShape {
  // The numbers K of the nodes nK, ascending. A new cluster has 1 to N; nodes may be added and removed later.
  std::vector<int> nodes = {1, 2, 3};
  int coordinators = 3;
  int routers = 1;
  int copies = 3;
  uint16_t port = 7379;
  friend bool operator==(const ClusterShape&, const ClusterShape&) = default;
};

inline constexpr int kNodesMax = 200;  // for `up`, on one machine

[[nodiscard]] std::string to_toml(const ClusterShape& shape);
[[nodiscard]] Result<ClusterShape> shape_from_toml(std::string_view text, const std::string& file);

// The shape for this start. `remembered` comes from cluster.toml. Options that are not given keep the remembered value;
// an option that contradicts it is an error.
[[nodiscard]] Result<ClusterShape> resolve_shape(const UpCommand& up, const std::optional<ClusterShape>& remembered);

struct PlannedProcess {
  Role role;
  std::string name;
  uint16_t port;
  std::string directory;  // belongs to this process alone
  int workers = 1;
  uint16_t sentinel_port = 0;   // of a router; 0: it has none
  uint16_t tls_port = 0;        // of a router, beside `port`; 0: it has none
  uint16_t announce_port = 0;   // of a router behind a port mapping; 0: it announces `port`
  std::string unixsocket = {};  // of a router; empty: it has none
  std::string inside = {};      // of a router: the node in whose process it runs; empty: it has a process of its own
};
[[nodiscard]] std::vector<int> ports_of(const PlannedProcess& process);  // with those for HTTP; they may exceed 65535
// The name of the process of `up` that runs this member of the ring: "n1" for n1, and for its worker n1-2.
[[nodiscard]] std::string node_of_member(const std::string& member);
[[nodiscard]] std::string data_directory(const PlannedProcess& process);  // its setting `dir`

// The node nK of a cluster, where K is `number`.
[[nodiscard]] PlannedProcess planned_node(int number, const ClusterShape& shape, const std::string& directory,
                                          int workers = 1);

struct ListenAddress {
  std::string bind;
  std::string host;  // at which `up` and its other processes reach that listener
};

struct ClusterPlan {
  ListenAddress routers;
  ListenAddress others;  // of nodes and coordinators
  [[nodiscard]] const ListenAddress& address(Role role) const { return role == kRouterRole ? routers : others; }
  [[nodiscard]] std::vector<PlannedProcess> with_role(Role role) const;

  // In starting order: coordinators, nodes, routers.
  std::vector<PlannedProcess> processes;
  ClusterShape shape;
  int workers = 1;  // of each node and router
};

// "node n1 127.0.0.1:7401", as `up` prints it.
[[nodiscard]] std::string endpoint_line(const ClusterPlan& plan, const PlannedProcess& process);

// `directory` is that of the cluster. Fails when the processes would need overlapping or invalid ports.
[[nodiscard]] Result<ClusterPlan> plan_cluster(const ClusterShape& shape, const Settings& up,
                                               const std::string& directory);

// For `up` with router-inside: puts the router rK into the node nK. A router without that node keeps its own process.
[[nodiscard]] Status put_routers_inside(ClusterPlan& plan);

// The value of the setting `coordinators` for all processes of the plan.
[[nodiscard]] std::string coordinator_list(const ClusterPlan& plan);

// "c1=[::1]:7301", as an item of that setting.
[[nodiscard]] std::string coordinator_item(std::string_view name, std::string_view host, int port);

// The settings of one process: those from the plan, and the `given` ones of its parent, as far as its role has them.
using ChildValues = std::map<Setting, std::string>;
[[nodiscard]] ChildValues child_values(const ClusterPlan& plan, const PlannedProcess& process, const Settings& parent,
                                       const std::set<Setting>& given);

// How one process gets its settings. TOML is UTF-8 only, but passwords and paths may be any bytes. So values that are
// not UTF-8 go another way.
struct ChildSettings {
  std::string config;                    // the text of its configuration file
  std::vector<std::string> options;      // "--dir=..."
  std::vector<std::string> environment;  // secrets, which `ps` must not show: "CHAINRING_REQUIREPASS=..."
  std::vector<int> inherited;            // descriptors

  void add(Setting id, std::string_view value);
};
[[nodiscard]] ChildSettings child_settings(const ClusterPlan& plan, const PlannedProcess& process, const UpCommand& up);

// `up` divides stop-within into fifths, and this is one of them. The routers drain within the first. If no leading
// coordinator has begun the shutdown by the end of the second, `up` asks the nodes directly. The rest is for saving,
// which `up` never interrupts. Without stop-within it is kNever.
[[nodiscard]] Micros stop_step(const Settings& up);

// The setting memory-share of one process, so that all processes of the plan fit the memory together [auto-fits].
[[nodiscard]] int64_t memory_share(const ClusterPlan& plan, Role role, const Settings& settings);

}  // namespace chainring::supervisor
