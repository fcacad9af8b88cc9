#include "supervisor/host/listed_hosts.h"

#include <utility>

#include "base/text.h"
#include "server/config/config_file.h"

namespace chainring::supervisor {

ListedHosts::ListedHosts(const server::RoleCommand& command, Log& log) : command_(command), log_(log) {
  if (!command.config_file.empty() && server::read_host_file(command.config_file).hosts == command.hosts)
    in_file_ = command.hosts;
}

// A file without a valid list may be in the midst of an edit.
std::optional<HostList> ListedHosts::take_change(const HostList& present) {
  if (!in_file_) return std::nullopt;
  const server::HostFile file = server::read_host_file(command_.config_file);
  const std::vector<std::string>& hosts = file.hosts;
  const std::string trouble(hosts.empty() ? file.outcome.message() : "");
  if (std::exchange(trouble_, trouble) != trouble && !trouble.empty())
    log_.warning(concat("this host keeps its list, because its file has none that it can read: ", trouble));
  if (hosts.empty() || std::exchange(in_file_, hosts) == hosts) return std::nullopt;
  server::RoleCommand edited = command_;
  edited.hosts = hosts;
  edited.hosts_flaws = file.hosts_flaws;
  Result<HostList> list = locate_host(edited, server::read_machine_network(), true);
  if (list && list->own_host() == present.own_host() && list->bind == present.bind) {
    log_.info(concat("the list of hosts is now ", join_with(", ", hosts)));
    if (!file.hosts_flaws.empty()) log_.warning(list->warning);
    return *std::move(list);
  }
  log_.warning(concat("this host keeps its list until it restarts, because the edited one lacks its entry ",
                      present.own_host(), list ? "" : concat(" or is unusable: ", list.status().message())));
  return std::nullopt;
}

}  // namespace chainring::supervisor
