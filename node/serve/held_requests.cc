#include "node/serve/held_requests.h"

#include <algorithm>
#include <utility>

namespace chainring::node {

void HeldRequests::apply(const protocol::HoldRequests& wishes) {
  for (const uint64_t id : wishes.held) wishes_[id] = Wish::hold;
  for (const uint64_t id : wishes.released) {
    if (const auto wish = wishes_.find(id); wish != wishes_.end()) wish->second = Wish::release;
    release(id);
  }
  for (const uint64_t id : wishes.abandoned) {
    wishes_[id] = Wish::abandon;
    if (const auto item = items_.find(id); item != items_.end()) item->second.is_abandoned = true;
    release(id);
  }
  // A released request that has not begun can wait again, unless a later one of its slot is to run.
  std::set<Slot> running;
  for (auto at = released_.end(); at != released_.begin() && !wishes.held.empty() && bytes_ <= kBytesMax;) {
    const Item& item = items_.at(*--at);
    if (running.contains(item.slot) || !std::ranges::binary_search(wishes.held, item.id)) {
      running.insert(item.slot);
      continue;
    }
    at = released_.erase(at);
    if (--released_in_[item.slot] == 0) released_in_.erase(item.slot);
    if (item.is_ordered) ordered_.emplace(item.slot, item.id);
  }
  // A client's later requests must be held if its earlier ones are. So the oldest wishes go.
  if (wishes_.size() > kWishesMax) release_all();
  while (wishes_.size() > kWishesMax) wishes_.erase(wishes_.begin());
  is_empty_ = wishes_.empty() && items_.empty();
}

// Ids ascend, except behind a request that came in pieces. The wish about such a late request is forgotten.
bool HeldRequests::takes(Item item, std::string_view bytes) {
  const uint64_t id = item.id;
  const auto wish = wishes_.find(id);
  const bool is_named = wish != wishes_.end();  // even a released one is heavy, so the rest of the input may pass it
  const bool is_held = is_named && wish->second == Wish::hold;
  item.is_abandoned = is_named && wish->second == Wish::abandon;
  wishes_.erase(wishes_.begin(), wishes_.upper_bound(id));
  if ((id < last_id_ && !item.is_ordered) || bytes_ > kBytesMax) release_all();
  last_id_ = std::max(last_id_, id);
  // No receipt covers a reply before all writes with lower numbers have run. So heavy ones keep their order
  // [replies-kept].
  if (is_named && item.has_number) item.passes_others = false;
  if (!is_held && item.is_ordered) take_along(item);

  const bool is_behind = released_in_.contains(item.slot) &&
                         (!item.passes_others || has_items(item.slot, item.client) || has_items(item.slot, 0));
  const bool waits = (is_named || is_behind) && !items_.contains(id);
  if (waits) {
    by_client_.emplace(item.slot, item.client, id);
    item.bytes = bytes;
    item.was_held = is_named;
    bytes_ += sizeof(Item) + bytes.size();
    if (!is_held) mark_released(id, item.slot);
    if (is_held && item.is_ordered) ordered_.emplace(item.slot, id);
    items_.emplace(id, std::move(item));
  }
  is_empty_ = wishes_.empty() && items_.empty();
  return waits;
}

void HeldRequests::release(uint64_t id) {
  const auto item = items_.find(id);
  if (item == items_.end()) return;
  if (item->second.is_ordered) take_along(item->second);
  ordered_.erase({item->second.slot, id});
  mark_released(id, item->second.slot);
}

// Releases what has to run before the item. A request that is released has taken along the earlier ones already.
void HeldRequests::take_along(const Item& item) {
  if (!item.passes_others) return release_before(item.slot, item.id);
  for (const uint64_t client : {item.client, uint64_t{0}}) {
    const auto first = by_client_.lower_bound({item.slot, client, 0});
    for (auto at = by_client_.lower_bound({item.slot, client, item.id}); at != first;) {
      const Item& earlier = items_.at(std::get<2>(*--at));
      if (!earlier.is_ordered) continue;
      if (ordered_.erase({item.slot, earlier.id}) == 0) break;
      mark_released(earlier.id, item.slot);
      if (!earlier.passes_others) release_before(item.slot, earlier.id);
    }
  }
}

bool HeldRequests::has_items(Slot slot, uint64_t client) const {
  return by_client_.lower_bound({slot, client, 0}) != by_client_.upper_bound({slot, client, UINT64_MAX});
}

void HeldRequests::mark_released(uint64_t id, Slot slot) {
  if (released_.insert(id).second) ++released_in_[slot];
}

void HeldRequests::release_before(Slot slot, uint64_t id) {
  const auto end = ordered_.lower_bound({slot, id});
  for (auto at = ordered_.lower_bound({slot, 0}); at != end; at = ordered_.erase(at)) mark_released(at->second, slot);
}

void HeldRequests::release_all() {
  for (const auto& [id, item] : items_) mark_released(id, item.slot);
  ordered_.clear();
}

HeldRequests::Item HeldRequests::pop() {
  Item item = std::move(items_.extract(released_.extract(released_.begin()).value()).mapped());
  if (--released_in_[item.slot] == 0) released_in_.erase(item.slot);
  ordered_.erase({item.slot, item.id});
  by_client_.erase({item.slot, item.client, item.id});
  bytes_ -= sizeof(Item) + item.bytes.size();
  is_empty_ = wishes_.empty() && items_.empty();
  return item;
}

}  // namespace chainring::node
