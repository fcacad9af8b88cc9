#include "node/serve/store.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/shared_bytes.h"
#include "engine/keyspace/events.h"
#include "protocol/slot.h"

namespace chainring::node {
namespace {

constexpr std::string_view kOtherRules =
    "TRYAGAIN the keys are placed elsewhere by the rules in force; the command was not executed, try again";
constexpr std::string_view kTooManyWait = "ERR too many clients wait for elements at this node";
constexpr std::string_view kCommandTooLong = "ERR the command is too long to be executed as one; send less at once";
// Bytes of an op beside one of its arguments: the name, the numbers and the lengths.
constexpr size_t kAroundArgBytes = 64;

// The part that is free near the limit is for writes that are on their way. The member is not near any more when twice
// as much is free, so that small changes around the bound are not reported each time.
bool is_near_limit(uint64_t bytes, uint64_t max, bool was_near) {
  const uint64_t left = (was_near ? 2 : 1) * (max / kNearLimitParts);
  return max != 0 && bytes > max - left;
}

}  // namespace

Store::Store(StoreSink& sink, Random& random) : sink_(sink), random_(random), chains_(*this) {}

Status Store::apply_table(const ring::Table& table, MemberId self, uint64_t lease_number) {
  if (!database_) {
    database_ = std::make_unique<engine::Database>(engine::DatabaseOptions{.hash_seed = table.message().hash_seed});
    database_->set_encoding_limits(encoding_limits_);
    database_->set_eviction(eviction_);
    provisional_.emplace(*database_, waiters_);
  }
  placement_ = table.placement();
  lock_prefixes_ = table.message().lock_prefixes;
  if (table.message().rules != rules_) {
    rules_ = table.message().rules;
    ++rules_number_;
  }
  give_up_changed(table, self);
  return chains_.apply_table(table, self, lease_number);
}

SenderLog::Verdict Store::answer_retry(Slot slot, Incarnation sender, uint64_t number, SenderLog::Sent sent,
                                       const Destination& to) {
  const SenderLog::Found found = chains_.senders().find(slot, sender, number, sent);
  if (found.verdict == SenderLog::Verdict::known) {
    reply_ = found.answer->reply;
    reply_when(slot, found.answer->sequence, to);
  }
  return found.verdict;
}

bool Store::runs(protocol::CommandId id) { return id == protocol::CommandId::watch || engine::Database::runs(id); }

// Scripts tell which keys they use (ScriptKeys).
bool Store::touches_unknown_keys(const protocol::CommandSpec& command) {
  return protocol::touches_other_keys(command) && !protocol::runs_script(command);
}

void Store::set_encoding_limits(const engine::EncodingLimits& limits) {
  encoding_limits_ = limits;
  if (database_) database_->set_encoding_limits(limits);
}

Store::KeysAt Store::find_keys(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                               Slot slot) {
  if (protocol::publishes(command)) return KeysAt::here;  // a channel is no key
  key_positions_.clear();
  protocol::key_positions(command, args, key_positions_);
  Slot first = slot;
  for (const size_t position : key_positions_) {
    const std::string_view key = args[position];
    if (placement_.would_move(key)) return KeysAt::unsettled;
    const Slot of_key = placement_.slot_of(key);
    if (position == key_positions_.front()) first = of_key;
    if (of_key != first) return KeysAt::apart;
    key_hashes_.push_back(database_->hash_of(key));
  }
  return first == slot ? KeysAt::here : KeysAt::elsewhere;
}

bool Store::find_keys(const Execution& execution) {
  key_hashes_.clear();
  if (!execution.key_hash) return find_keys(*execution.command, execution.args, execution.slot) == KeysAt::here;
  key_hashes_.push_back(*execution.key_hash);
  key_positions_.clear();
  key_positions_.push_back(1);
  return true;
}

std::string_view Store::error_for(KeysAt keys) {
  ASSERT(keys == KeysAt::elsewhere || keys == KeysAt::apart, "the keys are not where they should be");
  return keys == KeysAt::apart ? protocol::errors::kCrossSlot : kOtherRules;
}

void Store::reply_when(Slot slot, Sequence needs, const Destination& to) {
  const auto large = reply_.size() > kCopiedBytesMax ? offer(std::exchange(reply_, {})) : nullptr;
  const std::string_view reply = large ? *large : reply_;
  if (needs <= chains_.committed(slot)) {
    sink_.release(slot, to, reply);
  } else {
    outbox_.hold(slot, needs, to, reply);
    chains_.want_commit(slot, needs);
  }
}

uint64_t Store::bytes_of(std::span<const std::string_view> args) {
  uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + kAroundArgBytes;
  return bytes;
}

bool Store::out_of_memory(uint32_t command_flags, const RequestContext& requested, uint64_t bytes) {
  if ((command_flags & protocol::kDenyOom) == 0) return false;
  return (is_full(requested.memory_max) || chains_.acknowledgements().pressure_behind(requested.slot)) &&
         !makes_room(requested, bytes);
}

void Store::count_out_of_memory(const RequestContext& requested) {
  ++(is_full(requested.memory_max) ? refused_.memory : refused_.chain_memory);
}

bool Store::refuses_growth(Slot slot, uint64_t memory_max) const {
  return eviction_.policy == engine::EvictionPolicy::noeviction &&
         (is_full(memory_max) || chains_.acknowledgements().pressure_behind(slot));
}

void Store::check_memory(uint64_t memory_max, Micros now) {
  const uint64_t bytes = memory_bytes();
  Acknowledgements& told = chains_.acknowledgements();
  const bool evicts = eviction_.policy != engine::EvictionPolicy::noeviction;
  // A cache stays nearly full. It is only short of memory beyond the limit, when room is not made fast enough.
  const uint64_t limit = evicts ? memory_max + memory_max / kNearLimitParts : memory_max;
  told.set_near_limit(is_near_limit(bytes, limit, told.near_limit()));
  if (evicts) {
    // Where keys are given up, room for copies is made that way, up to the limit itself [room-for-copies].
    const bool fits = copy_room_.update(bytes, memory_max + memory_max / 7, now) == protocol::CopyRoom::any;
    room_ = fits ? protocol::CopyRoom::any : protocol::CopyRoom::none;
    return chains_.learner().set_room(fits ? Learner::Room::enough : Learner::Room::none);
  }
  const bool rescues = chains_.learner().rescues();
  room_ = copy_room_.update(bytes, memory_max, now, rescues);
  if (room_ != protocol::CopyRoom::none) return chains_.learner().set_room(Learner::Room::enough);
  // What is deleted now is free a little later.
  const uint64_t kept = bytes - (database_ ? database_->garbage_bytes() : 0);
  const bool complete_fit = rescues || chains_.learner().has_room() || !is_near_limit(kept, memory_max, false);
  chains_.learner().set_room(complete_fit ? Learner::Room::for_complete : Learner::Room::none);
}

// The bound follows from what the engine promises of ops (Database::execute).
bool Store::fits_record(const Execution& execution) const {
  size_t bytes = bytes_of(execution.args);
  for (const size_t position : key_positions_) bytes += 2 * (execution.args[position].size() + kAroundArgBytes);
  return bytes <= kOpsBytesMax;
}

void Store::refuse(const RequestContext& requested, std::string_view error) {
  reply_.clear();
  protocol::ReplyWriter(reply_, requested.resp).error(error);
  note_answer(requested, 0);
  sink_.release(requested.slot, requested.to, reply_);
}

bool Store::execute(const Execution& execution) {
  ASSERT(chains_.heads(execution.slot, 0) && !is_busy(execution.slot), "commands run at the head, one after the other");
  if (!find_keys(execution)) return false;
  if (touches_unknown_keys(*execution.command)) key_hashes_.clear();  // any key of the slot
  if (execution.command->id == protocol::CommandId::watch) {
    watch(execution);
  } else if (out_of_memory(execution.command->flags, execution, bytes_of(execution.args))) {
    count_out_of_memory(execution);
    refuse(execution, protocol::errors::kOutOfMemory);
  } else if (!fits_record(execution)) {
    ++refused_.size;
    refuse(execution, kCommandTooLong);
  } else if (const Turn turn = line_up_for_elements(execution); turn != Turn::now) {
    if (turn == Turn::later) reply_null(execution);
    if (turn == Turn::refused) refuse(execution, kTooManyWait);
  } else if (may_take_long(execution)) {
    run_paced(execution, context_for(execution), false);
  } else {
    run(execution);
  }
  return true;
}

engine::ExecContext Store::context_for(const RequestContext& requested) const {
  engine::ExecContext context;
  context.now = chains_.execution_time(requested.slot, requested.now);
  context.random = &random_;
  context.db = requested.db;
  context.slot = requested.slot;
  context.audience = audience_;
  context.events = audience_ == nullptr ? 0 : audience_->events();
  return context;
}

// A read writes its reply into its connection's output, unless that may become too large to be copied out again.
bool Store::run_and_reply(const Execution& execution, const engine::ExecContext& context) {
  const bool at_once = execution.command->has(protocol::kReadonly) && execution.target != nullptr &&
                       execution.number == 0 && execution.waiter == 0 && !execution.tracks &&
                       database_->slot_bytes(execution.slot, execution.db) <= kCopiedBytesMax;
  std::string* const out = at_once ? execution.target->begin_reply(execution) : nullptr;
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter writer(out != nullptr ? *out : reply_, execution.resp);
  const size_t begin = writer.out().size();
  database_->execute(*execution.command, execution.args, context, writer, ops_);
  const size_t bytes = writer.out().size() - begin;
  uses_.note(execution.slot, execution.command->id, execution.bytes, bytes);
  if (out == nullptr) return false;
  const bool leaves = ops_.empty() && bytes <= kCopiedBytesMax && chains_.rests_on(execution.slot, key_hashes_) == 0;
  if (!leaves) reply_.assign(*out, begin);
  execution.target->end_reply(execution, *out, begin, leaves);
  return leaves;
}

void Store::run(const Execution& execution) {
  const std::array here = {protocol::SlotRange{execution.slot, execution.slot}};
  engine::ExecContext context = context_for(execution);
  context.slots = here;  // for FLUSHALL
  context.may_keep_results = true;
  if (!run_and_reply(execution, context)) settle(execution, context.now);
}

void Store::reply_null(const Execution& execution) {
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter(reply_, execution.resp).null_array();
  RequestContext untried = execution;
  untried.waiter = 0;
  settle(untried, execution.now);
}

// The answer to a write from a router depends on all uncommitted records of the slot. One of them may be an earlier
// write of the same client. If it were lost, the router would send it again, and it would run after this one
// [client-order].
Sequence Store::rests_on(const RequestContext& requested, std::span<const uint64_t> key_hashes) {
  if (requested.number != 0) key_hashes = {};
  const Sequence last = chains_.rests_on(requested.slot, key_hashes);
  const bool more_is_known = last != 0 && requested.all_answered &&
                             chains_.learn_answered(requested.slot, requested.sender, requested.answered_below);
  return more_is_known ? chains_.rests_on(requested.slot, key_hashes) : last;
}

// The tail answers a router's write with the record [tail-answers]. The record carries no reply that is too long to be
// kept.
void Store::settle(const RequestContext& requested, Millis time) {
  if (requested.waiter != 0) note_tried(requested);
  Sequence needs = 0;
  if (!ops_.empty()) {
    if (ops_.noted(engine::Ops::kExpired)) note_expiry(requested.slot, time);
    ASSERT(ops_.slots().size() == 1 && ops_.slots()[0].slot == requested.slot,
           "a command for one slot changes that slot");
    LocalRecord record;
    record.slot = requested.slot;
    record.sender = requested.number != 0 ? requested.sender : 0;
    record.number = requested.number;
    record.answered_below = requested.answered_below;
    // Messages leave from here, so the answer does, too, behind them [channel-order].
    const bool publishes = ops_.noted(engine::Ops::kMessage);
    const bool by_tail = requested.tail_answers && !publishes && !SenderLog::kept(reply_).empty();
    if (by_tail) record.request = requested.to.request;
    record.came_at = requested.to.came_at;
    record.time = time;
    record.key_hashes = key_hashes_;
    record.reply = requested.number != 0 ? std::string_view(reply_) : std::string_view();
    record.ops = ops_.slots()[0].bytes;
    origin_ = {requested.to.link, requested.client};
    needs = append(record);
    origin_ = {};
    if (publishes || ops_.noted(engine::Ops::kEvent)) send_messages(requested.slot, needs, record.ops);
    note_read(requested);
    if (record.request != 0 && needs > chains_.committed(requested.slot)) return;
  } else {
    note_read(requested);
    needs = rests_on(requested, key_hashes_);
    note_answer(requested, needs);
  }
  reply_when(requested.slot, needs, requested.to);
}

// Comes behind the command's own changes, which its client knows.
void Store::note_read(const RequestContext& requested) {
  if (!requested.tracks || observer_ == nullptr) return;
  observer_->keys_read(requested.slot, key_hashes_, {requested.to.link, requested.client});
}

void Store::send_messages(Slot slot, Sequence record, std::string_view ops) {
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    if (!engine::is_message(op.code)) return;
    protocol::Published message;
    if (op.code == engine::OpCode::publish_sharded) message.kind = protocol::ChannelKind::shard;
    message.channel = op.key;
    message.message = op.payload;
    send_message(slot, record, message);
  });
}

