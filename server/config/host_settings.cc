#include "server/config/host_settings.h"

#include "base/check.h"
#include "base/settings/loopback.h"
#include "base/settings/process_name.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/utf8.h"
#include "io/net/own_addresses.h"

namespace chainring::server {
namespace {

std::string_view without_brackets(std::string_view host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace

int port_under_host(const Settings& host, Role role) {
  const int offset = role == kNodeRole ? kNodePortOffset : role == kCoordinatorRole ? kCoordinatorPortOffset : 0;
  return static_cast<int>(host.number(Setting::port)) + offset;
}

std::string local_address(const Settings& process) {
  const std::string_view bind = process.text(Setting::bind);
  if (!bind.empty() && !is_wildcard_host(bind)) return std::string(bind);
  return bind == "::" ? "::1" : "127.0.0.1";
}

Settings default_host_settings() {
  Settings settings(kUpCommand);
  for (const auto& [id, value] : kHostDefaults) {
    const Status set = settings.set(id, value);
    ASSERT(set.ok(), "the defaults are valid");
  }
  return settings;
}

// With an authority, clients still need certificates, because release 0.6.0 has demanded them with such a file.
std::vector<Setting> imply_tls_settings(Settings& settings) {
  std::vector<Setting> implied;
  if (settings.text(Setting::tls_cert_file).empty()) return implied;
  const auto imply = [&](Setting id, std::string_view value) {
    if (!settings.was_set(id) && settings.set(id, value).ok()) implied.push_back(id);
  };
  imply(Setting::tls_cluster, "yes");
  if (settings.text(Setting::tls_ca_cert_file).empty() && settings.text(Setting::tls_ca_cert_dir).empty())
    imply(Setting::tls_auth_clients, "no");
  return implied;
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
    item = without_brackets(item);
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

std::string flaws_of_hosts(std::string_view list) {
  std::vector<std::string> flaws;
  size_t number = 0;
  for (const std::string_view part : split_exactly(list, ',')) {
    ++number;
    if (part.find_first_not_of(" \t\r\n\"'[]") == std::string_view::npos)
      flaws.push_back(concat("entry ", number, " is empty"));
  }
  for (const std::string_view item : list_items(list)) {
    const std::string host(without_brackets(item));
    const std::optional<io::SocketAddress> numeric = io::numeric_address({host, 0});
    // An IPv6 address has many spellings that all mean what they say, but its zone is dropped.
    if (numeric && (host.contains(':') ? host.contains('%') : host != io::host_text(*numeric)))
      flaws.push_back(concat('\'', printable(host), "' is read as ", io::host_text(*numeric)));
  }
  return join_with(", ", flaws);
}

}  // namespace chainring::server
