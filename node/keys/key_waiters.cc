#include "node/keys/key_waiters.h"

#include <algorithm>
#include <limits>

#include "base/check.h"
#include "base/settings/client_state.h"
#include "engine/ops.h"
#include "engine/stream/changes.h"
#include "protocol/waiter_id.h"

namespace chainring::node {
namespace {

constexpr uint64_t kNoOrder = std::numeric_limits<uint64_t>::max();  // behind all others
constexpr KeyWaiters::Waiter kLastWaiter{std::numeric_limits<ConnId>::max(), UINT64_MAX};

// The memory of a waiter, that of each of its keys, and that of a queue. The last two also have the key's name.
constexpr size_t kWaiterBytes = 320, kAwaitedKeyBytes = 96, kQueueBytes = 288;

size_t waiter_bytes(const KeyWaiters::Wish& wish) {
  size_t bytes = kWaiterBytes + (wish.claim ? wish.claim->group.size() : 0);
  for (const std::string& key : wish.keys) bytes += kAwaitedKeyBytes + key.size();
  return bytes;
}

size_t steps_of(const KeyWaiters::Wish& wish) { return waiter_bytes(wish) / kAwaitedKeyBytes; }

KeyWaiters::Waiter client_of(const KeyWaiters::Waiter& waiter) {
  return {waiter.link, waiter.link == kNoConn ? waiter.id : protocol::client_of_waiter(waiter.id)};
}

}  // namespace

bool KeyWaiters::admit(const Waiter& waiter, const Wish& wish) {
  const size_t bytes = waiter_bytes(wish);
  size_t with_queues = bytes;
  for (const std::string& key : wish.keys) with_queues += kQueueBytes + key.size();
  const auto known = bytes_of_clients_.find(client_of(waiter));
  const size_t own = known == bytes_of_clients_.end() ? 0 : known->second;
  if (entries_.size() >= kWaitersMax || !has_room_for_state(budget_, bytes_, own, with_queues)) return false;
  bytes_of_clients_[client_of(waiter)] += bytes;
  bytes_ += bytes;
  return true;
}

bool KeyWaiters::add(const Waiter& waiter, Wish wish) {
  const EntryKey name{wish.slot, waiter};
  auto at = entries_.find(name);
  if (at != entries_.end() && at->second.wish != wish) {
    erase(at);
    at = entries_.end();
  }
  if (at != entries_.end()) {
    at->second.added = ++last_order_;
    set_state(at, State::waits);
    return true;
  }
  if (!admit(waiter, wish)) return false;
  ++last_order_;
  at = entries_.emplace(name, Entry{std::move(wish), last_order_, last_order_}).first;
  Queues& queues = slots_[name.first];
  for (const std::string& key : at->second.wish.keys) {
    Queue& queue = queues[name_of(at->second.wish, key)];
    if (queue.empty()) bytes_ += kQueueBytes + key.size();
    queue.waiting.emplace(at->second.order, at);
    if (at->second.wish.claim) queue.claiming.emplace(at->second.order, at);
  }
  return true;
}

KeyWaiters::Verdict KeyWaiters::tries(const Waiter& waiter, Slot slot, const Count& count) {
  const auto at = entries_.find({slot, waiter});
  ASSERT(at != entries_.end(), "a waiter is added before it tries");
  const Entry& entry = at->second;
  if (shares(entry.wish.type)) return Verdict::takes;
  const Queues& queues = slots_.at(slot);
  for (const std::string& key : entry.wish.keys) {
    const uint64_t elements = count(entry.wish, key);
    if (elements == 0) continue;
    // As the command takes from the first key that has any, it waits its turn there.
    const Queue& queue = queues.at(name_of(entry.wish, key));
    const bool is_first = queue.waiting.begin()->first == entry.order &&
                          (queue.coming.empty() || entry.order < queue.coming.begin()->first);
    if (is_first) return Verdict::takes;
    // Another of its keys may have something for it when this one is empty.
    if (queue.coming.size() >= elements && entry.wish.keys.size() == 1) return Verdict::waits;
    set_state(at, State::early);
    return Verdict::early;
  }
  return Verdict::takes;
}

// Those that came early behind it may wait in vain, too.
void KeyWaiters::tried_in_vain(const Waiter& waiter, Slot slot) {
  const auto at = entries_.find({slot, waiter});
  if (at == entries_.end()) return;
  if (!shares(at->second.wish.type)) touch_all(at->second);
  if (at->second.wish.claim) set_idle_timer(at, 0);
}

void KeyWaiters::set_state(Entries::iterator at, State state) {
  Entry& entry = at->second;
  if (entry.called_at != kNever) called_.erase({std::exchange(entry.called_at, kNever), at->first});
  const State before = std::exchange(entry.state, state);
  Queues& queues = slots_.at(at->first.first);
  for (const std::string& key : entry.wish.keys) {
    Queue& queue = queues.at(name_of(entry.wish, key));
    Line& from = queue.line(before);
    Line& to = queue.line(state);
    if (&from == &to) return;
    from.erase(entry.order);
    to.emplace(entry.order, at);
  }
}

void KeyWaiters::remove(const Waiter& waiter, Slot slot) {
  const auto at = entries_.find({slot, waiter});
  if (at != entries_.end()) erase(at);
}

void KeyWaiters::erase(Entries::iterator at) {
  const Entry& entry = at->second;
  const Slot slot = at->first.first;
  const auto client = bytes_of_clients_.find(client_of(at->first.second));
  const size_t bytes = waiter_bytes(entry.wish);
  bytes_ -= bytes;
  client->second -= bytes;
  if (client->second == 0) bytes_of_clients_.erase(client);
  if (entry.state == State::early) forgotten_.push_back({slot, at->first.second});
  called_.erase({entry.called_at, at->first});
  set_idle_timer(at, kNever);
  const auto queues = slots_.find(slot);
  for (const std::string& key : entry.wish.keys) {
    const auto queue = queues->second.find(name_of(entry.wish, key));
    if (queue == queues->second.end()) continue;  // the key was named twice
    queue->second.line(entry.state).erase(entry.order);
    queue->second.claiming.erase(entry.order);
    if (queue->second.empty()) {
      bytes_ -= kQueueBytes + key.size();
      queues->second.erase(queue);
    } else if (!shares(entry.wish.type)) {
      touched_.insert({slot, queue->first});  // it may have stood before others
    }
  }
  if (queues->second.empty()) slots_.erase(queues);
  entries_.erase(at);
}

void KeyWaiters::leave(const Waiter& waiter, Slot slot) { begin_sweep({{slot, waiter}, {slot, waiter}}); }

void KeyWaiters::forget_link(ConnId link) {
  begin_sweep({{0, Waiter()}, {kSlotCount, Waiter()}, Sweep::Tells::nobody, link});
}

void KeyWaiters::forget_slot(Slot slot) {
  if (any(slot)) begin_sweep({{slot, Waiter()}, {slot, kLastWaiter}, Sweep::Tells::own_clients});
}

void KeyWaiters::dismiss_if(Picks is_misplaced) {
  begin_sweep({{0, Waiter()}, {kSlotCount, Waiter()}, Sweep::Tells::all, std::nullopt, std::move(is_misplaced)});
}

void KeyWaiters::dismiss_if(Picks is_misplaced, const Waiter& waiter, Slot slot) {
  begin_sweep({{slot, waiter}, {slot, waiter}, Sweep::Tells::all, std::nullopt, std::move(is_misplaced)});
}

void KeyWaiters::begin_sweep(Sweep sweep) {
  if (entries_.empty()) return;
  sweep.added_until = last_order_;
  sweeps_.push_back(std::move(sweep));
  this->sweep();
}

void KeyWaiters::sweep() {
  for (; !sweeps_.empty() && swept_steps_ < kStepsMax; sweeps_.pop_front()) {
    Sweep& sweep = sweeps_.front();
    ++swept_steps_;
    for (auto next = entries_.lower_bound(sweep.next); next != entries_.end() && next->first <= sweep.last;) {
      const auto at = next++;
      const auto [slot, waiter] = at->first;
      const Entry& entry = at->second;
      if (swept_steps_ > kStepsMax) {
        sweep.next = at->first;
        return;
      }
      ++swept_steps_;
      if (entry.added > sweep.added_until || waiter.link != sweep.link.value_or(waiter.link)) continue;
      swept_steps_ += steps_of(entry.wish);
      if (sweep.picks && !sweep.picks(entry.wish)) continue;
      const bool is_told =
          sweep.tells == Sweep::Tells::all || (sweep.tells == Sweep::Tells::own_clients && waiter.link == kNoConn);
      if (is_told && entry.state != State::early) forgotten_.push_back({slot, waiter});
      erase(at);
    }
  }
}

std::vector<Slot> KeyWaiters::slots() const {
  std::vector<Slot> slots;
  for (const auto& [slot, queues] : slots_) slots.push_back(slot);
  return slots;
}

void KeyWaiters::touch(Slot slot, uint8_t db, std::string_view key) {
  const Queues& queues = slots_.at(slot);
  for (const engine::ValueType type : {engine::ValueType::list, engine::ValueType::zset, engine::ValueType::stream}) {
    QueueName name{type, db, std::string(key)};
    if (queues.contains(name)) touched_.insert({slot, std::move(name)});
  }
}

void KeyWaiters::touch_all(const Entry& entry) {
  for (const std::string& key : entry.wish.keys) touched_.insert({entry.wish.slot, name_of(entry.wish, key)});
}

void KeyWaiters::check(const Waiter& waiter, Slot slot) {
  if (const auto at = entries_.find({slot, waiter}); at != entries_.end()) touch_all(at->second);
}

void KeyWaiters::changed(Slot slot, std::string_view ops) {
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    if (engine::changes_whole_slot(op.code)) {
      changed_slots_[slot] = slots_.at(slot).begin()->first;
      return;
    }
    if (engine::changes_idle_times(op.code)) {
      QueueName name{engine::ValueType::stream, op.db, std::string(op.key)};
      const Queues& queues = slots_.at(slot);
      const auto queue = queues.find(name);
      if (queue != queues.end() && !queue->second.claiming.empty()) pending_changed_.insert({slot, std::move(name)});
    }
    if (!engine::may_end_waiting(op.code)) return;
    engine::for_each_changed_key(op, [&](uint8_t db, std::string_view key) { touch(slot, db, key); });
  });
}

