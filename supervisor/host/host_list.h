// The list of hosts, and this machine's place in it.
//
// **[listens-as-listed]** Without `bind`, a host listens on the address of its entry. If that is no address of the
// machine, or a loopback address that stands for the machine's own name, the host takes another one and logs a warning.
// It first tries the machine's addresses to which the name also resolves. Then it tries those from which it reaches the
// other hosts or its own entry, and last all its addresses. The first and the last step prefer IPv4.
//
// If a step finds several addresses, a new host exits, and a member listens on all addresses. A host whose address,
// name or route may only be late exits with status 1, so that its service manager tries again. On the host itself,
// processes and commands take a name that resolves to a loopback address for the machine.
//
// Thread-safety: pure functions, apart from the given look-ups.
#pragma once

#include <string>
#include <vector>

#include "server/config/setting_options.h"
#include "server/host/own_address.h"

namespace chainring::supervisor {

struct HostList {
  std::vector<std::string> hosts;      // as the operator has written them
  std::vector<std::string> addresses;  // of each host; its name if that does not resolve
  size_t own = 0;                      // an index into both
  std::string bind = {};               // where this host listens
  std::string warning = {};            // about misleading entries, or why `bind` is not the listed address

  [[nodiscard]] const std::string& own_host() const { return hosts[own]; }
  // The index of the host with this name or address, or else the size of the list.
  [[nodiscard]] size_t find(std::string_view host) const;
  [[nodiscard]] bool has(std::string_view host) const { return find(host) < hosts.size(); }
};

// The list without a place in it, for a command that may run elsewhere.
[[nodiscard]] HostList resolve_hosts(const std::vector<std::string>& hosts, const server::MachineNetwork& network);

// Finds this machine by announce-host, or else by bind, or else by its addresses. The error is `unavailable` if an
// address or a name may only be late, and `not_found` if the settings alone show that the list lacks this machine. It
// also chooses where the host listens [listens-as-listed]. `is_member` says whether the host belongs to a cluster.
[[nodiscard]] Result<HostList> locate_host(const server::RoleCommand& command, const server::MachineNetwork& network,
                                           bool is_member = false);

// The name of a process on a new host, such as n-10.0.0.1. It does not depend on the order of the list.
[[nodiscard]] std::string name_on_host(Role role, std::string_view host);

}  // namespace chainring::supervisor
