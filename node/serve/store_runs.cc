// Executions that take long: suspended when their budget of a turn is used up, resumed in later turns, undone when
// their slot leaves [long-command, abort-undoes].

#include <algorithm>
#include <array>
#include <utility>

#include "node/serve/store.h"
#include "node/transaction/part_recorder.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

// Elements that all suspended executions together look at in one turn. It takes some tenths of a millisecond.
constexpr size_t kElementsPerTurn = 4096;
// What a new one gets at least: most end in the turn in which they came.
constexpr size_t kElementsLeast = 2048;
constexpr size_t kIdleRunsMax = 8;
// Beyond so many commands even a transaction of short ones can be suspended.
constexpr size_t kShortCommandsMax = 256;

// For which room is made before a script begins, under a policy of eviction.
constexpr uint64_t kScriptBytes = 4096;

// A longer request may take long, and change much, whatever its command is.
constexpr size_t kShortRequestBytesMax = size_t{64} << 10;

enum Trait : uint8_t { kLong = 1, kLongWithOptions = 2, kLongWithString = 3 };

// Redis' "fast" commands look at few elements whatever their keys hold. So do nearly all on strings, and those that
// drop keys, whose memory is freed later.
uint8_t traits_of(const protocol::CommandSpec& command) {
  if (command.name.find("pop") != std::string_view::npos && command.arity == -2) return kLongWithOptions;
  const bool on_strings = command.group == protocol::Group::string && command.id != protocol::CommandId::lcs;
  if (on_strings && command.name.find("get") != std::string_view::npos) return kLongWithString;
  if (command.id == protocol::CommandId::xautoclaim || command.id == protocol::CommandId::xgroup_delconsumer)
    return kLong;
  const bool one_slot = command.routing == protocol::Routing::slot;
  if (command.has(protocol::kFast) || !one_slot || on_strings || command.complexity == "O(1)") return 0;
  return kLong;
}

uint8_t traits(const protocol::CommandSpec& command) {
  static const auto all = [] {
    std::array<uint8_t, protocol::kCommandCount> found{};
    for (const protocol::CommandSpec& row : protocol::command_table())
      found[static_cast<size_t>(row.id)] = traits_of(row);
    return found;
  }();
  return all[static_cast<size_t>(command.id)];
}

bool is_long(const protocol::CommandSpec& command, size_t args) {
  const uint8_t trait = traits(command);
  return trait == kLong || (trait == kLongWithOptions && args > 2);
}

}  // namespace

Store::~Store() {
  for (const auto& run : suspended_) {
    run->cancel();
    run->undo();
  }
}

bool Store::may_take_long(const Execution& execution) const {
  if (traits(*execution.command) == kLongWithString &&
      database_->is_long_string(execution.slot, execution.args[1], execution.db)) {
    return true;
  }
  return is_long(*execution.command, execution.args.size()) || execution.bytes > kShortRequestBytesMax;
}

bool Store::may_take_long(const protocol::Transaction& transaction, size_t bytes) {
  return transaction.commands.size() > kShortCommandsMax || bytes > kShortRequestBytesMax ||
         std::any_of(
             transaction.commands.begin(), transaction.commands.end(),
             [](const protocol::QueuedCommand& command) { return is_long(*command.spec, command.args.size()); });
}

// nullptr also when the slot is busy with a step.
ResumableExecution* Store::run_of(Slot slot) const {
  if (!busy_slots_[slot]) return nullptr;
  const auto at = std::find_if(suspended_.begin(), suspended_.end(),
                               [slot](const auto& run) { return run->requested.slot == slot; });
  return at == suspended_.end() ? nullptr : at->get();
}

bool Store::any_ready() const {
  return std::any_of(suspended_.begin(), suspended_.end(), [](const auto& run) { return run->fiber().is_ready(); });
}

bool Store::is_noting(const protocol::TransactionId& id) const {
  const ResumableExecution* const run = run_of(id.home);
  return run != nullptr && run->ending.noted == id;
}

