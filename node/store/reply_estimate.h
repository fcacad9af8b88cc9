// Finds the short requests whose replies may outgrow a memory budget, because they can return a value many times. They
// have to run as long commands, which can be aborted [reply-fits]. No key is looked up: a value is at most as large as
// its slot.
//
// Thread-safety: that of the database. Units: bytes.
#pragma once

#include "base/settings/memory_budget.h"
#include "base/text.h"
#include "engine/compression/dictionary.h"
#include "engine/database.h"
#include "node/execution/execution.h"
#include "node/limits/reply_limit.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

[[nodiscard]] inline bool returns_value_per_argument(const protocol::CommandSpec& command) {
  using protocol::CommandId;
  return command.id == CommandId::mget || command.id == CommandId::hmget || command.id == CommandId::hgetex;
}

[[nodiscard]] inline bool may_return_string(const protocol::QueuedCommand& command) {
  using protocol::CommandId;
  if (command.spec->id != CommandId::set)
    return command.spec->has(protocol::kLongWithString) || command.spec->id == CommandId::substr;
  return std::any_of(command.args.begin() + 3, command.args.end(),
                     [](std::string_view option) { return equals_ignoring_case(option, "GET"); });
}

// Whether a short request can make a string of any length.
[[nodiscard]] inline bool writes_at_offset(const protocol::CommandSpec& command) {
  using protocol::CommandId;
  return command.id == CommandId::setrange || command.id == CommandId::setbit || command.id == CommandId::bitfield;
}

[[nodiscard]] inline uint64_t value_bytes_max(const engine::Database& database, Slot slot, uint8_t db) {
  return database.slot_bytes(slot, db) * (database.strings_compressed() > 0 ? engine::kCompressionRatioMax : 1);
}

[[nodiscard]] inline bool may_reply_much(const engine::Database& database, const MemoryBudget& budget,
                                         const Execution& execution) {
  if (!returns_value_per_argument(*execution.command) || !budget.is_strict) return false;
  return value_bytes_max(database, execution.slot, execution.db) >
         static_cast<uint64_t>(budget.in_flight) / execution.args.size();
}

// A transaction can also read what it has written itself.
[[nodiscard]] inline bool may_reply_much(const engine::Database& database, const MemoryBudget& budget,
                                         const protocol::Transaction& transaction, const RequestContext& requested) {
  bool may_have_grown = false;
  uint64_t bytes = 0;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (command.db != requested.db && database.may_have_long_elements(requested.slot, command.db)) return true;
    may_have_grown = may_have_grown || writes_at_offset(*command.spec);
    const bool returns_string = may_return_string(command);
    if (may_have_grown && (returns_string || budget.is_strict)) return true;
    const size_t values = returns_value_per_argument(*command.spec) ? command.args.size() : 1;
    if (!budget.is_strict && !returns_string && values == 1) continue;
    bytes += values * (value_bytes_max(database, requested.slot, command.db) + requested.bytes);
  }
  return bytes > kTransactionRepliesBytesMax || (budget.is_strict && bytes > static_cast<uint64_t>(budget.in_flight));
}

}  // namespace chainring::node