void KeyWaiters::touch_changed_slots() {
  for (steps_ = 0; !changed_slots_.empty(); changed_slots_.erase(changed_slots_.begin())) {
    auto& [slot, next] = *changed_slots_.begin();
    const auto queues = slots_.find(slot);
    if (queues == slots_.end()) continue;
    for (auto queue = queues->second.lower_bound(next); queue != queues->second.end(); ++queue) {
      if (steps_ >= kStepsMax) {
        next = queue->first;
        return;
      }
      steps_ += 1 + std::get<std::string>(queue->first).size() / kAwaitedKeyBytes;
      touched_.insert({slot, queue->first});
    }
  }
}

void KeyWaiters::give_up_late(Micros now) {
  for (steps_ = 0; steps_ < kStepsMax && !called_.empty() && called_.begin()->first + kComesWithin <= now;) {
    const auto at = entries_.find(called_.begin()->second);
    ASSERT(at != entries_.end(), "who was called waits");
    steps_ += steps_of(at->second.wish);
    set_state(at, State::late);
    touch_all(at->second);
  }
}

void KeyWaiters::keeps_turn(const Waiter& waiter, Slot slot, Micros now) {
  const auto at = entries_.find({slot, waiter});
  if (at != entries_.end()) note_called(at, now);
}

