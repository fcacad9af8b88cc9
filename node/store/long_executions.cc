#include "node/store/long_executions.h"

#include "engine/keyspace/key_store.h"
#include "node/limits/reply_limit.h"
#include "node/store/reply_estimate.h"
#include "protocol/standby.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

// Elements that all suspended executions together look at in one turn. It takes some tenths of a millisecond.
constexpr size_t kElementsPerTurn = 4096;
// What a new one gets at least: most end in the turn in which they came.
constexpr size_t kElementsLeast = 2048;
constexpr size_t kIdleRunsMax = 8;
constexpr size_t kSuspendedRunBytes = size_t{32} << 10;  // about the used part of its stack

// The reply to GET and its like is allocated once and never copied, so it may be longer by half.
bool outgrows(const ResumableExecution& run, const MemoryBudget& budget) {
  if (run.reply.size() <= reply_bytes_max(budget)) return false;
  const bool is_one_string = protocol::command(run.command()).has(protocol::kLongWithString) &&
                             (run.command() != protocol::CommandId::mget || run.commands().front().args.size() == 2);
  return !is_one_string || run.reply.size() / 3 * 2 > reply_bytes_max(budget);
}

// [reply-room]. The room that it finds for the reply so far stays its own.
bool gets_room(ResumableExecution& run) {
  if (!run.requested.gets_room(run.reply.size())) return false;
  run.requested.room = static_cast<uint32_t>(std::max<size_t>(run.requested.room, run.reply.size()));
  return true;
}

// A command returns about the bytes of its keys at most. One that returns far less is still asked only a few times.
size_t estimate_whole_reply(const engine::Database& database, const ResumableExecution& run) {
  constexpr size_t kGrowthMax = 16;
  const size_t so_far = run.reply.size(), named = named_bytes(database, run.requested.slot, run.commands());
  return named > so_far ? std::min(named, kGrowthMax * so_far) : 2 * so_far;
}

}  // namespace

LongExecutions::~LongExecutions() {
  for (const auto& run : suspended_) {
    run->cancel();
    run->undo();
  }
}

// nullptr also when the slot is busy with a step.
ResumableExecution* LongExecutions::run_of(Slot slot) const {
  if (!busy_.contains(slot)) return nullptr;
  const auto at = std::find_if(suspended_.begin(), suspended_.end(),
                               [slot](const auto& run) { return run->requested.slot == slot; });
  return at == suspended_.end() ? nullptr : at->get();
}

bool LongExecutions::any_ready() const {
  return std::any_of(suspended_.begin(), suspended_.end(), [](const auto& run) { return run->fiber().is_ready(); });
}

bool LongExecutions::is_noting(const protocol::TransactionId& id) const {
  const ResumableExecution* const run = run_of(id.home);
  return run != nullptr && run->ending.noted == id;
}

bool LongExecutions::has_changes_before(Slot slot, protocol::Cut cut) const {
  const ResumableExecution* const run = run_of(slot);
  return run != nullptr && run->first_cut() < cut;
}

std::vector<std::pair<Slot, Destination>> LongExecutions::suspended() const {
  std::vector<std::pair<Slot, Destination>> found;
  for (const auto& run : suspended_) found.emplace_back(run->requested.slot, run->requested.to);
  return found;
}

std::string_view LongExecutions::busy_error(Slot slot, Micros began_by) const {
  for (const auto& run : suspended_) {
    if (slot != protocol::kNoSlot && run->requested.slot != slot) continue;
    if (run->script == nullptr || run->winds_up() || !run->was_suspended || run->first_resumed_at > began_by) continue;
    return protocol::is_function(*run->script) ? protocol::errors::kBusyFunction : protocol::errors::kBusyScript;
  }
  return {};
}

const ResumableExecution* LongExecutions::longest_function() const {
  const ResumableExecution* longest = nullptr;
  for (const auto& run : suspended_) {
    if (run->script == nullptr || !protocol::is_function(*run->script)) continue;
    if (longest == nullptr || run->requested.to.came_at < longest->requested.to.came_at) longest = run.get();
  }
  return longest;
}

std::unique_ptr<ResumableExecution> LongExecutions::idle_run(std::vector<uint64_t>& key_hashes, bool member_read) {
  if (idle_runs_.empty()) idle_runs_.push_back(std::make_unique<ResumableExecution>(*around_.database));
  std::unique_ptr<ResumableExecution> run = std::move(idle_runs_.back());
  idle_runs_.pop_back();
  run->member_read = member_read;
  run->rules_number = around_.rules.number;
  run->key_hashes.swap(key_hashes);
  return run;
}

