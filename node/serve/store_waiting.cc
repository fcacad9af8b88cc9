// Blocking commands at the head of their keys' slot (node/serve/key_waiters.h decides whose turn it is).

#include <vector>

#include "node/serve/store.h"
#include "protocol/command/blocking.h"

namespace chainring::node {
namespace {

engine::ValueType awaited_type(const protocol::CommandSpec& command) {
  if (command.group == protocol::Group::stream) return engine::ValueType::stream;
  return command.group == protocol::Group::sorted_set ? engine::ValueType::zset : engine::ValueType::list;
}

KeyWaiters::Waiter waiter_of(const RequestContext& requested) { return {requested.to.link, requested.waiter}; }

}  // namespace

// A command that moves an element waits for its first key alone.
KeyWaiters::Wish Store::wish_of(const Execution& execution) const {
  KeyWaiters::Wish wish{execution.slot, execution.db, awaited_type(*execution.command), {}};
  wish.needs_keys = execution.command->id == protocol::CommandId::xreadgroup;
  std::vector<size_t> positions;
  protocol::key_positions(*execution.command, execution.args, positions);
  const std::optional<protocol::BlockingCall> call = protocol::parse_blocking(*execution.command, execution.args);
  if (call && call->takes == protocol::BlockingCall::Takes::moves) positions.resize(1);
  for (const size_t position : positions) wish.keys.emplace_back(execution.args[position]);
  return wish;
}

// An expired key counts until it is removed.
uint64_t Store::count_elements(const KeyWaiters::Wish& wish, std::string_view key) const {
  return database_->elements_of(wish.slot, key, wish.db, wish.type);
}

Store::Turn Store::line_up_for_elements(const Execution& execution) {
  if (execution.waiter == 0) return Turn::now;
  const KeyWaiters::Waiter waiter = waiter_of(execution);
  if (!waiters_.add(waiter, wish_of(execution))) return Turn::refused;
  const auto count = [this](const KeyWaiters::Wish& wish, std::string_view key) { return count_elements(wish, key); };
  switch (waiters_.tries(waiter, execution.slot, count)) {
    case KeyWaiters::Verdict::takes:
      return Turn::now;
    case KeyWaiters::Verdict::early:
      came_early_ = execution.stays;
      return came_early_ ? Turn::soon : Turn::later;
    case KeyWaiters::Verdict::waits:
      break;
  }
  return Turn::later;
}

void Store::note_tried(const RequestContext& requested) {
  const KeyWaiters::Waiter waiter = waiter_of(requested);
  if (protocol::is_null_reply(reply_)) return waiters_.tried_in_vain(waiter, requested.slot);
  if (requested.looks && !reply_.starts_with('-')) {
    return waiters_.keeps_turn(waiter, requested.slot, requested.to.came_at);
  }
  waiters_.remove(waiter, requested.slot);
}

void Store::wait_again(const Execution& execution) {
  const KeyWaiters::Waiter waiter = waiter_of(execution);
  if (waiters_.add(waiter, wish_of(execution))) waiters_.check(waiter, execution.slot);
}

void Store::forget_waiters_elsewhere() {
  for (const Slot slot : waiters_.slots()) {
    if (!chains_.heads(slot, 0)) waiters_.forget_slot(slot);
  }
}

std::vector<KeyWaiters::Turn> Store::call_waiters(Micros now) {
  if (waiters_.next_call() > now) return {};
  return waiters_.call(
      now, [this](const KeyWaiters::Wish& wish, std::string_view key) { return count_elements(wish, key); });
}

}  // namespace chainring::node
