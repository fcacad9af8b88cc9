// Executions that take long: suspended when their steps of a turn are used up, resumed in later turns, undone when
// their slot leaves (R50, R51).

#include <algorithm>
#include <array>
#include <utility>

#include "node/serve/store.h"
#include "protocol/runs.h"

namespace chainring::node {
namespace {

// Elements that all suspended executions together look at in one turn. It takes some tenths of a millisecond.
constexpr size_t kStepsPerTurn = 4096;
// What a new one gets at least: most end in the turn in which they came.
constexpr size_t kStepsLeast = 2048;
constexpr size_t kIdleRunsMax = 8;
// Beyond so many commands even a transaction of short ones can be suspended.
constexpr size_t kShortCommandsMax = 256;

// For which room is made before a script begins, under a policy of eviction.
constexpr uint64_t kScriptBytes = 4096;

enum Trait : uint8_t { kLong = 1, kScript = 2 };

// Redis' "fast" commands look at few elements whatever their keys hold. So do nearly all on strings, and those that
// drop keys, whose memory is freed later.
uint8_t traits_of(const protocol::CommandSpec& command) {
  const bool on_strings = command.group == "string" && command.id != protocol::CommandId::lcs;
  const bool one_slot = command.routing == protocol::Routing::slot;
  if ((command.flags & protocol::kFast) != 0 || !one_slot || on_strings || command.complexity == "O(1)") return 0;
  return command.group == "scripting" ? kLong | kScript : kLong;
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

// The error that the script leaves when it is given up (engine/script/run.h). In a transaction it stands alone.
std::string_view killed_error(std::string_view reply) {
  constexpr std::string_view kKilled = protocol::errors::kScriptKilled;
  const size_t at = reply.rfind(kKilled);
  if (at == std::string_view::npos) return kKilled;
  const std::string_view line = reply.substr(at);
  return line.substr(0, line.find('\r'));
}

bool is_script(const protocol::CommandSpec& command) { return (traits(command) & kScript) != 0; }

}  // namespace

Store::~Store() {
  for (const auto& run : suspended_) {
    run->give_up();
    run->undo();
  }
}

bool Store::may_take_long(const protocol::CommandSpec& command) { return (traits(command) & kLong) != 0; }

bool Store::may_take_long(const protocol::Transaction& transaction) {
  return transaction.commands.size() > kShortCommandsMax ||
         std::any_of(transaction.commands.begin(), transaction.commands.end(),
                     [](const protocol::QueuedCommand& command) { return may_take_long(*command.spec); });
}

PacedRun* Store::run_of(Slot slot) const {
  if (!busy_slots_[slot]) return nullptr;
  const auto at = std::find_if(suspended_.begin(), suspended_.end(),
                               [slot](const auto& run) { return run->requested.slot == slot; });
  ASSERT(at != suspended_.end(), "a busy slot has its run");
  return at->get();
}

std::vector<std::pair<Slot, Destination>> Store::suspended() const {
  std::vector<std::pair<Slot, Destination>> found;
  for (const auto& run : suspended_) {
    if (run->dry_run == 0) found.emplace_back(run->requested.slot, run->requested.to);
  }
  return found;
}

std::vector<protocol::SlotRange> Store::idle_slots(std::vector<protocol::SlotRange> slots) const {
  if (suspended_.empty()) return slots;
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
    if (run->script == nullptr || run->requested.to.came_at > came_by) continue;
    return protocol::is_function(*run->script) ? protocol::errors::kBusyFunction : protocol::errors::kBusyScript;
  }
  return {};
}

const PacedRun* Store::longest_function() const {
  const PacedRun* longest = nullptr;
  for (const auto& run : suspended_) {
    if (run->script == nullptr || !protocol::is_function(*run->script) || run->dry_run != 0) continue;
    if (longest == nullptr || run->requested.to.came_at < longest->requested.to.came_at) longest = run.get();
  }
  return longest;
}

std::unique_ptr<PacedRun> Store::idle_run() {
  if (idle_runs_.empty()) return std::make_unique<PacedRun>(*database_);
  std::unique_ptr<PacedRun> run = std::move(idle_runs_.back());
  idle_runs_.pop_back();
  return run;
}

// Removing an expired key is a change, too, and any command may do that.
void Store::run_paced(const Execution& execution, const engine::ExecContext& context, bool member_read) {
  std::unique_ptr<PacedRun> run = idle_run();
  PacedRun::Changes changes = PacedRun::Changes::stand;
  if (!member_read && database_->earliest_deadline() <= context.now) changes = PacedRun::Changes::undone;
  const bool uses_patterns = protocol::uses_key_patterns(*execution.command, execution.args);
  if (uses_patterns) changes = PacedRun::Changes::undone;
  if (is_script(*execution.command)) changes = PacedRun::Changes::own;
  run->member_read = member_read;
  run->script = is_script(*execution.command) ? execution.command : nullptr;
  run->rules_number = rules_number_;
  run->key_hashes.swap(key_hashes_);
  run->finds_keys = run->script != nullptr || uses_patterns;
  if (run->finds_keys) begin_script(*run, execution);
  const size_t steps = steps_for_one();
  const PacedRun::State state = run->start(execution, context, changes, steps);
  after_steps(std::move(run), state, steps);
}

void Store::run_paced(const protocol::Transaction& transaction, const RequestContext& requested,
                      const engine::ExecContext& context) {
  std::unique_ptr<PacedRun> run = idle_run();
  run->member_read = false;
  run->script = nullptr;
  run->finds_keys = false;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (is_script(*command.spec)) run->script = command.spec;
    run->finds_keys =
        run->finds_keys || is_script(*command.spec) || protocol::uses_key_patterns(*command.spec, command.args);
  }
  run->rules_number = rules_number_;
  run->key_hashes.swap(key_hashes_);
  if (run->finds_keys) begin_script(*run, requested);
  const size_t steps = steps_for_one();
  const PacedRun::State state = run->start(transaction, requested, context, PacedRun::Changes::undone, steps);
  after_steps(std::move(run), state, steps);
}

