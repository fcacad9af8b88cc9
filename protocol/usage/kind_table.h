// Adds up counts by the kinds of keys, in bounded memory and without losing any [kinds-of-keys] [usage-bounded].
//
// Where many rare words follow the same beginning, they are ids, such as the names of users. *Folding* replaces them by
// `*`, so user:ann:feed and user:bob:feed become user:*:feed. If too many kinds remain, the lightest ones are counted
// under the empty name.
//
// Thread-safety: none; one owner. Limits: kKindsMax kinds.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/wire/usage_messages.h"

namespace chainring::protocol {

class KindTable {
 public:
  static constexpr size_t kListedMax = 384, kKindsMax = 1024;

  void add_key(std::string_view key, const NamedCounts::Counts& counts);
  void add(const CountList& kinds);
  // At most kListedMax kinds, ordered by name.
  [[nodiscard]] CountList list() const;

 private:
  void add_kind(std::string kind, const NamedCounts::Counts& counts);

  boost::unordered_flat_map<std::string, NamedCounts::Counts> kinds_;
};

// A word is rare if its keys have at most 1/`parts` of each total, and `parts`/4 of them are many. So a smaller number
// folds more. The result is ordered by name. REQUIRES: parts >= 8.
[[nodiscard]] CountList fold_kinds(CountList kinds, size_t parts);

}  // namespace chainring::protocol
