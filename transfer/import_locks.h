// How an import treats the keys that are Raft locks in the cluster.
//
// **[import-locks-last]** Raft locks expire by their own time, which is not held. So while it replays commands, the
// import stores each lock key as an ordinary key under another name. At the end it turns those that still exist into
// locks. This also serves commands that name both a lock and an ordinary key.
//
// Thread-safety: none. Pure.
#pragma once

#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/ops.h"
#include "engine/rdb/rdb_file.h"
#include "protocol/lock_keys.h"

namespace chainring::transfer {

// Which names are locks in the cluster.
struct LockNames {
  // Also true of a name that is too long for its lock pattern. Such a key never fits [long-lock-names].
  [[nodiscard]] bool has(std::string_view key) const;
  // Whether the key of this record can be written as a lock. REQUIRES: it is the first record of the key.
  [[nodiscard]] bool fits(const engine::RdbRecord& record) const;
  [[nodiscard]] bool fits(std::string_view name, std::string_view string_value) const;
  // The error for a key that does not fit. REQUIRES: has(name).
  [[nodiscard]] Status too_large(std::string_view name) const;

  std::vector<std::string> prefixes;
  protocol::Placement placement{};  // has the lock patterns, and the placement rules
};

// Locks expire by their own clock, which an import cannot hold, and FLUSHALL and SWAPDB do not affect them. So while
// commands are replayed, each lock is an ordinary key under a stand-in name, on which every command works as it did at
// the old server. The stand-ins that exist at the end become locks [import-locks-last].
//
// This class remembers where stand-ins may exist, so that the end needs no scan of the cluster.
class LockStandIns {
 public:
  using Databases = std::bitset<engine::kDatabaseCount>;
  static constexpr size_t kNamesMax = 10'000'000;

  // The name has no {tag}, because a tag can make a key a lock.
  [[nodiscard]] static std::string name_for(std::string_view lock);

  // REQUIRES of all: databases are below kDatabaseCount.
  void add(uint64_t db, std::string_view lock) { locks_[std::string(lock)].set(db); }
  void remove(uint64_t db, std::string_view lock);
  void swap_databases(uint64_t first, uint64_t second);

  [[nodiscard]] bool is_full() const { return locks_.size() > kNamesMax; }
  // By the name of the lock. It may list more than exists.
  [[nodiscard]] const std::unordered_map<std::string, Databases>& locks() const { return locks_; }

 private:
  std::unordered_map<std::string, Databases> locks_;
};

}  // namespace chainring::transfer
