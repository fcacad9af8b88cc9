#include "client/own_services.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>

#include "base/text.h"
#include "io/net/own_addresses.h"
#include "io/net/socket.h"
#include "io/whole_file.h"
#include "server/config/host_settings.h"

namespace chainring::client {
namespace {

constexpr char kLoopbackHost[] = "127.0.0.1";
constexpr size_t kFilesMax = 100;  // of one host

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

void apply_variables(const server::FileVariables& variables, server::HostFile& file) {
  const std::vector<std::string> in_file = file.hosts;
  server::SettingReader reader(file.settings, file.given, &file.hosts);
  for (const std::string_view name :
       std::initializer_list<std::string_view>{"bind", "announce-host", "hosts", "port", "dir"}) {
    const auto found = variables.find(environment_name(name));
    if (found != variables.end() && !found->second.empty())
      reader.apply({server::SettingOrigin::Kind::variable, ""}, name, found->second);
  }
  if (!reader.hosts_flaws().empty() || file.hosts != in_file) file.hosts_flaws = reader.hosts_flaws();
}

}  // namespace

std::string services_folder() {
  const std::filesystem::path prefix = std::filesystem::path(io::own_executable()).parent_path().parent_path();
  const std::filesystem::path own = prefix / "etc" / "chainring";
  std::error_code ignored;
  return std::filesystem::is_directory(own, ignored) ? own.string() : "/etc/chainring";
}

std::vector<std::pair<Role, std::string>> unit_files_in(const std::string& folder) {
  std::vector<std::pair<Role, std::string>> files = {{kRouterRole, "router.toml"},
                                                     {kCoordinatorRole, "coordinator.toml"}};
  std::error_code failed;
  for (std::filesystem::directory_iterator entry(folder, failed), end; !failed && entry != end;
       entry.increment(failed)) {
    const std::string name = entry->path().filename().string();
    if (name.starts_with("node-") && name.ends_with(".toml") && files.size() < kFilesMax)
      files.emplace_back(kNodeRole, name);
  }
  std::sort(files.begin() + 2, files.end());
  for (auto& [role, name] : files) name = concat(folder, '/', name);
  std::erase_if(files, [&](const auto& file) { return !std::filesystem::exists(file.second, failed); });
  return files;
}

Settings settings_in(const std::string& file, Role role) {
  Settings settings(role);
  std::set<Setting> given;
  static_cast<void>(server::apply_config_file(file, settings, given));
  return settings;
}

Installation read_installation(const std::string& folder) {
  const std::string path = concat(folder, "/host.toml");
  Installation installed{path, server::read_host_file(path),
                         server::read_environment_file(concat(folder, "/secrets.env"))};
  apply_variables(installed.variables, installed.host);
  for (const auto& [role, unit] : unit_files_in(folder)) installed.units.push_back({unit, settings_in(unit, role)});
  return installed;
}

std::vector<std::string> own_service_hosts(const Installation& installed) {
  std::vector<std::string> hosts = places_of_host(installed.host);
  const auto add = [&](const std::string& host) {
    if (!std::ranges::contains(hosts, host)) hosts.push_back(host);
  };
  for (const Installation::Unit& unit : installed.units) {
    if (const std::string host = server::local_address(unit.settings); host != kLoopbackHost) add(host);
  }
  if (hosts.empty() || !std::ranges::contains(installed.host.hosts, std::string(kLoopbackHost))) add(kLoopbackHost);
  return hosts;
}

}  // namespace chainring::client