std::vector<std::pair<Slot, Destination>> Store::suspended() const {
  std::vector<std::pair<Slot, Destination>> found;
  for (const auto& run : suspended_) found.emplace_back(run->requested.slot, run->requested.to);
  return found;
}

std::vector<protocol::SlotRange> Store::idle_slots(std::vector<protocol::SlotRange> slots) const {
  if (!any_busy()) return slots;
  std::vector<protocol::SlotRange> idle;
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last; ++slot) {
      if (!busy_slots_[slot]) protocol::append_run(idle, {static_cast<Slot>(slot), static_cast<Slot>(slot)});
    }
  }
  return idle;
}

std::string_view Store::busy_error(Slot slot, Micros came_by) const {
  for (const auto& run : suspended_) {
    if (slot != protocol::kNoSlot && run->requested.slot != slot) continue;
    if (run->script == nullptr || run->winds_up() || run->requested.to.came_at > came_by) continue;
    return protocol::is_function(*run->script) ? protocol::errors::kBusyFunction : protocol::errors::kBusyScript;
  }
  return {};
}

const ResumableExecution* Store::longest_function() const {
  const ResumableExecution* longest = nullptr;
  for (const auto& run : suspended_) {
    if (run->script == nullptr || !protocol::is_function(*run->script)) continue;
    if (longest == nullptr || run->requested.to.came_at < longest->requested.to.came_at) longest = run.get();
  }
  return longest;
}

std::unique_ptr<ResumableExecution> Store::idle_run() {
  if (idle_runs_.empty()) return std::make_unique<ResumableExecution>(*database_);
  std::unique_ptr<ResumableExecution> run = std::move(idle_runs_.back());
  idle_runs_.pop_back();
  return run;
}

// Removing an expired key is a change, too, and any command may do that.
void Store::run_paced(const Execution& execution, const engine::ExecContext& context, bool member_read) {
  if (crowded_ && protocol::runs_script(*execution.command))
    return sink_.undone(execution.slot, execution.to, std::nullopt);
  std::unique_ptr<ResumableExecution> run = idle_run();
  run->member_read = member_read;
  run->script = protocol::runs_script(*execution.command) ? execution.command : nullptr;
  run->rules_number = rules_number_;
  run->key_hashes.swap(key_hashes_);
  run->finds_keys = run->script != nullptr || protocol::uses_key_patterns(*execution.command, execution.args);
  if (run->finds_keys) begin_script(*run, execution);
  const bool undoable = run->finds_keys || execution.bytes > kShortRequestBytesMax ||
                        (!member_read && database_->earliest_deadline() <= context.now);
  const bool ended = run->start(execution, context, undoable, budget_for_one());
  go_on(std::move(run), ended);
}

void Store::run_paced(const protocol::Transaction& transaction, const RequestContext& requested,
                      const engine::ExecContext& context) {
  if (crowded_) return sink_.undone(requested.slot, requested.to, std::nullopt);
  std::unique_ptr<ResumableExecution> run = idle_run();
  run->member_read = false;
  run->script = nullptr;
  run->finds_keys = false;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (protocol::runs_script(*command.spec)) run->script = command.spec;
    run->finds_keys = run->finds_keys || protocol::runs_script(*command.spec) ||
                      protocol::uses_key_patterns(*command.spec, command.args);
  }
  run->rules_number = rules_number_;
  run->key_hashes.swap(key_hashes_);
  if (run->finds_keys) begin_script(*run, requested);
  const bool ended = run->start(transaction, requested, context, budget_for_one());
  go_on(std::move(run), ended);
}

void Store::begin_script(ResumableExecution& run, const RequestContext& requested) {
  const bool anywhere = run.script != nullptr && requested.anywhere && run.key_hashes.empty();
  run.script_keys.begin({database_.get(), loaded_scripts_, &placement_, &lock_prefixes_, &locks_}, requested.slot,
                        std::move(run.key_hashes), anywhere, requested.may_span,
                        out_of_memory(protocol::kDenyOom, requested, kScriptBytes));
  if (run.script != nullptr) run.script_keys.note_calls(requested.tracks, requested.monitored);
}