// Removing an expired key is a change, too, and any command may do that.
void LongExecutions::start(const Execution& execution, const engine::ExecContext& context,
                           std::vector<uint64_t>& key_hashes, bool member_read) {
  if (crowded_ && protocol::runs_script(*execution.command))
    return execution.to.receiver->undone(execution.slot, execution.to, std::nullopt);
  std::unique_ptr<ResumableExecution> run = idle_run(key_hashes, member_read);
  run->script = protocol::runs_script(*execution.command) ? execution.command : nullptr;
  run->finds_keys = run->script != nullptr || protocol::uses_key_patterns(*execution.command, execution.args);
  if (run->finds_keys) begin_script(*run, execution, execution.bytes);
  const bool undoable = run->finds_keys || execution.bytes > kShortRequestBytesMax ||
                        execution.command->id == protocol::CommandId::hgetex ||
                        (execution.must_fit && protocol::may_write(*execution.command)) ||
                        (!member_read && around_.database->may_have_long_elements(execution.slot, execution.db)) ||
                        (!member_read && around_.database->earliest_deadline() <= context.expiry_time());
  const bool ended = run->start(execution, within_budget(context, memory_.budget()), undoable, budget_for_one());
  after_slice(std::move(run), ended);
}

void LongExecutions::start(const protocol::Transaction& transaction, const RequestContext& requested,
                           const engine::ExecContext& context, std::vector<uint64_t>& key_hashes) {
  if (crowded_) return requested.to.receiver->undone(requested.slot, requested.to, std::nullopt);
  std::unique_ptr<ResumableExecution> run = idle_run(key_hashes, false);
  run->script = nullptr;
  run->finds_keys = false;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (protocol::runs_script(*command.spec)) run->script = command.spec;
    run->finds_keys = run->finds_keys || protocol::runs_script(*command.spec) ||
                      protocol::uses_key_patterns(*command.spec, command.args);
  }
  // The size of a transaction was judged as a whole. A refusal of its script alone would leave it half done.
  if (run->finds_keys) begin_script(*run, requested, 0);
  const bool ended = run->start(transaction, requested, within_budget(context, memory_.budget()), budget_for_one());
  after_slice(std::move(run), ended);
}

void LongExecutions::begin_script(ResumableExecution& run, const RequestContext& requested, uint64_t stored_bytes) {
  const bool anywhere = run.script != nullptr && requested.anywhere && run.key_hashes.empty();
  run.script_keys.begin(around_, requested.slot, std::move(run.key_hashes), anywhere, requested.may_span,
                        memory_.has_room(requested.slot, stored_bytes) ? std::string_view() : memory_.error());
  run.script_keys.begin_calls(requested.user, requested.tracks, requested.monitored,
                              protocol::write_refusal(memory_.is_standby(), requested.is_follower));
}

size_t LongExecutions::budget_for_one() const { return std::max(budget_, kElementsLeast); }

// It has run for a while.
void LongExecutions::after_slice(std::unique_ptr<ResumableExecution> run, bool ended) {
  statistics_.note_elements(run->requested.slot, run->command(), run->fiber().used());
  budget_ -= std::min(budget_, run->fiber().used());
  if (ended && !run->winds_up()) ended = wind_up(*run);
  if (!ended) {
    busy_.set(run->requested.slot, true);
    suspended_.push_back(std::move(run));
    if (suspended_.back()->was_suspended) return;
    // Thousands of scripts can arrive in one turn, before set_crowded() is called again.
    const auto script_bytes_max = static_cast<uint64_t>(memory_.budget().transactions);
    crowded_ = crowded_ || is_crowd(around_.database->script_bytes_in_use(), script_bytes_max);
    return count_buffers();
  }
  end(*run);
  run->ops.clear();  // they may be large
  if (idle_runs_.size() < kIdleRunsMax && run->is_reusable()) idle_runs_.push_back(std::move(run));
}

