// The channels, patterns and prefixes that a process knows, with their holders and the memory that they take.
//
// Pure. Thread-safety: none; one owner. Lifetime: a Listened lives until its last holder is removed. Units: bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/channels/listened.h"
#include "protocol/channels/pattern_index.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::protocol {

class NameTable {
 public:
  static constexpr size_t kFurtherHolderBytes = 2 * sizeof(Holder);
  // The most memory that a name takes with its first holder.
  [[nodiscard]] static size_t bytes_of(ChannelKind kind, std::string_view name);

  NameTable() = default;
  ~NameTable();
  NameTable(const NameTable&) = delete;
  NameTable& operator=(const NameTable&) = delete;

  // Adds the holder, or replaces the one with its id.
  Listened& set(ChannelKind kind, std::string_view name, Holder holder);
  void remove(Listened& listened, uint64_t id);  // does nothing without such a holder

  [[nodiscard]] const NameSet& names(ChannelKind kind) const { return names_[static_cast<size_t>(kind)]; }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] PatternMatches match(std::string_view channel, PatternLimits limits) const {
    return index_.match(names(ChannelKind::pattern), channel, limits);
  }

  // A position among all names that stays valid while they change.
  struct Cursor {
    size_t kind = 0;
    std::optional<std::string> after;
    [[nodiscard]] bool is_at_end() const { return kind == kChannelKinds; }
  };
  // Visits the names from the cursor on, until they add up to `bytes_max`. REQUIRES: `visit` does not change the table.
  void walk(Cursor& cursor, size_t bytes_max, const auto& visit) const {
    for (size_t bytes = 0; !cursor.is_at_end(); cursor = {cursor.kind + 1, std::nullopt}) {
      const NameSet& names = names_[cursor.kind];
      for (auto at = cursor.after ? names.upper_bound(*cursor.after) : names.begin(); at != names.end(); ++at) {
        Listened& listened = **at;
        visit(listened);
        bytes += bytes_of(listened.kind(), listened.name());
        if (bytes < bytes_max) continue;
        cursor.after = listened.name();
        return;
      }
    }
  }

 private:
  static void resize_holders(Listened& listened, uint32_t count);
  static void destroy(Listened* listened);

  std::array<NameSet, kChannelKinds> names_;
  PatternIndex index_;
  size_t bytes_ = 0;
};

}  // namespace chainring::protocol
