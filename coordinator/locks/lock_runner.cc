#include "coordinator/locks/lock_runner.h"

#include <algorithm>

#include "base/activity.h"
#include "base/check.h"
#include "base/text.h"
#include "base/utf8.h"
#include "engine/keyspace/entry.h"
#include "protocol/slot.h"
#include "protocol/standby.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using End = LockResult::End;
using Stop = LockTrial::Stop;

constexpr uint64_t kLooksPerRequest = 3;
constexpr uint64_t kLooksPerScript = 50;                // beside its elements
constexpr Millis kSharedDeadlineMax = Millis{1} << 45;  // fields of hashes have shorter deadlines than keys
constexpr size_t kLoggedBytesMax = 128;                 // of a name or an owner

std::string shown(std::string_view text) { return printable(text.substr(0, kLoggedBytesMax)); }

std::string integer_reply(uint64_t number) { return concat(':', number, "\r\n"); }

// What a script does is judged when it does it.
bool writes_locks(const LeaderRequest& request) {
  if (!request.is_transaction()) return request.spec->has(protocol::kWrite);
  const Result<protocol::Transaction> transaction = protocol::parse_transaction(request.payload(), request.db);
  ASSERT(transaction.ok(), "it was looked at when it came");
  return std::ranges::any_of(transaction->commands,
                             [](const auto& queued) { return queued.spec->has(protocol::kWrite); });
}

std::string refusal_reply(const LeaderRequest& request, std::string_view error) {
  return protocol::error_reply(request.is_transaction() ? protocol::exec_refusal(error) : std::string(error));
}

}  // namespace

LockResult LockRunner::run(const LeaderRequest& request, bool is_next) {
  const Activity activity(request);
  context_.looks.take(kLooksPerRequest);
  result_ = {};
  // [standby-state]. A grant that nobody has heard of is given back in any state.
  const std::string_view refusal = request.gives_back == 0 ? context_.host.write_refusal(request) : std::string_view();
  trial_.run_as(request.user, refusal);
  if (!refusal.empty() && writes_locks(request)) return {End::answered, refusal_reply(request, refusal)};
  try {
    std::string reply = request.is_transaction() ? run_transaction(request) : run_command(request, is_next);
    LockTrial::Kept kept = trial_.keep();
    kept.effect.flushes = request.spec->id == CommandId::lock_flush;
    result_.effect = std::move(kept.effect);
    result_.reply = protocol::with_messages(kept.messages, std::move(reply));
    return std::move(result_);
  } catch (const Stop& stop) {
    trial_.discard();
    if (stop.why == Stop::Why::refused) return {End::answered, protocol::error_reply(stop.error)};
    return {.end = stop.why == Stop::Why::spans ? End::spans : End::conflict, .key_hash = stop.key_hash};
  }
}

// Of a script one lock is enough. It stops when it uses a key that is none.
std::optional<std::string_view> LockRunner::first_that_is_no_lock(const LockCommand& command) const {
  const std::vector<std::string_view> keys = command.keys();
  const auto is_lock = [this](std::string_view key) { return context_.names.contains(key); };
  const auto other = std::ranges::find_if_not(keys, is_lock);
  if (other == keys.end() || (protocol::runs_script(*command.spec) && std::ranges::any_of(keys, is_lock))) {
    return std::nullopt;
  }
  return *other;
}

std::string LockRunner::run_in_engine(const LockCommand& command, size_t reply_bytes_max, bool may_span) {
  context_.looks.take(protocol::runs_script(*command.spec) ? kLooksPerScript : command.args.size() / 2);
  return trial_.execute(command, reply_bytes_max, may_span);
}