// Takes back what cannot stay as it is. A change that is too long for one record becomes a transaction of this slot
// alone: it is noted in pieces, decided, and carried out like any other [short-records]. Returns whether that has
// ended.
bool LongExecutions::wind_up(ResumableExecution& run) {
  const Activity activity(run);
  ResumableExecution::Ending& ending = run.ending;
  if (run.finds_keys && !ending.undone) {
    run.key_hashes = std::move(run.script_keys.hashes());
    ending.wanted = run.script_keys.wanted();
    ending.undone = ending.wanted.has_value() || run.script_keys.unsettled();
  }
  if (!ending.undone && !gets_room(run) && (run.undoable() || run.ops.empty())) {
    ending.undone = true;
    ending.too_long = run.reply.size();
  }
  if (ending.undone) return run.wind_up({}, budget_for_one());
  if (!run.undoable() || run.ops.empty()) return true;
  const std::span<const std::string> ops(&run.ops.slots().front().bytes, 1);
  // A backup has not saved the old values of a change that began before its cut [backup-decided].
  const bool spans_cut = run.was_suspended && around_.database->store().has_snapshot_after(run.first_cut());
  if (!spans_cut && !prepared_.needs_pieces(ops, run.ops.borrowed().size())) return true;
  run.ops.copy_borrowed();
  const Slot slot = run.requested.slot;
  constexpr uint64_t kBeyondAttempts = uint64_t{1} << 63;
  ending.noted = {slot, chains_.epoch(slot), kBeyondAttempts + chains_.applied(slot)};
  const auto note = [this, &run, slot, ops] {
    prepared_.recorder(run.fiber(), *run.ending.noted, run.context().now).note(slot, run.key_hashes, ops);
  };
  return run.wind_up(note, budget_for_one());
}

// Answers what has ended, or leaves the answer to a later execution.
void LongExecutions::end(ResumableExecution& run) {
  const RequestContext& requested = run.requested;
  const ResumableExecution::Ending& ending = run.ending;
  const auto arguments = run.settle();
  const Activity activity(run);
  run.report_times();
  if (std::exchange(run.was_suspended, false)) requested.to.receiver->resumed(requested.to);
  if (!ending.error.empty()) return committer_.refuse(requested, ending.error);
  if (ending.too_long != 0) return requested.to.receiver->too_long(requested, ending.too_long);
  if (ending.undone || run.fiber().given_up())
    return requested.to.receiver->undone(requested.slot, requested.to, ending.wanted);
  if (run.script != nullptr) committer_.tell_calls(run.requested, run.script_keys, around_.rules.placement);
  statistics_.note(requested.slot, run.command(), requested.bytes, run.reply.size());
  if (ending.noted) {
    run.requested.to.is_large_change = true;
    const Committer::Answered answer{&requested, &run.reply};
    return prepared_.decide({*ending.noted, {requested.slot}}, requested.now, {}, {&answer, 1});
  }
  if (!run.member_read) {
    // Transactions on other keys may have added records with a later time while this execution was suspended.
    const Millis time = chains_.execution_time(requested.slot, run.context().now);
    return committer_.settle(requested, time, run.ops, run.key_hashes, run.reply);
  }
  ASSERT(run.ops.empty(), "a read of keys that have not expired changes nothing");
  committer_.reply_when(requested.slot, chains_.rests_on(requested.slot, run.key_hashes), requested.to, run.reply);
}

std::unique_ptr<ResumableExecution> LongExecutions::take_suspended(const ResumableExecution& run) {
  const auto at =
      std::find_if(suspended_.begin(), suspended_.end(), [&](const auto& one) { return one.get() == &run; });
  ASSERT(at != suspended_.end(), "it is suspended");
  std::unique_ptr<ResumableExecution> taken = std::move(*at);
  suspended_.erase(at);
  busy_.set(taken->requested.slot, false);
  taken->was_suspended = true;
  return taken;
}

void LongExecutions::resume(Micros now) {
  budget_ = kElementsPerTurn;
  for (size_t left = suspended_.size(); left > 0 && budget_ > 0; --left) {
    if (!suspended_.front()->was_suspended) suspended_.front()->first_resumed_at = now;
    std::unique_ptr<ResumableExecution> run = take_suspended(*suspended_.front());
    const bool ended = run->resume(budget_);
    after_slice(std::move(run), ended);
  }
  limit_replies();
  count_buffers();
}

bool LongExecutions::has_commands() const {
  return std::ranges::any_of(suspended_,
                             [](const auto& run) { return run->script == nullptr && run->fiber().is_ready(); });
}

// The largest command does not count, so that one alone holds up nobody [oldest-passes].
void LongExecutions::count_buffers() {
  uint64_t all = 0;
  uint64_t largest = 0;
  for (const auto& run : suspended_) {
    const uint64_t bytes = run->script != nullptr ? 0 : kSuspendedRunBytes + run->argument_bytes() + run->reply.size();
    all += bytes;
    largest = std::max(largest, bytes);
  }
  is_full_ = all - largest > memory_.queue_bytes_max();
}

