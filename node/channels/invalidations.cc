#include "node/channels/invalidations.h"

#include <algorithm>

namespace chainring::node {

void Invalidations::read(Slot slot, std::span<const uint64_t> hashes, ConnId by) {
  if (readers_.size() + hashes.size() > kKeysMax) {
    for (const auto& [key, links] : readers_) {
      for (const ConnId link : links) tell_all(link);
    }
    readers_.clear();
  }
  for (const uint64_t hash : hashes) {
    std::vector<ConnId>& links = readers_[SlotKey{slot, hash}];
    if (std::find(links.begin(), links.end(), by) == links.end()) links.push_back(by);
  }
}

void Invalidations::tell(ConnId link, std::string_view key, const Origin& by) {
  pending_[link].keys.push_back({std::string(key), link == by.link ? by.client : 0});
}

void Invalidations::changed(Record record, std::string_view key, uint64_t hash, const Origin& by,
                            const std::set<ConnId>& broadcast) {
  for (const ConnId link : broadcast) held_[record.slot].push_back({record.sequence, link, std::string(key), by});
  const auto at = readers_.find(SlotKey{record.slot, hash});
  if (at == readers_.end()) return;
  for (const ConnId link : at->second) {
    if (!broadcast.contains(link)) tell(link, key, by);
  }
  readers_.erase(at);
}

void Invalidations::changed_all(Record record, const std::set<ConnId>& broadcast) {
  for (const ConnId link : broadcast) held_[record.slot].push_back({record.sequence, link, std::nullopt, {}});
  for (auto at = readers_.begin(); at != readers_.end();) {
    const auto here = at++;
    if (here->first.slot != record.slot) continue;
    for (const ConnId link : here->second) {
      if (!broadcast.contains(link)) tell_all(link);
    }
    readers_.erase(here);
  }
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
  for (auto at = readers_.begin(); at != readers_.end();) {
    const auto here = at++;
    std::erase(here->second, link);
    if (here->second.empty()) readers_.erase(here);
  }
}

}  // namespace chainring::node
