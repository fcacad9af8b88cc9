// Derives the changes that make a cluster match its list of hosts.
//
// **[list-is-applied]** The list alone only adds [hosts-follow]. Only `chainring reshard hosts` removes the nodes and
// coordinators of unlisted hosts. It begins when every listed host has a node, and enough of them offer a coordinator.
// It derives its steps from the status, so it can be repeated.
//
// Thread-safety: value types and pure functions.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "client/coordinator_survey.h"
#include "client/status_report.h"
#include "supervisor/host/host_list.h"

namespace chainring::cli {

struct HostsPlan {
  std::vector<Settings::NamedAddress> added_coordinators;
  std::vector<std::string> removed_coordinators, added_nodes, removed_nodes;
  std::string obstacle;  // why the plan is incomplete, with the next step; empty: it can be carried out

  [[nodiscard]] bool is_empty() const;
  [[nodiscard]] std::string text() const;  // a line for each change
};

// Whether the node has slots or will get some.
[[nodiscard]] bool has_place(const client::StatusReport& status, const std::string& node);

// `offered` are the answers from the coordinator's port of each listed host, in the order of the list.
[[nodiscard]] HostsPlan plan_hosts(const supervisor::HostList& list, const client::StatusReport& status,
                                   std::span<const client::SurveyedCoordinator> offered);

}  // namespace chainring::cli