void Store::send_message(Slot slot, Sequence record, const protocol::Published& message) {
  if (audience_->listeners(message.channel, message.kind == protocol::ChannelKind::shard) == 0) return;
  send_when(slot, record, Destination::of_message(kNoConn, protocol::FrameType::published), encode(message));
}

Sequence Store::append(const LocalRecord& record) {
  const Sequence sequence = chains_.append(record);
  if (watches_.any()) note_changes(record.slot, record.ops, sequence);
  if (waiters_.any(record.slot)) waiters_.changed(record.slot, record.ops);
  if (observer_ != nullptr && observer_->observes()) observer_->keys_changed(record.slot, record.ops, origin_);
  return sequence;
}

void Store::note_answer(const RequestContext& requested, Sequence needs) {
  if (requested.number == 0) return;
  chains_.senders().note(requested.slot, requested.sender, requested.number, requested.answered_below, needs, reply_);
}

bool Store::read(const Execution& execution, Millis margin) {
  ASSERT(chains_.view(execution.slot).active, "a member of the chain reads");
  ASSERT(execution.command->has(protocol::kReadonly), "only the head writes");
  if (!find_keys(execution)) return false;
  if (locks_.any(execution.slot) && locks_.hides(execution.slot, key_hashes_)) return false;
  const engine::ExecContext context = context_for(execution);
  const bool some_expire =
      database_->earliest_deadline() - margin <= context.now;  // most times no key has to be looked at
  for (const size_t position : key_positions_) {
    if (!some_expire) break;
    const Millis deadline = database_->deadline_of(execution.slot, execution.args[position], execution.db);
    if (deadline - margin <= context.now) return false;
  }
  if (may_take_long(execution)) {
    run_paced(execution, context, true);
    return true;
  }
  const bool replied = run_and_reply(execution, context);
  ASSERT(ops_.empty(), "a read of keys that have not expired changes nothing");
  ++member_reads_;
  if (eviction_.policy != engine::EvictionPolicy::noeviction) note_member_read(execution.slot);
  if (!replied) reply_when(execution.slot, rests_on(execution, key_hashes_), execution.to);
  return true;
}

