// The list of coordinators that the group agrees on [cluster-identity]: names, disks, addresses, and which of them join
// or leave. It is replicated and authoritative from the founding on. Raft's configuration follows it one server at a
// time (coordinator/group/group_change.h).
//
// Pure. Thread-safety: plain values.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/world/transport.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

using protocol::ListedCoordinator;
using protocol::Standing;
using Roster = protocol::CoordinatorList;

inline constexpr size_t kCoordinatorsMax = 5;   // voters and future voters
inline constexpr size_t kRosterMax = 16;        // entries, including coordinators that leave
inline constexpr size_t kRemovedNamesMax = 16;  // remembered, so that a repeated REMOVE is answered
inline constexpr size_t kRosterTextMax = 256;   // bytes of a name or a host

// Whether it is a valid roster. One from a peer, a disk or a log entry need not be.
[[nodiscard]] bool well_formed(const Roster& roster);

// nullptr when no coordinator has the disk or the name. Of two coordinators with one name, returns the one that does
// not leave.
[[nodiscard]] const ListedCoordinator* find_disk(const Roster& roster, uint64_t disk_id);
[[nodiscard]] const ListedCoordinator* find_name(const Roster& roster, std::string_view name);

// The next version, with another address of that disk.
[[nodiscard]] Roster with_address(Roster roster, uint64_t disk_id, const Address& address);

// The coordinators that nodes and routers may ask: all except those that have not caught up yet or are leaving.
[[nodiscard]] std::vector<protocol::CoordinatorAddress> addresses_to_ask(const Roster& roster);

}  // namespace chainring::coordinator
