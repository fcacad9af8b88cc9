// The keys that an import restores, if it shall leave the rest of the cluster alone.
//
// **[import-selects]** With --db or --match, the import writes only the selected keys and its note of progress. It
// restores no rule, setting, function or script, because the other applications use these too. It restores no Raft
// lock, because no flush removes one, and its owner has moved on since the backup.
//
// Thread-safety: a plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/glob.h"

namespace chainring::transfer {

struct KeySelection {
  std::optional<int> db;
  std::optional<std::string> pattern;  // as for SCAN

  [[nodiscard]] bool is_all() const { return !db && !pattern; }
  [[nodiscard]] bool has_database(uint64_t number) const { return !db || static_cast<uint64_t>(*db) == number; }
  [[nodiscard]] bool has(uint64_t in_db, std::string_view key) const {
    return has_database(in_db) && (!pattern || protocol::glob_match(*pattern, key));
  }
};

}  // namespace chainring::transfer
