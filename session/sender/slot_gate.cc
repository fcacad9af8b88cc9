#include "session/sender/slot_gate.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "session/sender/flow.h"

namespace chainring::session {

namespace {

LastRequests::key_type index_key_of(const Outstanding& request) { return {request.place, request.to.ticket.client}; }

[[gnu::noinline]] void add_to_index(Outstanding& request, LastRequests& index) {
  request.is_indexed = true;
  request.own_previous = std::exchange(index[index_key_of(request)], &request);
  if (request.own_previous == nullptr) return;
  request.own_previous->own_next = &request;
  request.flow = request.own_previous->flow;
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

const Outstanding* SlotGate::last_of(ClientId client, const LastRequests& index) const {
  if (requests_.empty()) return nullptr;
  const Outstanding& back = requests_.back();
  if (back.to.ticket.client == client && back.own_next == nullptr) return &back;
  const auto last = index.find({back.place, client});
  return last == index.end() ? nullptr : last->second;
}

void SlotGate::append(Outstanding& request, LastRequests& index) {
  if (!requests_.empty()) {
    if (!requests_.back().is_indexed) add_to_index(requests_.back(), index);
    add_to_index(request, index);
  }
  if (request.own_previous == nullptr) request.alone = true;
  requests_.push_back(request);
}

void SlotGate::remove(Outstanding& request, LastRequests& index) {
  ASSERT(request.stage == Stage::in_hand, "a request is taken from where it was before it is removed");
  if (request.flow != nullptr) [[unlikely]] {
    Flow& flow = *std::exchange(request.flow, nullptr);
    if (flow.first == &request) flow.first = request.own_next;
  }
  if (request.is_indexed) remove_from_index(request, index);
  settle_number(request);
  requests_.erase(requests_.iterator_to(request));
}

void SlotGate::move_ahead(Outstanding& request, LastRequests& index) {
  Outstanding& passed = *request.own_previous;
  request.own_previous = std::exchange(passed.own_previous, &request);
  passed.own_next = std::exchange(request.own_next, &passed);
  (request.own_previous != nullptr ? request.own_previous->own_next : request.flow->first) = &request;
  (passed.own_next != nullptr ? passed.own_next->own_previous : index[index_key_of(passed)]) = &passed;
  passed.alone = false;
}

void SlotGate::give_number(Outstanding& request) {
  request.number = next_number_++;
  if (&request != &requests_.back()) requests_.splice(requests_.end(), requests_, requests_.iterator_to(request));
}

void SlotGate::settle_number(Outstanding& request) {
  if (request.number != answered_below_) return;
  auto next = std::next(requests_.iterator_to(request));
  // There is no lower number before it, so the next one behind it is the lowest. Each request is passed once.
  while (next != requests_.end() && next->number == 0) ++next;
  answered_below_ = next == requests_.end() ? next_number_ : next->number;
}

void SlotGate::take_number_back(Outstanding& request) {
  settle_number(request);
  request.number = 0;
}

std::optional<Micros> SlotGate::came_at(uint64_t number) const {
  const auto found = std::ranges::find_if(requests_, [number](const Outstanding& one) { return one.number >= number; });
  return found != requests_.end() && found->number == number ? std::optional(found->came_at) : std::nullopt;
}

void SlotGate::hold(Outstanding& read) {
  Outstanding* const before = own_before(read);
  ASSERT(before != nullptr, "an answer is held for an earlier request");
  ASSERT(read.stage == Stage::in_hand && !read.is_write(), "a read that came back is held");
  before->holds = true;
  read.stage = Stage::answered_early;
  ++held_;
}

void SlotGate::release_held(Outstanding& read) {
  ASSERT(read.stage == Stage::answered_early, "what is let go was held");
  read.stage = Stage::in_hand;
  --held_;
}

protocol::Request SlotGate::header(Place place, const Outstanding& request) const {
  protocol::Request header;
  header.slot = is_slot(place) ? place : protocol::kNoSlot;
  header.db = request.db;
  header.flags = request.stage == Stage::at_member ? request.flags : request.flags & ~protocol::kRequestAnyMember;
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

void SlotGate::sent(Outstanding& request, Stage stage) {
  request.stage = stage;
  request.was_sent = true;
  request.attempt = attempt_;
  request.unknown_outcomes = unknown_outcomes_;
  request.is_probe = is_closed() && stage == Stage::at_head;
  if (request.is_probe) state_ = State::probed;
  ++(stage == Stage::at_member ? replica_reads_ : out_);
}

void SlotGate::came_back(Outstanding& request) {
  uint32_t& count = request.stage == Stage::at_member ? replica_reads_ : out_;
  ASSERT(!request.out() && count > 0, "only what was out comes back");
  --count;
  request.stage = Stage::in_hand;
  if (state_ == State::probed && request.is_probe) state_ = State::closed;
}

bool SlotGate::bounced(const Outstanding& request) {
  if (request.attempt != attempt_) return false;
  ++attempt_;
  return true;
}

void SlotGate::answered(const Outstanding& request) {
  if (request.unknown_outcomes == unknown_outcomes_) settled_outcomes_ = unknown_outcomes_;
}

bool SlotGate::note_admission(const Outstanding& request) {
  if (!is_closed() || !request.is_probe || request.attempt != attempt_) return false;
  state_ = State::served;
  return true;
}

std::bitset<kSlotCount> SlotGates::learn_epochs(const protocol::TableMessage& table, bool is_new_generation) {
  if (is_new_generation || table_epochs_.empty()) table_epochs_.assign(kSlotCount, 0);
  if (is_new_generation) {
    for (SlotGate& gate : gates_) gate.restart_epochs(0);
  }
  std::bitset<kSlotCount> changed;
  for (const protocol::TableRange& range : table.ranges) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (std::exchange(table_epochs_[slot], range.epoch) == range.epoch) continue;
      gates_[slot].learn(range.epoch);
      changed.set(slot);
    }
  }
  return changed;
}

[[gnu::noinline]] void SlotGates::close(SlotGate& gate, Micros now) {
  if (std::exchange(gate.state_, SlotGate::State::closed) != SlotGate::State::open) return;
  waits_of(gate).retry.retry_now(now);
  closed_.push_back(waits_of(gate));
}

void SlotGates::open_if_ready(SlotGate& gate) {
  Waits& waits = waits_of(gate);
  if (gate.state_ != SlotGate::State::served && (waits.flows != 0 || !gate.wants_probe())) return;
  gate.state_ = SlotGate::State::open;
  closed_.erase(closed_.iterator_to(waits));
}

void SlotGates::open_ready() {
  for (auto at = closed_.begin(); at != closed_.end();)
    open_if_ready(gates_[static_cast<size_t>(&*at++ - waits_.data())]);
}

void SlotGates::probe_all_now(Micros now) {
  for (Waits& waits : closed_) waits.retry.retry_now(now);
}

void SlotGates::remove_parked_flow(SlotGate& gate) {
  if (--waits_of(gate).flows != 0) return;
  --parked_places_;
  open_if_ready(gate);
}

}  // namespace chainring::session
