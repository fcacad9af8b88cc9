#include "coordinator/locks/lock_trial.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/key_store.h"
#include "engine/step.h"
#include "protocol/resp.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using StepKind = protocol::Step::Kind;
using Why = LockTrial::Stop::Why;

// Elements that one unit may look at. Ten instructions of a script count as one. A script that visits each reader of
// the largest read lock stays below it, and it takes far less than an election timeout.
constexpr size_t kElementsMax = 400'000;
constexpr size_t kElementsPerLook = 6;
constexpr size_t kOpBytesPerElement = 16;
constexpr size_t kOpBytesMax = size_t{4} << 20;  // of one unit, so that a batch fits into a log entry
constexpr size_t kScriptBytesMax = size_t{128} << 20;
constexpr size_t kKeysPerWalkMax = 4096;
// A larger value counts with its memory, because measuring its ops would make each write to it slow.
constexpr uint64_t kMeasuredBytesMax = 4096;
// As long as any real one, so that a lock has the same size with it.
constexpr uint64_t kStandInToken = uint64_t{1} << 52;
constexpr size_t kShownOwnerBytesMax = 128;

constexpr std::string_view kTooLong = "ERR time limit for lock keys exceeded; rolled back";
constexpr std::string_view kLeaving =
    "TRYAGAIN the pattern that makes this name a lock is being removed; nothing was executed";

bool replaces_value(engine::OpCode code) {
  using enum engine::OpCode;
  return code == set || code == put || code == drop || code == rename || code == copy;
}

uint64_t growth(int64_t more, int64_t earlier) {
  return more <= 0 ? 0 : static_cast<uint64_t>(std::max<int64_t>(earlier + more, 0));
}

}  // namespace

LockTrial::LockTrial(LockContext& context, Millis now)
    : context_(context), space_(context.space), database_(context.space.database()), now_(now) {
  database_.follow(context.host.version());
  database_.record(&undo_);
}

LockTrial::~LockTrial() {
  database_.record(nullptr);
  database_.roll_back(undo_);
  database_.roll_back(kept_);
}

// ---- the engine

engine::ExecContext LockTrial::context_for(uint8_t db, size_t reply_bytes_max) {
  engine::ExecContext context;
  context.now = now_;
  context.wall_ahead = context_.now.wall - context_.time();
  context.random = &context_.random;
  context.db = db;
  context.reply_bytes_max = reply_bytes_max;
  context.audience = this;
  context.pacer = this;
  context.scratch = &scratch_;
  context.scripts = this;
  context.script_bytes_max = context_.work_bytes_max(kScriptBytesMax);
  context.protects = false;
  context.joins_slots = true;
  return context;
}

void LockTrial::run_as(protocol::UserRef user, std::string_view write_refusal) {
  write_refusal_ = write_refusal;
  user_ = std::move(user);
  refusals_.clear();
  failed_calls_.clear();
}

bool LockTrial::leaves_for_all_slots() {
  if (may_span_) stop_ = Stop{Why::spans};
  return may_span_;
}

Status LockTrial::admit(std::string_view key, uint8_t db) {
  if (!context_.names.contains(key)) {
    static_cast<void>(leaves_for_all_slots());
    return {ErrorCode::invalid_argument, "ERR Script attempted to access a lock together with other keys; rolled back"};
  }
  if (key.size() > kLockKeyBytesMax) return {ErrorCode::invalid_argument, lock_key_too_long()};
  if (space_.is_pinned(db, key) || lacks_token(db, key)) {
    stop_ = Stop{Why::conflict, {}, protocol::key_hash(key)};
    return {ErrorCode::unavailable, "TRYAGAIN a transaction over several slots uses this lock"};
  }
  if (runs_steps_) found_by_steps_.emplace(db, key);
  return {};
}

void LockTrial::pace(size_t elements) {
  elements_ += elements;
  if (elements_ > kElementsMax) throw Stop{Why::refused, std::string(kTooLong)};
}

std::string LockTrial::execute(const LockCommand& command, size_t reply_bytes_max, bool may_span) {
  if (!lacking_tokens_.empty()) {
    for (const std::string_view key : command.keys()) {
      if (lacks_token(command.db, key)) throw Stop{Why::conflict, {}, protocol::key_hash(key)};
    }
  }
  return call_engine(command, reply_bytes_max, may_span);
}

