// Chooses the children of a host and their settings. Ports and shares of memory are those of an `up` with one process
// of each role. Thread-safety: value types and pure functions.
#pragma once

#include <optional>
#include <vector>

#include "supervisor/host/admission.h"
#include "supervisor/host/identity.h"

namespace chainring::supervisor {

struct HostState {
  HostList list;
  std::optional<HostIdentity> identity = {};  // nullopt: the host is new
  bool bootstraps = false;                    // it is new, and so are all others
  bool router_inside = false;                 // once the host has a node
};

struct HostChild {
  PlannedProcess process;
  Settings settings;        // validated
  std::set<Setting> given;  // those that the host passes on
};

// The children that have to run in this state, in starting order. The router is the last.
[[nodiscard]] Result<std::vector<HostChild>> plan_host(const server::RoleCommand& command, const HostState& state);

// Secrets, and the settings that change while the host runs, go into the environment instead of the child's file.
[[nodiscard]] ChildSettings child_settings(const HostChild& child);

// The identity with which a new host joins these coordinators. If one has its address, it takes that one's name.
[[nodiscard]] HostIdentity joining_identity(const HostList& list, const std::string& coordinators);

// Refuses a list that does not describe the cluster to which the host belongs.
[[nodiscard]] Status check_member_list(const HostList& list, const HostIdentity& identity);

[[nodiscard]] int host_coordinator_port(const Settings& host);

}  // namespace chainring::supervisor