std::string LockRunner::run_command(const LeaderRequest& request, bool is_next) {
  const LockCommand command = request.command();
  const CommandId id = command.spec->id;
  if (const std::optional<std::string_view> key = first_that_is_no_lock(command)) {
    if (request.of_router && !command.spec->has(protocol::kLockCommand)) result_.end = End::misplaced;
    return protocol::error_reply(protocol::not_a_lock(*key));
  }
  if (id == CommandId::lock_acquire || id == CommandId::lock_renew || id == CommandId::lock_release) {
    const Result<protocol::LockCall> call = protocol::parse_lock_call(*command.spec, command.args);
    ASSERT(call.ok(), "it was looked at when it came");
    if (id == CommandId::lock_acquire) return acquire(request, *call, is_next);
    return id == CommandId::lock_renew ? renew(request, *call) : release(request, *call);
  }
  if (id == CommandId::lock_break) return break_lock(command);
  if (id == CommandId::lock_token) return token(command);
  if (id == CommandId::lock_info) return info(command);
  if (id == CommandId::watch) return watch(command);
  if (id == CommandId::lock_flush) return {};
  const size_t bytes_max =
      command.writes() ? kLockTransactionReplyBytesMax : context_.work_bytes_max(2 * kLockReplyBytesMax) / 2;
  std::string reply = run_in_engine(command, bytes_max, request.of_router);
  if (reply.size() > bytes_max) throw Stop{Stop::Why::refused, std::string(protocol::errors::kReplyTooLong)};
  return reply;
}

std::string LockRunner::run_transaction(const LeaderRequest& request) {
  const Result<protocol::Transaction> transaction = protocol::parse_transaction(request.payload(), request.db);
  ASSERT(transaction.ok(), "it was looked at when it came");
  std::string reply;
  for (const std::string& mark : transaction->marks) {
    const auto is_stale = [this](const LockKey& lock) {
      return trial_.has_changed(lock.first, lock.second) || !context_.names.contains(lock.second);
    };
    if (context_.space.is_unchanged(mark, trial_.now()) && std::ranges::none_of(marked_locks(mark), is_stale)) continue;
    ReplyWriter(reply, request.resp).null_array();
    return reply;
  }
  const bool writes = std::ranges::any_of(
      transaction->commands, [](const protocol::QueuedCommand& queued) { return protocol::may_write(*queued.spec); });
  run_queued(*transaction, request.resp, reply, [&](const LockCommand& command, size_t room) -> std::string {
    if (const std::optional<std::string_view> key = first_that_is_no_lock(command)) {
      throw Stop{Stop::Why::refused, protocol::not_a_lock(*key)};
    }
    const bool is_guard = command.spec->id == CommandId::lock_guard;
    if (is_guard) trial_.check_guard(command);
    std::string answer = is_guard ? "+OK\r\n" : run_in_engine(command, room, request.of_router);
    // The transaction may remove the values that its client would not get [reply-fits].
    if (writes && (answer.size() > room || protocol::is_too_long_error(answer)))
      throw Stop{Stop::Why::refused, std::string(protocol::errors::kReplyTooLong)};
    return answer;
  });
  return reply;
}

// ---- LOCK

void LockRunner::grant(uint8_t db, const protocol::LockCall& call, bool is_new, bool has_shared) {
  if (call.owner.size() > kLockValueBytesMax) throw Stop{Stop::Why::refused, lock_value_too_long(kLockValueBytesMax)};
  const Millis deadline = std::min(trial_.now() + call.ttl, has_shared ? kSharedDeadlineMax : INT64_MAX);
  trial_.grant({db, {call.names.begin(), call.names.end()}, std::string(call.owner), deadline, is_new, call.shared});
}

// An owner that holds all its names passes the line. It may be asking again for a grant whose reply was lost.
std::string LockRunner::acquire(const LeaderRequest& request, const protocol::LockCall& call, bool is_next) {
  const auto held = static_cast<size_t>(std::ranges::count_if(call.names, [&](std::string_view name) {
    const LockTrial::Holding holding = trial_.look(request.db, name, call.owner);
    return holding.by_owner && holding.shared == call.shared;
  }));
  const bool is_new = held < call.names.size();
  const auto is_available = [&](std::string_view name) { return trial_.is_available(request.db, name, call); };
  if (!is_new || (!request.leaves && std::ranges::all_of(call.names, is_available) &&
                  (is_next || lines_.may_go_first(request, call, trial_)))) {
    grant(request.db, call, is_new, call.shared);
    result_.is_first_grant = held == 0;
    return {};
  }
  if (!request.origin.waits || request.leaves) return null_reply(request.resp);
  if (!lines_.has_room(request)) {
    return protocol::error_reply("TRYAGAIN too many clients wait for locks; the command was not executed");
  }
  result_.end = End::joins_line;
  return {};
}