std::string LockTrial::call_engine(const LockCommand& command, size_t reply_bytes_max, bool may_span) {
  may_span_ = may_span;
  std::string reply;
  protocol::ReplyWriter writer(reply, command.resp);
  engine::ExecContext context = context_for(command.db, reply_bytes_max);
  if (command.spec->id == CommandId::mget) context.pacer = nullptr;  // the limit on its reply bounds its work
  database_.execute(*command.spec, command.args, context, writer, ops_);
  if (stop_) throw Stop(*stop_);
  return reply;
}

void LockTrial::run(CommandId id, uint8_t db, std::span<const std::string_view> args) {
  static_cast<void>(call_engine({&protocol::command(id), args, db}, kLockReplyBytesMax));
}

void LockTrial::repeat(const LockChanges& earlier) {
  for (const auto& [slot, ops] : earlier.ops) {
    const Status applied = database_.apply(slot, ops);
    ASSERT(applied.ok(), "ops fit the locks that they were made of");
    ops_.bytes_of(slot).append(ops);
    context_.looks.take(ops.size() / kOpBytesPerElement / kElementsPerLook);
  }
}

protocol::StepResult LockTrial::run_step(const protocol::Step& step) {
  protocol::StepResult result;
  if (step.kind == StepKind::lock) return result;
  if (step.kind == StepKind::guard) {
    check_guard({&protocol::command(CommandId::lock_guard), step.args, step.db});
    result.reply = "+OK\r\n";
    return result;
  }
  runs_steps_ = true;
  const std::optional<engine::ParsedStep> parsed = engine::parse_step(step);
  ASSERT(parsed.has_value(), "it was looked at when it came");
  const bool walks = step.kind == StepKind::walk;
  std::vector<protocol::SlotRange> slots;
  if (walks) {
    slots.push_back({step.last, kSlotCount - 1});
    // SCAN bounds itself, and the others do not look at each key.
    if (parsed->command->id == CommandId::keys) slots = database_.first_slots(slots, step.db, kKeysPerWalkMax);
    result.last = slots.back().last;
    pace(kKeysPerWalkMax);
  }
  const size_t room = (walks ? kLockReplyBytesMax : kLockTransactionReplyBytesMax) - step_reply_bytes_;
  engine::ExecContext context = context_for(step.db, room);
  context.slots = slots;
  if (walks) context.pacer = nullptr;  // its work was counted above
  // What a rehearsal or a walk changes is rolled back at once. Until then it is recorded like any change.
  const bool counts = step.kind != StepKind::rehearse && !walks;
  if (!counts) kept_.append(undo_);
  if (walks) space_.show_pinned(now_);
  engine::Ops made;
  const Status ran = engine::run_step(database_, step, *parsed, context, result.reply, made);
  if (stop_) throw Stop(*stop_);
  if (!ran.ok()) throw Stop{Why::refused, std::string(ran.message())};
  if (result.reply.size() > room) throw Stop{Why::refused, std::string(protocol::errors::kReplyTooLong)};
  step_reply_bytes_ += result.reply.size();
  if (counts) {
    for (const auto& [slot, ops] : made.slots()) ops_.bytes_of(slot).append(ops);
    result.changed = !made.empty();
  } else {
    database_.record(nullptr);
    database_.roll_back(undo_);
    database_.record(&undo_);
  }
  return result;
}

// ---- the LOCK commands

LockTrial::Changed LockTrial::before_unit(uint8_t db, std::string_view name) const {
  if (const auto at = changed_.empty() ? changed_.end() : changed_.find(LockKey(db, name)); at != changed_.end()) {
    return at->second;
  }
  const Lock* const lock = space_.find(db, name);
  if (lock == nullptr) return {};
  return {true, lock->shared, name.size() + lock->value_bytes + kLockOverheadBytes};
}

bool LockTrial::has_changed(uint8_t db, std::string_view name) const {
  return !changed_.empty() && changed_.contains(LockKey(db, name));
}

LockTrial::Holding LockTrial::look(uint8_t db, std::string_view name, std::string_view owner) {
  context_.looks.take(1);
  if (space_.first_deadline(db, name) <= now_) {
    const std::string_view exists[] = {"EXISTS", name};  // any command removes a key that has expired
    run(CommandId::exists, db, exists);
  }
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = space_.value(db, name, scratch);
  if (!held) return {};
  if (held->type != engine::ValueType::hash || !(before_unit(db, name).shared || has_only_grants(db, name))) {
    return {true, false, held->type == engine::ValueType::string && held->text == owner, 1};
  }
  return {true, true, space_.shared_token(db, name, owner, now_) != 0, count_holders(db, name)};
}