// What the client has read has to be known there before the reply, so the head sends that as well.
void Store::tell_calls(RequestContext& requested, const ScriptCalls& script) {
  protocol::ScriptRan ran;
  if (observer_ == nullptr || !script.ran(ran)) return;
  if (requested.tracks && chains_.heads(requested.slot, 0)) {
    std::vector<uint64_t> read;
    for (const std::string_view key : ran.read) {
      if (placement_.slot_of(key) == requested.slot) read.push_back(database_->hash_of(key));
    }
    observer_->keys_read(requested.slot, read, {requested.to.link, requested.client});
  }
  if (requested.tracks) requested.tail_answers = false;
  observer_->script_ran(requested.to, std::move(ran));
}

size_t Store::budget_for_one() const { return std::max(budget_, kElementsLeast); }

// It has run for a while.
void Store::go_on(std::unique_ptr<ResumableExecution> run, bool ended) {
  uses_.note_elements(run->requested.slot, run->command(), run->fiber().used());
  budget_ -= std::min(budget_, run->fiber().used());
  if (ended && !run->winds_up()) ended = wind_up(*run);
  if (!ended) {
    busy_slots_[run->requested.slot] = true;
    suspended_.push_back(std::move(run));
    return;
  }
  end(*run);
  if (idle_runs_.size() < kIdleRunsMax && run->is_reusable()) idle_runs_.push_back(std::move(run));
}

// Takes back what cannot stay as it is. A change that is too long for one record becomes a transaction of this slot
// alone: it is noted in pieces, decided, and carried out like any other [short-records]. Returns whether that has
// ended.
bool Store::wind_up(ResumableExecution& run) {
  ResumableExecution::Ending& ending = run.ending;
  if (run.finds_keys && !ending.undone) {
    run.key_hashes = std::move(run.script_keys.hashes());
    ending.wanted = run.script_keys.wanted();
    ending.undone = ending.wanted.has_value() || run.script_keys.unsettled();
  }
  if (ending.undone) return run.wind_up({}, budget_for_one());
  if (!run.undoable() || run.ops.empty()) return true;
  const std::span<const std::string> ops(&run.ops.slots().front().bytes, 1);
  if (!needs_pieces(ops)) return true;
  const Slot slot = run.requested.slot;
  constexpr uint64_t kBeyondAttempts = uint64_t{1} << 63;
  ending.noted = {slot, chains_.epoch(slot), kBeyondAttempts + chains_.applied(slot)};
  if (run.ops.noted(engine::Ops::kExpired)) note_expiry(slot, run.context().now);
  const auto note = [this, &run, slot, ops] {
    PartRecorder(*this, run.fiber(), *run.ending.noted, run.context().now).note(slot, run.key_hashes, ops);
  };
  return run.wind_up(note, budget_for_one());
}

// Answers what has ended, or leaves the answer to a later execution.
void Store::end(ResumableExecution& run) {
  const RequestContext& requested = run.requested;
  const ResumableExecution::Ending& ending = run.ending;
  run.settle();
  if (std::exchange(run.was_suspended, false)) sink_.resumed(requested.slot, requested.to);
  if (!ending.error.empty()) return refuse(requested, ending.error);
  if (ending.undone || run.fiber().given_up()) return sink_.undone(requested.slot, requested.to, ending.wanted);
  if (run.script != nullptr) tell_calls(run.requested, run.script_keys);
  uses_.note(requested.slot, run.command(), requested.bytes, run.reply.size());
  if (ending.noted) return decide(requested, {*ending.noted, {requested.slot}}, {}, std::move(run.reply));
  reply_.swap(run.reply);
  key_hashes_.swap(run.key_hashes);
  std::swap(ops_, run.ops);
  if (!run.member_read) return settle(requested, run.context().now);
  ASSERT(ops_.empty(), "a read of keys that have not expired changes nothing");
  reply_when(requested.slot, chains_.rests_on(requested.slot, key_hashes_), requested.to);
}

