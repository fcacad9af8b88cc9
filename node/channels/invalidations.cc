#include "node/channels/invalidations.h"

#include <algorithm>

namespace chainring::node {

void Invalidations::read(Slot slot, std::span<const uint64_t> hashes, ConnId by, size_t bytes_max) {
  if (hashes.empty()) return;
  Read& read = readers_[by];
  const size_t buckets = read.keys.bucket_count();
  read.slots.set(slot);
  for (const uint64_t hash : hashes) read.keys.insert(SlotKeyHash()({slot, hash}));
  if (read.keys.size() > kKeysMax) {
    tell_all(by);
    readers_.erase(by);
  } else if (read.keys.bucket_count() != buckets) {
    while (bytes() > bytes_max) {
      const auto most =
          std::ranges::max_element(readers_, {}, [](const auto& one) { return one.second.keys.bucket_count(); });
      tell_all(most->first);
      readers_.erase(most);
    }
  }
}

size_t Invalidations::bytes() const {
  size_t sum = 0;
  for (const auto& [link, read] : readers_) sum += sizeof(read) + read.keys.bucket_count() * (sizeof(size_t) + 1);
  return sum;
}

void Invalidations::tell(ConnId link, std::string_view key, const Origin& by) {
  pending_[link].keys.push_back({std::string(key), link == by.link ? by.client : 0});
}

void Invalidations::changed(Record record, std::string_view key, uint64_t hash, const Origin& by,
                            const std::set<ConnId>& broadcast) {
  for (const ConnId link : broadcast) held_[record.slot].push_back({record.sequence, link, std::string(key), by});
  for (auto at = readers_.begin(); at != readers_.end();) {
    auto& [link, read] = *at;
    if (read.keys.erase(SlotKeyHash()({record.slot, hash})) != 0 && !broadcast.contains(link)) tell(link, key, by);
    at = read.keys.empty() ? readers_.erase(at) : std::next(at);
  }
}

// A process that is told to forget all keys has none left in other slots either. One with BCAST is told only later, so
// it has to hear of the changes in those slots until then.
void Invalidations::changed_all(Record record, const std::set<ConnId>& broadcast) {
  for (const ConnId link : broadcast) held_[record.slot].push_back({record.sequence, link, std::nullopt, {}});
  std::erase_if(readers_, [&](const auto& reader) {
    const bool forgets = reader.second.slots[record.slot] && !broadcast.contains(reader.first);
    if (forgets) tell_all(reader.first);
    return forgets;
  });
}

void Invalidations::release(const std::function<bool(Record)>& is_uncommitted) {
  for (auto& [slot, changes] : held_) {
    for (; !changes.empty() && !is_uncommitted({slot, changes.front().sequence}); changes.pop_front()) {
      const Held& change = changes.front();
      change.key ? tell(change.link, *change.key, change.by) : tell_all(change.link);
    }
  }
  std::erase_if(held_, [](const auto& slot) { return slot.second.empty(); });
}

// A client's own change must not hide that of another client [own-changes-silent].
std::map<ConnId, Invalidations::Told> Invalidations::take() {
  for (auto& [link, told] : pending_) {
    const std::vector<Told::Key> changes = std::exchange(told.keys, {});
    std::map<std::string_view, size_t> positions;
    for (const Told::Key& change : changes) {
      const auto [at, is_new] = positions.try_emplace(change.key, told.keys.size());
      if (is_new) told.keys.push_back(change);
      if (told.keys[at->second].by != change.by) told.keys[at->second].by = 0;
    }
  }
  return std::exchange(pending_, {});
}

void Invalidations::forget_link(ConnId link) {
  pending_.erase(link);
  readers_.erase(link);
}

}  // namespace chainring::node
