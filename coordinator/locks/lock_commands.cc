#include "coordinator/locks/lock_commands.h"

#include <algorithm>

#include "base/text.h"
#include "engine/database.h"
#include "engine/step.h"
#include "protocol/command/lock_call.h"
#include "protocol/error_kind.h"
#include "protocol/lock_keys.h"
#include "protocol/reply.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using StepKind = protocol::Step::Kind;

size_t bytes_of(std::span<const std::string_view> args) {
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  return bytes;
}

// The database that COPY writes into: the last number after DB. A malformed COPY copies nothing.
uint8_t destination_db(const LockCommand& copy) {
  uint8_t db = copy.db;
  for (size_t i = 3; i + 1 < copy.args.size(); ++i) {
    if (!equals_ignoring_case(copy.args[i], "db")) continue;
    const int64_t named = parse_int(copy.args[++i]).value_or(-1);
    if (named >= 0 && named < engine::kDatabaseCount) db = static_cast<uint8_t>(named);
  }
  return db;
}

bool has_lock_call(CommandId id) {
  return id == CommandId::lock_acquire || id == CommandId::lock_renew || id == CommandId::lock_release ||
         id == CommandId::lock_guard;
}

// What is refused alone and in a transaction.
std::string refuse_anywhere(const LockCommand& command) {
  const protocol::CommandSpec& spec = *command.spec;
  const bool is_own = spec.has(protocol::kLockCommand) || spec.id == CommandId::watch;
  if (!protocol::runs_on_locks(spec) || (!is_own && !engine::Database::runs(spec.id))) {
    return concat("ERR '", spec.name, "' is not supported on lock keys, which the coordinators store");
  }
  if (bytes_of(command.args) > kLockCommandBytesMax) {
    return concat(protocol::phrases::kLockCommandTooLarge, kLockCommandBytesMax, " bytes");
  }
  if (has_lock_call(spec.id)) {
    const Result<protocol::LockCall> call = protocol::parse_lock_call(spec, command.args);
    if (!call.ok()) return std::string(call.status().message());
  }
  const std::vector<std::string_view> keys = command.keys();
  if (keys.size() > protocol::kLockKeysMax) return protocol::too_many_lock_keys();
  const auto is_too_long = [](std::string_view key) { return key.size() > kLockKeyBytesMax; };
  if (std::ranges::any_of(keys, is_too_long)) return lock_key_too_long();
  // The engine would fill half a gigabyte before the limit is checked.
  if (spec.id == CommandId::setrange || spec.id == CommandId::setbit) {
    const uint64_t offset = parse_uint(command.args[2]).value_or(0) / (spec.id == CommandId::setbit ? 8 : 1);
    if (offset >= kLockValueBytesMax && !command.args[3].empty()) return lock_value_too_long(kLockValueBytesMax);
  }
  const bool needs_keys = !spec.has(protocol::kOnLocks) && !protocol::runs_script(spec);
  return keys.empty() && needs_keys ? std::string(protocol::errors::kSyntax) : std::string();
}

}  // namespace

std::vector<std::string_view> LockCommand::keys() const {
  std::vector<std::string_view> keys;
  if (!protocol::takes_keys(*spec)) return keys;
  std::vector<size_t> positions;
  protocol::key_positions(*spec, args, positions);
  keys.reserve(positions.size());
  for (const size_t position : positions) keys.push_back(args[position]);
  return keys;
}

std::vector<LockCommand::PlacedKey> LockCommand::placed_keys() const {
  std::vector<PlacedKey> placed;
  for (const std::string_view key : keys()) placed.push_back({db, key});
  if (spec->id == CommandId::copy) placed.back().db = destination_db(*this);
  return placed;
}

std::string refuse_lock_command(const LockCommand& command) {
  if (command.spec->id == CommandId::lock_guard) {
    return "ERR LOCK GUARD works only between MULTI and EXEC. To guard all writes of a connection, name it "
           "guard/OWNER/NAME";
  }
  if (protocol::runs_script(*command.spec) && command.keys().empty()) return std::string(protocol::errors::kSyntax);
  return refuse_anywhere(command);
}

