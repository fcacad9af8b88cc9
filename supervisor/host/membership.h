// What a member host concludes from the answers of the coordinators at the listed hosts [hosts-follow].
//
// **[hosts-follow]** A member reads its list again every five seconds, and asks the coordinator's port of each listed
// host. It takes the coordinators of the newest answer that has a leader, and gives them to its children by CONFIG SET.
// While there is no leader, it only corrects the addresses of coordinators that answer at other listed hosts. A host
// keeps its names when it moves, so a new host avoids those that the cluster has at other addresses.
//
// **[old-hosts-yield]** A member asks the listed hosts before it starts its coordinator. Whenever it finds a later
// generation of its cluster, it sets its old coordinator aside. So two old hosts that return elect no leader, unless
// neither reaches the new generation. They cannot tell that case from the loss of one host.
//
// **[rivals-stay-apart]** Two survivors that are recovered without each other get the same generation. Their epochs
// then stand for different writes, so one must never catch up from the other. A host therefore saves the id of its
// group, and only logs an error about another group of its generation.
//
// Thread-safety: value types and pure functions.
#pragma once

#include <span>
#include <vector>

#include "client/coordinator_survey.h"
#include "supervisor/host/host_list.h"
#include "supervisor/host/identity.h"

namespace chainring::supervisor {

// Where a coordinator may run: at `port` of each listed host, and where the cluster has had one.
[[nodiscard]] std::vector<Address> coordinator_places(const HostList& list, const HostIdentity& identity, int port);

struct MemberNews {
  HostIdentity identity;
  // Another group has replaced the one to which the directory of this host's coordinator belongs [old-hosts-yield].
  bool is_coordinator_obsolete = false;
  // The group is complete, and does without this host's coordinator.
  bool is_coordinator_spare = false;
  // A listed host that runs another recovery with this host's generation [rivals-stay-apart]; empty: there is none.
  std::string rival = {};
};

// `answers` come from coordinator_places(). Those of another cluster change nothing. `is_held_back` says that the host
// has kept its coordinator from starting.
[[nodiscard]] MemberNews follow_cluster(const HostList& list, HostIdentity identity,
                                        std::span<const client::SurveyedCoordinator> answers, bool is_held_back);

}  // namespace chainring::supervisor
