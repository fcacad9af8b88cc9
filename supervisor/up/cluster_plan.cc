#include "supervisor/up/cluster_plan.h"

#include <algorithm>
#include <numeric>

#include "base/host_port.h"
#include "base/settings/loopback.h"
#include "base/settings/router_memory.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "base/utf8.h"
#include "server/config/config_file.h"
#include "server/config/host_settings.h"
#include "server/config/machine.h"
#include "server/config/toml_text.h"

namespace chainring::supervisor {
namespace {

using server::kCoordinatorPortOffset;
using server::kNodePortOffset;

// With so much memory, the fixed limits on locks and scripts apply before that of a coordinator's budget.
constexpr int64_t kUsefulStateBytesMax = int64_t{4} << 30;
constexpr int kStopSteps = 5;  // of stop-within

// The other entries of cluster.toml, beside the nodes. They have the names of the options.
struct ShapeField {
  std::string_view name;
  int64_t (*get)(const ClusterShape&);
  void (*set)(ClusterShape&, int64_t);
};
constexpr ShapeField kShapeFields[] = {
    {"coordinators", [](const ClusterShape& s) -> int64_t { return s.coordinators; },
     [](ClusterShape& s, int64_t n) { s.coordinators = static_cast<int>(n); }},
    {"routers", [](const ClusterShape& s) -> int64_t { return s.routers; },
     [](ClusterShape& s, int64_t n) { s.routers = static_cast<int>(n); }},
    {"copies", [](const ClusterShape& s) -> int64_t { return s.copies; },
     [](ClusterShape& s, int64_t n) { s.copies = static_cast<int>(n); }},
    {"port", [](const ClusterShape& s) -> int64_t { return s.port; },
     [](ClusterShape& s, int64_t n) { s.port = static_cast<uint16_t>(n); }},
};
constexpr int64_t kShapeNumberMax = 65535;
constexpr std::string_view kNodesKey = "nodes";

// The value that the command line or its configuration file gives for this name.
std::optional<int64_t> requested_value(const UpCommand& up, std::string_view name) {
  if (name == "coordinators") return up.coordinators;
  if (name == "routers") return up.routers;
  const SettingSpec* spec = find_setting(name);
  ASSERT(spec != nullptr, "the other fields of a shape are settings");
  if (!up.given.contains(spec->id)) return std::nullopt;
  return up.settings.number(spec->id);
}

std::string node_name(int number) { return concat('n', number); }

// The node numbers in a list such as ["n1", "n2"]; nullopt when the value is no such list.
std::optional<std::vector<int>> node_list(const server::TomlEntry::Value& value) {
  const auto* names = std::get_if<std::vector<std::string>>(&value);
  if (names == nullptr || names->empty()) return std::nullopt;
  std::vector<int> numbers;
  for (const std::string& name : *names) {
    const std::optional<int64_t> number = name.starts_with('n') ? parse_int(name.substr(1)) : std::nullopt;
    if (!number || *number < 1 || *number > kNodesMax) return std::nullopt;
    if (!numbers.empty() && *number <= numbers.back()) return std::nullopt;
    numbers.push_back(static_cast<int>(*number));
  }
  return numbers;
}

// Applies one entry of cluster.toml. False when to_toml() could not have written it.
bool apply_entry(const server::TomlEntry& entry, ClusterShape& shape) {
  if (entry.key == kNodesKey) {
    std::optional<std::vector<int>> nodes = node_list(entry.value);
    if (!nodes) return false;
    shape.nodes = *std::move(nodes);
    return true;
  }
  const ShapeField* field = std::ranges::find(kShapeFields, entry.key, &ShapeField::name);
  const auto* number = std::get_if<int64_t>(&entry.value);
  if (field == std::end(kShapeFields) || number == nullptr || *number < 1 || *number > kShapeNumberMax) return false;
  field->set(shape, *number);
  return true;
}

// Tells the operator how to change this field of an existing cluster.
std::string_view how_to_change(std::string_view field) {
  if (field == "nodes") return "; to change that, start it and see `chainring reshard add` and `remove`,";
  if (field == "copies") return "; to change that, start it and see `chainring reshard copies`,";
  return "; leave the option out,";
}

// The HTTP ports of the first router's workers count up from its own, so the nodes begin above them.
int node_port(int number, const ClusterShape& shape, int workers) {
  return shape.port + std::max(kNodePortOffset, workers) + (number - 1) * workers;
}

// Adds a process to the plan, and its ports to `taken`. Returns false when one of them is invalid or already taken.
bool add_process(ClusterPlan& plan, std::set<int>& taken, Role role, const std::string& name, int port,
                 const std::string& directory) {
  if (port <= 0 || port > 65535) return false;
  plan.processes.push_back({role, name, static_cast<uint16_t>(port), concat(directory, '/', name),
                            role == kCoordinatorRole ? 1 : plan.workers});
  return std::ranges::all_of(ports_of(plan.processes.back()),
                             [&](int one) { return one <= 65535 && taken.insert(one).second; });
}

// Settings that `up` takes, but from which the plan derives another value for each child process.
bool is_planned(Setting id) {
  return id == Setting::port || id == Setting::dir || id == Setting::copies || id == Setting::bind ||
         id == Setting::workers || id == Setting::sentinel_port || id == Setting::tls_port ||
         id == Setting::announce_port || id == Setting::stop_within || id == Setting::unixsocket;
}

// `up` does not use the announced host in a container, because that may be an address outside of it.
void choose_addresses(ClusterPlan& plan, const Settings& up) {
  const std::string bind(up.text(Setting::bind));
  if (!up.flag(Setting::container)) {
    plan.routers = plan.others = {bind, std::string(up.announced_host())};
    return;
  }
  plan.others = {"127.0.0.1", "127.0.0.1"};
  plan.routers = {bind, is_wildcard_host(bind) ? plan.others.host : bind};
}

// A port mapping moves the ports of all routers by the same distance.
Status add_announced_ports(ClusterPlan& plan, int64_t first) {
  for (PlannedProcess& process : plan.processes) {
    if (first == 0 || process.role != kRouterRole) continue;
    const int64_t port = first - (plan.shape.port - process.port);
    if (port <= 0) {
      return {ErrorCode::invalid_argument,
              concat("announce-port: router ", process.name, " would announce port ", port, "; choose a higher port")};
    }
    process.announce_port = static_cast<uint16_t>(port);
  }
  return {};
}

// The first router gets the path itself, so that it does not change with the number of routers.
void add_router_sockets(ClusterPlan& plan, std::string_view path) {
  for (PlannedProcess& process : plan.processes) {
    if (path.empty() || process.role != kRouterRole) continue;
    process.unixsocket = process.port == plan.shape.port ? std::string(path) : concat(path, '.', process.name);
  }
}

// Gives the routers the ports from `first` on, and adds these to `taken`.
Status add_router_ports(ClusterPlan& plan, std::set<int>& taken, std::string_view setting, int64_t first,
                        uint16_t PlannedProcess::* field) {
  auto port = static_cast<int>(first);
  for (PlannedProcess& process : plan.processes) {
    if (first == 0 || process.role != kRouterRole) continue;
    if (port > UINT16_MAX || !taken.insert(port).second) {
      return {ErrorCode::invalid_argument,
              concat(setting, ": router ", process.name, " would need port ", port,
                     ", which is out of range or belongs to another process; choose another port")};
    }
    process.*field = static_cast<uint16_t>(port++);
  }
  return {};
}

}  // namespace

std::string to_toml(const ClusterShape& shape) {
  std::string text = "# The cluster that lives in this directory. Written by `chainring up`.\n";
  std::string names;
  for (const int number : shape.nodes) append_text(names, names.empty() ? "\"" : ", \"", node_name(number), '"');
  append_text(text, kNodesKey, " = [", names, "]\n");
  for (const ShapeField& field : kShapeFields) append_text(text, field.name, " = ", field.get(shape), '\n');
  return text;
}

Result<ClusterShape> shape_from_toml(std::string_view text, const std::string& file) {
  const Result<std::vector<server::TomlEntry>> entries = server::parse_toml(text, file);
  if (!entries) return entries.status();
  ClusterShape shape;
  for (const server::TomlEntry& entry : *entries) {
    if (apply_entry(entry, shape)) continue;
    return Status(
        ErrorCode::corrupt,
        concat(file, ':', entry.line, ": '", entry.key,
               "' is not what `chainring up` wrote here; restore the line, or give another directory with --dir"));
  }
  if (entries->size() != std::size(kShapeFields) + 1) {  // TOML has each key once
    return Status(ErrorCode::corrupt,
                  concat(file, ":1: lines are missing; restore them, or give another directory with --dir"));
  }
  return shape;
}

Result<ClusterShape> resolve_shape(const UpCommand& up, const std::optional<ClusterShape>& remembered) {
  ClusterShape shape = remembered.value_or(ClusterShape{});
  std::string conflicts;
  const auto add_conflict = [&](std::string_view name, int64_t asked, int64_t has) {
    append_text(conflicts, conflicts.empty() ? "" : "\n", "--", name, ' ', asked, ": the cluster in ",
                up.settings.text(Setting::dir), " has ", has, how_to_change(name),
                " or give another directory with --dir");
  };
  if (up.nodes) {
    const auto has = static_cast<int>(shape.nodes.size());
    if (!remembered) {
      shape.nodes.resize(static_cast<size_t>(*up.nodes));
      std::iota(shape.nodes.begin(), shape.nodes.end(), 1);
    } else if (*up.nodes != has) {
      add_conflict(kNodesKey, *up.nodes, has);
    }
  }
  for (const ShapeField& field : kShapeFields) {
    const std::optional<int64_t> asked = requested_value(up, field.name);
    if (!asked) continue;
    if (remembered && *asked != field.get(*remembered)) add_conflict(field.name, *asked, field.get(*remembered));
    field.set(shape, *asked);
  }
  if (!conflicts.empty()) return Status(ErrorCode::invalid_argument, conflicts);
  if (!remembered && up.settings.flag(Setting::router_inside) && shape.routers > std::ssize(shape.nodes)) {
    return Status(ErrorCode::invalid_argument,
                  concat("router-inside: each router needs a node of its own; lower --routers to ", shape.nodes.size(),
                         ", or raise --nodes to ", shape.routers));
  }
  return shape;
}

PlannedProcess planned_node(int number, const ClusterShape& shape, const std::string& directory, int workers) {
  const int port = std::min(node_port(number, shape, workers), 65535);
  return {kNodeRole, node_name(number), static_cast<uint16_t>(port), concat(directory, '/', node_name(number)),
          workers};
}

std::vector<int> ports_of(const PlannedProcess& process) {
  std::vector<int> ports;
  for (int i = 0; i < process.workers; ++i) {
    if (i == 0 || process.role == kNodeRole) ports.push_back(process.port + i);
    ports.push_back(process.port + kHttpPortOffset + i);
  }
  return ports;
}

std::string node_of_member(const std::string& member) {
  const std::optional<WorkerName> worker = parse_worker_name(member);
  return worker ? std::string(worker->parent) : member;
}

std::string data_directory(const PlannedProcess& process) { return concat(process.directory, "/data"); }

std::vector<PlannedProcess> ClusterPlan::with_role(Role role) const {
  std::vector<PlannedProcess> found = processes;
  std::erase_if(found, [role](const PlannedProcess& process) { return process.role != role; });
  return found;
}

std::string endpoint_line(const ClusterPlan& plan, const PlannedProcess& process) {
  return concat(server::role_name(process.role), ' ', process.name, ' ', plan.address(process.role).host, ':',
                process.port);
}

Result<ClusterPlan> plan_cluster(const ClusterShape& shape, const Settings& up, const std::string& directory) {
  ClusterPlan plan;
  plan.shape = shape;
  choose_addresses(plan, up);
  plan.workers = server::worker_count(up, static_cast<int>(shape.nodes.size()));
  std::set<int> taken;
  bool fits = true;
  for (int i = 0; i < shape.coordinators; ++i) {
    fits &= add_process(plan, taken, kCoordinatorRole, concat('c', i + 1), shape.port + kCoordinatorPortOffset + i,
                        directory);
  }
  for (const int number : shape.nodes) {
    fits &= add_process(plan, taken, kNodeRole, node_name(number), node_port(number, shape, plan.workers), directory);
  }
  for (int i = 0; i < shape.routers; ++i) {
    fits &= add_process(plan, taken, kRouterRole, concat('r', i + 1), shape.port - i * plan.workers, directory);
  }
  if (!fits) {
    return Status(ErrorCode::invalid_argument,
                  concat("--port ", shape.port,
                         ": the ports of the processes overlap or are out of range (nodes count up from port + ",
                         kNodePortOffset, ", coordinators up from port - ", -kCoordinatorPortOffset,
                         ", routers down from port); choose another port or fewer processes"));
  }
  Status added =
      add_router_ports(plan, taken, "sentinel-port", up.number(Setting::sentinel_port), &PlannedProcess::sentinel_port);
  if (added.ok() && !up.is_tls_only()) {
    added = add_router_ports(plan, taken, "tls-port", up.number(Setting::tls_port), &PlannedProcess::tls_port);
  }
  if (added.ok()) added = add_announced_ports(plan, up.number(Setting::announce_port));
  if (!added.ok()) return added;
  add_router_sockets(plan, up.text(Setting::unixsocket));
  const auto offset = static_cast<int>(up.number(Setting::replica_port_offset));
  for (const PlannedProcess& process : plan.processes) {
    for (int i = 0; offset != 0 && process.role == kNodeRole && i < process.workers; ++i) {
      const int port = process.port + i + offset;
      if (port <= UINT16_MAX && !taken.contains(port)) continue;
      return Status(ErrorCode::invalid_argument,
                    concat("replica-port-offset: node ", process.name, " would need port ", port,
                           ", which is out of range or belongs to another process; choose another offset"));
    }
  }
  return plan;
}

Status put_routers_inside(ClusterPlan& plan) {
  if (plan.workers > 1) {
    return {ErrorCode::invalid_argument,
            concat("router-inside: it requires one worker, but workers is ", plan.workers, "; change one of the two")};
  }
  int number = 0;
  for (PlannedProcess& process : plan.processes) {
    if (process.role != kRouterRole) continue;
    if (std::ranges::count(plan.shape.nodes, ++number) > 0) process.inside = node_name(number);
  }
  return {};
}

// `up` itself gets what it needs when idle, and so do the coordinators, beside coordinator-share [state-fits]. The
// routers get an eighth of the memory or more.
int64_t memory_share(const ClusterPlan& plan, Role role, const Settings& settings) {
  const SystemMemory memory = server::own_system_memory(settings);
  const int64_t percent = memory.bytes / 100 + 1;
  const auto count = [&](Role of) { return std::max<int64_t>(std::ssize(plan.with_role(of)), 1); };
  const int64_t router = share_of_each_router(memory.bytes, count(kRouterRole), plan.workers);
  const int64_t rest = 100 - (kIdleProcessBytes / percent + 1) - router * count(kRouterRole);
  const int64_t for_state =
      std::min(settings.number(Setting::coordinator_share) * percent / count(kCoordinatorRole), kUsefulStateBytesMax);
  int64_t coordinator = std::max<int64_t>((kIdleProcessBytes + for_state) / percent, 1);
  const int64_t node = (rest - coordinator * count(kCoordinatorRole)) / count(kNodeRole);
  // Nodes with a maxmemory in bytes do not fill their share of a whole machine.
  const int64_t data = settings.number(Setting::maxmemory);
  if (!memory.is_cgroup_limit && data >= 0 && settings.text(Setting::maxmemory) != "auto") {
    const int64_t needed = (kNodeBaseBytes * plan.workers + std::min(data, memory.bytes) / 3 * 5) / percent + 1;
    coordinator = std::max(coordinator, (rest - needed * count(kNodeRole)) / count(kCoordinatorRole));
  }
  return std::clamp<int64_t>(role == kRouterRole ? router : role == kNodeRole ? node : coordinator, 1, 100);
}

Micros stop_step(const Settings& up) {
  const int64_t seconds = up.number(Setting::stop_within);
  return seconds == 0 ? kNever : seconds * kMicrosPerSecond / kStopSteps;
}

std::string coordinator_item(std::string_view name, std::string_view host, int port) {
  return concat(name, '=', host_port(host, port));
}

std::string coordinator_list(const ClusterPlan& plan) {
  std::string list;
  for (const PlannedProcess& process : plan.with_role(kCoordinatorRole)) {
    append_text(list, list.empty() ? "" : ",", coordinator_item(process.name, plan.others.host, process.port));
  }
  return list;
}

ChildValues child_values(const ClusterPlan& plan, const PlannedProcess& process, const Settings& parent,
                         const std::set<Setting>& given) {
  ChildValues values;
  const auto add = [&](Setting id, std::string_view value) {
    if ((setting_table()[static_cast<size_t>(id)].roles & process.role) != 0) values[id] = value;
  };
  add(Setting::name, process.name);
  add(Setting::bind, plan.address(process.role).bind);
  add(Setting::port, std::to_string(process.port));
  if (process.sentinel_port != 0) add(Setting::sentinel_port, std::to_string(process.sentinel_port));
  const uint16_t tls_port = parent.is_tls_only() ? process.port : process.tls_port;
  if (tls_port != 0) add(Setting::tls_port, std::to_string(tls_port));
  if (process.announce_port != 0) add(Setting::announce_port, std::to_string(process.announce_port));
  if (!process.unixsocket.empty()) add(Setting::unixsocket, process.unixsocket);
  if (process.workers > 1) add(Setting::workers, std::to_string(process.workers));
  add(Setting::coordinators, coordinator_list(plan));
  add(Setting::dir, data_directory(process));
  const bool in_container = parent.flag(Setting::container);
  if (!in_container) add(Setting::logfile, concat(process.directory, "/log"));
  if (in_container) add(Setting::initial_appendonly, "auto");  // [log-by-default]
  add(Setting::initial_nodes, std::to_string(plan.shape.nodes.size()));
  add(Setting::copies, std::to_string(plan.shape.copies));
  add(Setting::memory_share, std::to_string(memory_share(plan, process.role, parent)));
  if (const Micros step = stop_step(parent); step != kNever) {
    const Micros time = process.role == kRouterRole ? step : (kStopSteps - 2) * step;
    add(Setting::stop_within, std::to_string(std::max<int64_t>(time / kMicrosPerSecond, 1)));
  }
  for (const Setting id : given) {
    if (in_container && id == Setting::announce_host && process.role != kRouterRole) continue;
    if (!is_planned(id)) add(id, parent.text(id));
  }
  return values;
}

void ChildSettings::add(Setting id, std::string_view value) {
  const SettingSpec& spec = setting_table()[static_cast<size_t>(id)];
  if (is_utf8(value)) {
    config += server::config_line(spec, value);
  } else if (spec.type == SettingType::secret) {
    environment.push_back(concat(environment_name(spec), '=', value));
  } else {
    options.push_back(concat("--", spec.name, '=', value));
  }
}

ChildSettings child_settings(const ClusterPlan& plan, const PlannedProcess& process, const UpCommand& up) {
  ChildSettings child;
  child.config = concat("# ", process.name, " of a local cluster. Written by `chainring up` at every start.\n");
  for (const auto& [id, value] : child_values(plan, process, up.settings, up.given)) child.add(id, value);
  return child;
}

}  // namespace chainring::supervisor
