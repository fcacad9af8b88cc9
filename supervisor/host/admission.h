// Decides whether a new host waits, bootstraps a cluster, or joins one [one-cluster].
//
// A new host runs only a router, which cannot bootstrap anything. That router's setting `coordinators` is the host's
// *proposal*: the whole list of hosts, under names that no member uses. The other hosts read it with INFO.
//
// A new host takes these steps:
//   1. It listens at the ports of its coordinator and its node for 3 s, and for as long as it waits for other hosts. If
//      an unlisted process dials it and proves the peer secret, the host makes no proposal, and can only join.
//   2. It asks all listed hosts. If one of them is a member, it stores that member's coordinators and joins them.
//   3. The first three hosts start coordinators for a bootstrap only when every listed host has answered that it is
//      new, and has the same list in the same order.
//
// A member takes its names and its coordinators from its file, and not from the list. It warns of a list that has none
// of its coordinators, or only itself while it has several coordinators.
//
// Thread-safety: value types and pure functions.
#pragma once

#include <string>
#include <vector>

#include "peer/call_listener.h"
#include "raft/quorum.h"
#include "supervisor/host/host_list.h"

namespace chainring::supervisor {

inline constexpr size_t kHostCoordinators = raft::kLeastSafeGroup;

// How many coordinators the hosts keep if the group has `size`. An even size is that of a replacement in progress.
[[nodiscard]] constexpr size_t coordinator_seats(size_t size) {
  return size <= kHostCoordinators + 1 ? kHostCoordinators : size;
}

struct HostAnswer {
  std::string host;
  std::string coordinators = {};                   // that it knows, as in the setting; empty: it has not answered
  bool has_map = false;                            // they are those of a cluster map
  std::string trouble = {};                        // why it has not answered
  std::vector<Settings::NamedAddress> nodes = {};  // of its cluster, if that has a leader
};

struct Admission {
  enum class Step : uint8_t { wait, conflict, bootstrap, join };
  Step step = Step::wait;
  std::string text = {};                           // for `join`, the coordinators; otherwise what the host waits for
  std::vector<Settings::NamedAddress> nodes = {};  // for `join`, as in HostAnswer
};

// These are values of the setting `coordinators`. `port` is that of the coordinators.
[[nodiscard]] std::string proposal_of(const HostList& list, int port);
[[nodiscard]] std::string founders_of(const HostList& list, int port);
// Returns nothing if the value is malformed.
[[nodiscard]] std::vector<Settings::NamedAddress> coordinators_in(std::string_view value);

// Why a new host that this process has dialled must make no proposal. It is empty if the survey asks the caller anyway.
[[nodiscard]] std::string claim_of(const peer::Caller& caller, const HostList& list);

// With a `claim`, the host can only join. REQUIRES: `answers` has one entry for each host of the list, including this
// one.
[[nodiscard]] Admission admit_host(const HostList& list, const std::vector<HostAnswer>& answers,
                                   std::string_view claim = {});

}  // namespace chainring::supervisor