std::vector<protocol::SlotRange> Store::slice(std::vector<protocol::SlotRange> slots, protocol::CommandId command,
                                              uint8_t db) const {
  if (command != protocol::CommandId::keys) return slots;
  return database_->first_slots(slots, db, kKeysPerSlice);
}

void Store::execute_over(std::vector<protocol::SlotRange> slots, const Execution& execution) {
  uses_.note_other_work();
  for (const protocol::SlotRange& range : slots) provisional_->hide(range);
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter writer(reply_, execution.resp);
  protocol::SlotRange looked_at{0, kSlotCount - 1};
  engine::ExecContext context;
  context.now = execution.now;
  context.random = &random_;
  context.db = execution.db;
  context.slots = slots;
  context.scan_ends = execution.scan_ends;
  context.looked_at = &looked_at;
  database_->execute(*execution.command, execution.args, context, writer, ops_);
  for (const engine::Ops::OfSlot& of_slot : ops_.slots()) {
    LocalRecord record;
    record.slot = of_slot.slot;
    record.time = chains_.execution_time(of_slot.slot, execution.now);
    record.ops = of_slot.bytes;
    append(record);
  }

  // The reply depends on all uncommitted records of the slots that were looked at: a key that was found may still be
  // lost, and so may the removal of a key that was not found [reply-waits].
  std::vector<std::pair<Slot, Sequence>> needs;
  for (const protocol::SlotRange& range : slots) {
    const uint32_t last = std::min(range.last, looked_at.last);
    for (uint32_t slot = std::max(range.first, looked_at.first); slot <= last; ++slot) {
      const Sequence newest = chains_.rests_on(static_cast<Slot>(slot), {});
      if (newest != 0) needs.emplace_back(static_cast<Slot>(slot), newest);
    }
  }
  if (needs.empty()) {
    sink_.release_all(execution.to, slots, reply_);
  } else {
    for (const auto& [slot, newest] : needs) chains_.want_commit(slot, newest);
    outbox_.hold_all(needs, std::move(slots), execution.to, reply_);
  }
}

