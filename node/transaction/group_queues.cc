#include "node/transaction/group_queues.h"

#include "base/check.h"

namespace chainring::node {

GroupQueue& GroupQueues::make_queue(bool is_open) {
  const auto queue = queues_.emplace(queues_.end());
  queue->self = queue;
  queue->is_open = is_open;
  return *queue;
}

GroupQueue& GroupQueues::queue_for(const LedTransaction& transaction) {
  if (transaction.position.earlier != nullptr) return *transaction.position.earlier->position.queue;
  if (!transaction.may_join) return make_queue(false);
  Attraction strongest;
  for (const auto& [slot, hash] : transaction.named) {
    const auto found = attractions_.find({transaction.requested.slot, hash});
    if (found != attractions_.end() && found->second.count > strongest.count) strongest = found->second;
  }
  return strongest.queue != nullptr ? *strongest.queue : make_queue(true);
}

void GroupQueues::add(LedTransaction& transaction) {
  if (transaction.requested.client != 0) {
    LedTransaction* const earlier = std::exchange(latest_[client_of(transaction)], &transaction);
    transaction.position.earlier = earlier;
    if (earlier != nullptr) earlier->position.later = &transaction;
  }
  enter(queue_for(transaction), transaction);
}

void GroupQueues::enter(GroupQueue& queue, LedTransaction& transaction) {
  transaction.position.queue = &queue;
  transaction.position.at = queue.transactions.insert(queue.transactions.end(), &transaction);
  if (!queue.is_open || !transaction.may_join) return;
  for (const LedTransaction::Key& key : transaction.named) {
    Attraction& attraction = attractions_[{transaction.requested.slot, key.second}];
    if (attraction.count != 0 && attraction.queue != &queue) continue;
    attraction = {&queue, attraction.count + 1};
    transaction.position.attracts.push_back(key);
  }
}

void GroupQueues::leave(LedTransaction& transaction, bool has_ended) {
  GroupQueue& queue = *transaction.position.queue;
  queue.transactions.erase(transaction.position.at);
  for (const LedTransaction::Key& key : std::exchange(transaction.position.attracts, {})) {
    const auto attraction = attractions_.find({transaction.requested.slot, key.second});
    if (--attraction->second.count == 0) {
      attractions_.erase(attraction);
      queue.contended.erase(key);
    } else if (has_ended && queue.contended.size() < kKeysMax) {
      queue.contended.insert(key);
    }
  }
}

LedTransaction* GroupQueues::advance(GroupQueue& queue, bool first_has_left) {
  if (!queue.transactions.empty()) return first_has_left ? queue.transactions.front() : nullptr;
  queues_.erase(queue.self);
  return nullptr;
}

LedTransaction* GroupQueues::remove(LedTransaction& transaction) {
  const LedTransaction::Position& position = transaction.position;
  if (position.earlier != nullptr) position.earlier->position.later = position.later;
  if (position.later != nullptr) {
    position.later->position.earlier = position.earlier;
  } else if (position.earlier != nullptr) {
    latest_[client_of(transaction)] = position.earlier;
  } else {
    latest_.erase(client_of(transaction));
  }
  const bool was_first = is_first(transaction);
  leave(transaction, true);
  return advance(*position.queue, was_first);
}

LedTransaction* GroupQueues::set_aside(LedTransaction& transaction) {
  ASSERT(transaction.position.earlier == nullptr, "the transactions of a client stay in one queue");
  GroupQueue& shared = *transaction.position.queue;
  if (!shared.is_open) return nullptr;
  const bool was_first = is_first(transaction);
  GroupQueue& own = make_queue(false);
  for (LedTransaction* moved = &transaction; moved != nullptr; moved = moved->position.later) {
    leave(*moved, false);
    enter(own, *moved);
  }
  return advance(shared, was_first);
}

std::vector<LedTransaction*> GroupQueues::group_of(LedTransaction& first, uint64_t enough_bytes) {
  if (!first.may_join) return {&first};
  std::vector<LedTransaction*> members;
  size_t keys = 0;
  size_t bytes = 0;
  for (LedTransaction* const next : first.position.queue->transactions) {
    keys += next->named.size();
    bytes += next->weight();
    if (!next->may_join || members.size() == kMembersMax || keys > kKeysMax || bytes > kBytesMax) break;
    members.push_back(next);
    if (bytes >= enough_bytes) break;
  }
  return members;
}

KnownKeys GroupQueues::take_contended(const LedTransaction& first, bool home_is_locked) {
  GroupQueue& queue = *first.position.queue;
  KnownKeys keys;
  for (const auto& [slot, hash] : std::exchange(queue.contended, {})) keys.hashes[slot].insert(hash);
  if (!home_is_locked || queue.transactions.size() == 1) return keys;
  for (const auto& [slot, hash] : first.named) {
    if (slot == first.requested.slot) keys.hashes[slot].insert(hash);
  }
  return keys;
}

}  // namespace chainring::node
