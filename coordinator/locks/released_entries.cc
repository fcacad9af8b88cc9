#include "coordinator/locks/released_entries.h"

#include <algorithm>

#include "base/text.h"
#include "engine/keyspace/entry.h"
#include "protocol/command/lock_call.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;

constexpr std::string_view kPinned = "TRYAGAIN a transaction over several slots uses this lock; nothing was executed";

bool is_native(CommandId id) {
  return id == CommandId::lock_acquire || id == CommandId::lock_renew || id == CommandId::lock_release;
}

// Released programs knew IFEQ as the only comparison, and refused it together with NX or XX.
bool has_later_set_option(std::span<const std::string_view> options) {
  bool compares = false, tests_existence = false;
  for (size_t i = 0; i < options.size(); ++i) {
    const auto is = [&](auto... names) { return (equals_ignoring_case(options[i], names) || ...); };
    if (is("ifne", "ifdeq", "ifdne")) return true;
    compares = compares || is("ifeq");
    tests_existence = tests_existence || is("nx", "xx");
    if (is("ifeq", "ex", "px", "exat", "pxat")) ++i;
  }
  return compares && tests_existence;
}

// Whether released programs answered with a syntax error where the engine now answers otherwise. They logged the
// commands on strings and keys, and the reads of transactions. Of all other commands they logged the changes.
bool was_syntax_error(const LockCommand& command) {
  const std::span<const std::string_view> args = command.args;
  switch (command.spec->id) {
    case CommandId::set:
      return has_later_set_option(args.subspan(3));
    case CommandId::delex:
      return args.size() != 2 && (args.size() != 4 || !equals_ignoring_case(args[2], "ifeq"));
    case CommandId::bitcount:
      return args.size() == 3;
    default:
      return false;
  }
}

}  // namespace

ReleasedLockEntries::ReleasedLockEntries(LockSpace& space, Millis time, uint64_t lock_count_max)
    : space_(space), time_(time), lock_count_max_(lock_count_max) {
  advance();
}

void ReleasedLockEntries::advance() {
  space_.now_ = std::max(space_.time_, time_);
  space_.time_ = std::max(space_.time_, space_.expire(time_));
  space_.expired_.clear();  // nobody listened to such entries
}

bool ReleasedLockEntries::is_known(const LockCommand& command) {
  if (command.spec == nullptr || !protocol::arity_fits(*command.spec, command.args.size())) return false;
  const CommandId id = command.spec->id;
  const bool of_engine = protocol::takes_keys(*command.spec) && engine::Database::runs(id);
  return command.db < engine::kDatabaseCount && (of_engine || is_native(id) || id == CommandId::lock_flush);
}

std::string ReleasedLockEntries::execute(const LockCommand& command, size_t reply_bytes_max) {
  SeededRandom random(static_cast<uint64_t>(space_.now_));  // for HRANDFIELD and its like in transactions
  engine::ExecContext context;
  context.now = space_.now_;
  context.db = command.db;
  context.random = &random;
  context.reply_bytes_max = reply_bytes_max;
  context.protects = false;
  for (const auto& [db, key] : command.placed_keys()) space_.before_change(db, key);
  if (was_syntax_error(command)) return protocol::error_reply(protocol::errors::kSyntax);
  std::string reply;
  protocol::ReplyWriter writer(reply, command.resp);
  engine::Ops ops;
  space_.database_->execute(*command.spec, command.args, context, writer, ops);
  for (const engine::Ops::OfSlot& of_slot : ops.slots()) space_.follow_ops(of_slot.bytes, {});
  return reply;
}

