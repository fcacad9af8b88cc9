#include "engine/keyspace/snapshots.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace chainring::engine {

std::shared_ptr<const void> QueuedTexts::share(std::string_view text) {
  Share owner = OfferedMemory::owner_of(text);
  if (owner == nullptr) return nullptr;
  std::weak_ptr<Share>& known = shares_[owner.get()];
  std::shared_ptr<Share> common = known.lock();
  if (common == nullptr) known = common = std::make_shared<Share>(std::move(owner));
  return common;
}

uint64_t QueuedTexts::held_bytes() {
  std::erase_if(shares_, [](const auto& one) { return one.second.expired(); });
  uint64_t bytes = 0;
  for (const auto& [memory, common] : shares_) {
    if (common.lock()->use_count() == 1) bytes += memory->offered_bytes();
  }
  return bytes;
}

Snapshots& Snapshots::join(KeyStore& store, Reader& reader) {
  if (store.snapshots_ == nullptr) store.set_snapshots(std::make_unique<Snapshots>(store));
  store.snapshots_->readers_.push_back(&reader);
  return *store.snapshots_;
}

void Snapshots::leave(KeyStore& store, Reader& reader) {
  std::erase(store.snapshots_->readers_, &reader);
  if (!store.snapshots_->readers_.empty()) return;
  ASSERT(store.snapshots_->pinned_.empty(), "only snapshots pin entries");
  store.set_snapshots(nullptr);
}

void Snapshots::pin(Pin& pin, const Entry& entry) {
  pin.entry = &entry;
  pinned_[&entry].pins.push_back(&pin);
}

void Snapshots::unpin(Pin& pin) {
  if (pin.entry == nullptr) return;
  const auto found = pinned_.find(std::exchange(pin.entry, nullptr));
  std::erase(found->second.pins, &pin);
  if (!found->second.pins.empty()) return;
  Entry* const dropped = found->second.dropped;
  pinned_.erase(found);
  if (dropped == nullptr) return;
  const auto garbage = std::make_shared<Garbage>();
  garbage->add(dropped);
  free_later(garbage);
}

void Snapshots::free_later(std::function<bool()> free_part) {
  store_.garbage_.add(std::move(free_part), 1);  // the byte shows that there is work
}

void Snapshots::free_later(const std::shared_ptr<Garbage>& dropped) {
  if (dropped->bytes() == 0) return;
  free_later([dropped, &store = store_] {
    constexpr size_t kElementsAtOnce = 4;
    dropped->set_snapshots(store.snapshots_.get());  // a table may have pinned entries
    return dropped->free_some(kElementsAtOnce);
  });
}

void Snapshots::free_before(Keyspace& kept, uint64_t position, size_t keys_max) {
  std::vector<Entry*> entries;
  kept.table.take_some(keys_max, entries, kept.table.bucket_start(position << (64 - kPositionBits)));
  const auto garbage = std::make_shared<Garbage>();
  garbage->set_snapshots(this);
  for (Entry* entry : entries) {
    kept.entry_bytes -= entry->memory_bytes();
    garbage->add(entry);
  }
  free_later(garbage);
}

bool Snapshots::has_one_after(uint64_t cut) const {
  return std::ranges::any_of(readers_, [cut](const Reader* reader) { return reader->cut() > cut; });
}

bool Snapshots::is_late_for(const Reader& reader) const {
  const Undo* const undo = store_.recording();
  return store_.cut() >= reader.cut() && (undo == nullptr || undo->cut() >= reader.cut());
}

void Snapshots::before_key_change(const Key& key) {
  for (Reader* reader : readers_) {
    if (key.db < kDatabaseCount) reader->before_key_change(key, is_late_for(*reader));
    reader->check_limit();
  }
}

void Snapshots::before_value_change(const Key& key, const ValueChange& change) {
  before_key_change(key);
  if (pinned_.empty()) return;
  const auto found = pinned_.find(store_.find(key));
  if (found == pinned_.end()) return;
  texts_.begin_op();
  for (Pin* pin : found->second.pins) pin->before_value_change(change);
  for (Reader* reader : readers_) reader->check_limit();
}

void Snapshots::before_database_change(Slot slot, uint8_t db) {
  if (db >= kDatabaseCount) return;
  for (Reader* reader : readers_) reader->before_database_change(slot, db, is_late_for(*reader));
}

void Snapshots::on_moved(const Entry* from, const Entry* to) {
  if (from == to) return;
  auto node = pinned_.extract(from);
  if (node.empty()) return;
  for (Pin* pin : node.mapped().pins) pin->entry = to;
  node.key() = to;
  pinned_.insert(std::move(node));
}

void Snapshots::on_swapped(Slot slot, const Keyspace& one, const Keyspace& other) {
  for (Reader* reader : readers_) reader->on_swapped(slot, one, other);
}

bool Snapshots::take_if_pinned(Entry* entry) {
  const auto found = pinned_.find(entry);
  if (found == pinned_.end()) return false;
  found->second.dropped = entry;
  for (Pin* pin : found->second.pins) pin->on_dropped();
  return true;
}

bool Snapshots::take_if_unread(Slot slot, Keyspace& keys) {
  const uint64_t seed = store_.context().hash_seed;
  std::shared_ptr<Keyspace> kept;
  for (Reader* reader : readers_) {
    if (!reader->reads(slot, keys)) continue;
    if (keys.table.size() > 0) {
      kept.reset(new Keyspace(seed), [this, seed](Keyspace* read) {
        const auto garbage = std::make_shared<Garbage>();
        garbage->add(read->table, seed, read->memory_bytes());
        free_later(garbage);
        delete read;
      });
      keys.move_to(*kept);
      kept->deadlines.clear();
    }
    reader->on_dropped(slot, keys, kept);
  }
  return kept != nullptr;
}

}  // namespace chainring::engine