// [reply-fits]. When replies outgrow the budget together, the execution with the shortest one begins again later.
void LongExecutions::limit_replies() {
  std::vector<ResumableExecution*> growing, declined;
  for (const auto& run : suspended_) {
    if (!run->winds_up() && !outgrows(*run, memory_.budget()) && !gets_room(*run)) declined.push_back(run.get());
  }
  for (ResumableExecution* const run : declined) {
    run->ending.too_long = estimate_whole_reply(*around_.database, *run);
    stop(*run, {});
  }
  uint64_t bytes = 0;
  for (const auto& run : suspended_) {
    if (run->winds_up() || run->reply.size() < kSuspendedRunBytes) continue;
    if (outgrows(*run, memory_.budget())) return stop(*run, kReplyNeverFits);
    growing.push_back(run.get());
    bytes += run->reply.size();
  }
  if (growing.size() < 2 || bytes <= static_cast<uint64_t>(memory_.budget().transactions)) return;
  stop(**std::ranges::min_element(growing, {}, [](const ResumableExecution* run) { return run->reply.size(); }), {});
}

void LongExecutions::abort(ResumableExecution& aborted) {
  const std::unique_ptr<ResumableExecution> run = take_suspended(aborted);
  run->cancel();
  run->undo();
  end(*run);
}

void LongExecutions::stop(ResumableExecution& stopped, std::string_view error) {
  std::unique_ptr<ResumableExecution> run = take_suspended(stopped);
  run->cancel();
  run->ending.undone = true;
  run->ending.error = error == protocol::errors::kScriptKilled ? killed_error(run->reply) : error;
  after_slice(std::move(run), true);
}

size_t LongExecutions::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  std::vector<ResumableExecution*> scripts;
  for (const auto& run : suspended_) {
    const bool wanted = run->script != nullptr && !run->winds_up() && protocol::is_function(*run->script) == functions;
    if (wanted && protocol::contains(slots, run->requested.slot)) scripts.push_back(run.get());
  }
  for (ResumableExecution* run : scripts) stop(*run, protocol::errors::kScriptKilled);
  return scripts.size();
}

uint64_t LongExecutions::bytes() const {
  uint64_t bytes = 0;
  for (const auto& run : suspended_) bytes += run->bytes();
  return bytes;
}

bool LongExecutions::frees_memory() const {
  return std::any_of(suspended_.begin(), suspended_.end(), [](const auto& run) { return run->winds_up(); });
}

void LongExecutions::list_holders(std::vector<MemoryHolder>& holders) {
  for (const auto& run : suspended_) {
    if (!run->undoable() || run->winds_up()) continue;
    holders.push_back({run->requested.to.came_at, [this, &run = *run](std::string_view error) { stop(run, error); }});
  }
}

void LongExecutions::set_crowded(bool crowded) {
  if (std::exchange(crowded_, crowded) && !crowded) around_.locks.note_change();
}

void LongExecutions::abort_all() {
  while (!suspended_.empty()) abort(*suspended_.front());
}

[[gnu::noinline]] void LongExecutions::abort_in(Slot slot) {
  if (ResumableExecution* run = run_of(slot)) abort(*run);
}

void LongExecutions::abort_if(const std::function<bool(const ResumableExecution&)>& concerned) {
  std::vector<ResumableExecution*> chosen;
  for (const auto& run : suspended_) {
    if (concerned(*run)) chosen.push_back(run.get());
  }
  for (ResumableExecution* run : chosen) abort(*run);
}

// A table that says anything new of the slot, or of its keys' places, ends what is suspended there before this member
// makes a promise.
void LongExecutions::abort_changed(const ring::Table& table, MemberId self) {
  if (suspended_.empty() || table.version() <= chains_.membership().table_version()) return;
  abort_if([&](const ResumableExecution& run) {
    const Slot slot = run.requested.slot;
    return !is_settled(table, slot, chains_.epoch(slot)) || !ring::contains(table.range(slot).chain, self) ||
           around_.rules.placement.holds_keys_back() || run.rules_number != around_.rules.number;
  });
}

bool LongExecutions::attach_retry(Slot slot, Incarnation sender, uint64_t number, const Destination& to) {
  ResumableExecution* run = run_of(slot);
  if (run == nullptr || number == 0 || run->requested.number != number || run->requested.sender != sender) return false;
  const Micros came_at = run->requested.to.came_at;
  run->requested.to = to;
  run->requested.to.came_at = came_at;
  return true;
}

}  // namespace chainring::node
