// The log entries that bootstrap or recover a cluster, and those that concern the coordinators themselves.
// coordinator/state/entries.h describes their encoding.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"
#include "coordinator/state/entries.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// Settings that an operator changes by restarting the coordinators with other values; the leader proposes its own.
struct SettingsEntry {
  static constexpr EntryType kType = EntryType::settings;
  uint64_t lock_count_max = 0;
  void fields(auto& a) { a(lock_count_max); }
  friend bool operator==(const SettingsEntry&, const SettingsEntry&) = default;
};

// The longest time for which a lease that any leader has granted can still be valid [longest-lease].
struct LongestLeaseEntry {
  static constexpr EntryType kType = EntryType::longest_lease;
  Micros length = 0;  // lease-ms and drift-margin-ms together
  void fields(auto& a) { a(length); }
};

// Raises the cluster version [finish-when-all]. The entry itself still has the version before.
struct VersionEntry {
  static constexpr EntryType kType = EntryType::version;
  uint8_t version = 0;
  void fields(auto& a) { a(version); }
};

// The first entry of a cluster's life; later ones change nothing.
struct FoundEntry {
  static constexpr EntryType kType = EntryType::found;
  uint64_t cluster_id = 0;
  uint64_t generation = 0;
  uint64_t hash_seed = 0;
  uint32_t copies = 0;
  std::vector<std::string> lock_prefixes;
  SettingsEntry settings;
  protocol::CoordinatorList coordinators;
  void fields(auto& a) { a(cluster_id, generation, hash_seed, copies, lock_prefixes, settings, coordinators); }
};

// Replaces FoundEntry in new clusters. The rules are in the entry, so that a replay of the log does not depend on the
// settings or defaults of the program that replays it [founding-rules].
struct FoundWithRulesEntry {
  static constexpr EntryType kType = EntryType::found_with_rules;
  FoundEntry found;
  std::vector<std::string> rules;  // placement rules
  bool chooses_log = false;        // [log-by-default]
  void fields(auto& a) {
    a(found, rules);
    if (a.version() >= kGrowthVersion) a(chooses_log);
  }
};

// The first entry of the next generation of a cluster that has lost all its coordinators [next-generation]. It replaces
// FoundEntry.
struct RecoverEntry {
  static constexpr EntryType kType = EntryType::recover;
  FoundEntry found;              // of the next generation; cluster, copies and so on are those of the table
  protocol::TableMessage table;  // the newest table that nodes have applied
  void fields(auto& a) {
    a(found);
    table.logged_fields(a);
  }
};

// Released programs have logged this in the place of RecoverEntry if the cluster had users.
struct RecoverWithUsersEntry {
  static constexpr EntryType kType = EntryType::recover_with_users;
  RecoverEntry recover;
  std::vector<std::string> lines;  // as in protocol::UserList
  void fields(auto& a) { a(recover, lines); }
};

// A recovery with all that the processes share. It is one entry, so the next generation never exists without its users
// or its settings [users-recovered, shared-recovered].
struct RecoverWithSharedEntry {
  static constexpr EntryType kType = EntryType::recover_with_shared;
  RecoverEntry recover;
  bool has_users = false;
  std::vector<std::string> users;  // as in protocol::UserList
  protocol::KeptSettings settings;
  protocol::KeptScripts scripts;
  Millis time = 0;        // the leader's lock time
  uint64_t replaces = 0;  // the cluster whose whole state is dropped for it, or 0 [recovery-replaces]
  void fields(auto& a) {
    a(recover, has_users, users, settings, scripts, time);
    if (a.version() >= kGroupsVersion) a(recover.table.seals, replaces);
  }
};

// The next list of coordinators [cluster-identity]. It changes nothing when its version is not the next one, or when it
// is malformed.
struct CoordinatorsEntry {
  static constexpr EntryType kType = EntryType::coordinators;
  protocol::CoordinatorList list;
  void fields(auto& a) { a(list); }
};

// The leader's digest of all outcomes up to an index. A coordinator with a different digest has a diverged state
// [deterministic-apply].
struct DigestEntry {
  static constexpr EntryType kType = EntryType::digest;
  uint64_t index = 0;
  uint64_t digest = 0;
  void fields(auto& a) { a(index, digest); }
};

}  // namespace chainring::coordinator