void KeyWaiters::note_called(Entries::iterator at, Micros now) {
  set_state(at, State::comes);
  at->second.called_at = now;
  called_.insert({now, at->first});
}

void KeyWaiters::call(Entries::iterator at, Micros now, std::vector<Turn>& turns) {
  steps_ += steps_of(at->second.wish);
  note_called(at, now);
  turns.push_back({at->first.first, at->first.second});
}

// Of those that came early, the ones that have nobody before them any more. When there is nothing left, all of them:
// they go on waiting.
void KeyWaiters::call_early(Queue& queue, uint64_t elements, Micros now, std::vector<Turn>& turns) {
  const uint64_t first_waiting = queue.waiting.empty() || elements == 0 ? kNoOrder : queue.waiting.begin()->first;
  for (const auto& [order, at] : queue.coming) {
    if (order > first_waiting) return;
    if (at->second.state == State::early) {
      call(at, now, turns);
    } else if (elements != 0) {
      return;
    }
  }
}

// An entry of a stream is for all of them. They are called from a list, because those that come back are first in the
// queue again, and would keep the later ones from ever being called.
void KeyWaiters::note_readers(const Queue& queue, bool any_entry) {
  steps_ += queue.waiting.size();
  for (const auto& [order, reader] : queue.waiting) {
    if ((any_entry || reader->second.wish.needs_keys) && !std::exchange(reader->second.is_due, true))
      due_readers_.push_back(reader->first);
  }
}