bool LockTrial::has_only_grants(uint8_t db, std::string_view name) {
  size_t seen = 0;
  const bool is_shared = space_.has_only_grants(db, name, seen);
  context_.looks.take(seen / kElementsPerLook);
  return is_shared;
}

// A command of the engine has to wait for the real token, or it could return or copy the stand-in.
bool LockTrial::lacks_token(uint8_t db, std::string_view name) const {
  return !lacking_tokens_.empty() && lacking_tokens_.contains(LockKey(db, name));
}

uint64_t LockTrial::count_holders(uint8_t db, std::string_view name) {
  if (space_.first_deadline(db, name) > now_) {
    return database_.elements_of(protocol::slot_of(name), name, db, engine::ValueType::hash);
  }
  const std::string_view count[] = {"HLEN", name};  // it leaves out owners that have expired
  const std::string holders = call_engine({&protocol::command(CommandId::hlen), count, db}, kLockReplyBytesMax);
  std::string_view reply = holders;
  return static_cast<uint64_t>(protocol::take_number(':', reply).value_or(0));
}

bool LockTrial::is_available(uint8_t db, std::string_view name, const protocol::LockCall& call) {
  const Holding held = look(db, name, call.owner);
  if (!held.exists) return true;
  return held.shared == call.shared && (held.by_owner || (held.shared && held.holders < call.most));
}

const Lock* LockTrial::committed(uint8_t db, std::string_view name) {
  if (has_changed(db, name)) throw Stop{Why::conflict, {}, protocol::key_hash(name)};
  return look(db, name).exists ? space_.find(db, name) : nullptr;
}

uint64_t LockTrial::token_of(uint8_t db, std::string_view name, std::string_view owner) {
  const Lock* const lock = committed(db, name);
  const Holding held = lock == nullptr ? Holding() : look(db, name, owner);
  if (!held.by_owner) return 0;
  return held.shared ? space_.shared_token(db, name, owner, now_) : lock->token;
}

void LockTrial::check_guard(const LockCommand& guard) {
  const Result<protocol::LockCall> call = protocol::parse_lock_call(*guard.spec, guard.args);
  ASSERT(call.ok(), "it was looked at when it came");
  const std::string_view name = call->names.front();
  const Holding held = look(guard.db, name, call->owner);
  const uint64_t token = held.by_owner && call->token != 0 ? token_of(guard.db, name, call->owner) : call->token;
  if (held.by_owner && token == call->token) return;
  std::string state = held.exists ? "held by others" : "free";
  engine::TextScratch scratch;
  if (const auto value = space_.value(guard.db, name, scratch); value && value->type == engine::ValueType::string) {
    state = concat("held by '", value->text.substr(0, kShownOwnerBytesMax), "'");
  }
  if (held.by_owner) state = concat("held with the token ", token);
  throw Stop{Why::refused, concat(protocol::kFenced, "the lock '", name, "' is ", state, "; nothing was executed")};
}

void LockTrial::grant(LockGrant grant) {
  space_.write_grant(grant, kStandInToken, now_);
  grant_ = std::move(grant);
}

void LockTrial::release(uint8_t db, std::string_view name, std::string_view owner) {
  if (!look(db, name).shared) return remove(db, name);
  const std::string_view leave[] = {"HDEL", name, owner};
  run(CommandId::hdel, db, leave);
}

void LockTrial::remove(uint8_t db, std::string_view name) {
  const std::string_view del[] = {"DEL", name};
  run(CommandId::del, db, del);
}

// ---- units

// Moves the unit's ops, messages and grant into `kept`. Returns the locks that it has changed, each once.
LockTrial::Changes LockTrial::collect(Kept& kept) {
  Changes changes;
  size_t op_bytes = 0;
  for (const auto& [slot, ops] : ops_.slots()) {
    op_bytes += ops.size();
    std::string logged;
    engine::for_each_op(ops, [&](const engine::Op& op, std::string_view bytes) {
      if (engine::is_message(op.code)) {
        return kept.messages.push_back(
            {op.code == engine::OpCode::publish_sharded, std::string(op.key), std::string(op.payload)});
      }
      logged.append(bytes);
      engine::for_each_changed_key(op, [&](uint8_t db, std::string_view name) {
        changes.push_back({LockKey(db, name), {.shared = !replaces_value(op.code)}});
      });
    });
    if (!logged.empty()) kept.effect.ops.push_back({slot, std::move(logged)});
  }
  if (op_bytes > kOpBytesMax)
    throw Stop{Why::refused, concat("ERR the request changed more than ", kOpBytesMax, " bytes of locks")};
  if (grant_) {
    for (const std::string& name : grant_->names) changes.push_back({LockKey(grant_->db, name), {.shared = true}});
  }
  // Of the changes of one lock the first stays, which is one that replaces its value if there is any.
  const auto order = [](const auto& change) { return std::tie(change.first, change.second.shared); };
  std::ranges::sort(changes, {}, order);
  changes.erase(std::ranges::unique(changes, {}, &Changes::value_type::first).begin(), changes.end());
  kept.effect.grant = std::exchange(grant_, std::nullopt);
  return changes;
}

