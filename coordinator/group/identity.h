// The identity of a coordinator on its disk [cluster-identity]. It is written and synced before the coordinator
// contacts any other process.
//
// Thread-safety: none; one owner. An error of these means that the disk cannot be used; the process must end.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/random.h"
#include "base/result.h"
#include "base/world/disk.h"
#include "coordinator/group/founding.h"
#include "coordinator/state/roster.h"

namespace chainring::coordinator {

struct Identity {
  std::string name;
  uint64_t disk_id = 0;     // never 0
  uint64_t cluster_id = 0;  // 0: not known yet
  // The founders that were decided on, so that a crash during the founding does not ask them again. Empty before the
  // decision, and at a coordinator that joined later.
  Founders founders;
  // The newest known list of coordinators, with which the group is found after a start with an old configuration.
  Roster roster;
  WireVersion wire_version = 0;  // the cluster version; 0: not known yet. The file has it before the other fields.
  void fields(auto& a) { a(name, disk_id, cluster_id, founders, roster); }
};

// Reads the identity, or draws one and makes it durable on an empty disk. Refuses another coordinator's directory.
[[nodiscard]] Result<Identity> load_identity(Disk& disk, Random& random, std::string_view name);
// Replaces the file atomically and durably.
[[nodiscard]] Status save_identity(Disk& disk, const Identity& identity);

}  // namespace chainring::coordinator
