#include "node/keys/key_waiters.h"

#include <algorithm>
#include <limits>

#include "base/check.h"
#include "engine/ops.h"
#include "engine/stream/changes.h"

namespace chainring::node {
namespace {

constexpr uint64_t kNoOrder = std::numeric_limits<uint64_t>::max();  // behind all others

}  // namespace

bool KeyWaiters::add(const Waiter& waiter, Wish wish) {
  const EntryKey name{wish.slot, waiter};
  auto at = entries_.find(name);
  if (at != entries_.end() && at->second.wish != wish) {
    erase(at);
    at = entries_.end();
  }
  if (at != entries_.end()) {
    set_state(at, State::waits);
    return true;
  }
  if (entries_.size() >= kWaitersMax) return false;
  at = entries_.emplace(name, Entry{std::move(wish), ++last_order_}).first;
  Queues& queues = slots_[name.first];
  for (const std::string& key : at->second.wish.keys) {
    Queue& queue = queues[name_of(at->second.wish, key)];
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
  if (!shares(entry.wish.type)) touch_all(entry);  // it may have stood before others
  if (entry.state == State::early) forgotten_.push_back({slot, at->first.second});
  called_.erase({entry.called_at, at->first});
  set_idle_timer(at, kNever);
  const auto queues = slots_.find(slot);
  for (const std::string& key : entry.wish.keys) {
    const auto queue = queues->second.find(name_of(entry.wish, key));
    if (queue == queues->second.end()) continue;  // the key was named twice
    queue->second.line(entry.state).erase(entry.order);
    queue->second.claiming.erase(entry.order);
    if (queue->second.empty()) queues->second.erase(queue);
  }
  if (queues->second.empty()) slots_.erase(queues);
  entries_.erase(at);
}

void KeyWaiters::forget_link(ConnId link) {
  for (auto at = entries_.begin(); at != entries_.end();) {
    const auto next = std::next(at);
    if (at->first.second.link == link) erase(at);
    at = next;
  }
}

void KeyWaiters::forget_slot(Slot slot) {
  const auto first = entries_.lower_bound({slot, Waiter{}});
  for (auto at = first; at != entries_.end() && at->first.first == slot;) {
    const bool is_own = at->first.second.link == kNoConn;
    if (is_own && at->second.state != State::early) forgotten_.push_back({slot, at->first.second});
    erase(at++);
  }
}

void KeyWaiters::dismiss_if(const std::function<bool(const Wish&)>& is_misplaced) {
  for (auto next = entries_.begin(); next != entries_.end();) {
    const auto at = next++;
    if (!is_misplaced(at->second.wish)) continue;
    if (at->second.state != State::early) forgotten_.push_back({at->first.first, at->first.second});
    erase(at);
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
      for (const auto& [name, queue] : slots_.at(slot)) touched_.insert({slot, name});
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

void KeyWaiters::give_up_late(Micros now) {
  while (!called_.empty() && called_.begin()->first + kComesWithin <= now) {
    const auto at = entries_.find(called_.begin()->second);
    ASSERT(at != entries_.end(), "who was called waits");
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

// An entry of a stream is for all of them.
void KeyWaiters::call_readers(Queue& queue, bool any_entry, Micros now, std::vector<Turn>& turns) {
  for (auto next = queue.waiting.begin(); next != queue.waiting.end();) {
    const Entries::iterator reader = next++->second;
    if (any_entry || reader->second.wish.needs_keys) call(reader, now, turns);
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
  while (!idle_timers_.empty() && idle_timers_.begin()->first <= now) {
    const auto at = entries_.find(idle_timers_.begin()->second);
    ASSERT(at != entries_.end(), "who has a timer waits");
    const Wish& wish = at->second.wish;
    Micros until = kNever;
    if (at->second.state == State::waits) {
      for (const std::string& key : wish.keys) until = std::min(until, until_idle(wish, key));
    }
    set_idle_timer(at, until == kNever || until == 0 ? kNever : now + until);
    if (until == 0) call(at, now, turns);
  }
}

std::vector<KeyWaiters::Turn> KeyWaiters::call(Micros now, const Count& count, const UntilIdle& until_idle) {
  std::vector<Turn> turns = std::exchange(forgotten_, {});
  give_up_late(now);
  for (const auto& [slot, name] : std::exchange(touched_, {})) {
    const auto queues = slots_.find(slot);
    if (queues == slots_.end()) continue;
    const auto found = queues->second.find(name);
    if (found == queues->second.end()) continue;
    Queue& queue = found->second;
    const Line& some = !queue.waiting.empty() ? queue.waiting : !queue.coming.empty() ? queue.coming : queue.late;
    const uint64_t elements = count(some.begin()->second->second.wish, std::get<std::string>(name));
    if (shares(std::get<engine::ValueType>(name))) {
      call_readers(queue, elements > 0, now, turns);
      continue;
    }
    call_early(queue, elements, now, turns);
    const auto is_next = [&queue, elements] {
      return queue.coming.size() < elements || queue.waiting.begin()->first < queue.coming.begin()->first;
    };
    while (elements > 0 && !queue.waiting.empty() && is_next()) call(queue.waiting.begin()->second, now, turns);
  }
  call_claimers(now, until_idle, turns);
  return turns;
}

Micros KeyWaiters::next_call() const {
  if (!touched_.empty() || !pending_changed_.empty() || !forgotten_.empty()) return 0;
  return std::min(called_.empty() ? kNever : called_.begin()->first + kComesWithin,
                  idle_timers_.empty() ? kNever : idle_timers_.begin()->first);
}

}  // namespace chainring::node
