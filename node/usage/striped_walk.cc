#include "node/usage/striped_walk.h"

#include <algorithm>
#include <bit>

#include "engine/keyspace/key_store.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::node {
namespace {

constexpr uint64_t kKeysPerStripe = 1 << 18;
constexpr uint64_t kStripesMax = 512;  // a small table cannot tell finer stripes apart
constexpr uint64_t kKeysPerCensusStep = 1024, kPlacesPerCensusStep = 8192;

}  // namespace

StripedWalk::StripedWalk(const std::vector<protocol::SlotRange>& slots, uint64_t keys)
    : stripes_(slots.empty() ? 0 : std::bit_floor(std::min(keys / kKeysPerStripe + 1, kStripesMax))) {
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last; ++slot) slots_.push_back(static_cast<Slot>(slot));
  }
}

void StripedWalk::step(const engine::KeyStore& store, const Visit& visit) {
  const uint64_t stripe = stripe_;
  uint64_t visited = 0;
  for (uint64_t left = kPlacesPerCensusStep; left > 0 && visited < kKeysPerCensusStep; --left) {
    if (is_done() || stripe_ != stripe) return;
    const uint64_t width = engine::kEndPosition / stripes_;
    const uint64_t end = (stripe_ + 1) * width;
    const auto db = static_cast<uint8_t>(table_ % engine::kDatabaseCount);
    if (const engine::Keyspace* const keys = store.keyspace(slots_[table_ / engine::kDatabaseCount], db)) {
      position_ = keys->table.visit_bucket(position_, end, [&](const engine::Entry* entry) {
        ++visited;
        visit(*entry, db);
      });
      if (position_ < end) continue;
    }
    if (++table_ == slots_.size() * engine::kDatabaseCount) {
      table_ = 0;
      ++stripe_;
    }
    position_ = stripe_ * width;
  }
}

}  // namespace chainring::node