void KeyWaiters::call_readers(Micros now, std::vector<Turn>& turns) {
  for (steps_ = 0; steps_ < kStepsMax && !due_readers_.empty(); due_readers_.pop_front()) {
    ++steps_;
    const auto at = entries_.find(due_readers_.front());
    if (at != entries_.end() && std::exchange(at->second.is_due, false) && at->second.state == State::waits)
      call(at, now, turns);
  }
}

void KeyWaiters::set_idle_timer(Entries::iterator at, Micros when) {
  idle_timers_.erase({std::exchange(at->second.idle_at, when), at->first});
  if (when != kNever) idle_timers_.insert({when, at->first});
}

// A timer only says when to ask, because the entry that it was set for may have been acknowledged meanwhile. A waiter
// that was called needs none: it gets one when it has tried in vain.
void KeyWaiters::call_claimers(Micros now, const UntilIdle& until_idle, std::vector<Turn>& turns) {
  for (const auto& [slot, name] : std::exchange(pending_changed_, {})) {
    const auto queues = slots_.find(slot);
    if (queues == slots_.end() || !queues->second.contains(name)) continue;
    for (const auto& [order, at] : queues->second.at(name).claiming) set_idle_timer(at, 0);
  }
  for (steps_ = 0; steps_ < kStepsMax && !idle_timers_.empty() && idle_timers_.begin()->first <= now;) {
    const auto at = entries_.find(idle_timers_.begin()->second);
    ASSERT(at != entries_.end(), "who has a timer waits");
    const Wish& wish = at->second.wish;
    steps_ += steps_of(wish);
    Micros until = kNever;
    if (at->second.state == State::waits) {
      for (const std::string& key : wish.keys) until = std::min(until, until_idle(wish, key));
    }
    set_idle_timer(at, until == kNever || until == 0 ? kNever : now + until);
    if (until == 0) call(at, now, turns);
  }
}

// Looking at a queue is paid for by whatever has touched it. Its waiters are not. When the steps are used up, each
// further queue still calls one waiter that has few keys, so that a crowd on another key does not delay it.
void KeyWaiters::call_touched(Micros now, const Count& count, std::vector<Turn>& turns) {
  constexpr size_t kFewSteps = 16;
  steps_ = 0;
  for (const auto& [slot, name] : std::exchange(touched_, {})) {
    const auto queues = slots_.find(slot);
    if (queues == slots_.end()) continue;
    const auto found = queues->second.find(name);
    if (found == queues->second.end()) continue;
    Queue& queue = found->second;
    const Line& some = !queue.waiting.empty() ? queue.waiting : !queue.coming.empty() ? queue.coming : queue.late;
    const uint64_t elements = count(some.begin()->second->second.wish, std::get<std::string>(name));
    if (shares(std::get<engine::ValueType>(name))) {
      if (steps_ >= kStepsMax && queue.waiting.size() > 1) {
        touched_.insert({slot, name});
      } else {
        note_readers(queue, elements > 0);
      }
      continue;
    }
    call_early(queue, elements, now, turns);
    const auto is_next = [&queue, elements] {
      return queue.coming.size() < elements || queue.waiting.begin()->first < queue.coming.begin()->first;
    };
    for (bool is_first = true; elements > 0 && !queue.waiting.empty() && is_next(); is_first = false) {
      const Entries::iterator waiter = queue.waiting.begin()->second;
      if (steps_ >= kStepsMax && !(is_first && steps_of(waiter->second.wish) <= kFewSteps)) {
        touched_.insert({slot, name});
        break;
      }
      call(waiter, now, turns);
    }
  }
}

std::vector<KeyWaiters::Turn> KeyWaiters::call(Micros now, const Count& count, const UntilIdle& until_idle) {
  sweep();
  swept_steps_ = 0;
  std::vector<Turn> turns = std::exchange(forgotten_, {});
  give_up_late(now);
  touch_changed_slots();
  call_touched(now, count, turns);
  call_readers(now, turns);
  call_claimers(now, until_idle, turns);
  return turns;
}

Micros KeyWaiters::next_call() const {
  if (!touched_.empty() || !pending_changed_.empty() || !forgotten_.empty()) return 0;
  if (!sweeps_.empty() || !changed_slots_.empty() || !due_readers_.empty()) return 0;
  return std::min(called_.empty() ? kNever : called_.begin()->first + kComesWithin,
                  idle_timers_.empty() ? kNever : idle_timers_.begin()->first);
}

}  // namespace chainring::node
