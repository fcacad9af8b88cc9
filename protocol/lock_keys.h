// Which keys are locks. The coordinators hold these keys, so all roles have to classify keys alike.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/placement_rules.h"
#include "protocol/slot.h"

namespace chainring::protocol {

// Reads the setting lock-prefixes [typed-lists]. Ambiguous items are left out.
[[nodiscard]] std::vector<std::string> parse_lock_prefixes(std::string_view setting);
// Fails if an item is ambiguous. The error gives the right spelling.
[[nodiscard]] Status check_lock_prefixes(std::string_view setting);
// Returns the lock pattern that matches the names with this prefix.
[[nodiscard]] std::string pattern_of_prefix(std::string_view prefix);

// Whether the key, or its {hash tag}, begins with one of the prefixes. Empty prefixes are ignored.
// `tag` is hash_tag(key). For most keys the first byte settles it, without a call of memcmp().
[[nodiscard]] inline bool has_lock_prefix(std::string_view key, std::string_view tag,
                                          const std::vector<std::string>& prefixes) {
  if (key.empty()) return false;
  for (const std::string& prefix : prefixes) {
    if (key[0] != prefix[0] && tag[0] != prefix[0]) continue;
    if (!prefix.empty() && (key.starts_with(prefix) || tag.starts_with(prefix))) return true;
  }
  return false;
}
[[nodiscard]] inline bool is_lock_key(std::string_view key, const std::vector<std::string>& prefixes) {
  return has_lock_prefix(key, hash_tag(key), prefixes);
}
// The same, or whether a lock pattern in force matches [lock-patterns].
[[nodiscard]] inline bool is_lock_key(std::string_view key, const std::vector<std::string>& prefixes,
                                      const Placement& placement) {
  return is_lock_key(key, prefixes) || placement.makes_lock(key);
}

// How many lock keys one command or transaction may name, watched keys included. A command is one entry of the log, and
// each key takes some microseconds of one turn at every coordinator [short-turns].
inline constexpr size_t kLockKeysMax = 1024;
// The error for a command that names more.
[[nodiscard]] std::string too_many_lock_keys();

}  // namespace chainring::protocol
