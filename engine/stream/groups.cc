#include "engine/stream/groups.h"

#include <algorithm>

#include "base/check.h"

namespace chainring::engine {

StreamConsumer* StreamGroup::find(std::string_view consumer) const { return find_named(consumers_, consumer); }

StreamConsumer& StreamGroup::add(std::string_view consumer, uint64_t& bytes) {
  const auto place = place_of_name(consumers_, consumer);
  if (place != consumers_.end() && (*place)->name == consumer) return **place;
  auto made = std::make_unique<StreamConsumer>(consumer);
  bytes += bytes_of_named(*made);
  return **consumers_.insert(place, std::move(made));
}

void StreamGroup::remove(StreamConsumer& consumer, uint64_t& bytes) {
  for (auto at = consumer.pending.first(); at != consumer.pending.end(); at = consumer.pending.next(at)) {
    const auto in_group = pending_.at_least(consumer.pending[at].id);
    dequeue(pending_[in_group], bytes);
    pending_.erase(in_group, bytes);
  }
  while (consumer.pending.drop_some(bytes) != 0) continue;
  bytes -= bytes_of_named(consumer);
  consumers_.erase(place_of_name(consumers_, consumer.name));
}

std::optional<Millis> StreamGroup::idle_since() const {
  if (released_.first() != released_.items.end()) return 0;
  const auto oldest = by_time_.first();
  return oldest == by_time_.items.end() ? std::nullopt : std::optional(by_time_.items[oldest].id.rank);
}

void StreamGroup::pass_over(const Pending& pending) {
  const std::optional<StreamId> behind = id_behind(pending.id);
  queue_of(pending).from = {behind ? pending.delivered : pending.delivered + 1, behind.value_or(StreamId{})};
}

void StreamGroup::dequeue(const Pending& pending, uint64_t& bytes) {
  IdMap<Queued>& queue = queue_of(pending).items;
  queue.erase(queue.at_least({pending.delivered, pending.id}), bytes);
}

void StreamGroup::set_pending(const Pending& pending, uint64_t& bytes) {
  Pending* known = pending_.find(pending.id);
  StreamConsumer* const before = known == nullptr ? nullptr : known->consumer;
  if (before != pending.consumer) {
    if (before != nullptr) before->pending.erase(before->pending.at_least(pending.id), bytes);
    if (!pending.is_released()) pending.consumer->pending.insert({pending.id}, bytes);
  }
  if (known != nullptr) dequeue(*known, bytes);
  Queue& queue = queue_of(pending);
  const Queued::Order order{pending.delivered, pending.id};
  queue.items.insert({order}, bytes);
  queue.from = std::min(queue.from, order);
  if (known == nullptr) return pending_.insert(pending, bytes);
  *known = pending;
}

void StreamGroup::acknowledge(const StreamId& id, uint64_t& bytes) {
  const auto at = pending_.at_least(id);
  ASSERT(at != pending_.end() && pending_[at].id == id, "the caller has looked for it");
  if (StreamConsumer* consumer = pending_[at].consumer) consumer->pending.erase(consumer->pending.at_least(id), bytes);
  dequeue(pending_[at], bytes);
  pending_.erase(at, bytes);
}

size_t StreamGroup::free_some(uint64_t& bytes) {
  if (const size_t freed = pending_.drop_some(bytes); freed != 0) return freed;
  if (const size_t freed = released_.items.drop_some(bytes); freed != 0) return freed;
  if (const size_t freed = by_time_.items.drop_some(bytes); freed != 0) return freed;
  if (consumers_.empty()) return 0;
  if (const size_t freed = consumers_.back()->pending.drop_some(bytes); freed != 0) return freed;
  bytes -= bytes_of_named(*consumers_.back());
  consumers_.pop_back();
  return 1;
}

}  // namespace chainring::engine