std::vector<protocol::SlotFigures> Store::slot_figures(Shown shown) const {
  std::vector<protocol::SlotFigures> all;
  for (uint32_t number = 0; number < kSlotCount && database_; ++number) {
    const auto slot = static_cast<Slot>(number);
    const bool heads = chains_.heads(slot, 0);
    if (!heads && (shown == Shown::headed || !chains_.view(slot).active)) continue;
    const SlotUses::Use& use = uses_.of(slot);
    protocol::SlotFigures& figures =
        all.emplace_back(protocol::SlotFigures{slot, 0, use.cpu_ns / 1000, use.bytes_in, use.bytes_out});
    const std::array here = {protocol::SlotRange{slot, slot}};
    for (uint8_t db = 0; db < engine::kDatabaseCount && heads; ++db) figures.keys += database_->counts(here, db).keys;
  }
  return all;
}

size_t Store::expire(std::span<const protocol::SlotRange> headed, Millis now, size_t keys_max) {
  if (!database_ || database_->earliest_deadline() > now) return 0;
  ops_.clear();
  const size_t removed = database_->expire(without_locks({headed.begin(), headed.end()}), now, keys_max, ops_);
  append_removals(now, kExpiredEvent);
  for (const engine::Ops::OfSlot& of_slot : ops_.slots()) note_expiry(of_slot.slot, now);
  return removed;
}