std::string refuse_in_transaction(const LockCommand& command) {
  const protocol::CommandSpec& spec = *command.spec;
  if (protocol::publishes(spec)) return {};
  const bool of_engine = protocol::takes_keys(spec) && engine::Database::runs(spec.id);
  if (!of_engine && spec.id != CommandId::lock_guard) {
    return concat("ERR '", spec.name, "' cannot be part of a transaction on lock keys");
  }
  return refuse_anywhere(command);
}

std::string refuse_lock_transaction(const protocol::Transaction& transaction) {
  size_t bytes = 0;
  for (const std::string& mark : transaction.marks) bytes += mark.size();
  for (const protocol::QueuedCommand& queued : transaction.commands) bytes += bytes_of(queued.args);
  if (bytes > kLockCommandBytesMax) return lock_transaction_too_long();
  for (const protocol::QueuedCommand& queued : transaction.commands) {
    if (std::string refusal = refuse_in_transaction({queued.spec, queued.args, queued.db}); !refusal.empty()) {
      return refusal;
    }
    if (queued.db >= engine::kDatabaseCount) return std::string(protocol::errors::kDbIndex);
  }
  return {};
}

std::string refuse_lock_step(const protocol::Step& step) {
  constexpr std::string_view kUnknown = "ERR a peer sent a transaction step that lock keys do not support";
  if (step.db >= engine::kDatabaseCount) return std::string(kUnknown);
  if (step.kind == StepKind::guard) {
    const protocol::CommandSpec& guard = protocol::command(CommandId::lock_guard);
    const bool fits = protocol::arity_fits(guard, step.args.size()) && protocol::find_command(step.args) == &guard;
    return fits ? refuse_anywhere({&guard, step.args, step.db}) : std::string(kUnknown);
  }
  const std::optional<engine::ParsedStep> parsed = engine::parse_step(step);
  if (!parsed || step.kind == StepKind::lock_all || step.kind == StepKind::dismiss ||
      (step.kind == StepKind::walk && step.last >= kSlotCount)) {
    return std::string(kUnknown);
  }
  if (step.kind == StepKind::lock || step.kind == StepKind::walk) return {};
  if (parsed->command != nullptr) return refuse_anywhere({parsed->command, step.args, step.db});
  return step.args[0].size() > kLockKeyBytesMax ? lock_key_too_long() : std::string();
}

std::vector<LockCommand::PlacedKey> placed_keys(const protocol::Step& step) {
  if (step.kind == StepKind::lock || step.kind == StepKind::walk) return {};
  if (step.kind != StepKind::run && step.kind != StepKind::rehearse && step.kind != StepKind::guard) {
    return {{step.db, step.args[0]}};
  }
  return LockCommand{protocol::find_command(step.args), step.args, step.db}.placed_keys();
}

void run_queued(const protocol::Transaction& transaction, protocol::RespVersion resp, std::string& out,
                const std::function<std::string(const LockCommand&, size_t room)>& run) {
  protocol::ReplyWriter writer(out, resp);
  writer.array(transaction.commands.size());
  size_t room = kLockTransactionReplyBytesMax;  // one short error for each command comes on top
  bool full = false;
  for (const protocol::QueuedCommand& queued : transaction.commands) {
    const LockCommand command{queued.spec, queued.args, queued.db, resp};
    const bool is_skipped = full && !command.writes() && queued.spec->id != CommandId::lock_guard;
    const std::string answer = is_skipped ? std::string() : run(command, room);
    if (is_skipped || answer.size() > room) {
      full = true;
      writer.error(protocol::errors::kRepliesTooLong);
    } else {
      writer.raw(answer);
      room -= answer.size();
    }
  }
}

std::string null_reply(protocol::RespVersion resp) {
  std::string reply;
  protocol::ReplyWriter(reply, resp).null();
  return reply;
}

std::string lock_transaction_too_long() {
  return concat("ERR a transaction on lock keys may have at most ", kLockCommandBytesMax, " bytes");
}

std::string lock_value_too_long(size_t bytes_max) {
  return concat(protocol::phrases::kLockTooLarge, bytes_max, " bytes");
}

std::string lock_key_too_long() { return concat(protocol::phrases::kLockKeyTooLong, kLockKeyBytesMax, " bytes"); }

}  // namespace chainring::coordinator
