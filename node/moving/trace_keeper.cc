#include "node/moving/trace_keeper.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/key_store.h"
#include "engine/step.h"

namespace chainring::node {
namespace {

// This is longer than logs take to settle. So a query is repeated only if it was lost or came too early.
constexpr Micros kAskAboutTraceAgain = 2 * static_cast<Micros>(protocol::kCutWindow + 1) * kMicrosPerSecond;
constexpr size_t kTracesPerTurnMax = 256;
// The rest between two passes grows with their cost.
constexpr Micros kTraceRestMin = 200 * kMicrosPerMilli, kTraceRestMax = kMicrosPerSecond, kRestPerTrace = 25;

// No transaction claims a trace. But a FLUSHALL or a SWAPDB claims the whole slot, and its ops name the fallbacks.
bool is_claimed_whole(const TransactionLocks& locks, Slot slot) {
  constexpr uint64_t kNoKey[] = {0};
  return locks.any(slot) && !locks.is_free(slot, kNoKey, TransactionLocks::Use::read);
}

}  // namespace

uint64_t TraceKeeper::trace_bytes() const {
  const engine::KeyStore& keys = store_.database()->store();
  return keys.trace_bytes(engine::kFallbackDatabase) + keys.trace_bytes(engine::kArrivalDatabase);
}

// REQUIRES: no move has left traces.
bool TraceKeeper::has_drafts() const { return view_.table.has_ranges() && trace_bytes() != 0; }

bool TraceKeeper::needs_passes() const { return trace_bytes() != 0 || store_.fallback_audit.has_open_slots(); }

// What traces may take without counting as data [traces-bounded].
uint64_t TraceKeeper::share_of_memory() const {
  const uint64_t share = transaction_bytes_max(view_.settings) / 2;
  return store_.memory.max() == 0 ? share : std::min(share, store_.memory.max() / 4);
}

// Arrival notes stop no sweep, because they may be waiting for one. The other half of the share is left to them.
bool TraceKeeper::has_room() const {
  const uint64_t bytes = store_.database()->store().trace_bytes(engine::kFallbackDatabase);
  if (bytes <= share_of_memory() / 2) return true;
  const uint64_t unused = store_.memory.max() - std::min(store_.memory.max(), store_.memory.level());
  return bytes <= (share_of_memory() + unused) / 2;
}

bool TraceKeeper::has_fallbacks(Slot slot) const {
  if (!view_.table.placement().is_moving()) return false;
  return store_.database()->slot_bytes(slot, engine::kFallbackDatabase) != 0 ||
         (is_claimed_whole(store_.locks(), slot) && has_logs(view_.table, slot));  // a rollback may bring some back
}

void TraceKeeper::follow_table() {
  is_active_ = view_.table.has_ranges() && (is_active_ || view_.table.placement().is_moving() || trace_bytes() != 0);
  if (std::exchange(era_, view_.table.era()) == view_.table.era()) return;
  judge_.follow_era();
  known_ = decltype(known_)();
  pass_ = {};
  sweep_ = {};
  rests_until_ = 0;
}

void TraceKeeper::send(ConnId link, protocol::FrameType type, std::string_view payload) {
  link == kNoConn ? on_frame(link, type, payload) : messenger_.send(link, type, payload);
}

void TraceKeeper::on_frame(ConnId via, protocol::FrameType type, std::string_view payload) {
  if (!is_active_) return;
  if (type == protocol::FrameType::trace_answer) {
    const auto answer = decode<protocol::TraceAnswer>(payload).value_or(protocol::TraceAnswer());
    note_verdict(answer.missing, Verdict::missing);
    if (answer.era >= era_) note_verdict(answer.arrived, Verdict::arrived);
    note_verdict(answer.needless, Verdict::needless);
  } else if (auto query = decode<protocol::TraceQuery>(payload)) {
    const protocol::TraceAnswer answer = judge_.judge(via, *std::move(query), share_of_memory());
    if (!answer.missing.empty()) send(via, protocol::FrameType::trace_answer, encode(answer));
  }
}

// A needless trace stays needless, so such an answer holds however late it comes.
void TraceKeeper::note_verdict(const std::vector<std::string>& names, Verdict verdict) {
  for (const std::string& name : names) {
    const auto known = known_.find(store_.database()->hash_of(name));
    if (known != known_.end() && known->second.verdict != Verdict::needless) known->second.verdict = verdict;
  }
}

Micros TraceKeeper::next_tick() const {
  if (!is_active_) return has_drafts() ? view_.now.mono : kNever;
  const bool waits_for_trace = view_.table.placement().is_moving() && !needs_passes();
  const bool waits_for_sweep = sweep_.is_full() && mover_.sweeps() >= KeyMover::kSweepsMax;
  const Micros pass_at = waits_for_trace || waits_for_sweep ? kNever : rests_until_;
  return std::max(view_.now.mono, std::min(pass_at, judge_.next_tick()));
}

void TraceKeeper::work(MovedKeysCheck::Marks marks) {
  is_active_ = is_active_ || has_drafts();
  if (!is_active_) return;
  store_.memory.set_surplus_traces(trace_bytes() - std::min(trace_bytes(), share_of_memory()));
  if (const auto answer = judge_.take_answer(marks))
    send(answer->first, protocol::FrameType::trace_answer, encode(answer->second));
  if (view_.now.mono < rests_until_) return;
  const bool is_moving = view_.table.placement().is_moving();
  const bool is_paused = !is_moving && view_.now.mono < view_.paused_until;  // [still-export]
  if (!needs_passes()) {
    is_active_ = is_moving;
  } else if (!view_.serving() || is_paused || store_.prepared.waits_for_disk()) {
    rests_until_ = view_.now.mono + kTraceRestMin;
  } else {
    continue_pass();
  }
}

void TraceKeeper::continue_pass() {
  if (sweep_.keys.empty()) sweep_ = Sweep::for_maxmemory(store_.memory.max());
  for (size_t visited = 0; visited < kTracesPerTurnMax && pass_.slot < kSlotCount && !sweep_.is_full();) {
    visited += visit_some(kTracesPerTurnMax - visited);
    if (pass_.position != engine::kEndPosition) continue;
    const bool has_left_slot = pass_.keyspace == engine::kArrivalDatabase;
    pass_ = has_left_slot ? Pass{static_cast<Slot>(pass_.slot + 1)} : Pass{pass_.slot, engine::kArrivalDatabase};
  }
  for (const auto& [link, query] : std::exchange(queries_, {}))
    send(link, protocol::FrameType::trace_query, encode(query));
  const bool has_ended = pass_.slot == kSlotCount;
  if ((has_ended || sweep_.is_full()) && mover_.sweeps() < KeyMover::kSweepsMax)
    mover_.sweep(std::exchange(sweep_, {}));
  if (has_ended) end_pass();
}

// Continues the pass in one keyspace of one slot, and returns the number of traces. A busy slot is left to the next
// pass.
size_t TraceKeeper::visit_some(size_t traces_max) {
  const Slot slot = pass_.slot;
  const engine::KeyStore& keys = store_.database()->store();
  FallbackAudit& audit = store_.fallback_audit;
  const bool has_traces = keys.keyspace(slot, pass_.keyspace) != nullptr;
  if (!(has_traces ? can_inspect(store_, slot) : store_.chains().heads(slot, 0)) ||
      is_claimed_whole(store_.locks(), slot)) {
    audit.abandon_visit();
    pass_.position = engine::kEndPosition;
    return 0;
  }
  const uint64_t renamings = store_.prepared.whole_slot_changes();
  if (pass_.keyspace == engine::kFallbackDatabase && pass_.position == 0)
    audit.begin_visit(slot, store_.locks(), renamings);
  if (has_traces) store_.provisional->hide({slot, slot});
  const engine::Keyspace* const traces = keys.keyspace(slot, pass_.keyspace);
  if (traces == nullptr || traces->table.size() == 0) pass_.position = engine::kEndPosition;
  size_t visited = 0;
  std::string drops;
  for (std::vector<engine::Entry*> bucket;
       visited < traces_max && pass_.position != engine::kEndPosition && !sweep_.is_full(); bucket.clear()) {
    pass_.position = traces->table.scan(pass_.position, bucket);
    visited += bucket.size();
    for (const engine::Entry* const trace : bucket) {
      const std::optional<protocol::TransactionId> author = author_of_draft(trace->key());
      if (author ? store_.locks().is_held(slot, *author) : is_still_needed(trace->key())) continue;
      engine::append_op(drops, {engine::OpCode::drop, pass_.keyspace, trace->key(), {}});
      if (!author) continue;
      add_note(drops, staged_note_name(*author), {});  // there may be none, and only a note that exists can be removed
      remove_note(drops, staged_note_name(*author));
    }
  }
  if (!drops.empty()) store_.prepared.change(slot, view_.key_time(), drops);
  if (pass_.position == engine::kEndPosition) audit.end_visit(renamings);
  return visited;
}

// Also adds the trace to a query or to the next sweep, if that is due.
bool TraceKeeper::is_still_needed(std::string_view name) {
  const std::optional<engine::MoveTrace> trace = engine::MoveTrace::named(name);
  if (!trace || trace->era != view_.table.trace_era(trace->key)) return false;
  const Micros now = view_.now.mono;
  const auto [at, is_new] = known_.try_emplace(store_.database()->hash_of(name));
  Known& known = at->second;
  if (known.verdict == Verdict::needless) {
    known_.erase(at);
    return false;
  }
  known.seen_at = now;
  known.is_old = known.is_old || store_.fallback_audit.finds_old_fallbacks();
  if (known.is_old && known.verdict != Verdict::arrived) store_.fallback_audit.note_unconfirmed();
  if (is_new) known.other_slot = other_slot_of(*trace, view_.table.placement());
  const Epoch epoch = view_.table.range(known.other_slot).epoch;
  if (known.verdict == Verdict::missing) {
    if (!add_to_sweep(name, trace->key)) return true;
    known.verdict = Verdict::unknown;
    known.ask_at = now;
    return true;
  }
  if (now < known.ask_at && known.asked_under == epoch) return true;
  if (!is_new || trace->is_fallback()) {  // the fallback of a new arrival note cannot be gone yet
    const bool may_ask = is_settled(view_.table, known.other_slot, epoch);
    const std::optional<ConnId> link = may_ask ? messenger_.link_to(known.other_slot) : std::nullopt;
    if (!link) return true;
    queries_[*link].names.emplace_back(name);
  }
  known.ask_at = now + kAskAboutTraceAgain;
  known.asked_under = epoch;
  return true;
}

bool TraceKeeper::add_to_sweep(std::string_view name, std::string_view key) {
  engine::TextScratch scratch;
  const engine::KeyView value = *store_.database()->view(pass_.slot, name, pass_.keyspace, scratch);
  return sweep_.add(pass_.slot, key, engine::travelling_bytes(value));
}

void TraceKeeper::end_pass() {
  const Micros now = view_.now.mono;
  if (!store_.fallback_audit.has_open_slots())  // the audit relies on Known::is_old
    erase_if(known_, [&](const auto& known) { return known.second.seen_at + kAskAboutTraceAgain < now; });
  pass_ = {};
  rests_until_ = now + std::clamp(static_cast<Micros>(known_.size()) * kRestPerTrace, kTraceRestMin, kTraceRestMax);
}

}  // namespace chainring::node
