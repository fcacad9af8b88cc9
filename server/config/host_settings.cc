#include "server/config/host_settings.h"

#include "base/check.h"
#include "base/settings/process_name.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "io/net/own_addresses.h"

namespace chainring::server {

Settings default_host_settings() {
  Settings settings(kUpCommand);
  for (const auto& [id, value] : kHostDefaults) {
    const Status set = settings.set(id, value);
    ASSERT(set.ok(), "the defaults are valid");
  }
  return settings;
}

std::string_view why_host_refuses(const SettingSpec& spec) {
  switch (spec.id) {
    case Setting::name:
    case Setting::coordinators:
    case Setting::initial_nodes:
      return "it follows from the list in hosts";
    case Setting::announce_port:
      return "all hosts must reach each other at the same ports";
    case Setting::container:
      return "it is a setting of `up`";
    case Setting::logfile:
      return {};
    default:
      return spec.under_up;
  }
}

Result<std::vector<std::string>> parse_hosts(std::string_view list) {
  constexpr size_t kHostBytesMax = 253;
  std::vector<std::string> hosts;
  for (std::string_view item : list_items(list)) {
    if (item.starts_with('[') && item.ends_with(']')) item = item.substr(1, item.size() - 2);
    const std::string host = to_lower(item);
    const std::optional<io::SocketAddress> numeric = io::numeric_address({host, 0});
    const bool is_host_name = !is_ip_address(host) && host.size() <= kHostBytesMax &&
                              host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") == std::string::npos;
    if (numeric ? io::is_wildcard(*numeric) : !is_host_name) {
      return Status(ErrorCode::invalid_argument,
                    concat("hosts: '", printable(item), "' is not the name or IP address of a host, without a port"));
    }
    hosts.push_back(numeric ? io::host_text(*numeric) : host);
  }
  if (hosts.size() <= kHostsMax) return hosts;
  return Status(ErrorCode::invalid_argument, concat("hosts: the list may have at most ", kHostsMax, " entries"));
}

}  // namespace chainring::server
