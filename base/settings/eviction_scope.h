// The keys that eviction may remove, as the setting evict-only names them [kept-keys].
//
// The stored text is a list of items such as "db=1,prefix=cache:". A key is in the scope if it matches any item. In a
// prefix, \xHH stands for the byte with that hexadecimal value. An empty text means all keys. All releases read a
// stored text alike [stored-lists-stay].
//
// Thread-safety: a plain value.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace chainring {

// Among the cluster-wide values, this name has what the nodes' own values of evict-only have in common [kept-agreed].
// It is no setting, so clients can neither read nor set it.
inline constexpr std::string_view kEvictOnlyOfNodes = "evict-only (options of the nodes)";

class EvictionScope {
 public:
  static constexpr uint8_t kDatabases = 16;
  static constexpr size_t kPrefixesMax = 16;
  static constexpr std::string_view kNoKeys = "none";  // the text of an empty intersection; the setting refuses it

  EvictionScope() = default;  // all keys
  // Turns what an operator has typed into a stored text, which means the same if it is typed again [typed-lists]. The
  // error gives the right spelling.
  [[nodiscard]] static Result<std::string> stored_text(std::string_view typed);
  // Returns what an operator has to type to get the scope of a stored text. That is usually the same text.
  [[nodiscard]] static std::string typed_text(std::string_view stored);
  // Returns what an ambiguous text probably means, for a message.
  [[nodiscard]] static std::optional<std::string> guessed_text(std::string_view typed);
  // Reads a stored text. Returns nullopt if it is malformed.
  [[nodiscard]] static std::optional<EvictionScope> parse(std::string_view text);
  // The same, but a malformed text means no keys, which is safe.
  [[nodiscard]] static EvictionScope of(std::string_view text);
  // Equal scopes have the same text, which is printable ASCII.
  [[nodiscard]] std::string text() const;

  // Returns a scope whose keys are all in both. It lacks the keys that one names by database and the other by prefix.
  [[nodiscard]] EvictionScope intersection(const EvictionScope& other) const;

  [[nodiscard]] bool has_all_keys() const { return databases_ == kAllDatabases; }
  [[nodiscard]] bool has_all_of(uint8_t db) const { return (databases_ >> db & 1) != 0; }
  [[nodiscard]] bool has_any_of(uint8_t db) const { return has_all_of(db) || !prefixes_.empty(); }
  [[nodiscard]] bool has(uint8_t db, std::string_view key) const { return has_all_of(db) || has_prefix_of(key); }
  bool operator==(const EvictionScope&) const = default;

 private:
  static constexpr uint32_t kAllDatabases = (1U << kDatabases) - 1;

  [[nodiscard]] bool has_prefix_of(std::string_view key) const {
    return std::ranges::any_of(prefixes_, [key](const std::string& prefix) { return key.starts_with(prefix); });
  }
  void set_prefixes(std::vector<std::string> prefixes);

  uint32_t databases_ = kAllDatabases;  // a bit for each
  std::vector<std::string> prefixes_;   // sorted; none begins with another one
};

}  // namespace chainring
