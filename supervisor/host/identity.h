// What a host remembers once it belongs to a cluster. It is in the file identity.toml of its directory.
// Thread-safety: a value type. The functions block on files.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "supervisor/up/cluster_plan.h"

namespace chainring::supervisor {

// The configuration of a process that had a systemd unit of its own before the host took it over.
struct UnitFile {
  std::string path;
  ChildValues values;  // they always include the name
  bool operator==(const UnitFile&) const = default;
};

struct HostIdentity {
  std::string host;                     // the names follow from it; usually its entry in the list when it joined
  std::string coordinator;              // the name of its coordinator, if it ever runs one
  std::string coordinators;             // of the cluster, as last heard
  std::map<Role, UnitFile> units = {};  // only the paths are stored
  std::string entry = host;             // in the list, at its last start
  std::string cluster = {};             // the id; empty: no coordinator has told it yet
  uint64_t generation = 1;              // of the cluster, as last heard
  std::string group = {};  // the id of the coordinators' group in that generation; empty: none has told it yet
  bool operator==(const HostIdentity&) const = default;
};

// Returns nullopt for a new host.
[[nodiscard]] Result<std::optional<HostIdentity>> load_host_identity(const std::string& directory);
[[nodiscard]] Status save_host_identity(const std::string& directory, const HostIdentity& identity);

// The identity of a host on which separate units have run, or else nullopt. Their files are beside the host's file, and
// count if their `dir` exists. It is an error if the host's directory has data that none of them accounts for.
[[nodiscard]] Result<std::optional<HostIdentity>> identity_of_units(const server::RoleCommand& command,
                                                                    const std::string& host);

}  // namespace chainring::supervisor
