#include "node/usage/slot_sizes.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "engine/keyspace/key_store.h"
#include "engine/table/hash_table_impl.h"
#include "protocol/usage/key_kinds.h"

namespace chainring::node {
namespace {

constexpr double kSampledSlots = 64;
constexpr size_t kSampledKeysOfSlot = 32, kSampledBucketsMax = 1024;
// No suggestion leads straight to the warning, because it stays below a smaller share.
constexpr uint64_t kLargeSlotParts = 3;
constexpr double kSuggestedShareMax = 0.25;
constexpr double kShareOfDataMax = 0.1;
// Beside an empty queue, a few idle keys are most of the data.
constexpr double kNegligibleBytes = 256 << 10;
constexpr Micros kWeighSlotsEvery = 3 * kMicrosPerSecond;
// A listed slot has at least so many bytes, and one of so many parts of the node's data.
constexpr uint64_t kListedSlotBytesMin = 64 << 10, kListedSlotParts = 256;
// The list is renewed early if the other slots have changed by one of so many parts.
constexpr uint64_t kSuddenChangeParts = 16;

void for_each_keyspace(const engine::KeyStore& store, Slot slot, const auto& visit) {
  uint64_t left = store.counts(slot).keys;
  for (uint8_t db = 0; left > 0 && db < engine::kDatabaseCount; ++db) {
    const engine::Keyspace* const keys = store.keyspace(slot, db);
    if (keys == nullptr || keys->table.size() == 0) continue;
    left -= keys->table.size();
    visit(*keys);
  }
}

uint64_t bytes_with_tables(const engine::KeyStore& store, Slot slot) {
  uint64_t bytes = 0;
  for_each_keyspace(store, slot, [&](const engine::Keyspace& keys) { bytes += keys.memory_bytes(); });
  return bytes;
}

std::vector<std::pair<Slot, uint64_t>> bytes_of_slots(const engine::KeyStore& store) {
  std::vector<std::pair<Slot, uint64_t>> slots;
  for (uint32_t number = 0; number < kSlotCount; ++number) {
    const auto slot = static_cast<Slot>(number);
    uint64_t bytes = 0;
    for_each_keyspace(store, slot, [&](const engine::Keyspace& keys) { bytes += keys.entry_bytes; });
    if (bytes > 0) slots.emplace_back(slot, bytes);
  }
  return slots;
}

// It ends with the first id, so that a job and its logs are of one kind.
std::string kind_after_stem(std::string_view key, size_t stem_bytes) {
  std::string kind = protocol::kind_of_key(key.substr(stem_bytes));
  if (const size_t id = kind.find('*'); id != std::string::npos) kind.resize(id + 1);
  return kind;
}

// Jobs with their list look just like records with their index, which stay and grow. Only the names tell them apart.
// These are the words of Bull, BullMQ, Bee-Queue and RQ.
bool names_job_list(std::string_view key) {
  return key.ends_with(":wait") || key.ends_with(":waiting") || key.ends_with(":queue") ||
         key.find(":queue:") != std::string_view::npos || key.find(":wip:") != std::string_view::npos;
}

}  // namespace

uint64_t LargestSlots::unlisted_bytes() const {
  uint64_t bytes = store_.memory_bytes();
  for (const Slot slot : slots_) bytes -= std::min(bytes, bytes_with_tables(store_, slot));
  return bytes;
}

void LargestSlots::review(Micros now) {
  const uint64_t unlisted = unlisted_bytes();
  const uint64_t change = std::max(unlisted, unlisted_at_review_) - std::min(unlisted, unlisted_at_review_);
  if (change <= (now < review_at_ ? std::max(kListedSlotBytesMin, unlisted / kSuddenChangeParts) : 0)) return;
  review_at_ = now + kWeighSlotsEvery;
  const uint64_t least = std::max(kListedSlotBytesMin, store_.memory_bytes() / kListedSlotParts);
  std::vector<std::pair<Slot, uint64_t>> sizes;
  if (store_.memory_bytes() >= least) sizes = bytes_of_slots(store_);
  std::erase_if(sizes, [&](const auto& one) { return one.second < least; });
  std::ranges::stable_sort(sizes, std::greater(), [](const auto& one) { return one.second; });
  sizes.resize(std::min(sizes.size(), protocol::kLargestSlotsMax));
  slots_.clear();
  for (const auto& [slot, bytes] : sizes) slots_.push_back(slot);
  unlisted_at_review_ = unlisted_bytes();
}

// Of the keys that are not kept, the same share is taken to be evictable in all slots.
std::vector<protocol::SlotBytes> LargestSlots::parts_of(const protocol::StoredBytes& stored) const {
  const uint64_t cache = stored.all - std::min(stored.all, store_.kept().bytes);
  const double share = static_cast<double>(stored.evictable) / static_cast<double>(std::max<uint64_t>(cache, 1));
  std::vector<protocol::SlotBytes> parts;
  for (const Slot slot : slots_) {
    const uint64_t all = bytes_with_tables(store_, slot);
    if (all < kListedSlotBytesMin) continue;
    engine::KeptSums kept;
    for (uint8_t db = 0; db < engine::kDatabaseCount && stored.kept > 0; ++db) kept += store_.kept_keys()->of(slot, db);
    const double evictable = share * static_cast<double>(all - std::min(all, kept.bytes));
    parts.push_back({slot, all, static_cast<uint64_t>(evictable), kept.plain_bytes()});
  }
  return parts;
}

std::optional<protocol::LargeSlot> LargestSlots::too_large_for(uint64_t capacity) const {
  std::optional<protocol::LargeSlot> largest;
  if (capacity == 0) return largest;
  for (const Slot slot : slots_) {
    const uint64_t bytes = bytes_with_tables(store_, slot);
    if (bytes > (largest ? largest->bytes : capacity / kLargeSlotParts)) largest = {slot, bytes, capacity};
  }
  return largest;
}

QueueKinds::QueueKinds(std::span<const std::string_view> keys, size_t stem_bytes) {
  const bool has_jobs = std::ranges::any_of(keys, names_job_list);
  for (const std::string_view key : keys) {
    const std::string kind = kind_after_stem(key, stem_bytes);
    if ((has_jobs || !kind.ends_with('*')) && hashes_.size() < kKindsMax) hashes_.insert(protocol::key_hash(kind));
  }
}

void QueueKinds::add(const QueueKinds& more) {
  for (const uint64_t hash : more.hashes_) {
    if (hashes_.size() < kKindsMax) hashes_.insert(hash);
  }
}

// Imagines the bytes of all slots in one row, and takes the slots at regular distances.
MemorySample::MemorySample(const engine::KeyStore& store, size_t held_slots)
    : cluster_factor_(double{kSlotCount} / static_cast<double>(std::max<size_t>(held_slots, 1))) {
  const std::vector<std::pair<Slot, uint64_t>> slots = bytes_of_slots(store);
  for (const auto& [slot, bytes] : slots) bytes_ += static_cast<double>(bytes);
  const double distance = bytes_ / kSampledSlots;
  double passed = distance / 2;
  for (const auto& [slot, bytes] : slots) {
    passed += static_cast<double>(bytes);
    if (passed < distance) continue;
    const double represented = std::floor(passed / distance) * distance;
    passed -= represented;
    add_slot(store, slot, represented / static_cast<double>(bytes));
  }
}

void MemorySample::add_slot(const engine::KeyStore& store, Slot slot, double times) {
  for_each_keyspace(store, slot, [&](const engine::Keyspace& keys) {
    const size_t wanted = kSampledKeysOfSlot * keys.table.size() / store.counts(slot).keys;
    std::vector<const engine::Entry*> entries;
    double seen_bytes = 0;
    uint64_t at = 0;
    for (size_t left = kSampledBucketsMax; left > 0 && at < engine::kEndPosition && entries.size() <= wanted; --left) {
      at = keys.table.visit_bucket(at, engine::kEndPosition, [&](const engine::Entry* entry) {
        entries.push_back(entry);
        seen_bytes += static_cast<double>(entry->memory_bytes());
      });
    }
    for (const engine::Entry* const entry : entries) {
      const std::string_view name = entry->key();
      if (name.size() > protocol::kPlacementKeyBytesMax || protocol::slot_of_tag(name) != slot) continue;
      const double share = static_cast<double>(entry->memory_bytes()) / seen_bytes;
      keys_.push_back(
          {name, entry->type() == engine::ValueType::string, share * static_cast<double>(keys.entry_bytes) * times});
    }
  });
}

bool MemorySample::is_too_large(const protocol::PlacementRule& rule, const QueueKinds& queue, uint64_t capacity) const {
  struct Bytes {
    double all = 0, beside_queue = 0;  // in the whole cluster
  };
  std::map<std::string_view, Bytes> by_tag;
  Bytes most;
  for (const Key& key : keys_) {
    const std::optional<std::string_view> tag = rule.tag_of(key.name);
    if (!tag) continue;
    const std::string kind = kind_after_stem(key.name, static_cast<size_t>(tag->end() - key.name.begin()));
    // Strings with ids are the entries of a cache, even if they have an index. Queues keep their jobs in collections.
    const bool has_id = kind.ends_with('*');
    const bool is_of_queue = queue.has(kind) && !(has_id && key.is_string);
    Bytes& bytes = by_tag[*tag];
    bytes.all += is_of_queue && !has_id ? key.bytes : key.bytes * cluster_factor_;  // a fixed key exists only once
    if (!is_of_queue) bytes.beside_queue += key.bytes * cluster_factor_;
    most = {std::max(most.all, bytes.all), std::max(most.beside_queue, bytes.beside_queue)};
  }
  if (capacity != 0 && most.all > static_cast<double>(capacity) * kSuggestedShareMax) return true;
  return most.beside_queue >=
         std::max(bytes_ * cluster_factor_ * kShareOfDataMax, queue.empty() ? 0 : kNegligibleBytes);
}

}  // namespace chainring::node