void Store::begin_script(PacedRun& run, const RequestContext& requested) {
  const bool anywhere = run.script != nullptr && requested.anywhere && run.key_hashes.empty();
  run.script_keys.begin(
      {database_.get(), loaded_scripts_, &placement_, &lock_prefixes_, locks_.any(requested.slot) ? &locks_ : nullptr},
      requested.slot, std::move(run.key_hashes), anywhere, out_of_memory(protocol::kDenyOom, requested, kScriptBytes));
  if (run.script != nullptr) run.script_keys.note_calls(requested.tracks, requested.monitored);
}

// What the client has read has to be known there before the reply, so the head sends that as well.
void Store::tell_calls(RequestContext& requested, const ScriptKeys& script) {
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

size_t Store::steps_for_one() const { return std::max(steps_left_, kStepsLeast); }

// `steps`: that it was given.
void Store::after_steps(std::unique_ptr<PacedRun> run, PacedRun::State state, size_t steps) {
  uses_.note_elements(run->requested.slot, run->command(), steps - run->steps_left());
  steps_left_ = std::min(steps_left_, run->steps_left());
  if (state == PacedRun::State::suspended) {
    busy_slots_[run->requested.slot] = true;
    suspended_.push_back(std::move(run));
    return;
  }
  end(*run, state);
  if (idle_runs_.size() < kIdleRunsMax) idle_runs_.push_back(std::move(run));
}

// Answers what has ended, or leaves the answer to a later execution.
void Store::end(PacedRun& run, PacedRun::State state) {
  if (run.dry_run != 0) return end_dry_run(run, state);
  const RequestContext& requested = run.requested;
  std::optional<Slot> wanted;
  bool undone = state == PacedRun::State::given_up;
  if (run.finds_keys && state == PacedRun::State::done) {
    run.key_hashes = std::move(run.script_keys.hashes());
    wanted = run.script_keys.wanted();
    if (!wanted && requested.may_span && !run.script_keys.lacking().empty()) wanted = protocol::kNoSlot;
    undone = wanted.has_value() || run.script_keys.unsettled();
  }
  if (undone || state != PacedRun::State::done) run.undo();
  run.settle();
  if (std::exchange(run.was_suspended, false)) sink_.resumed(requested.slot, requested.to);
  if (std::exchange(run.killed, false)) return refuse(requested, killed_error(run.reply));
  if (undone) return sink_.undone(requested.slot, requested.to, wanted);
  if (state == PacedRun::State::too_long) {
    ++refused_.size;
    return refuse(requested, kTooMuch);
  }
  if (run.script != nullptr) tell_calls(run.requested, run.script_keys);
  reply_.swap(run.reply);
  key_hashes_.swap(run.key_hashes);
  std::swap(ops_, run.ops);
  uses_.note(requested.slot, run.command(), requested.bytes, reply_.size());
  if (!run.member_read) return settle(requested, run.context().now);
  ASSERT(ops_.empty(), "a read of keys that have not expired changes nothing");
  reply_when(requested.slot, chains_.rests_on(requested.slot, key_hashes_), requested.to);
}

void Store::continue_runs() {
  steps_left_ = kStepsPerTurn;
  for (size_t left = suspended_.size(); left > 0 && steps_left_ > 0; --left) {
    std::unique_ptr<PacedRun> run = std::move(suspended_.front());
    suspended_.pop_front();
    busy_slots_[run->requested.slot] = false;
    run->was_suspended = true;
    const size_t steps = steps_left_;
    const PacedRun::State state = run->resume(steps);
    after_steps(std::move(run), state, steps);
  }
}

void Store::give_up(PacedRun& given_up) {
  const auto at =
      std::find_if(suspended_.begin(), suspended_.end(), [&](const auto& run) { return run.get() == &given_up; });
  ASSERT(at != suspended_.end(), "only what is suspended is given up");
  const std::unique_ptr<PacedRun> run = std::move(*at);
  suspended_.erase(at);
  busy_slots_[run->requested.slot] = false;
  run->was_suspended = true;
  run->give_up();
  end(*run, PacedRun::State::given_up);
}

size_t Store::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  std::vector<PacedRun*> scripts;
  for (const auto& run : suspended_) {
    const bool wanted = run->script != nullptr && protocol::is_function(*run->script) == functions;
    if (wanted && protocol::contains(slots, run->requested.slot)) scripts.push_back(run.get());
  }
  for (PacedRun* run : scripts) {
    run->killed = true;
    give_up(*run);
  }
  return scripts.size();
}

