#include "node/moving/trace_judge.h"

#include <algorithm>

#include "engine/keyspace/entry.h"

namespace chainring::node {
namespace {

constexpr Micros kSettledCheckInterval = 100 * kMicrosPerMilli;

bool has_trace(const engine::Database& database, Slot slot, const engine::MoveTrace& trace) {
  engine::TextScratch scratch;
  return database.view(slot, trace.name(), trace.keyspace(), scratch).has_value();
}

}  // namespace

Slot other_slot_of(const engine::MoveTrace& trace, const protocol::Placement& placement) {
  return trace.is_fallback() ? placement.slot_of(trace.key) : placement.other_slot_of(trace.key);
}

bool can_inspect(const Store& store, Slot slot) {
  return store.chains().heads(slot, 0) && !store.busy.contains(slot) && store.provisional->large({slot, slot}).empty();
}

// A transaction writes the arrival note after the value, so a slot with the note has all chunks of the value.
bool TraceJudge::is_needless(const engine::MoveTrace& trace, Slot slot) {
  if (!view_.serving() || !can_inspect(store_, slot)) return false;
  store_.provisional->hide({slot, slot});
  const engine::Database& database = *store_.database();
  if (trace.is_fallback()) return has_trace(database, slot, {trace.era, engine::kArrivalDatabase, trace.key});
  const uint64_t hash = database.hash_of(trace.key);
  if (store_.locks().hides(slot, {&hash, 1}) || is_in_any_database(database, slot, trace.key)) return false;
  for (uint8_t db = 0; db < engine::kDatabaseCount && database.slot_bytes(slot, engine::kFallbackDatabase) != 0; ++db) {
    if (has_trace(database, slot, {trace.era, db, trace.key})) return false;
  }
  return true;
}

protocol::TraceAnswer TraceJudge::judge(ConnId via, protocol::TraceQuery query, uint64_t bytes_max) {
  const protocol::Placement& placement = view_.table.placement();
  Chains& chains = store_.chains();
  protocol::TraceAnswer answer;
  Held held{via};
  for (std::string& name : query.names) {
    const std::optional<engine::MoveTrace> trace = engine::MoveTrace::named(name);
    if (!trace || trace->era != view_.table.trace_era(trace->key) || !placement.moves(trace->key)) continue;
    const Slot slot = other_slot_of(*trace, placement);
    if (is_needless(*trace, slot)) {
      const Sequence through = chains.applied(slot);
      if (chains.committed(slot) < through) chains.want_commit(slot, through);
      held.bytes += sizeof(Fact) + name.size();
      held.facts.push_back({std::move(name), slot, chains.epoch(slot), through});
    } else if (trace->is_fallback()) {
      answer.missing.push_back(std::move(name));
    }
  }
  if (held.facts.empty() || held_bytes_ > bytes_max) return answer;
  held_bytes_ += held.bytes;
  held_.push_back(std::move(held));
  return answer;
}

bool TraceJudge::is_committed(const Fact& fact) const {
  return store_.chains().heads_under(fact.slot, fact.epoch) && store_.chains().committed(fact.slot) >= fact.through;
}

protocol::TraceAnswer TraceJudge::arrivals_of(const Held& held) const {
  protocol::TraceAnswer answer{.era = view_.table.era()};
  for (const Fact& fact : held.facts) {
    if (engine::MoveTrace::named(fact.name)->is_fallback() && is_committed(fact)) answer.arrived.push_back(fact.name);
  }
  return answer;
}

// The marks are counted as for [rules-after-logs]. But a slot whose logs are all behind confirms nothing, because the
// other slot may have the only copy of the key that is on a disk.
std::optional<std::pair<ConnId, protocol::TraceAnswer>> TraceJudge::take_answer(MovedKeysCheck::Marks marks) {
  if (view_.now.mono < next_tick()) return std::nullopt;
  const Chains& chains = store_.chains();
  const auto awaits_commit = [&](const Fact& fact) {
    return chains.heads_under(fact.slot, fact.epoch) && chains.committed(fact.slot) < fact.through;
  };
  for (auto held = held_.begin(); held != held_.end() && view_.serving(); ++held) {
    if (held->marks == 0 && std::ranges::any_of(held->facts, awaits_commit)) continue;
    if (held->marks == 0) held->marks = marks.written;
    if (view_.table.message().move.setbacks != 0 && !std::exchange(held->has_told_arrivals, true))
      return std::pair(held->via, arrivals_of(*held));
    const bool has_settled = marks.synced > held->marks + protocol::kCutWindow;
    if (!has_settled && (held != held_.begin() || has_logs(view_.table, held->facts.front().slot))) continue;
    std::pair<ConnId, protocol::TraceAnswer> answer{held->via, {}};
    for (Fact& fact : held->facts) {
      const bool is_durable = !has_logs(view_.table, fact.slot) ||
                              (has_settled && count_logs(view_.table, fact.slot, protocol::LogState::counts) > 0);
      if (is_durable && is_committed(fact)) answer.second.needless.push_back(std::move(fact.name));
    }
    held_bytes_ -= held->bytes;
    held_.erase(held);
    return answer;
  }
  check_at_ = view_.now.mono + kSettledCheckInterval;
  return std::nullopt;
}

// The facts under unchanged epochs still hold, and their askers may have been in the new era already.
void TraceJudge::follow_era() {
  for (Held& held : held_) held.has_told_arrivals = false;
  if (view_.table.message().move.setbacks != 0) return;
  held_.clear();
  held_bytes_ = 0;
}

}  // namespace chainring::node
