#include "supervisor/host/host_plan.h"

#include <algorithm>

#include "base/settings/log_choice.h"
#include "base/settings/loopback.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "server/config/host_settings.h"
#include "server/parent/worker_plan.h"

namespace chainring::supervisor {
namespace {

size_t count_listed(const HostList& list, const std::vector<Settings::NamedAddress>& coordinators) {
  return static_cast<size_t>(std::ranges::count_if(coordinators, [&](const auto& one) { return list.has(one.host); }));
}

// The first hosts also offer coordinators for a vacancy [vacancy-filled].
bool runs_on_host(Role role, const HostState& state) {
  if (role == kRouterRole) return true;
  if (role == kCoordinatorRole && state.holds_coordinator_back) return false;
  if (!state.identity) return role == kCoordinatorRole && state.bootstraps && state.list.own < kHostCoordinators;
  if (role == kNodeRole || state.identity->units.contains(role)) return true;
  const std::vector<Settings::NamedAddress> group = coordinators_in(state.identity->coordinators);
  const size_t seats = coordinator_seats(group.size());
  return std::ranges::contains(group, state.identity->coordinator, &Settings::NamedAddress::name) ||
         (state.list.own < seats && count_listed(state.list, group) < seats);
}

// [pure-cache]
bool spreads_all_keys(const Settings& host) { return host.number(Setting::copies) == 1 && may_evict_all(host); }

ChildValues derived_values(const server::RoleCommand& command, const HostState& state, const ClusterPlan& plan,
                           PlannedProcess process) {
  process.name = name_on_host(process.role, state.identity ? state.identity->host : state.list.own_host());
  if (state.identity && process.role == kCoordinatorRole) process.name = state.identity->coordinator;
  process.directory = concat(command.settings.text(Setting::dir), '/', process.name);
  std::set<Setting> given = command.given;
  for (const server::HostDefault& one : server::kHostDefaults) given.insert(one.id);
  ChildValues values = child_values(plan, process, command.settings, given);
  values[Setting::bind] = state.list.bind;
  values[Setting::announce_host] = state.list.own_host();  // which is also the default of failure-host
  values[Setting::logfile] = server::worker_log_file(command.settings, process.name);
  if (process.role == kCoordinatorRole) values[Setting::initial_nodes] = concat(state.list.hosts.size());
  if (process.role == kCoordinatorRole && !given.contains(Setting::sharding))
    values[Setting::sharding] = spreads_all_keys(command.settings) ? "yes" : "no";
  return values;
}

// A former unit keeps its address and its directory. Otherwise it changes only in what the operator gives the host.
ChildValues values_of_unit(ChildValues unit, const ChildValues& derived, const std::set<Setting>& given) {
  const auto take = [&](Setting id) {
    if (const auto found = derived.find(id); found != derived.end()) unit.insert(*found);
  };
  for (const Setting id : given) {
    if (id == Setting::dir || id == Setting::port || id == Setting::bind || id == Setting::announce_host) continue;
    unit.erase(id);
    take(id);
  }
  if (given.contains(Setting::maxmemory)) take(Setting::memory_share);
  take(Setting::readmit_coordinator);
  return unit;
}

// The coordinator of a member bootstraps no cluster, even if all coordinators have lost their data [one-cluster].
void add_membership(ChildValues& values, Role role, const HostState& state, int port) {
  if (state.identity) {
    values[Setting::coordinators] = state.identity->coordinators;
    if (role == kCoordinatorRole) values[Setting::founding] = "recover";
  } else if (role == kCoordinatorRole) {
    values[Setting::coordinators] = founders_of(state.list, port);
  } else {
    values[Setting::coordinators] = proposal_of(state.list, port);
    values[Setting::loglevel] = "error";  // it would warn that these coordinators do not answer
  }
}

Result<HostChild> host_child(Role role, const ChildValues& values, const Settings& host) {
  Settings settings(role);
  std::set<Setting> given;
  for (const auto& [id, value] : values) {
    if (Status set = settings.set(id, value); !set.ok()) return set;
    given.insert(id);
  }
  // What the file of a former unit says about TLS comes before what a certificate implies.
  if (!host.text(Setting::tls_cert_file).empty()) given.insert_range(server::imply_tls_settings(settings));
  if (Status valid = settings.validate(); !valid.ok()) return valid;
  const std::string name(settings.text(Setting::name));
  const auto port = [&](Setting id) { return static_cast<uint16_t>(settings.number(id)); };
  return HostChild{{.role = role,
                    .name = name,
                    .port = port(Setting::port),
                    .directory = concat(host.text(Setting::dir), '/', name),
                    .workers = std::max(static_cast<int>(settings.number(Setting::workers)), 1),
                    .sentinel_port = port(Setting::sentinel_port),
                    .tls_port = port(Setting::tls_port)},
                   settings,
                   std::move(given)};
}

// Former units of different roles may have the same name, but their parent has to tell them apart.
void make_distinct(PlannedProcess& process, const std::vector<HostChild>& others) {
  if (std::ranges::none_of(others, [&](const HostChild& other) { return other.process.name == process.name; })) return;
  append_text(process.name, '.', server::role_name(process.role));
  append_text(process.directory, '.', server::role_name(process.role));
}

}  // namespace

Result<std::vector<HostChild>> plan_host(const server::RoleCommand& command, const HostState& state) {
  const Settings& host = command.settings;
  const std::string directory(host.text(Setting::dir));
  const ClusterShape shape{.nodes = {1},
                           .coordinators = 1,
                           .copies = static_cast<int>(host.number(Setting::copies)),
                           .port = static_cast<uint16_t>(host.number(Setting::port))};
  const Result<ClusterPlan> plan = plan_cluster(shape, host, directory);
  if (!plan) return plan.status();
  std::vector<HostChild> children;
  for (const PlannedProcess& process : plan->processes) {
    if (!runs_on_host(process.role, state)) continue;
    ChildValues values = derived_values(command, state, *plan, process);
    if (state.identity && state.identity->units.contains(process.role))
      values = values_of_unit(state.identity->units.at(process.role).values, values, command.given);
    add_membership(values, process.role, state, server::port_under_host(host, kCoordinatorRole));
    Result<HostChild> child = host_child(process.role, values, host);
    if (!child) return child.status();
    make_distinct(child->process, children);
    if (process.role == kRouterRole && state.router_inside && state.identity)
      child->process.inside = children.back().process.name;
    children.push_back(*std::move(child));
  }
  return children;
}

std::string coordinator_directory(const server::RoleCommand& command, const HostIdentity& identity) {
  if (const auto unit = identity.units.find(kCoordinatorRole); unit != identity.units.end())
    return unit->second.values.at(Setting::dir);
  return data_directory({.role = kCoordinatorRole,
                         .name = identity.coordinator,
                         .port = 0,
                         .directory = concat(command.settings.text(Setting::dir), '/', identity.coordinator)});
}

ChildSettings child_settings(const HostChild& child) {
  ChildSettings passed;
  passed.config = "# Written by `chainring host` at every start. Edit the file of the host instead.\n";
  for (const Setting id : child.given) {
    const SettingSpec& spec = setting_table()[static_cast<size_t>(id)];
    if (spec.type == SettingType::secret || id == Setting::coordinators || id == Setting::founding) {
      passed.environment.push_back(concat(environment_name(spec), '=', child.settings.text(id)));
    } else {
      passed.add(id, child.settings.text(id));
    }
  }
  return passed;
}

HostIdentity joining_identity(const HostList& list, const std::string& coordinators,
                              std::vector<Settings::NamedAddress> nodes) {
  const std::vector<Settings::NamedAddress> group = coordinators_in(coordinators);
  nodes.append_range(group);
  const auto is_taken = [&](const std::string& stem) {
    return std::ranges::any_of(nodes, [&](const Settings::NamedAddress& one) {
      const std::string node = name_on_host(kNodeRole, stem);
      return list.find(one.host) != list.own && (one.name == node || worker_number(one.name, node) != 0 ||
                                                 one.name == name_on_host(kCoordinatorRole, stem));
    });
  };
  std::string stem = list.own_host();
  for (int number = 2; is_taken(stem); ++number) stem = concat(list.own_host(), '_', number);
  HostIdentity identity{stem, name_on_host(kCoordinatorRole, stem), coordinators, {}, list.own_host()};
  for (const Settings::NamedAddress& one : group) {
    if (list.find(one.host) == list.own && !one.name.empty()) identity.coordinator = one.name;
  }
  return identity;
}

Status check_own_directory(const HostList& list, const HostIdentity& identity) {
  if (!list.has(identity.entry) || list.find(identity.entry) == list.own) return {};
  return {ErrorCode::invalid_argument,
          concat("dir: it belongs to the host ", identity.entry, ", but this is ", list.own_host(),
                 "; give each host a directory of its own. If this host has moved, start it once without its old "
                 "address in hosts")};
}

bool fits_cluster(const HostList& list, const HostIdentity& identity) {
  const std::vector<Settings::NamedAddress> group = coordinators_in(identity.coordinators);
  return count_listed(list, group) > 0 && (list.hosts.size() > 1 || group.size() == 1);
}

}  // namespace chainring::supervisor
