#include "node/store/reply_estimate.h"

#include <algorithm>
#include <vector>

#include "base/shared_bytes.h"
#include "base/text.h"
#include "engine/compression/dictionary.h"
#include "engine/long_texts.h"
#include "node/limits/reply_limit.h"

namespace chainring::node {
namespace {

bool returns_value_per_argument(const protocol::CommandSpec& command) {
  using protocol::CommandId;
  return command.id == CommandId::mget || command.id == CommandId::hmget || command.id == CommandId::hgetex;
}

bool may_return_string(const protocol::QueuedCommand& command) {
  using protocol::CommandId;
  if (command.spec->id != CommandId::set)
    return command.spec->has(protocol::kLongWithString) || command.spec->id == CommandId::substr;
  return std::any_of(command.args.begin() + 3, command.args.end(),
                     [](std::string_view option) { return equals_ignoring_case(option, "GET"); });
}

// Whether a short request can make a string of any length.
bool writes_at_offset(const protocol::CommandSpec& command) {
  using protocol::CommandId;
  return command.id == CommandId::setrange || command.id == CommandId::setbit || command.id == CommandId::bitfield;
}

uint64_t value_bytes_max(const engine::Database& database, Slot slot, uint8_t db) {
  return database.slot_bytes(slot, db) * (database.strings_compressed() > 0 ? engine::kCompressionRatioMax : 1);
}

uint64_t bytes_of_keys(const engine::Database& database, Slot slot, uint8_t db, const protocol::CommandSpec& command,
                       std::span<const std::string_view> args) {
  if (protocol::publishes(command)) return 0;
  if (const size_t only = only_key_of(command, args); only != 0) return database.plain_bytes(slot, args[only], db);
  std::vector<size_t> positions;
  protocol::key_positions(command, args, positions);
  uint64_t bytes = 0;
  for (const size_t position : positions) bytes += database.plain_bytes(slot, args[position], db);
  return bytes;
}

// How many stored values count for the reply of a queued command.
size_t returned_values(const protocol::QueuedCommand& command, const MemoryBudget& budget) {
  if (returns_value_per_argument(*command.spec)) return command.args.size();
  return may_return_string(command) || (budget.is_strict && command.spec->id != protocol::CommandId::set) ? 1 : 0;
}

}  // namespace

uint64_t named_bytes(const engine::Database& database, const Execution& execution) {
  return bytes_of_keys(database, execution.slot, execution.db, *execution.command, execution.args);
}

uint64_t named_bytes(const engine::Database& database, Slot slot, std::span<const protocol::QueuedCommand> commands) {
  uint64_t bytes = 0;
  for (const protocol::QueuedCommand& command : commands)
    bytes += bytes_of_keys(database, slot, command.db, *command.spec, command.args);
  return bytes;
}

bool may_return_data(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  if (protocol::runs_script(command) || command.group == protocol::Group::stream) return true;
  if (command.id != protocol::CommandId::set) return command.key_use.find("access") != std::string_view::npos;
  return std::ranges::any_of(args.subspan(3), [](auto option) { return equals_ignoring_case(option, "get"); });
}

bool may_outgrow_room(const engine::Database& database, const Execution& execution) {
  return protocol::may_write(*execution.command) && may_return_data(*execution.command, execution.args) &&
         named_bytes(database, execution) > execution.room;
}

bool may_outgrow_room(const engine::Database& database, const protocol::Transaction& transaction,
                      const RequestContext& requested) {
  return (transaction.flags() & (protocol::kWrite | protocol::kMayWrite)) != 0 &&
         requested.bytes + named_bytes(database, requested.slot, transaction.commands) > requested.room;
}

bool has_short_reply(const engine::Database& database, const Execution& execution) {
  if (database.slot_bytes(execution.slot, execution.db) <= kCopiedBytesMax) return true;
  if (execution.command->has(protocol::kLongWithString))
    return database.string_bytes_max(execution.slot, execution.db) * execution.args.size() <= kCopiedBytesMax;
  return execution.args.size() <= 3 && engine::stored_long_text_bytes() == 0;  // it returns at most one element
}

bool may_reply_much(const engine::Database& database, const MemoryBudget& budget, const Execution& execution) {
  if (!returns_value_per_argument(*execution.command) || !budget.is_strict) return false;
  const auto of_all = static_cast<uint64_t>(budget.in_flight);
  const uint64_t of_each = of_all / execution.args.size();
  if (execution.command->id == protocol::CommandId::mget)
    return database.string_bytes_max(execution.slot, execution.db) > of_each &&
           named_bytes(database, execution) > of_all;
  return value_bytes_max(database, execution.slot, execution.db) > of_each &&
         named_bytes(database, execution) > of_each;
}

// A transaction can also read what it has written itself, or has moved from one of its keys to another.
bool may_reply_much(const engine::Database& database, const MemoryBudget& budget,
                    const protocol::Transaction& transaction, const RequestContext& requested) {
  bool may_have_grown = false;
  bool may_have_long_elements = false;
  uint64_t values = 0;
  uint64_t of_slot = 0;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (protocol::covers_keyspace(*command.spec)) return true;
    may_have_long_elements = may_have_long_elements || database.may_have_long_elements(requested.slot, command.db);
    may_have_grown = may_have_grown || writes_at_offset(*command.spec);
    if (may_have_grown && (may_return_string(command) || budget.is_strict)) return true;
    values += returned_values(command, budget);
    of_slot = std::max(of_slot, value_bytes_max(database, requested.slot, command.db));
  }
  const auto is_too_much = [&](uint64_t value_bytes) {
    const uint64_t bytes = values * (value_bytes + requested.bytes);
    return bytes > kTransactionRepliesBytesMax ||
           (budget.is_strict && bytes > static_cast<uint64_t>(budget.in_flight)) ||
           (may_have_long_elements && value_bytes > engine::kPacedBytes);
  };
  return is_too_much(of_slot) && is_too_much(named_bytes(database, requested.slot, transaction.commands));
}

}  // namespace chainring::node