std::string ReleasedLockEntries::refuse_growth(const LockCommand& command) const {
  const CommandId id = command.spec->id;
  if (!command.spec->has(protocol::kDenyOom) && id != CommandId::lock_acquire) return {};
  uint64_t added = 0;
  for (const auto& [db, key] : command.placed_keys()) added += space_.find(db, key) == nullptr ? 1 : 0;
  uint64_t bytes = added * kLockOverheadBytes;
  for (const std::string_view arg : command.args) {
    if (arg.size() > kLockValueBytesMax) return lock_value_too_long(kLockValueBytesMax);
    bytes += arg.size();
  }
  if (std::string refusal = space_.refuse_more(added, bytes, lock_count_max_); !refusal.empty()) return refusal;
  engine::TextScratch scratch;
  const auto held = command.args.size() > 1 ? space_.value(command.db, command.args[1], scratch) : std::nullopt;
  uint64_t size = held ? held->text.size() : 0;
  if (id == CommandId::append) size += command.args[2].size();
  if (id == CommandId::setrange) {
    size = std::min<uint64_t>(parse_uint(command.args[2]).value_or(0), kLockValueBytesMax) + command.args[3].size();
  }
  return size > kLockValueBytesMax ? lock_value_too_long(kLockValueBytesMax) : std::string();
}

LockReply ReleasedLockEntries::run(const LockCommand& command, size_t reply_bytes_max) {
  const bool flushes = command.spec->id == CommandId::lock_flush;
  const auto is_pinned = [this](const LockCommand::PlacedKey& one) { return space_.is_pinned(one.db, one.key); };
  if (flushes ? !space_.pinned_.empty() : std::ranges::any_of(command.placed_keys(), is_pinned)) {
    return {protocol::error_reply(kPinned)};
  }
  if (space_.time_ != space_.now_) {  // expired locks may still exist
    for (const std::string_view key : command.keys()) space_.remove_if_expired(command.db, key);
  }
  if (const std::string refusal = refuse_growth(command); !refusal.empty()) return {protocol::error_reply(refusal)};
  if (is_native(command.spec->id)) return run_native(command);
  if (!flushes) return {execute(command, reply_bytes_max)};
  const LockReply count{concat(':', space_.count(), "\r\n")};
  space_.flush();
  return count;
}

LockReply ReleasedLockEntries::run_native(const LockCommand& command) {
  const Result<protocol::LockCall> call = protocol::parse_lock_call(*command.spec, command.args);
  if (!call.ok()) return {protocol::error_reply(call.status().message())};
  const std::string_view key = call->names.front();
  const bool is_held = space_.is_held_by(command.db, key, call->owner);
  if (command.spec->id == CommandId::lock_release) {
    const std::string_view remove[] = {"DEL", key};
    if (is_held) execute({&protocol::command(CommandId::del), remove, command.db});
    return {is_held ? ":1\r\n" : ":0\r\n"};
  }
  if (!is_held && (command.spec->id != CommandId::lock_acquire || space_.find(command.db, key) != nullptr)) {
    return {null_reply(command.resp)};
  }
  const Millis deadline = space_.now_ + call->ttl;
  const std::string when = concat(deadline);
  const std::string_view set[] = {"SET", key, call->owner, "PXAT", when};
  execute({&protocol::command(CommandId::set), set, command.db});
  return {{}, space_.find(command.db, key)->token, deadline};
}

LockReply ReleasedLockEntries::run(const protocol::Transaction& transaction, protocol::RespVersion resp) {
  LockReply reply;
  protocol::ReplyWriter writer(reply.resp, resp);
  for (const std::string& mark : transaction.marks) {
    if (space_.settle_and_check(mark)) continue;
    writer.null_array();
    return reply;
  }
  run_queued(transaction, resp, reply.resp,
             [&](const LockCommand& command, size_t room) { return run(command, room).render(resp, space_.now_); });
  return reply;
}

std::optional<LockReply> ReleasedLockEntries::carry_out(const LockChanges& changes, Status& fault) {
  if (!space_.still_fits(changes, lock_count_max_)) return std::nullopt;
  fault = space_.carry_out(changes);
  return fault.ok() ? std::optional(LockReply{changes.reply}) : std::nullopt;
}

bool ReleasedLockEntries::keep_part(const protocol::TransactionId& id, const LockChanges& changes) {
  return space_.keep_part(id, changes, lock_count_max_);
}

// A lock that was due while it was pinned expires now.
Status ReleasedLockEntries::end_part(const protocol::TransactionId& id, bool committed) {
  Status fits = space_.end_part(id, committed);
  advance();
  return fits;
}

}  // namespace chainring::coordinator
