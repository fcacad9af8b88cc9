#include "protocol/usage/heavy_names.h"

#include <xxhash.h>
#include <algorithm>
#include <cmath>
#include <numeric>
#include <tuple>

namespace chainring::protocol {

void HeavyNames::add(const CountList& list) {
  for (const NamedCounts& one : list) add(one);
}

void HeavyNames::add_cut(std::string_view name, uint32_t name_bytes, uint8_t db, const NamedCounts::Counts& counts) {
  if (rows_.size() == kNamesMax) make_room();
  const uint64_t id = XXH3_64bits(name.data(), name.size()) ^ (uint64_t{name_bytes} << 8 | db);
  const auto [position, is_new] = positions_.try_emplace(id, rows_.size());
  if (is_new) rows_.push_back({id, {std::string(name), name_bytes, db}});
  Row& row = rows_[position->second];
  for (size_t which = 0; which < counts.size(); ++which) {
    row.named.counts[which] += counts[which];
    row.credit[which] += counts[which];
  }
}

void HeavyNames::make_room() {
  std::vector<uint64_t> credits(rows_.size());
  for (size_t which = 0; which < NamedCounts::Counts().size(); ++which) {
    for (size_t i = 0; i < rows_.size(); ++i) credits[i] = rows_[i].credit[which];
    std::nth_element(credits.begin(), credits.begin() + kKept, credits.end(), std::greater());
    for (Row& row : rows_) row.credit[which] -= std::min(row.credit[which], credits[kKept]);
  }
  std::erase_if(rows_, [](const Row& row) { return row.credit == NamedCounts::Counts(); });
  positions_.clear();
  for (size_t i = 0; i < rows_.size(); ++i) positions_[rows_[i].id] = i;
}

CountList HeavyNames::heaviest(size_t count) const {
  std::vector<size_t> order(rows_.size());
  std::iota(order.begin(), order.end(), 0);
  const auto end = order.begin() + static_cast<ptrdiff_t>(std::min(count, order.size()));
  std::vector<bool> is_listed(rows_.size());
  CountList list;
  for (size_t which = 0; which < NamedCounts::Counts().size(); ++which) {
    const auto value = [&](size_t i) { return rows_[i].named.counts[which]; };
    std::nth_element(order.begin(), end, order.end(), [&](size_t a, size_t b) { return value(a) > value(b); });
    for (auto at = order.begin(); at != end; ++at) {
      if (value(*at) == 0 || is_listed[*at]) continue;
      is_listed[*at] = true;
      list.push_back(rows_[*at].named);
    }
  }
  return list;
}

CountList highest(CountList list, size_t which, size_t count) {
  std::erase_if(list, [which](const NamedCounts& one) { return one.counts[which] == 0; });
  std::sort(list.begin(), list.end(), [which](const NamedCounts& a, const NamedCounts& b) {
    return std::tie(b.counts[which], a.name) < std::tie(a.counts[which], b.name);
  });
  list.resize(std::min(count, list.size()));
  return list;
}

CountList scaled(CountList list, double factor) {
  for (NamedCounts& one : list) {
    for (uint64_t& count : one.counts) count = static_cast<uint64_t>(std::llround(static_cast<double>(count) * factor));
  }
  return list;
}

}  // namespace chainring::protocol
