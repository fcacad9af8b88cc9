#include "node/keys/blocking_commands.h"

#include <algorithm>

#include "base/check.h"
#include "engine/keyspace/key_store.h"
#include "protocol/command/blocking.h"
#include "protocol/command/peek.h"

namespace chainring::node {
namespace {

// A waiter's timer runs for no longer, because two things happen without an op: the time of keys may jump ahead of
// the node's own clock, and an aborted script is rolled back.
constexpr Millis kIdleCheckMillisMax = 10'000;

engine::ValueType awaited_type(const protocol::CommandSpec& command) {
  return command.type.value_or(engine::ValueType::list);
}

KeyWaiters::Waiter waiter_of(const RequestContext& requested) { return {requested.to.link, requested.waiter}; }

// A command that moves an element waits for its first key alone.
KeyWaiters::Wish wish_of(const Execution& execution) {
  KeyWaiters::Wish wish{execution.slot, execution.db, awaited_type(*execution.command), {}};
  wish.needs_keys = execution.command->id == protocol::CommandId::xreadgroup;
  std::vector<size_t> positions;
  protocol::key_positions(*execution.command, execution.args, positions);
  const std::optional<protocol::BlockingCall> call = protocol::parse_blocking(*execution.command, execution.args);
  if (call && call->takes == protocol::BlockingCall::Takes::moves) positions.resize(1);
  if (call && call->idle_min) wish.claim = {std::string(execution.args[call->group]), *call->idle_min};
  for (const size_t position : positions) wish.keys.emplace_back(execution.args[position]);
  return wish;
}

}  // namespace

// An expired key counts until it is removed.
BlockingCommands::BlockingCommands(DatabaseRef database)
    : database_(database), count_([&database](const KeyWaiters::Wish& wish, std::string_view key) {
        return database->elements_of(wish.slot, key, wish.db, wish.type);
      }) {}

// A peek that finds a key changes no queue. Its client may pop elsewhere, so it must not hold up others here.
BlockingCommands::Turn BlockingCommands::peek(const Execution& execution) {
  KeyWaiters::Wish wish = wish_of(execution);
  const engine::KeyStore& keys = database_->store();
  const auto exists = [&](std::string_view key) { return keys.find(keys.key_in(wish.slot, key, wish.db)) != nullptr; };
  if (std::ranges::any_of(wish.keys, exists)) return Turn::found;
  if (!waiters_.add(waiter_of(execution), std::move(wish))) return Turn::refused;
  waiters_.tried_in_vain(waiter_of(execution), execution.slot);
  return Turn::later;
}

BlockingCommands::Turn BlockingCommands::line_up(const Execution& execution) {
  if (protocol::is_peek(*execution.command, execution.args)) return peek(execution);
  const KeyWaiters::Waiter waiter = waiter_of(execution);
  if (!waiters_.add(waiter, wish_of(execution))) return Turn::refused;
  switch (waiters_.tries(waiter, execution.slot, count_)) {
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

void BlockingCommands::note_tried(const RequestContext& requested, std::string_view reply) {
  const KeyWaiters::Waiter waiter = waiter_of(requested);
  if (protocol::is_null_reply(reply)) return waiters_.tried_in_vain(waiter, requested.slot);
  if (requested.looks && !reply.starts_with('-')) {
    return waiters_.keeps_turn(waiter, requested.slot, requested.to.came_at);
  }
  waiters_.remove(waiter, requested.slot);
}

void BlockingCommands::wait_again(const Execution& execution) {
  const KeyWaiters::Waiter waiter = waiter_of(execution);
  if (waiters_.add(waiter, wish_of(execution))) waiters_.check(waiter, execution.slot);
}

std::vector<KeyWaiters::Turn> BlockingCommands::call(Micros now, Millis key_time) {
  return waiters_.call(now, count_, [&](const KeyWaiters::Wish& wish, std::string_view key) {
    ASSERT(wish.claim.has_value(), "only waiters with a claim have a timer");
    const std::optional<Millis> since = database_->idle_since(wish.slot, key, wish.db, wish.claim->group);
    if (!since) return kIdleCheckMillisMax * kMicrosPerMilli;
    const Millis latest = key_time - wish.claim->idle_min;  // an entry that was delivered by then is idle enough
    if (*since <= latest) return Micros{0};
    return (std::min(*since, latest + kIdleCheckMillisMax) - latest) * kMicrosPerMilli;
  });
}

}  // namespace chainring::node