void Store::give_up_runs() {
  while (!suspended_.empty()) give_up(*suspended_.front());
}

// A table that says anything new of the slot, or of its keys' places, ends what is suspended there before this member
// makes a promise.
void Store::give_up_changed(const ring::Table& table, MemberId self) {
  if (suspended_.empty() || table.version() <= chains_.obeyed()) return;
  std::vector<PacedRun*> changed;
  for (const auto& run : suspended_) {
    const Slot slot = run->requested.slot;
    const protocol::TableRange* range = table.has_ranges() ? &table.range(slot) : nullptr;
    const bool stays = range != nullptr && range->epoch == chains_.epoch(slot) && range->next_epoch == 0 &&
                       ring::contains(range->chain, self) && !placement_.changing() &&
                       run->rules_number == rules_number_;
    if (!stays) changed.push_back(run.get());
  }
  for (PacedRun* run : changed) give_up(*run);
}

bool Store::answer_there(Slot slot, Incarnation sender, uint64_t number, const Destination& to) {
  PacedRun* run = run_of(slot);
  if (run == nullptr || number == 0 || run->requested.number != number || run->requested.sender != sender) return false;
  const Micros came_at = run->requested.to.came_at;
  run->requested.to = to;
  run->requested.to.came_at = came_at;
  return true;
}

}  // namespace chainring::node
