#include "node/usage/key_census.h"

#include <algorithm>
#include <bit>

#include "engine/keyspace/key_store.h"
#include "engine/table/hash_table_impl.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/usage_replies.h"

namespace chainring::node {
namespace {

constexpr uint64_t kKeysPerStripe = 1 << 18;
constexpr uint64_t kStripesMax = 512;  // a small table cannot tell finer stripes apart
constexpr uint64_t kKeysPerCensusStep = 1024, kPlacesPerCensusStep = 8192;

}  // namespace

KeyCensus::KeyCensus(const std::vector<protocol::SlotRange>& slots, uint64_t keys)
    : stripes_(slots.empty() ? 0 : std::bit_floor(std::min(keys / kKeysPerStripe + 1, kStripesMax))) {
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last; ++slot) slots_.push_back(static_cast<Slot>(slot));
  }
}

void KeyCensus::step(const engine::KeyStore& store) {
  const uint64_t goal = keys_ + kKeysPerCensusStep;
  for (uint64_t left = kPlacesPerCensusStep; left > 0 && keys_ < goal && !is_done(); --left) {
    const uint64_t width = engine::kEndPosition / stripes_;
    const uint64_t end = (stripe_ + 1) * width;
    const auto db = static_cast<uint8_t>(table_ % engine::kDatabaseCount);
    if (const engine::Keyspace* const keys = store.keyspace(slots_[table_ / engine::kDatabaseCount], db)) {
      position_ = keys->table.visit_bucket(
          position_, end, [&](const engine::Entry* entry) { count(*entry, db, store.is_kept(db, entry->key())); });
      if (position_ < end) continue;
    }
    if (++table_ == slots_.size() * engine::kDatabaseCount) {
      table_ = 0;
      ++stripe_;
    }
    position_ = stripe_ * width;
  }
}

void KeyCensus::count(const engine::Entry& entry, uint8_t db, bool is_kept) {
  const uint64_t bytes = memory_usage_of(entry);
  const protocol::NamedCounts::Counts counts = {1, bytes, entry.has_deadline() ? 0U : 1U};
  ++keys_;
  bytes_ += bytes;
  saved_bytes_ += std::max<uint64_t>(entry.plain_bytes(), entry.memory_bytes()) - entry.memory_bytes();
  kinds_.add_key(entry.key(), counts);
  if (is_kept) kept_kinds_.add_key(entry.key(), counts);
  const auto is_smaller = [bytes](const protocol::NamedCounts& one) {
    return one.counts[protocol::kMemoryBytes] < bytes;
  };
  if (largest_.size() == protocol::HotKeysOptions::kCountMax) {
    if (!is_smaller(largest_.back())) return;
    largest_.pop_back();
  }
  largest_.insert(std::ranges::find_if(largest_, is_smaller), protocol::NamedCounts::of(entry.key(), db, counts));
}

void KeyCensus::describe(protocol::TopReport& report) const {
  if (keys_ == 0 || report.keys == 0) return;
  const double factor = static_cast<double>(report.keys) / static_cast<double>(keys_);
  report.keys_sampled = std::min(keys_, report.keys);
  report.memory_bytes = static_cast<uint64_t>(static_cast<double>(bytes_) * factor);
  report.kind_contents = protocol::scaled(kinds_.list(), factor);
  report.kept_contents = protocol::scaled(kept_kinds_.list(), factor);
  report.saved_bytes = static_cast<uint64_t>(static_cast<double>(saved_bytes_) * factor);
  report.largest_keys = largest_;
}

}  // namespace chainring::node