void Store::append_removals(Millis now, KeyspaceEvent event) {
  for (const engine::Ops::OfSlot& of_slot : ops_.slots()) {
    const std::vector<uint64_t> hashes = keys_of(of_slot.bytes);
    LocalRecord record;
    record.slot = of_slot.slot;
    record.time = chains_.execution_time(of_slot.slot, now);
    record.key_hashes = hashes;
    record.ops = of_slot.bytes;
    tell_removals(of_slot.slot, append(record), of_slot.bytes, event);
  }
}

void Store::tell_removals(Slot slot, Sequence record, std::string_view ops, KeyspaceEvent event) {
  const uint32_t wanted = audience_ == nullptr ? 0 : audience_->events();
  if ((wanted & event) == 0) return;
  const std::string_view name = event == kExpiredEvent ? "expired" : "evicted";
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    if (op.code != engine::OpCode::drop) return;
    engine::tell_event(wanted, {event, name, op.db, op.key}, [&](std::string_view channel, std::string_view message) {
      send_message(slot, record, {.channel = channel, .message = message});
    });
  });
}

Status Store::apply(Slot slot, std::string_view ops) {
  if (ResumableExecution* reading = run_of(slot)) give_up(*reading);  // the head will answer that read
  Status applied = database_->apply(slot, ops);
  refresh_notes(slot);
  return applied;
}

void Store::committed(Slot slot, Sequence sequence) { outbox_.committed(slot, sequence, sink_); }

void Store::dropped(Slot slot, bool outlived) {
  ASSERT(!is_busy(slot), "what is suspended ends before a table is applied");
  database_->clear_slot(slot);
  locks_.forget(slot);
  waiters_.forget_slot(slot);
  decisions_.erase(slot);
  outbox_.dropped(slot, outlived, sink_);
}

uint32_t Store::copy_out(Slot slot, engine::CopyCursor& cursor, size_t bytes_max, std::string& ops) {
  provisional_->hide({slot, slot});
  return database_->copy_out(slot, cursor, bytes_max, ops);
}

void Store::copy_ops(Slot slot, engine::CopyCursor& cursor, std::string_view record_ops, std::string& out) {
  database_->copy_ops(slot, cursor, record_ops, out);
}

}  // namespace chainring::node
