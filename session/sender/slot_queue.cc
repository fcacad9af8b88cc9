#include "session/sender/slot_queue.h"

#include <algorithm>

#include "base/check.h"

namespace chainring::session {

namespace {

LastRequests::key_type index_key_of(const Outstanding& request) { return {request.place, request.to.ticket.client}; }

[[gnu::noinline]] void add_to_index(Outstanding& request, LastRequests& index) {
  request.is_indexed = true;
  request.own_previous = std::exchange(index[index_key_of(request)], &request);
  if (request.own_previous != nullptr) request.own_previous->own_next = &request;
}

[[gnu::noinline]] void remove_from_index(Outstanding& request, LastRequests& index) {
  Outstanding* const previous = std::exchange(request.own_previous, nullptr);
  Outstanding* const next = std::exchange(request.own_next, nullptr);
  request.is_indexed = false;
  if (previous != nullptr) previous->own_next = next;
  if (next != nullptr) {
    next->own_previous = previous;
  } else if (previous != nullptr) {
    index[index_key_of(request)] = previous;
  } else {
    index.erase(index_key_of(request));
  }
}

}  // namespace

const Outstanding* SlotQueue::last_of(ClientId client, const LastRequests& index) const {
  if (requests_.empty()) return nullptr;
  if (requests_.back().to.ticket.client == client) return &requests_.back();
  const auto last = index.find({requests_.back().place, client});
  return last == index.end() ? nullptr : last->second;
}

void SlotQueue::append(Outstanding& request, LastRequests& index) {
  if (!requests_.empty()) {
    if (!requests_.back().is_indexed) add_to_index(requests_.back(), index);
    add_to_index(request, index);
  }
  if (request.is_write()) {
    request.number = next_number_++;
  } else {
    ++reads_;
  }
  requests_.push_back(request);
}

void SlotQueue::remove(Outstanding& request, LastRequests& index) {
  ASSERT(!request.out() && !request.held, "what is out or held is taken back before it is removed");
  if (!request.is_write()) --reads_;
  if (request.is_indexed) remove_from_index(request, index);
  settle_number(request);
  requests_.erase(requests_.iterator_to(request));
}

void SlotQueue::settle_number(Outstanding& request) {
  if (request.number != answered_below_) return;
  auto next = std::next(requests_.iterator_to(request));
  // There is no unanswered write before it, so the next write behind it is the lowest. Each request is passed once.
  while (next != requests_.end() && !next->is_write()) ++next;
  answered_below_ = next == requests_.end() ? next_number_ : next->number;
}

void SlotQueue::number_reads() {
  if (reads_ == 0) return;
  ClientSet writers;
  auto first = requests_.end();
  for (; first != requests_.begin(); --first) {
    Outstanding& request = *std::prev(first);
    if (request.is_write()) {
      if (request.was_sent) break;
      next_number_ = request.number;
      writers.insert(request.to.ticket.client);
    } else if (!request.was_sent && request.may_be_replica_read() && writers.contains(request.to.ticket.client)) {
      request.number = next_number_;
      --reads_;
    }
  }
  for (; first != requests_.end(); ++first) {
    if (first->is_write()) first->number = next_number_++;
  }
}

void SlotQueue::take_number_back(Outstanding& read) {
  settle_number(read);
  read.number = 0;
  ++reads_;
}

bool SlotQueue::waits_for_read(const Outstanding& write) const {
  if (reads_ == 0 || !write.is_write() || write.alone) return false;
  for (const Outstanding* before = write.own_previous; before != nullptr; before = before->own_previous) {
    if (!before->is_write()) return true;
    if (before->out() && !before->alone) break;  // it has waited for the reads before it
  }
  return false;
}

SlotQueue::OrderConstraint SlotQueue::order_constraint(const Outstanding& request) const {
  if (request.alone) return {};
  for (const Outstanding* before = request.own_previous; before != nullptr; before = before->own_previous) {
    if (before->held) continue;
    if (!before->out()) return {OrderConstraint::Kind::waits, nullptr};
    return before->replica_read ? OrderConstraint{OrderConstraint::Kind::member, before->lane}
                                : OrderConstraint{OrderConstraint::Kind::head, nullptr};
  }
  return {};
}

bool SlotQueue::must_wait(const Outstanding& request) const {
  if (request.is_write()) return waits_for_read(request);
  if (replica_reads_ == 0) return false;  // the head executes requests in the order of its link
  const OrderConstraint::Kind kind = order_constraint(request).kind;
  return kind == OrderConstraint::Kind::member || kind == OrderConstraint::Kind::waits;
}

std::optional<Micros> SlotQueue::came_at(uint64_t number) const {
  const auto found = std::find_if(requests_.begin(), requests_.end(),
                                  [number](const Outstanding& one) { return one.is_write() && one.number >= number; });
  return found != requests_.end() && found->number == number ? std::optional(found->came_at) : std::nullopt;
}

Outstanding* SlotQueue::first_waiting(const ClientSet& but) {
  const auto found = std::find_if(requests_.begin(), requests_.end(), [&](const Outstanding& one) {
    return one.waits() && !but.contains(one.to.ticket.client);
  });
  return found == requests_.end() ? nullptr : &*found;
}

bool SlotQueue::outlasts_attempt(const Outstanding& request) const {
  return request.out() && !request.replica_read && request.attempt != attempt_ && is_slot(request.place) &&
         (request.flags & protocol::kRequestSpans) != 0;
}

bool SlotQueue::awaits_replies(const Outstanding* but) const {
  constexpr size_t kLookedAtMax = 256;
  uint32_t left = out_;
  size_t looked_at = 0;
  for (const Outstanding& request : requests_) {
    if (left == 0 || ++looked_at > kLookedAtMax) break;
    if (!request.out() || request.replica_read) continue;
    if (&request != but && !(serving_ ? request.may_wait_long() : outlasts_attempt(request))) break;
    --left;
  }
  return left > 0;
}

ClientSet SlotQueue::clients_of_earlier_attempts() const {
  ClientSet clients;
  if (out_ == 0) return clients;
  for (const Outstanding& request : requests_) {
    if (outlasts_attempt(request)) clients.insert(request.to.ticket.client);
  }
  return clients;
}

bool SlotQueue::would_overtake(const Outstanding& read) const {
  if (read.alone || (!parked_ && replica_reads_ == 0)) return false;
  for (const Outstanding* before = read.own_previous; before != nullptr; before = before->own_previous) {
    if (before->waits() || before->replica_read) return true;
  }
  return false;
}

void SlotQueue::hold(Outstanding& read) {
  Outstanding* const before = own_before(read);
  ASSERT(before != nullptr, "an answer is held for an earlier request");
  ASSERT(can_hold() && !read.out() && !read.is_write(), "a read that came back is held, within bounds");
  before->holds = true;
  read.held = true;
  ++held_;
}

void SlotQueue::release_held(Outstanding& read) {
  ASSERT(read.held && held_ > 0, "what is let go was held");
  read.held = false;
  --held_;
}

Outstanding* SlotQueue::freed_by(Outstanding& request) {
  if (!request.holds) return nullptr;
  if (Outstanding* const before = own_before(request)) {
    before->holds = true;
    return nullptr;
  }
  return request.own_next != nullptr && request.own_next->held ? request.own_next : nullptr;
}

protocol::Request SlotQueue::header(Place place, const Outstanding& request) const {
  protocol::Request header;
  header.slot = is_slot(place) ? place : protocol::kNoSlot;
  header.db = request.db;
  header.flags = request.replica_read ? request.flags : request.flags & ~protocol::kRequestAnyMember;
  if (request.may_have_written())
    header.flags |=
        request.misplaced && place != kRingPlace ? protocol::kOutcomeQuery : uint16_t{protocol::kRequestResent};
  if (place == kRingPlace) header.flags |= protocol::kRequestRing;
  if (all_answered_ && is_slot(place)) header.flags |= protocol::kRequestAllAnswered;
  header.attempt = attempt_;
  header.epoch = epoch_;
  header.number = request.number;
  header.answered_below = answered_below_;
  header.client = request.place == kLockPlace ? request.to.ticket.client : request.client;  // the leader counts waiters
  return header;
}

void SlotQueue::sent(Outstanding& request) {
  request.was_sent = true;
  request.attempt = attempt_;
  request.unknown_outcomes = unknown_outcomes_;
  ++(request.replica_read ? replica_reads_ : out_);
}

void SlotQueue::came_back(Outstanding& request) {
  uint32_t& count = request.replica_read ? replica_reads_ : out_;
  ASSERT(!request.out() && count > 0, "only what was out comes back");
  --count;
  request.replica_read = false;
}

bool SlotQueue::bounced(const Outstanding& request) {
  if (request.attempt != attempt_) return false;
  ++attempt_;
  serving_ = false;
  return true;
}

void SlotQueue::answered(const Outstanding& request, Epoch epoch) {
  learn(epoch);
  if (request.unknown_outcomes == unknown_outcomes_) settled_outcomes_ = unknown_outcomes_;
  if (request.attempt == attempt_) serving_ = true;
}

std::bitset<kSlotCount> SlotQueues::learn_epochs(const protocol::TableMessage& table, bool is_new_generation) {
  if (is_new_generation || table_epochs_.empty()) table_epochs_.assign(kSlotCount, 0);
  if (is_new_generation) {
    for (SlotQueue& queue : queues_) queue.restart_epochs(0);
  }
  std::bitset<kSlotCount> changed;
  for (const protocol::TableRange& range : table.ranges) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (std::exchange(table_epochs_[slot], range.epoch) == range.epoch) continue;
      queues_[slot].learn(range.epoch);
      changed.set(slot);
    }
  }
  return changed;
}

[[gnu::noinline]] void SlotQueues::park(SlotQueue& queue, Micros now) {
  if (queue.parked()) return;
  queue.park();
  Parking& parking = parking_[index_of(queue)];
  parking.retry.retry_now(now);
  parked_.push_back(parking);
}

void SlotQueues::drain(SlotQueue& queue, Micros now) {
  park(queue, now);
  queue.drain();
}

void SlotQueues::unpark(SlotQueue& queue) {
  queue.unpark();
  parked_.erase(parked_.iterator_to(parking_[index_of(queue)]));
}

}  // namespace chainring::session
