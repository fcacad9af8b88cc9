#include "client/own_services.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "client/find_cluster.h"
#include "io/net/own_addresses.h"
#include "io/net/socket.h"
#include "server/config/environment_file.h"
#include "server/config/host_settings.h"

namespace chainring::client {
namespace {

constexpr char kLoopbackHost[] = "127.0.0.1";

// An entry keeps its spelling, because a certificate may have only the name.
std::vector<std::string> places_of_host(const server::HostFile& file) {
  if (file.hosts.empty()) return {};
  if (file.given.contains(Setting::bind) && !file.settings.text(Setting::bind).empty())
    return {server::local_address(file.settings)};
  const std::vector<std::string> own = io::own_addresses();
  const std::string announced(file.settings.text(Setting::announce_host));
  for (const std::string& entry : announced.empty() ? file.hosts : std::vector{announced}) {
    const Result<io::SocketAddress> address = io::look_up_host(entry);
    if (address && (io::is_loopback(*address) || std::ranges::contains(own, io::host_text(*address)))) return {entry};
  }
  // Behind NAT, the host has chosen one of the machine's addresses.
  return announced.empty() ? std::vector<std::string>() : own;
}

}  // namespace

server::HostFile read_installed_host(const std::string& folder) {
  server::HostFile file = server::read_host_file(concat(folder, "/host.toml"));
  const server::FileVariables variables = server::read_environment_file(concat(folder, "/secrets.env"));
  const std::vector<std::string> in_file = file.hosts;
  server::SettingReader reader(file.settings, file.given, &file.hosts);
  for (const std::string_view name :
       std::initializer_list<std::string_view>{"bind", "announce-host", "hosts", "port", "dir"}) {
    const auto found = variables.find(environment_name(name));
    if (found != variables.end() && !found->second.empty())
      reader.apply({server::SettingOrigin::Kind::variable, ""}, name, found->second);
  }
  if (!reader.hosts_flaws().empty() || file.hosts != in_file) file.hosts_flaws = reader.hosts_flaws();
  return file;
}

std::vector<std::string> own_service_hosts(const std::string& folder) {
  const server::HostFile file = read_installed_host(folder);
  std::vector<std::string> hosts = places_of_host(file);
  const auto add = [&](const std::string& host) {
    if (!std::ranges::contains(hosts, host)) hosts.push_back(host);
  };
  for (const auto& [role, path] : unit_files_in(folder)) {
    Settings unit(role);
    std::set<Setting> given;
    static_cast<void>(server::apply_config_file(path, unit, given));  // its service reports the mistakes
    if (const std::string host = server::local_address(unit); host != kLoopbackHost) add(host);
  }
  if (hosts.empty() || !std::ranges::contains(file.hosts, std::string(kLoopbackHost))) add(kLoopbackHost);
  return hosts;
}

}  // namespace chainring::client
