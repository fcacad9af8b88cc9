#include "node/store/store.h"

#include <algorithm>
#include <array>

#include "base/activity.h"
#include "base/settings/client_state.h"
#include "base/text.h"
#include "engine/keyspace/key_store.h"
#include "node/limits/encoding_limits.h"
#include "node/store/held_keys.h"
#include "node/store/reply_estimate.h"
#include "node/usage/usage.h"

namespace chainring::node {
namespace {

constexpr std::string_view kOtherRules =
    "TRYAGAIN the placement rules have moved the keys to another slot; the command was not executed, try again";
constexpr std::string_view kTooManyWait =
    "ERR too many clients are blocked at this node, or they wait for too many keys";
constexpr std::string_view kCommandTooLong = "ERR the command is too large to run atomically; split it up";
// Bytes of an op beside one of its arguments: the name, the numbers and the lengths.
constexpr size_t kAroundArgBytes = 64;
// Beyond so many commands even a transaction of short ones can be suspended.
constexpr size_t kShortCommandsMax = 256;

using Use = TransactionLocks::Use;

Use use_of(bool writes) { return writes ? Use::write : Use::read; }

// With these options XADD may look at every entry. A field of the same name only costs a fiber.
bool trims_entry_by_entry(std::span<const std::string_view> args) {
  return std::any_of(args.begin(), args.end(), [](std::string_view arg) {
    return equals_ignoring_case(arg, "acked") || equals_ignoring_case(arg, "delref");
  });
}

bool is_long(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  return command.has(protocol::kLongRunning) || (command.has(protocol::kLongWithCount) && args.size() > 2) ||
         (command.id == protocol::CommandId::xadd && trims_entry_by_entry(args));
}

bool is_long(const protocol::Transaction& transaction, size_t bytes) {
  return transaction.commands.size() > kShortCommandsMax || bytes > kShortRequestBytesMax ||
         std::any_of(transaction.commands.begin(), transaction.commands.end(),
                     [](const protocol::QueuedCommand& command) { return is_long(*command.spec, command.args); });
}

// A short SETRANGE or SETBIT can make a long string.
uint64_t stored_bytes(const Execution& execution, uint64_t request_bytes) {
  const protocol::CommandId id = execution.command->id;
  if (id != protocol::CommandId::setrange && id != protocol::CommandId::setbit) return request_bytes;
  const uint64_t offset = parse_uint(execution.args[2]).value_or(0) / (id == protocol::CommandId::setbit ? 8 : 1);
  return request_bytes + (offset < protocol::kBulkBytesMax ? offset : 0);
}

}  // namespace

uint64_t bytes_of(std::span<const std::string_view> args) {
  uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + kAroundArgBytes;
  return bytes;
}

Store::Store(Random& random, const ClusterVersion& version) : random_(random), version_(version), chains_(*this) {}
Store::~Store() = default;

Status Store::apply_table(const ring::Table& table, MemberId self, uint64_t lease_number) {
  if (!database_) {
    database_ = std::make_unique<engine::Database>(engine::DatabaseOptions{.hash_seed = table.message().hash_seed});
    database_->set_encoding_limits(encoding_limits_);
    database_->follow(version_);
    database_->note_time(key_time_);
    memory.configure_database();
    provisional.emplace(*database_, blocking.waiters());
    usage = std::make_unique<Usage>(*database_, statistics, [this] {
      return CurveFeed::Room{memory.evicts() ? memory.target() : 0, chains_.remembered_bytes(),
                             chains_.senders().bytes(), memory.eviction()};
    });
  }
  usage->set_headed(table.headed_by(self));
  usage->lost_time().set_placement(table.message().rules, ring::count_slots_of(self, table.message().ranges));
  replicas_ = table.replicas_of_all();
  rules_.placement = table.placement();
  rules_.lock_prefixes = table.message().lock_prefixes;
  if (table.message().rules != rules_.texts) {
    rules_.texts = table.message().rules;
    ++rules_.number;
    blocking.waiters().dismiss_if([this](const KeyWaiters::Wish& wish) { return is_misplaced(wish); });
  }
  arrivals.follow(table.era());
  fallback_audit.follow(table, self);
  executions.abort_changed(table, self);
  chains_.quiet_times().note_all();  // an activation commits records, and brings slots from other members
  Status applied = chains_.membership().apply_table(table, self, lease_number);
  read_hints.follow(table, self);
  if (!chains_.learner().learns()) database_->store().reshaper().received().forget_members();
  for (const Slot slot : blocking.waiters().slots()) {
    if (!chains_.heads(slot, 0)) blocking.waiters().forget_slot(slot);
  }
  return applied;
}

// [waiters-follow]
bool Store::is_misplaced(const KeyWaiters::Wish& wish) const {
  return std::ranges::any_of(wish.keys, [&](const auto& key) { return rules_.placement.slot_of(key) != wish.slot; });
}

void Store::wait_again(const Execution& execution, RequestKeys::At at) {
  blocking.wait_again(execution);
  if (at == RequestKeys::At::here) return;
  blocking.waiters().dismiss_if([this](const KeyWaiters::Wish& wish) { return is_misplaced(wish); },
                                {execution.to.link, execution.waiter}, execution.slot);
}

void Store::apply_settings(const Settings& settings, const session::SettingOverrides& overrides, Log& log) {
  own_evict_only_ = EvictionScope::of(overrides.own_text(Setting::evict_only, settings)).text();
  encoding_limits_ = encoding_limits(settings);
  if (database_) database_->set_encoding_limits(encoding_limits_);
  const auto policy = engine::parse_policy(settings.text(Setting::maxmemory_policy));
  ASSERT(policy.has_value(), "the setting takes no other text");
  const auto number = [&](Setting setting) { return static_cast<uint32_t>(settings.number(setting)); };
  const MemoryBudget& budget = settings.memory_budget();
  memory.set(static_cast<uint64_t>(budget.data),
             {*policy, number(Setting::maxmemory_samples), number(Setting::lfu_log_factor),
              number(Setting::lfu_decay_time), settings.number(Setting::compress_strings) != 0},
             overrides.eviction_scope(settings));
  memory.set_standby(!settings.text(Setting::standby_of).empty());
  expiry_stop.set_standby(memory.is_standby());
  chains_.senders().set_maxmemory(memory.max());
  if (usage) usage->curve().fit();
  memory.set_budget(budget);
  watches.set_bytes_max(forgetful_table_bytes(budget));
  blocking.waiters().set_budget(budget);
  defragmenter.set(settings.flag(Setting::activedefrag), static_cast<uint64_t>(budget.free_pages));
  const int64_t fitting = settings.fitting_maxmemory();
  if (std::exchange(warned_maxmemory_, fitting == 0 ? -1 : budget.data) == budget.data || fitting == 0) return;
  log.warning(concat("maxmemory is ", budget.data,
                     ", which does not fit the memory limit of the cgroup: the system may kill this node; set it to "
                     "auto, or to at most ",
                     fitting));
}

uint64_t Store::open_bytes() const {
  return database_ ? database_->script_bytes_in_use() + provisional->bytes() + executions.bytes() : 0;
}

bool Store::executes(protocol::CommandId id) { return id == protocol::CommandId::watch || engine::Database::runs(id); }

// ---- keys -----------------------------------------------------------------------------------------------------------

// One request after the other would wait for memory several times; here the waits of all overlap.
void Store::look_ahead_at(std::span<session::ParsedRequest> requests) const {
  static_assert(session::RequestBatch::kRequestsMax <= engine::kLookedAheadMax);
  if (!database_) return;
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  size_t count = 0;
  std::string_view before;
  bool repeats = false;
  for (session::ParsedRequest& request : requests) {
    if (request.command == nullptr || request.args.size() < 2) continue;
    const size_t only_key = only_key_of(*request.command, request.args);
    if (only_key == 0 && request.command->first_key != 1) continue;
    const std::string_view key = request.args[std::max<size_t>(only_key, 1)];
    const uint64_t hash = database_->hash_of(key);
    if (count > 0 && hash == keys[count - 1].hash && key == before) {  // it is the same when a list is filled
      repeats = true;
    } else {
      keys[count++] = {hash, rules_.placement.slot_of(key), request.db};
    }
    before = key;
    request.slot = keys[count - 1].slot;
    const bool is_settled = !rules_.placement.changing() && !rules_.placement.makes_lock(key) &&
                            key.size() <= protocol::kPlacementKeyBytesMax;
    if (only_key != 0 && is_settled) request.key_hash = keys[count - 1].hash;
  }
  if (count > 1) chains_.look_ahead({keys.data(), count});
  if (repeats) look_ahead_at_elements(requests);
}

// Consecutive requests for one large set or hash wait for its elements instead. Most name one behind the key.
void Store::look_ahead_at_elements(std::span<const session::ParsedRequest> requests) const {
  std::array<std::string_view, engine::kLookedAheadMax> elements;
  size_t count = 0;
  for (size_t i = 0; i < requests.size(); ++i) {
    const session::ParsedRequest& request = requests[i];
    if (!request.key_hash) continue;
    const auto type = request.command->type;
    if ((type == protocol::ValueType::set || type == protocol::ValueType::hash) && request.args.size() > 2) {
      elements[count++] = request.args[2];
    }
    if (i + 1 < requests.size() && requests[i + 1].key_hash == request.key_hash) continue;
    if (count > 1) database_->look_ahead({*request.key_hash, request.slot, request.db}, {elements.data(), count});
    count = 0;
  }
}

// Scripts tell which keys they use, and ScriptKeys stops at those that are locked.
std::optional<uint64_t> Store::line_up(const Execution& execution, const RequestKeys& keys) {
  if (!locks_.any(execution.slot) || keys.at() != RequestKeys::At::here) return std::nullopt;
  awaited_.clear();
  if (!protocol::publishes(*execution.command)) {
    awaited_ = keys.hashes();
  } else if (execution.bytes <= kCopiedBytesMax) {
    // A longer message locks its slot while it is staged, and this one must not pass it [channel-order].
    awaited_.push_back(database_->hash_of(execution.args[1]));
    return line_up(execution, Use::read, 0);
  }
  if (protocol::runs_script(*execution.command)) {
    const std::span<const uint64_t> met = locks_.met(execution.slot);
    awaited_.insert(awaited_.end(), met.begin(), met.end());
    if (awaited_.empty()) return std::nullopt;
    if (!met.empty()) return line_up(execution, Use::write, kEveryDatabase);
  }
  return line_up(execution, use_of(protocol::may_write(*execution.command)),
                 databases_of(*execution.command, execution.db));
}

std::optional<uint64_t> Store::line_up(const protocol::Transaction& transaction, const RequestContext& requested,
                                       const RequestKeys& keys) {
  if (!locks_.any(requested.slot) || keys.at() != RequestKeys::At::here) return std::nullopt;
  awaited_ = keys.hashes();
  if (!keys.whole_slot()) {
    Watches::add_watched_keys(transaction.marks, awaited_);
    const std::span<const uint64_t> met = locks_.met(requested.slot);
    if ((transaction.flags() & protocol::kNoMandatoryKeys) != 0)
      awaited_.insert(awaited_.end(), met.begin(), met.end());
  }
  DatabaseSet databases = transaction.marks.empty() && locks_.met(requested.slot).empty() ? 0 : kEveryDatabase;
  for (const protocol::QueuedCommand& command : transaction.commands)
    databases |= databases_of(*command.spec, command.db);
  return line_up(requested, use_of((transaction.flags() & (protocol::kWrite | protocol::kMayWrite)) != 0), databases);
}

std::optional<uint64_t> Store::line_up(const RequestContext& requested, Use use, DatabaseSet databases) {
  const Slot slot = requested.slot;
  locks_.hide_expired(slot, chains_.execution_time(slot, requested.now));
  if (locks_.is_free(slot, awaited_, use, databases)) return std::nullopt;
  return locks_.join(slot, awaited_, use, {}, databases);
}

bool Store::may_go(Slot slot, uint64_t ticket, Millis now) {
  locks_.hide_expired(slot, chains_.execution_time(slot, now));
  return locks_.may_go(slot, ticket);
}

// ---- commands -------------------------------------------------------------------------------------------------------

// The bound follows from what the engine promises of ops (Database::execute).
bool Store::fits_record(const Execution& execution, const RequestKeys& keys) const {
  static_assert(kShortRequestBytesMax * 3 * (1 + kAroundArgBytes) <= kOpsBytesMax);
  if (execution.bytes != 0 && execution.bytes <= kShortRequestBytesMax) return true;
  uint64_t bytes = bytes_of(execution.args);
  for (const std::string_view key : keys.names()) bytes += 2 * (key.size() + kAroundArgBytes);
  return bytes <= kOpsBytesMax;
}

// Without further arguments, the work of a read follows from the size of the value alone.
bool Store::reads_small_value(const Execution& execution, const RequestKeys& keys) const {
  return execution.args.size() == 2 && keys.hashes().size() == 1 && protocol::reads_named_keys(*execution.command) &&
         database_->is_small({keys.hashes().front(), execution.slot, execution.db}, execution.args[1]);
}

[[gnu::always_inline]] inline bool Store::may_take_long(const Execution& execution, const RequestKeys& keys) const {
  if (execution.must_fit && may_outgrow_room(*database_, execution)) return true;
  bool reads_string = execution.command->has(protocol::kLongWithString);
  if (execution.args.size() > 3) {
    if (may_reply_much(*database_, memory.budget(), execution)) return true;
    reads_string = reads_string || protocol::may_compare_digest(*execution.command, execution.args);
  }
  if (reads_string && database_->is_long_string(execution.slot, execution.args[1], execution.db)) return true;
  return (is_long(*execution.command, execution.args) && !reads_small_value(execution, keys)) ||
         execution.bytes > kShortRequestBytesMax ||
         (database_->may_have_long_elements(execution.slot, execution.db) &&
          execution.command->id != protocol::CommandId::get &&
          named_bytes(*database_, execution) > engine::kPacedBytes);
}

[[gnu::noinline]] Store::Outcome Store::turn_away(const RequestContext& requested, RequestKeys::At at) {
  switch (at) {
    case RequestKeys::At::arriving:
      return Outcome::arriving;
    case RequestKeys::At::refused:
      committer.refuse(requested, protocol::kPatternIsBeingAdded);
      return Outcome::taken;
    case RequestKeys::At::here:
    case RequestKeys::At::elsewhere:
    case RequestKeys::At::apart:
    case RequestKeys::At::held_back:
      break;
  }
  ASSERT(at != RequestKeys::At::here, "a request whose keys are here is executed");
  return Outcome::not_served;
}

Store::Outcome Store::execute(const Execution& execution, RequestKeys& keys) {
  ASSERT(chains_.heads(execution.slot, 0) && !busy.contains(execution.slot),
         "commands run at the head, one after the other");
  if (keys.admit_command() != RequestKeys::At::here) return turn_away(execution, keys.at());
  if (execution.command->id == protocol::CommandId::watch) {
    watch(execution, keys);
  } else if (!execution.key_hash && keys.has_refused_name()) {
    committer.refuse(execution, protocol::kTooLongForPattern);  // look_ahead_at() leaves a long key without its hash
  } else if (execution.command->has(protocol::kDenyOom) &&
             !memory.admits(execution.slot, stored_bytes(execution, bytes_of(execution.args)),
                            [&] { return memory.is_for_cache(*execution.command, execution.args, execution.db); })) {
    committer.refuse(execution, memory.error());
  } else if (!fits_record(execution, keys)) {
    memory.count_too_large();
    committer.refuse(execution, kCommandTooLong);
  } else if (execution.waiter == 0 || has_turn(execution, keys)) {
    run(execution, keys);
  }
  return Outcome::taken;
}

bool Store::has_turn(const Execution& execution, const RequestKeys& keys) {
  const BlockingCommands::Turn turn = blocking.line_up(execution);
  if (turn == BlockingCommands::Turn::refused) committer.refuse(execution, kTooManyWait);
  if (turn == BlockingCommands::Turn::found) committer.answer(execution, 0, ":1\r\n");
  if (turn != BlockingCommands::Turn::later) return turn == BlockingCommands::Turn::now;
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter(reply_, execution.resp).null_array();
  RequestContext untried = execution;
  untried.waiter = 0;
  committer.settle(untried, execution.now, ops_, keys.hashes(), reply_);
  return false;
}

uint64_t Store::combined_nanos() const { return database_ ? database_->store().combined_nanos() : 0; }

[[gnu::always_inline]] inline void Store::run(const Execution& execution, RequestKeys& keys) {
  const std::array here = {protocol::SlotRange{execution.slot, execution.slot}};
  engine::ExecContext context = context_for(execution);
  context.members_may_compute = !chains_.stream().is_on();
  if (may_take_long(execution, keys)) return executions.start(execution, context, keys.hashes(), false);
  context.slots = here;  // for FLUSHALL
  if (!protocol::runs_script(*execution.command)) context.key_hash = execution.key_hash;
  if (!run_and_reply(execution, keys, context)) committer.settle(execution, context.now, ops_, keys.hashes(), reply_);
}

// A read writes its reply into its connection's output, unless that may become too large to be copied out again.
// GET and MGET leave long strings where they are stored, in either case.
[[gnu::always_inline]] inline bool Store::run_and_reply(const Execution& execution, const RequestKeys& keys,
                                                        const engine::ExecContext& context) {
  const bool is_plain = execution.command->has(protocol::kReadonly) && execution.number == 0 && execution.waiter == 0 &&
                        !execution.tracks;
  const bool at_once =
      is_plain && (execution.command->id == protocol::CommandId::get || has_short_reply(*database_, execution));
  std::string* const out = at_once ? execution.to.receiver->begin_reply(execution) : nullptr;
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter writer(out != nullptr ? *out : reply_, execution.resp, is_plain ? &lent_ : nullptr);
  const size_t begin = writer.out().size();
  database_->execute(*execution.command, execution.args, context, writer, ops_);
  if (!lent_.empty()) return reply_split(execution, keys, out, begin);
  const size_t bytes = writer.out().size() - begin;
  if (bytes > execution.room && declines(execution, bytes, out, begin)) return true;
  statistics.note(execution.slot, execution.command->id, execution.bytes, bytes);
  if (out == nullptr) return false;
  const bool leaves = ops_.empty() && bytes <= kCopiedBytesMax && chains_.rests_on(execution.slot, keys.hashes()) == 0;
  if (!leaves) reply_.assign(*out, begin);
  execution.to.receiver->end_reply(execution, *out, begin, leaves);
  return leaves;
}

// [reply-room]. A write that has run inline cannot be undone. It takes the link's spare room, so the next one can.
[[gnu::noinline]] bool Store::declines(const RequestContext& requested, size_t bytes, std::string* out, size_t begin) {
  if (requested.gets_room(bytes) || !ops_.empty()) return false;
  if (out != nullptr) requested.to.receiver->end_reply(requested, *out, begin, false);
  if (reply_.capacity() > kCopiedBytesMax) std::string().swap(reply_);
  requested.to.receiver->too_long(requested, bytes);
  return true;
}

// [sent-from-storage]
[[gnu::noinline]] bool Store::reply_split(const Execution& execution, const RequestKeys& keys, std::string* out,
                                          size_t begin) {
  const protocol::SplitReply reply = lent_.take(out != nullptr ? *out : reply_, begin);
  if (out != nullptr) execution.to.receiver->end_reply(execution, *out, begin, false);
  if (declines(execution, reply.size())) return true;
  statistics.note(execution.slot, execution.command->id, execution.bytes, reply.size());
  if (reply_.capacity() > kCopiedBytesMax) reply_.shrink_to_fit();
  const bool must_wait = !ops_.empty() || chains_.rests_on(execution.slot, keys.hashes()) != 0;  // [reply-waits]
  if (!must_wait && execution.to.receiver->send_split(execution, reply)) return true;
  reply_ = reply.joined();
  return false;
}

bool Store::read(const Execution& execution, RequestKeys& keys, Millis margin) {
  ASSERT(chains_.view(execution.slot).active, "a member of the chain reads");
  ASSERT(execution.command->has(protocol::kReadonly), "only the head writes");
  if (locks_.any(execution.slot) && locks_.hides(execution.slot, keys.hashes())) return false;
  engine::ExecContext context = context_for(execution);
  context.at_head = false;
  const bool some_expire =
      database_->earliest_deadline() - margin <= context.now;  // most times no key has to be looked at
  for (const std::string_view key : keys.names()) {
    if (!some_expire) break;
    const Millis deadline = database_->deadline_of(execution.slot, key, execution.db);
    if (deadline - margin <= context.now) return false;
  }
  if (may_take_long(execution, keys)) {
    executions.start(execution, context, keys.hashes(), true);
    return true;
  }
  const bool replied = run_and_reply(execution, keys, context);
  ASSERT(ops_.empty(), "a read of keys that have not expired changes nothing");
  ++member_reads_;
  if (!replied)
    committer.reply_when(execution.slot, committer.rests_on(execution, keys.hashes()), execution.to, reply_);
  return true;
}

// ---- WATCH and EXEC -------------------------------------------------------------------------------------------------

[[gnu::noinline]] void Store::expire_watched(Slot slot, std::span<const uint64_t> key_hashes, Millis now) {
  const Millis due = expiry_stop.limit(now);
  if (key_hashes.empty() || database_->earliest_deadline() > due) return;
  ops_.clear();
  database_->expire_keys(slot, key_hashes, due, ops_, keys_held_by(locks_));
  committer.append_removals(ops_, now, kExpiredEvent);
}

// Expired keys are removed first, so that the removal does not count as a change of the key.
void Store::watch(const Execution& execution, const RequestKeys& keys) {
  const Slot slot = execution.slot;
  const Millis now = chains_.execution_time(slot, execution.now);
  expire_watched(slot, keys.hashes(), now);
  const Sequence needs = committer.rests_on(execution, keys.hashes());
  reply_.clear();
  protocol::ReplyWriter(reply_, execution.resp)
      .bulk(watches.watch(execution, keys.hashes(), needs, expiry_stop.limit(now)));
  committer.reply_when(slot, needs, execution.to, reply_);
}

std::string Store::refusal(const protocol::Transaction& transaction, const RequestContext& requested,
                           const RequestKeys& keys) {
  if (keys.forbidden() != nullptr) return concat("ERR '", keys.forbidden()->name, "' is not allowed in a transaction");
  if (keys.has_refused_name()) return concat(protocol::errors::kExecAbort, protocol::kTooLongForPattern);
  uint64_t bytes = 0;
  for (const protocol::QueuedCommand& command : transaction.commands) bytes += bytes_of(command.args);
  const auto is_for_cache = [&] {
    return std::ranges::all_of(transaction.commands, [this](const protocol::QueuedCommand& command) {
      return memory.is_for_cache(*command.spec, command.args, command.db);
    });
  };
  if ((transaction.flags() & protocol::kDenyOom) == 0 || memory.admits(requested.slot, bytes, is_for_cache)) return {};
  return concat(protocol::errors::kExecAbort, memory.error());
}

Store::Outcome Store::execute(const protocol::Transaction& transaction, const RequestContext& requested,
                              RequestKeys& keys) {
  ASSERT(chains_.heads(requested.slot, 0) && !busy.contains(requested.slot),
         "transactions run at the head, one by one");
  const RequestKeys::At at = keys.admit_transaction();
  const bool is_misplaced = at == RequestKeys::At::elsewhere || at == RequestKeys::At::apart;
  if (is_misplaced && !requested.may_span) {
    committer.refuse(requested, at == RequestKeys::At::apart ? protocol::errors::kCrossSlot : kOtherRules);
    return Outcome::taken;
  }
  if (at != RequestKeys::At::here) return turn_away(requested, at);
  if (const std::string why = refusal(transaction, requested, keys); !why.empty()) {
    committer.refuse(requested, why);
    return Outcome::taken;
  }
  const Slot slot = requested.slot;
  engine::ExecContext context = context_for(requested);
  context.may_keep_results = !memory.is_standby();  // the follower's next change would not discard such a result
  context.members_may_compute = !chains_.stream().is_on();
  std::vector<uint64_t> watched;
  Watches::add_watched_keys(transaction.marks, watched);
  expire_watched(slot, watched, context.now);
  const bool may_run = watches.unchanged(slot, transaction.marks, context.expiry_time());
  reply_.clear();
  ops_.clear();
  if (!may_run) {
    protocol::ReplyWriter(reply_, requested.resp).null_array();
    // The answer is remembered: if it were run again, it could succeed after later writes of its client.
    committer.answer(requested, committer.rests_on(requested, watched), reply_);
  } else if (is_long(transaction, requested.bytes) ||
             (requested.must_fit && may_outgrow_room(*database_, transaction, requested)) ||
             may_reply_much(*database_, memory.budget(), transaction, requested)) {
    executions.start(transaction, requested, context, keys.hashes());
  } else {
    execute_all(*database_, transaction.commands, context, requested.resp, reply_, ops_);
    if (reply_.size() > requested.room && declines(requested, reply_.size())) return Outcome::taken;
    statistics.note(slot, protocol::CommandId::exec, requested.bytes, reply_.size());
    committer.settle(requested, context.now, ops_, keys.hashes(), reply_);
  }
  return Outcome::taken;
}

// ---- whole slots ----------------------------------------------------------------------------------------------------

std::vector<protocol::SlotRange> Store::slice(std::vector<protocol::SlotRange> slots, protocol::CommandId command,
                                              uint8_t db) const {
  if (command != protocol::CommandId::keys) return slots;
  return database_->first_slots(slots, db, kKeysPerSlice);
}

std::function<Millis(std::string_view)> Store::time_of_keys(Millis now, const protocol::TransactionId* walker) const {
  return [this, now, walker](std::string_view key) {
    if (locks_.empty()) return now;
    return std::min(now, locks_.frozen_at(rules_.placement.slot_of(key), database_->hash_of(key), walker));
  };
}

void Store::execute_over(std::vector<protocol::SlotRange> slots, const Execution& execution) {
  statistics.note_other_work();
  Stopwatch stopwatch;
  stopwatch.start();
  for (const protocol::SlotRange& range : slots) provisional->hide(range);
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter writer(reply_, execution.resp);
  protocol::SlotRange looked_at{0, kSlotCount - 1};
  const auto time_of_key = time_of_keys(execution.now, nullptr);
  engine::ExecContext context;
  context.now = execution.now;
  context.expiry_stops_at = expiry_stop.at();
  context.time_of_key = &time_of_key;
  context.random = &random_;
  context.db = execution.db;
  context.slots = slots;
  context.scan_ends = execution.scan_ends;
  context.page = execution.page;
  context.looked_at = &looked_at;
  database_->execute(*execution.command, execution.args, context, writer, ops_);
  for (const engine::Ops::OfSlot& of : ops_.slots()) committer.append(of.slot, execution.now, of.bytes, {});
  report_run(execution, protocol::kWholeRequest, execution.args, stopwatch.elapsed());
  committer.reply_over(std::move(slots), looked_at, execution.to, reply_);
}

size_t Store::expire(std::span<const protocol::SlotRange> headed, Millis now, size_t keys_max) {
  const Millis due = expiry_stop.limit(now);
  if (!database_ || database_->earliest_deadline() > due) return 0;
  ops_.clear();
  const size_t removed = database_->expire(headed, due, keys_max, ops_, keys_held_by(locks_));
  committer.append_removals(ops_, now, kExpiredEvent);
  return removed;
}

// A transaction that has locked keys may have removed an expired one, and may still roll that back.
bool Store::is_purged(Slot slot, Millis now) const {
  return now >= expiry_stop.at() && !locks_.any(slot) && database_->earliest_deadline(slot, {}) > expiry_stop.at();
}

[[gnu::cold]] std::vector<protocol::SlotFigures> Store::slot_figures(Shown shown) const {
  std::vector<protocol::SlotFigures> all;
  for (uint32_t number = 0; number < kSlotCount && database_; ++number) {
    const auto slot = static_cast<Slot>(number);
    const bool heads = chains_.heads(slot, 0);
    if (!heads && (shown == Shown::headed || !chains_.view(slot).active)) continue;
    const SlotStatistics::Use& use = statistics.of(slot);
    const std::array here = {protocol::SlotRange{slot, slot}};
    all.push_back({slot, heads ? count_keys(here) : 0, use.cpu_ns / 1000, use.bytes_in, use.bytes_out});
  }
  return all;
}

uint64_t Store::count_keys(std::span<const protocol::SlotRange> slots) const {
  uint64_t keys = 0;
  for (uint8_t db = 0; db < engine::kDatabaseCount && database_; ++db) keys += database_->counts(slots, db).keys;
  return keys;
}

// ---- what the chains ask --------------------------------------------------------------------------------------------

Status Store::apply(Slot slot, std::string_view ops) {
  if (busy.contains(slot)) executions.abort_in(slot);  // the head will answer that read
  const Activity activity(Activity::Applying::record);
  const uint64_t keys = database_->counts().keys;
  Status applied = database_->apply(slot, ops);
  keys_by_others_ += database_->counts().keys - keys;
  prepared.refresh_notes(slot);
  return applied;
}

Status Store::add_dictionary(MemberId source, std::string_view content) {
  return database_->store().reshaper().received().add(source, content);
}

void Store::dropped(Slot slot, bool outlived) {
  ASSERT(!busy.contains(slot), "what is suspended ends before a table is applied");
  const uint64_t keys = database_->counts().keys;
  database_->clear_slot(slot);
  keys_by_others_ += database_->counts().keys - keys;
  left(slot, outlived);
}

void Store::left(Slot slot, bool outlived) {
  locks_.forget(slot);
  blocking.waiters().forget_slot(slot);
  prepared.forget(slot);
  if (chains_.has_kept(slot)) prepared.read_notes_of(slot);
  committer.outbox().dropped(slot, outlived);
}

uint32_t Store::copy_out(Slot slot, engine::CopyCursor& cursor, size_t bytes_max, std::string& ops) {
  provisional->hide({slot, slot});
  return database_->copy_out(slot, cursor, bytes_max, ops);
}

void Store::copy_ops(Slot slot, engine::CopyCursor& cursor, std::string_view record_ops, std::string& out) {
  database_->copy_ops(slot, cursor, record_ops, out);
}

}  // namespace chainring::node
