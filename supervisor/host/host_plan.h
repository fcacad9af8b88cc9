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
  bool holds_coordinator_back = false;
};

struct HostChild {
  PlannedProcess process;
  Settings settings;        // validated
  std::set<Setting> given;  // those that the host passes on
};

// The children that have to run in this state, in starting order. The router is the last.
[[nodiscard]] Result<std::vector<HostChild>> plan_host(const server::RoleCommand& command, const HostState& state);

// The directory in which this member's coordinator has its state, whether it runs one or not.
[[nodiscard]] std::string coordinator_directory(const server::RoleCommand& command, const HostIdentity& identity);

// Secrets, and the settings that change while the host runs, go into the environment instead of the child's file.
[[nodiscard]] ChildSettings child_settings(const HostChild& child);

// The identity with which a new host joins these coordinators. If one has its address, it takes that one's name. It
// avoids the names that a host at another address has taken along, among the coordinators or the `nodes`.
[[nodiscard]] HostIdentity joining_identity(const HostList& list, const std::string& coordinators,
                                            std::vector<Settings::NamedAddress> nodes = {});

// Refuses the directory of another listed host.
[[nodiscard]] Status check_own_directory(const HostList& list, const HostIdentity& identity);
// Whether the list may describe the cluster to which the host belongs.
[[nodiscard]] bool fits_cluster(const HostList& list, const HostIdentity& identity);

}  // namespace chainring::supervisor
