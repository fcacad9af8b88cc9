// Finds the names with the highest counts in a stream of any number of names, in bounded memory [usage-bounded].
//
// This is the algorithm of Misra and Gries (1982), for three counts at once. When the table is full, every name loses
// as much credit as the one in place kKept has, and names without credit are dropped. So a count is never too high, and
// it is too low by at most 1/kKept of the total. The counts of a name that was never dropped are exact.
//
// Thread-safety: none; one owner. Limits: kNamesMax names of NamedCounts::kNameBytesMax bytes.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>

#include "protocol/wire/usage_messages.h"

namespace chainring::protocol {

class HeavyNames {
 public:
  static constexpr size_t kKept = 384, kNamesMax = 2048;

  void add(std::string_view name, uint8_t db, const NamedCounts::Counts& counts) {
    add_cut(name.substr(0, NamedCounts::kNameBytesMax), static_cast<uint32_t>(name.size()), db, counts);
  }
  void add(const NamedCounts& one) { add_cut(one.name, one.name_bytes, one.db, one.counts); }
  void add(const CountList& list);
  // The names that are among the first `count` by any of their counts, in no particular order.
  [[nodiscard]] CountList heaviest(size_t count) const;

 private:
  struct Row {
    uint64_t id;
    NamedCounts named;
    NamedCounts::Counts credit = {};
  };

  void add_cut(std::string_view name, uint32_t name_bytes, uint8_t db, const NamedCounts::Counts& counts);
  void make_room();

  std::vector<Row> rows_;
  boost::unordered_flat_map<uint64_t, size_t> positions_;  // by id
};

// The first `count` by one of the counts, the highest first. It leaves out those at which that count is 0.
[[nodiscard]] CountList highest(CountList list, size_t which, size_t count);
[[nodiscard]] CountList scaled(CountList list, double factor);

}  // namespace chainring::protocol