std::string LockRunner::renew(const LeaderRequest& request, const protocol::LockCall& call) {
  bool has_shared = false;
  for (const std::string_view name : call.names) {
    const LockTrial::Holding holding = trial_.look(request.db, name, call.owner);
    if (!holding.by_owner) return null_reply(request.resp);
    has_shared = has_shared || holding.shared;
  }
  grant(request.db, call, false, has_shared);
  return {};
}

std::string LockRunner::release(const LeaderRequest& request, const protocol::LockCall& call) {
  if (request.gives_back != 0) {
    for (const std::string_view name : call.names) {
      // The changes of one grant have consecutive numbers.
      const Lock* const lock = trial_.committed(request.db, name);
      if (lock == nullptr || lock->changed - request.gives_back >= call.names.size()) return integer_reply(0);
    }
  }
  uint64_t released = 0;
  for (const std::string_view name : call.names) {
    if (!trial_.look(request.db, name, call.owner).by_owner) continue;
    trial_.release(request.db, name, call.owner);
    ++released;
  }
  return integer_reply(released);
}

std::string LockRunner::break_lock(const LockCommand& command) {
  const Lock* const lock = trial_.committed(command.db, command.args[2]);
  if (lock == nullptr) return integer_reply(0);
  engine::TextScratch scratch;
  const std::string_view owner = context_.space.value(command.db, lock->name, scratch)->text;
  result_.broken = concat("'", shown(lock->name), "' of the owner '", shown(owner), "' with the token ", lock->token);
  trial_.remove(command.db, lock->name);
  return integer_reply(1);
}

std::string LockRunner::token(const LockCommand& command) {
  const uint64_t token = trial_.token_of(command.db, command.args[2], command.args[3]);
  std::string reply;
  ReplyWriter writer(reply, command.resp);
  token == 0 ? writer.null() : writer.id(token);
  return reply;
}

std::string LockRunner::info(const LockCommand& command) {
  const auto pin = context_.lasting_pins.find(LockKey(command.db, command.args[2]));
  const bool is_pinned = pin != context_.lasting_pins.end();
  const Lock* const lock =
      is_pinned ? context_.space.find(command.db, command.args[2]) : trial_.committed(command.db, command.args[2]);
  if (lock == nullptr) return null_reply(command.resp);
  engine::TextScratch scratch;
  const engine::KeyView held = *context_.space.value(command.db, lock->name, scratch);
  std::string reply;
  ReplyWriter writer(reply, command.resp);
  const auto number = [&](std::string_view name, auto value) {
    writer.bulk(name);
    writer.integer(static_cast<int64_t>(value));
  };
  writer.map(is_pinned ? 9 : 8);
  writer.bulk("owner");
  writer.bulk(held.text);
  writer.bulk("token");
  writer.id(lock->token);
  number("ttl_ms", held.deadline == INT64_MAX ? -1 : std::max<Millis>(0, held.deadline - trial_.now()));
  number("held_ms", std::max<Millis>(0, trial_.now() - lock->granted_at));
  number("client", lock->client);
  writer.bulk("address");
  writer.bulk(lock->address);
  number("waiters", lines_.count(command.db, lock->name));
  number("holders", is_pinned ? context_.space.pinned_holders(*lock) : trial_.look(command.db, lock->name).holders);
  if (is_pinned) number("pinned_ms", (context_.now.mono - pin->second) / kMicrosPerMilli);
  return reply;
}

// A mark is of the committed locks. One that has expired must be removed first, or its removal would count as a change.
std::string LockRunner::watch(const LockCommand& command) {
  std::vector<LockKey> locks;
  for (const std::string_view key : command.keys()) {
    if (trial_.committed(command.db, key) != context_.space.find(command.db, key)) {
      result_.end = End::conflict;
      result_.key_hash = protocol::key_hash(key);
    }
    locks.emplace_back(command.db, key);
  }
  std::string reply;
  ReplyWriter(reply, command.resp).bulk(context_.space.mark_of(locks));
  return reply;
}

}  // namespace chainring::coordinator
