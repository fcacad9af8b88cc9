#include "node/usage/key_census.h"

#include <algorithm>

#include "engine/keyspace/key_store.h"
#include "protocol/usage/heavy_names.h"
#include "protocol/usage/usage_replies.h"

namespace chainring::node {

void KeyCensus::step(const engine::KeyStore& store) {
  walk_.step(store, [&](const engine::Entry& entry, uint8_t db) { count(entry, db, store.is_kept(db, entry.key())); });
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