std::unique_ptr<ResumableExecution> Store::take_suspended(const ResumableExecution& run) {
  const auto at =
      std::find_if(suspended_.begin(), suspended_.end(), [&](const auto& one) { return one.get() == &run; });
  ASSERT(at != suspended_.end(), "it is suspended");
  std::unique_ptr<ResumableExecution> taken = std::move(*at);
  suspended_.erase(at);
  busy_slots_[taken->requested.slot] = false;
  taken->was_suspended = true;
  return taken;
}

void Store::continue_runs() {
  budget_ = kElementsPerTurn;
  for (size_t left = suspended_.size(); left > 0 && budget_ > 0; --left) {
    std::unique_ptr<ResumableExecution> run = take_suspended(*suspended_.front());
    const bool ended = run->resume(budget_);
    go_on(std::move(run), ended);
  }
}

void Store::give_up(ResumableExecution& given_up) {
  const std::unique_ptr<ResumableExecution> run = take_suspended(given_up);
  run->cancel();
  run->undo();
  end(*run);
}

void Store::stop(ResumableExecution& stopped, std::string_view error) {
  std::unique_ptr<ResumableExecution> run = take_suspended(stopped);
  run->cancel();
  run->ending.undone = true;
  run->ending.error = error == protocol::errors::kScriptKilled ? killed_error(run->reply) : error;
  go_on(std::move(run), true);
}

size_t Store::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  std::vector<ResumableExecution*> scripts;
  for (const auto& run : suspended_) {
    const bool wanted = run->script != nullptr && !run->winds_up() && protocol::is_function(*run->script) == functions;
    if (wanted && protocol::contains(slots, run->requested.slot)) scripts.push_back(run.get());
  }
  for (ResumableExecution* run : scripts) stop(*run, protocol::errors::kScriptKilled);
  return scripts.size();
}

uint64_t Store::open_bytes() const {
  uint64_t bytes = database_ ? database_->script_bytes_in_use() + provisional_->bytes() : 0;
  for (const auto& run : suspended_) bytes += run->bytes();
  return bytes;
}

bool Store::frees_memory() const {
  return std::any_of(suspended_.begin(), suspended_.end(), [](const auto& run) { return run->winds_up(); });
}

void Store::list_holders(std::vector<MemoryHolder>& holders) {
  for (const auto& run : suspended_) {
    if (!run->undoable() || run->winds_up()) continue;
    holders.push_back({run->requested.to.came_at, [this, &run = *run](std::string_view error) { stop(run, error); }});
  }
}

void Store::set_crowded(bool crowded) {
  if (std::exchange(crowded_, crowded) && !crowded) locks_.note_change();
}

void Store::give_up_runs() {
  while (!suspended_.empty()) give_up(*suspended_.front());
}

// A table that says anything new of the slot, or of its keys' places, ends what is suspended there before this member
// makes a promise.
void Store::give_up_changed(const ring::Table& table, MemberId self) {
  if (suspended_.empty() || table.version() <= chains_.table_version()) return;
  std::vector<ResumableExecution*> changed;
  for (const auto& run : suspended_) {
    const Slot slot = run->requested.slot;
    const bool stays = is_settled(table, slot, chains_.epoch(slot)) && ring::contains(table.range(slot).chain, self) &&
                       !placement_.changing() && run->rules_number == rules_number_;
    if (!stays) changed.push_back(run.get());
  }
  for (ResumableExecution* run : changed) give_up(*run);
}

bool Store::answer_there(Slot slot, Incarnation sender, uint64_t number, const Destination& to) {
  ResumableExecution* run = run_of(slot);
  if (run == nullptr || number == 0 || run->requested.number != number || run->requested.sender != sender) return false;
  const Micros came_at = run->requested.to.came_at;
  run->requested.to = to;
  run->requested.to.came_at = came_at;
  return true;
}

}  // namespace chainring::node
