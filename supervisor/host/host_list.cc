#include "supervisor/host/host_list.h"

#include <algorithm>

#include "base/settings/loopback.h"
#include "base/settings/process_name.h"
#include "base/text.h"
#include "protocol/slot.h"
#include "server/role_command.h"

namespace chainring::supervisor {
namespace {

// The address by which the operator has said which host this is; empty if there is none.
std::string stated_host(const server::RoleCommand& command) {
  const bool is_stated =
      command.given.contains(Setting::bind) || !command.settings.text(Setting::announce_host).empty();
  const std::string_view host = command.settings.announced_host();
  return is_stated && !is_wildcard_host(host) ? to_lower(host) : "";
}

Status not_listed(const HostList& list, const std::string& own) {
  const auto unknown = std::ranges::find_if_not(list.addresses, is_ip_address);
  const bool may_change = unknown != list.addresses.end();
  return {may_change ? ErrorCode::unavailable : ErrorCode::not_found,
          concat("hosts: this host (", own.empty() ? "no address" : own, ") is not in the list",
                 may_change ? concat(", and the name ", *unknown, " does not resolve") : "",
                 "; add it, or set announce-host to the entry at which the others reach it")};
}

// Behind NAT, the listed address is not one of this machine. Debian resolves the machine's own name to 127.0.1.1.
std::string default_bind(const HostList& list, const server::MachineNetwork& network) {
  const std::string& address = list.addresses[list.own];
  if (is_loopback(list.own_host()) || std::ranges::count(network.addresses, address) > 0) return address;
  const auto is_ipv6 = [](const std::string& one) { return one.find(':') != std::string::npos; };
  return std::ranges::any_of(list.addresses, is_ipv6) ? "::" : "0.0.0.0";
}

}  // namespace

size_t HostList::find(std::string_view host) const {
  size_t at = 0;
  while (at < hosts.size() && !equals_ignoring_case(hosts[at], host) && addresses[at] != host) ++at;
  return at;
}

Result<HostList> locate_host(const server::RoleCommand& command, const server::MachineNetwork& network) {
  HostList list;
  const std::string stated = stated_host(command);
  const std::string stated_address = stated.empty() ? "" : network.look_up(stated).value_or(stated);
  std::vector<std::string> own;
  for (const std::string& host : command.hosts) {
    const std::string address = network.look_up(host).value_or(host);
    if (list.has(address)) {
      return Status(ErrorCode::invalid_argument, concat("hosts: ", list.hosts[list.find(address)], " and ", host,
                                                        " are the same host; list each host once"));
    }
    const bool is_local = is_loopback(address) || std::ranges::count(network.addresses, address) > 0;
    if (stated.empty() ? is_local : address == stated_address) own.push_back(host);
    list.hosts.push_back(host);
    list.addresses.push_back(address);
  }
  if (own.empty()) return not_listed(list, stated.empty() ? join_with(", ", network.addresses) : stated);
  if (own.size() > 1) {
    return Status(ErrorCode::invalid_argument,
                  concat("hosts: this machine has several of the entries (", join_with(", ", own),
                         "); list each host once, or choose one entry with --bind"));
  }
  list.own = list.find(own.front());
  list.bind = command.given.contains(Setting::bind) ? std::string(command.settings.text(Setting::bind))
                                                    : default_bind(list, network);
  return list;
}

std::string name_on_host(Role role, std::string_view host) {
  constexpr size_t kWholeBytesMax = 56, kShortenedBytes = 38;  // the names of workers are four bytes longer
  std::string name = concat(server::role_name(role).front(), '-', host);
  std::ranges::replace(name, ':', '_');
  return host.size() <= kWholeBytesMax ? name
                                       : concat(name.substr(0, kShortenedBytes), '.', hex(protocol::key_hash(host)));
}

}  // namespace chainring::supervisor
