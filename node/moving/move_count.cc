#include "node/moving/move_count.h"

#include <algorithm>
#include <map>

#include "engine/step.h"

namespace chainring::node {

void MoveCount::add_key(Slot from, Slot to, const engine::KeyView& key) {
  ++sums_.keys;
  sums_.bytes += key.bytes;
  sums_.largest_key_bytes = std::max(sums_.largest_key_bytes, engine::travelling_bytes(key));
  slots_[from].gain -= static_cast<int64_t>(key.bytes);
  slots_[to].gain += static_cast<int64_t>(key.bytes);
}

void MoveCount::end_slot(Slot slot, const engine::Database& database) {
  if (has(slot)) return;
  counted_.set(slot);
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db)
    slots_[slot].present += static_cast<int64_t>(database.slot_bytes(slot, db));
}

protocol::MoveReport MoveCount::report(const ring::Table& table) const {
  protocol::MoveReport report = sums_;
  auto& largest = report.largest_slots;
  std::map<MemberId, int64_t> gains;
  for (const protocol::TableRange& range : table.message().ranges) {
    int64_t of_range = 0;
    for (Slot slot = range.first; slot <= range.last; ++slot) {
      const auto [present, gain] = slots_[slot];
      of_range += gain;
      if (present + gain > 0) largest.push_back({slot, static_cast<uint64_t>(present + gain)});
    }
    for (const MemberId member : range.chain) gains[member] += of_range;
  }
  for (const auto& [member, bytes] : gains) {
    if (bytes != 0) report.gains.push_back({member, bytes});
  }
  const auto end = largest.begin() + static_cast<ptrdiff_t>(std::min(largest.size(), protocol::MoveReport::kSlotsMax));
  std::ranges::nth_element(largest, end, std::greater(), &protocol::MoveReport::SlotBytes::bytes);
  largest.erase(end, largest.end());
  return report;
}

}  // namespace chainring::node
