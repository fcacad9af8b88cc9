#include "node/serve/held_requests.h"

#include <algorithm>
#include <utility>

namespace chainring::node {

void HeldRequests::apply(const protocol::HoldRequests& wishes) {
  for (const uint64_t id : wishes.held) wishes_[id] = Wish::hold;
  for (const uint64_t id : wishes.released) {
    wishes_.erase(id);
    release(id);
  }
  for (const uint64_t id : wishes.abandoned) {
    wishes_[id] = Wish::abandon;
    if (const auto item = items_.find(id); item != items_.end()) item->second.is_abandoned = true;
    release(id);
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
  const bool is_held = wish != wishes_.end() && wish->second == Wish::hold;
  item.is_abandoned = wish != wishes_.end() && wish->second == Wish::abandon;
  wishes_.erase(wishes_.begin(), wishes_.upper_bound(id));
  if ((id < last_id_ && !item.is_ordered) || bytes_ > kBytesMax) release_all();
  last_id_ = std::max(last_id_, id);
  if (!is_held && item.is_ordered) release_before(item.slot, id);

  const bool waits = (is_held || item.is_abandoned || has_released()) && !items_.contains(id);
  if (waits) {
    item.bytes = bytes;
    bytes_ += sizeof(Item) + bytes.size();
    if (!is_held) released_.insert(id);
    if (is_held && item.is_ordered) ordered_.emplace(item.slot, id);
    items_.emplace(id, std::move(item));
  }
  is_empty_ = wishes_.empty() && items_.empty();
  return waits;
}

void HeldRequests::release(uint64_t id) {
  const auto item = items_.find(id);
  if (item == items_.end()) return;
  if (item->second.is_ordered) release_before(item->second.slot, id + 1);
  released_.insert(id);
}

void HeldRequests::release_before(Slot slot, uint64_t id) {
  const auto end = ordered_.lower_bound({slot, id});
  for (auto at = ordered_.lower_bound({slot, 0}); at != end; at = ordered_.erase(at)) released_.insert(at->second);
}

void HeldRequests::release_all() {
  for (const auto& [id, item] : items_) released_.insert(id);
  ordered_.clear();
}

HeldRequests::Item HeldRequests::pop() {
  Item item = std::move(items_.extract(released_.extract(released_.begin()).value()).mapped());
  ordered_.erase({item.slot, item.id});
  bytes_ -= sizeof(Item) + item.bytes.size();
  is_empty_ = wishes_.empty() && items_.empty();
  return item;
}

}  // namespace chainring::node
