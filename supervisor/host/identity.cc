#include "supervisor/host/identity.h"

#include <algorithm>
#include <filesystem>

#include "base/settings/process_name.h"
#include "base/text.h"
#include "client/control_socket.h"
#include "client/own_services.h"
#include "io/directory.h"
#include "io/whole_file.h"
#include "server/config/config_file.h"
#include "server/config/machine.h"
#include "server/config/toml_text.h"
#include "supervisor/host/admission.h"

namespace chainring::supervisor {
namespace {

std::string identity_path(const std::string& directory) { return directory + "/identity.toml"; }
std::string unit_key(Role role) { return concat(server::role_name(role), "-file"); }

Result<UnitFile> read_unit_file(Role role, const std::string& path) {
  Settings settings(role);
  std::set<Setting> given = {Setting::dir, Setting::coordinators};
  if (Status read = server::apply_config_file(path, settings, given); !read.ok()) {
    return Status(read.code(), concat("the ", server::role_name(role), " of this host has its settings in ", path, ": ",
                                      read.message()));
  }
  UnitFile unit{path, {}};
  for (const Setting id : given) unit.values[id] = settings.text(id);
  if (unit.values[Setting::name].empty()) unit.values[Setting::name] = server::default_process_name();
  return unit;
}

// A unit that has run has made its directory. The files that the package installs exist in any case.
Result<std::map<Role, UnitFile>> find_used_units(const std::string& host_file) {
  std::map<Role, UnitFile> units;
  if (host_file.empty()) return units;
  std::error_code missing;
  for (const auto& [role, path] : client::unit_files_in(std::filesystem::absolute(host_file, missing).parent_path())) {
    Result<UnitFile> unit = read_unit_file(role, path);
    if (!unit) return unit.status();
    if (!std::filesystem::exists(unit->values[Setting::dir], missing)) continue;
    if (units.emplace(role, *std::move(unit)).second) continue;
    return Status(ErrorCode::invalid_argument,
                  concat("a host runs one node, but both ", units[role].path, " and ", path,
                         " have been used; move the file of a former node away, or keep the separate units"));
  }
  return units;
}

// Such data belongs to a cluster, which a new one must not replace unnoticed [one-cluster].
Status check_no_other_data(const std::string& directory, const std::map<Role, UnitFile>& units) {
  const Result<io::DirectoryListing> listing = io::list_directory(directory);
  if (!listing) return listing.status();
  if (io::read_file(client::shape_path(directory)).ok())
    return {ErrorCode::invalid_argument, concat("dir: ", directory, " belongs to `chainring up`; choose another one")};
  for (const std::string& name : listing->subdirectories) {
    if (name == "coordinator" ? units.contains(kCoordinatorRole)
                              : !name.starts_with("node-") || units.contains(kNodeRole))
      continue;
    return {ErrorCode::invalid_argument,
            concat("dir: ", directory, '/', name,
                   " belongs to a separate unit; to take it over, give --config a file beside ", name,
                   ".toml, and otherwise move the directory away")};
  }
  return {};
}

}  // namespace

Result<std::optional<HostIdentity>> load_host_identity(const std::string& directory) {
  const std::string path = identity_path(directory);
  const Result<std::string> text = io::read_file(path);
  if (!text && text.status().code() == ErrorCode::not_found) return std::optional<HostIdentity>();
  const auto entries = text ? server::parse_toml(*text, path) : text.status();
  if (!entries) return entries.status();
  std::map<std::string, std::string> values;
  for (const server::TomlEntry& entry : *entries) {
    if (const auto* value = std::get_if<std::string>(&entry.value)) values[entry.key] = *value;
  }
  HostIdentity identity{values["host"], values["coordinator"], values["coordinators"]};
  if (values.contains("entry")) identity.entry = values["entry"];
  identity.cluster = values["cluster"];
  identity.generation = parse_uint(values["generation"]).value_or(1);
  identity.group = values["group"];
  if (identity.host.empty() || !is_name(identity.coordinator) || coordinators_in(identity.coordinators).empty()) {
    return Status(ErrorCode::invalid_argument,
                  concat(path, " is damaged; delete it, and start this host while another member runs"));
  }
  for (const Role role : {kCoordinatorRole, kNodeRole, kRouterRole}) {
    if (!values.contains(unit_key(role))) continue;
    Result<UnitFile> unit = read_unit_file(role, values[unit_key(role)]);
    if (!unit) return unit.status();
    identity.units[role] = *std::move(unit);
  }
  return std::optional(std::move(identity));
}

Status save_host_identity(const std::string& directory, const HostIdentity& identity) {
  std::string text = "# This host belongs to a cluster. Written by `chainring host`. Never copy it to another host.\n";
  const auto add = [&](std::string_view key, std::string_view value) {
    append_text(text, key, " = ", server::toml_quoted(value), '\n');
  };
  add("host", identity.host);
  add("coordinator", identity.coordinator);
  add("coordinators", identity.coordinators);
  add("entry", identity.entry);
  add("cluster", identity.cluster);
  add("generation", concat(identity.generation));
  add("group", identity.group);
  for (const auto& [role, unit] : identity.units) add(unit_key(role), unit.path);
  return io::write_file(identity_path(directory), text);
}

Result<std::optional<HostIdentity>> identity_of_units(const server::RoleCommand& command, const std::string& host) {
  Result<std::map<Role, UnitFile>> units = find_used_units(command.config_file);
  if (!units) return units.status();
  if (Status clear = check_no_other_data(std::string(command.settings.text(Setting::dir)), *units); !clear.ok())
    return clear;
  if (units->empty()) return std::optional<HostIdentity>();
  HostIdentity identity{host, name_on_host(kCoordinatorRole, host),
                        units->begin()->second.values[Setting::coordinators], *units};
  if (const auto own = units->find(kCoordinatorRole); own != units->end()) {
    identity.coordinator = own->second.values[Setting::name];
    identity.coordinators = own->second.values[Setting::coordinators];
  }
  return std::optional(std::move(identity));
}

}  // namespace chainring::supervisor