void LockTrial::measure(const LockKey& key, Changed& lock, LockEffect& effect) {
  const auto& [db, name] = key;
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = space_.value(db, name, scratch);
  lock.exists = held.has_value();
  if (!held) return;
  uint64_t bytes = held->text.size();
  if (held->type == engine::ValueType::string) {
    if (bytes > kLockValueBytesMax) throw Stop{Why::refused, lock_value_too_long(kLockValueBytesMax)};
  } else {
    std::string contents;
    if (held->bytes <= kMeasuredBytesMax) database_.copy_key(protocol::slot_of(name), name, db, contents);
    bytes = contents.empty() ? held->bytes : contents.size();
    effect.sizes.push_back({db, name, bytes});
  }
  lock.bytes = name.size() + bytes + kLockOverheadBytes;
}

LockTrial::Kept LockTrial::keep() {
  Kept kept;
  if (ops_.empty() && !grant_) {
    begin_unit();
    return kept;
  }
  Changes changes = collect(kept);
  const std::optional<LockGrant>& grant = kept.effect.grant;
  // A holder may also create helper keys, as Redisson does when it releases a lock [lock-patterns].
  const bool is_of_holder = std::ranges::any_of(changes, [this](const auto& change) {
    const auto& [db, name] = change.first;
    return context_.names.is_leaving(name) && before_unit(db, name).exists;
  });
  int64_t more = 0, more_bytes = 0;
  Growth asked;
  for (const LockChanges::OfSlot& of_slot : kept.effect.ops) asked.entry_bytes += of_slot.ops.size();
  for (auto& [key, lock] : changes) {
    const Changed before = before_unit(key.first, key.second);
    measure(key, lock, kept.effect);
    lock.shared = lock.exists && (grant && grant->is_new ? grant->shared : lock.shared && before.shared);
    if (lock.exists && !is_of_holder && context_.names.is_leaving(key.second))
      throw Stop{Why::refused, std::string(kLeaving)};
    if (lock.bytes > kLockElementsBytesMax && lock.bytes > before.bytes) {
      throw Stop{Why::refused, lock_value_too_long(kLockElementsBytesMax)};
    }
    if (before.exists && !(grant && grant->is_new)) asked.may_serve_holder = true;
    if (before.exists && !lock.exists) asked.gives_up = true;
    more += int64_t{lock.exists} - int64_t{before.exists};
    more_bytes += static_cast<int64_t>(lock.bytes) - static_cast<int64_t>(before.bytes);
  }
  std::string refusal =
      space_.refuse_more(growth(more, added_), growth(more_bytes, added_bytes_), context_.host.lock_count_max());
  asked.state_bytes = growth(more_bytes, added_bytes_) + growth(more, added_) * kAddressBytesMax;
  asked.memory_bytes = LockSpace::memory_for(growth(more, added_), growth(more_bytes, added_bytes_));
  if (refusal.empty()) refusal = context_.host.refuse_growth(asked);
  if (!refusal.empty()) throw Stop{Why::refused, std::move(refusal)};
  added_ += more;
  added_bytes_ += more_bytes;
  kept.added = growth(more, 0);
  kept.added_bytes = growth(more_bytes, 0);
  context_.looks.take(changes.size());
  if (grant && grant->is_new && grant->shared) {
    for (const std::string& name : grant->names) lacking_tokens_.emplace(grant->db, name);
  }
  for (auto& [key, lock] : changes) changed_.insert_or_assign(std::move(key), lock);
  kept_.append(undo_);
  begin_unit();
  return kept;
}

void LockTrial::discard() {
  database_.record(nullptr);
  database_.roll_back(undo_);
  begin_unit();
}

void LockTrial::begin_unit() {
  context_.looks.take(std::exchange(elements_, 0) / kElementsPerLook);
  database_.record(&undo_);  // a command that was stopped may have left it off
  ops_.clear();
  grant_.reset();
  stop_.reset();
  may_span_ = false;
}

}  // namespace chainring::coordinator
