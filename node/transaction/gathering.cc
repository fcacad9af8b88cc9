#include "node/transaction/gathering.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "engine/audience.h"
#include "engine/change/ops.h"

namespace chainring::node {
namespace {

// Elements that one transaction looks at in a turn. It takes some tenths of a millisecond.
constexpr size_t kStepsPerTurn = 4096;

// How long a run goes on only to find more keys. Without the first one that it lacked, it might never end.
constexpr int kTurnsInVainMax = 8;

bool names_two(const engine::Op& op) { return op.code == engine::OpCode::rename || op.code == engine::OpCode::copy; }

std::pair<uint8_t, std::string> second_name(const engine::Op& op) {
  return {static_cast<uint8_t>(op.payload[0]), std::string(op.payload.substr(1))};
}

bool is_script(const protocol::QueuedCommand& command) { return command.spec->group == "scripting"; }

}  // namespace

Gathering::~Gathering() {
  if (suspended_) {
    run_.give_up();
    run_.settle();
  }
  copies_.clear_slot(room_);
}

void Gathering::add(std::string_view values) {
  engine::for_each_op(values, [&](const engine::Op& op, std::string_view) { gathered_.emplace(op.db, op.key); });
  const Status applied = copies_.apply(room_, values);
  ASSERT(applied.ok(), "values are ops that make keys anew");
}

Gathering::State Gathering::start(const protocol::Transaction& transaction, const RequestContext& requested,
                                  Random& random, const ScriptKeys::Surroundings& around, std::vector<uint64_t> keys,
                                  engine::Audience* audience) {
  engine::ExecContext context;
  context.now = requested.now;
  context.random = &random;
  context.slot = room_;
  context.audience = audience;
  context.events = audience == nullptr ? 0 : audience->events();
  const auto script = std::find_if(transaction.commands.begin(), transaction.commands.end(), is_script);
  run_.script = script == transaction.commands.end() ? nullptr : script->spec;
  run_.finds_keys = true;
  run_.script_keys.begin_gathered(around, std::move(keys), false);
  if (run_.script != nullptr) run_.script_keys.note_calls(requested.tracks, requested.monitored);
  return after(run_.start(transaction, requested, context, PacedRun::Changes::undone, kStepsPerTurn));
}

Gathering::State Gathering::resume() {
  ASSERT(suspended_, "what has ended does not go on");
  return after(run_.resume(kStepsPerTurn));
}

Gathering::State Gathering::after(PacedRun::State state) {
  suspended_ = state == PacedRun::State::suspended;
  const bool lacks_keys = !run_.script_keys.lacking().empty();
  if (suspended_ && (!lacks_keys || ++turns_in_vain_ < kTurnsInVainMax)) return State::suspended;
  if (std::exchange(suspended_, false)) run_.give_up();
  run_.settle();
  if (!run_.script_keys.lacking().empty()) return State::lacks_keys;
  return state == PacedRun::State::done ? State::done : State::too_long;
}

// Ops of single keys go to their slots as they are. Between keys of two slots a value cannot be moved by an op: then
// each key that was changed is told as a whole.
std::map<Slot, std::string> Gathering::ops(const protocol::Placement& placement, Slot home) const {
  std::map<Slot, std::string> by_slot;
  if (run_.ops.empty()) return by_slot;
  std::string all;
  engine::for_each_op(run_.ops.slots().front().bytes, [&](const engine::Op& op, std::string_view bytes) {
    (engine::is_message(op.code) ? by_slot[home] : all).append(bytes);
  });
  bool apart = false;
  engine::for_each_op(all, [&](const engine::Op& op, std::string_view) {
    apart = apart || (names_two(op) && placement.slot_of(op.key) != placement.slot_of(second_name(op).second));
  });
  if (!apart) {
    engine::for_each_op(
        all, [&](const engine::Op& op, std::string_view bytes) { by_slot[placement.slot_of(op.key)].append(bytes); });
    return by_slot;
  }
  std::set<Name> changed;
  engine::for_each_op(all, [&](const engine::Op& op, std::string_view) {
    engine::for_each_changed_key(op, [&](uint8_t db, std::string_view key) { changed.emplace(db, key); });
  });
  for (const auto& [db, key] : changed) {
    engine::TextScratch scratch;
    const bool there = copies_.view(room_, key, db, scratch).has_value();
    if (!there && !gathered_.contains({db, key})) continue;
    std::string& ops = by_slot[placement.slot_of(key)];
    if (there) {
      copies_.copy_key(room_, key, db, ops);
    } else {
      engine::append_op(ops, {engine::OpCode::drop, db, key, {}});
    }
  }
  return by_slot;
}

}  // namespace chainring::node
