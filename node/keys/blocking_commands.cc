#include "node/keys/blocking_commands.h"

#include "protocol/command/blocking.h"

namespace chainring::node {
namespace {

engine::ValueType awaited_type(const protocol::CommandSpec& command) {
  if (command.type == protocol::DataType::stream) return engine::ValueType::stream;
  return command.type == protocol::DataType::sorted_set ? engine::ValueType::zset : engine::ValueType::list;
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
  for (const size_t position : positions) wish.keys.emplace_back(execution.args[position]);
  return wish;
}

}  // namespace

// An expired key counts until it is removed.
BlockingCommands::BlockingCommands(DatabaseRef database)
    : count_([&database](const KeyWaiters::Wish& wish, std::string_view key) {
        return database->elements_of(wish.slot, key, wish.db, wish.type);
      }) {}

BlockingCommands::Turn BlockingCommands::line_up(const Execution& execution) {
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

std::vector<KeyWaiters::Turn> BlockingCommands::call(Micros now) {
  if (waiters_.next_call() > now) return {};
  return waiters_.call(now, count_);
}

}  // namespace chainring::node
