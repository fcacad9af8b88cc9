#include "node/transaction/branch.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "engine/change/move_trace.h"
#include "engine/generic/scan_pass.h"
#include "engine/keyspace/key_store.h"
#include "engine/script/host.h"
#include "node/keys/keys_in_doubt.h"
#include "node/keys/long_names.h"
#include "node/keys/request_keys.h"
#include "node/limits/reply_limit.h"
#include "node/store/prepared_writes.h"
#include "node/transaction/plans.h"
#include "protocol/reply.h"

namespace chainring::node {
namespace {

using protocol::FrameType;
using Kind = protocol::Step::Kind;
using Verdict = protocol::Vote::Verdict;

// Results leave when they have so many bytes. No step runs while much is unsent on their link.
constexpr size_t kResultsBytes = size_t{256} << 10;
constexpr size_t kUnsentBytesMax = size_t{2} << 20;
constexpr size_t kKeysClaimedAtOnce = 4096;
constexpr size_t kWalkedKeysMax = 16384;  // by one step

template <class Action>
class AtExit {
 public:
  explicit AtExit(Action action) : action_(std::move(action)) {}
  ~AtExit() { action_(); }
  AtExit(const AtExit&) = delete;
  AtExit& operator=(const AtExit&) = delete;

 private:
  Action action_;
};

// What others change while a step is suspended must not get into its undo log. `check` may give the step up.
class StepPacer final : public engine::Pacer {
 public:
  StepPacer(PacedFiber& fiber, engine::Database& database, engine::Undo& undo, std::function<void()> check)
      : fiber_(fiber), database_(database), undo_(undo), check_(std::move(check)) {}
  void pace(size_t elements) override {
    database_.record(nullptr);
    check_();
    fiber_.pace(elements);
    database_.record(&undo_);
  }
  void await(const std::function<bool()>& condition) override { fiber_.wait_until(condition); }

 private:
  PacedFiber& fiber_;
  engine::Database& database_;
  engine::Undo& undo_;
  const std::function<void()> check_;
};

// Notes the keys that the patterns of SORT name, and that the step does not have.
class PatternKeys final : public engine::ScriptHost {
 public:
  PatternKeys(const engine::Catalogue& loaded, std::function<bool(std::string_view)> has)
      : loaded_(loaded), has_(std::move(has)) {}

  [[nodiscard]] const engine::Catalogue& catalogue() const override { return loaded_; }
  [[nodiscard]] protocol::UserRef user() const override { return nullptr; }  // no step is a script [steps-trusted]
  [[nodiscard]] bool out_of_memory() const override { return false; }
  [[nodiscard]] Status admit(std::string_view key, uint8_t /*db*/) override {
    if (has_(key)) return {};
    if (bytes_ < kBytesMax && lacking.emplace(key).second) bytes_ += key.size() + sizeof(std::string);
    return {ErrorCode::unavailable, {}};
  }

  std::set<std::string> lacking;

 private:
  static constexpr size_t kBytesMax = size_t{4} << 20;  // the next try tells of the others

  const engine::Catalogue& loaded_;
  const std::function<bool(std::string_view)> has_;
  size_t bytes_ = 0;
};

DatabaseSet databases_of_step(const protocol::Step& step, const engine::ParsedStep& parsed) {
  if (parsed.command != nullptr) return databases_of(*parsed.command, step.db);
  if (step.kind == Kind::leave || step.kind == Kind::arrive) return kEveryDatabase;
  return step.kind == Kind::find || step.kind == Kind::note_arrival ? 0 : only_database(step.db);
}

bool stores_value(const protocol::Step& step) { return engine::carries_value(step.kind) && step.kind != Kind::read; }

// Takes the ops on guests out, and names these.
void separate_guests(std::string& ops, std::vector<std::string>& guests, engine::Pacer& pacer) {
  bool any = false;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    pacer.pace(1);
    if (op.db != engine::kGuestDatabase) return;
    any = true;
    if (std::find(guests.begin(), guests.end(), op.key) == guests.end()) guests.emplace_back(op.key);
  });
  if (!any) return;
  std::string own;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view bytes) {
    if (op.db != engine::kGuestDatabase) own.append(bytes);
  });
  ops = std::move(own);
}

// The last slot that a walk needs. Each slot that it covers costs time, even if the command does not get there.
Slot last_slot_of_walk(const engine::Database& database, const protocol::Step& step, protocol::CommandId command) {
  if (step.last <= step.slot || step.slot == kSlotCount - 1) return step.slot;
  const auto last_within = [&](Slot first, size_t keys) {
    const protocol::SlotRange slots{first, step.last};
    return database.first_slots({&slots, 1}, step.db, keys).front().last;
  };
  if (command == protocol::CommandId::keys) return last_within(step.slot, kWalkedKeysMax);
  if (command != protocol::CommandId::scan) return step.last;
  // The cursor may be at the end of the first slot. One more slot completes the page. The new cursor may point to the
  // slot after that, and the leader would go on if that slot were not covered.
  return std::min<Slot>(step.last, last_within(step.slot + 1, engine::scan_count(step.args)) + 2);
}

}  // namespace

void Branch::work(PacedFiber& fiber) {
  fiber_ = &fiber;
  for (; !inbox_.empty() && !over_; inbox_.pop_front()) {
    const Message& message = inbox_.front();
    message.type == FrameType::steps ? run_steps(message.payload) : prepare(message.payload);
  }
}

void Branch::fail(Verdict verdict, std::string_view error) {
  if (!std::exchange(over_, true)) messenger_.send(via_, FrameType::vote, encode(protocol::Vote{id_, verdict, error}));
}

void Branch::give_up(Verdict verdict, std::string_view error) {
  fail(verdict, error);
  fiber_->give_up();
}

bool Branch::fits(const ring::Table& table) const {
  return table.has_ranges() && table.range(id_.home).epoch <= id_.epoch &&
         std::all_of(parts_.begin(), parts_.end(),
                     [&](const auto& part) { return is_settled(table, part.first, part.second.epoch); });
}

void Branch::release(PacedFiber& fiber) {
  for (; !parts_.empty(); parts_.erase(parts_.begin())) {
    const Slot slot = parts_.begin()->first;
    store_.provisional->end(slot, id_, fiber);
    store_.locks().release(slot, id_);
    fiber.pace(cost_of());
  }
}

// ---- steps ----------------------------------------------------------------------------------------------------------

void Branch::run_steps(std::string_view payload) {
  ByteReader reader(payload);
  protocol::Steps head;
  reader(head);
  const RequestDigest request = session::detached(head.request);
  if (std::exchange(request_, request) != request) found_absent_ = {};  // the next member of a group begins
  const Activity activity(request);
  if (head.before != steps_) give_up(Verdict::moved);
  now_ = head.now;
  lease_.catch_up(now_, view_.now.mono);
  size_t bytes = 0;
  Micros worked = fiber_->worked();
  for (Step step; !reader.complete(); ++steps_) {
    const size_t unread = reader.rest().size();
    reader(step);
    if (reader.failed()) give_up(Verdict::moved);
    no_touch_ = step.db >= protocol::kNoTouchInDb;
    step.db &= protocol::kNoTouchInDb - 1;
    protocol::StepResult result = receive(step);
    const Micros before = std::exchange(worked, fiber_->worked());
    count_step_time(worked - before);
    if (result.reply.size() > kStepPieceBytes) send_long_reply(result.reply);
    const size_t replied = results_.results.emplace_back(std::move(result)).reply.size();
    fiber_->pace(cost_of(unread - reader.rest().size() + replied));
    bytes += replied;
    if (bytes < kResultsBytes) continue;
    bytes = 0;
    send_results();
  }
  send_results();
}

void Branch::count_step_time(Micros duration) {
  unreported_ += duration;
  if (unreported_ < protocol::kAlwaysReportedFrom) return;
  messenger_.send(via_, FrameType::step_time, encode(protocol::StepTime{id_, steps_, std::exchange(unreported_, 0)}));
}

protocol::StepResult Branch::receive(Step& step) {
  if (step.kind == Kind::arguments && step.args.size() == 1) {
    ByteReader piece(step.args[0]);
    uint64_t bytes = 0;
    if (arguments_.empty()) piece(bytes);
    if (std::max<uint64_t>(bytes, arguments_.size()) > protocol::kRequestBytesMax) {
      give_up(Verdict::refused, "ERR the command is too large to run atomically; split it up");
    }
    arguments_.reserve(bytes);
    arguments_.append(piece.rest());
    return {};
  }
  const std::string arguments = std::exchange(arguments_, {});
  if (!arguments.empty()) ByteReader{arguments}(step.args);
  return run(step);
}

// Leaves its last piece.
void Branch::send_long_reply(std::string& reply) {
  std::string_view rest = reply;
  for (; rest.size() > kStepPieceBytes; rest.remove_prefix(kStepPieceBytes)) {
    protocol::StepResult& piece = results_.results.emplace_back();
    piece.reply = rest.substr(0, kStepPieceBytes);
    piece.missing = rest.size() - kStepPieceBytes;
    send_results();
    fiber_->pace(cost_of(kStepPieceBytes));
  }
  reply = std::string(rest);
}

void Branch::send_results() {
  if (!results_.results.empty()) messenger_.send(via_, FrameType::step_results, encode(results_));
  results_.results.clear();
  fiber_->wait_until([this] { return via_ == kNoConn || messenger_.unsent(via_) <= kUnsentBytesMax; });
}

// [vote-under-lease, late-is-void]: under the lease, and under the very epoch that home knows.
void Branch::check_head(Slot slot, Epoch epoch) {
  const Chains& chains = store_.chains();
  const bool heads = slot < kSlotCount && view_.serving() && chains.heads(slot, 0) && chains.epoch(slot) == epoch;
  if (!heads) give_up(Verdict::moved);
}

protocol::StepResult Branch::run(Step& step) {
  const std::optional<engine::ParsedStep> parsed = engine::parse_step(step);
  if (!parsed) give_up(Verdict::refused, "ERR a peer sent a step that nodes do not run");
  check_head(step.slot, step.epoch);
  Part& part = parts_[step.slot];
  part.epoch = step.epoch;
  if (step.kind == Kind::walk) return walk(step, *parsed);
  fiber_->wait_until([&] { return !store_.busy.contains(step.slot); });
  if (step.kind == Kind::lock || step.kind == Kind::lock_all) {
    lock_marked(step, part);
    return {};
  }
  part.used = true;
  step.kind == Kind::peek ? check_peek(step, parsed->keys.front()) : lock_named(step, *parsed, part);
  const bool reads_on = (step.kind == Kind::read || step.kind == Kind::read_fallback) && !step.args[1].empty();
  if (reads_on || step.kind == Kind::draft) store_.locks().note_copying(step.slot, view_.now.mono);
  if (step.kind == Kind::find && store_.locks().is_being_flushed(step.slot, kEveryDatabase)) pass_flush(step);
  if (has_room(step, *parsed, part)) {
    if (step.kind == Kind::peek) return peek(step, *parsed, part);
    if (step.kind != Kind::draft) return execute(step, *parsed, part);
    extend_draft(step, part);
    return {};
  }
  if (step.on_full == Step::OnFull::refuses) give_up(Verdict::refused, store_.memory.error());
  protocol::StepResult failed;
  failed.reply = protocol::error_reply(store_.memory.error());
  return failed;
}

// No keys: the whole slot, of whose keys a change of the placement rules may move any.
bool Branch::lock(const Step& step, std::span<const uint64_t> keys, DatabaseSet used) {
  TransactionLocks& locks = store_.locks();
  if (keys.empty() && view_.table.placement().holds_keys_back()) give_up(Verdict::moved);
  if (step.in_script && !step.may_wait && locks.hides(step.slot, keys, used)) wait_for_voted(step, keys);
  if (!locks.may_claim(step.slot, id_, keys, used)) {
    if (!step.may_wait) give_up(Verdict::busy);
    wait_in_line(step, keys, used);
  }
  DatabaseSet claimed = kEveryDatabase;
  if (keys.empty() && step.kind != Kind::lock) parts_[step.slot].databases = claimed ^= step.last;
  if (!locks.claim(step.slot, id_, keys, clock_of(step.slot), claimed)) return false;
  locks.hide_from(step.slot, id_, store_.database()->earliest_deadline(step.slot, keys));
  return true;
}

void Branch::wait_in_line(const Step& step, std::span<const uint64_t> keys, DatabaseSet used) {
  TransactionLocks& locks = store_.locks();
  const auto is_in_doubt = [&] {
    return has_keys_in_doubt(view_.table, locks, step.slot) && locks.hides(step.slot, keys, used);
  };
  const auto wake = [this, task = tasks_.current()] { tasks_.wake(task); };
  const uint64_t ticket = locks.join(step.slot, keys, TransactionLocks::Use::lock, wake, used);
  const AtExit leave([&] { locks.leave(step.slot, ticket); });
  const auto is_idle = [&] { return !store_.busy.contains(step.slot); };
  for (Micros told_at = view_.now.mono;;) {
    const auto sees_copying = [&] { return locks.copied_at(step.slot) > told_at; };
    tasks_.park_until([&] { return locks.may_go(step.slot, ticket) || is_in_doubt() || sees_copying(); });
    if (is_in_doubt()) give_up(Verdict::moved, protocol::errors::kClusterDown);
    if (sees_copying()) {  // [copies-renew-waits]
      told_at = view_.now.mono;
      messenger_.send(via_, FrameType::step_results, encode(protocol::StepResults{id_}));
      continue;
    }
    if (is_idle()) break;
    fiber_->wait_until(is_idle);
  }
  check_head(step.slot, step.epoch);
}

// [wait-for-voted]. Once this attempt is asked to vote, it may have voted elsewhere, and others may wait for it there.
void Branch::wait_for_voted(const Step& step, std::span<const uint64_t> keys) {
  fiber_->wait_until([&] {
    const bool must_vote = inbox_.back().type == FrameType::prepare;
    return store_.locks().hides(step.slot, keys)
               ? must_vote || has_keys_in_doubt(view_.table, store_.locks(), step.slot)
               : !store_.busy.contains(step.slot);
  });
  check_head(step.slot, step.epoch);
}

Millis Branch::clock_of(Slot slot) const { return store_.chains().execution_time(slot, view_.key_time()); }

// A key that one step has seen must not vanish in the next because a hold on expiry has ended in between.
Millis Branch::expiry_stops_at() {
  expiry_stops_at_ = std::min(expiry_stops_at_, store_.expiry_stop.at());
  return expiry_stops_at_;
}

// [readers-vote]: a watched key is judged once it is locked. Home learns the time of the claim, so that it can choose
// a time for the attempt that is no earlier.
void Branch::lock_marked(const Step& step, Part& part) {
  const std::vector<std::string> marks(step.args.begin(), step.args.end());
  std::vector<uint64_t> keys = step.hashes;
  if (!marks.empty()) {
    part.used = true;
    Watches::add_watched_keys(marks, keys);
  }
  if (step.kind == Kind::lock_all) keys.clear();
  lock(step, keys, keys.empty() ? kEveryDatabase : kEveryDatabase ^ step.last);
  results_.valid_from = std::max(results_.valid_from, clock_of(step.slot));
  if (const Millis expiry = Watches::first_expiry(marks); expiry <= expiry_stops_at()) {
    results_.valid_until = std::min(results_.valid_until, expiry);
  }
  if (store_.watches.unchanged(step.slot, marks, std::min(clock_of(step.slot), expiry_stops_at()))) return;
  PartRecorder recorder = store_.prepared.recorder(*fiber_, id_, now_);
  recorder.rest_on(step.slot, keys);
  recorder.wait_for_commits();
  give_up(Verdict::changed);
}

// A step with very many keys claims them in batches, as several steps would [short-turns]. After the first batch it
// holds keys of this slot, so it may not wait for more of them [no-deadlock].
void Branch::lock_named(Step& step, const engine::ParsedStep& parsed, Part& part) {
  for (size_t first = 0;; first += kKeysClaimedAtOnce) {
    lock_batch(step, parsed, first, part);
    if (parsed.keys.size() - first <= kKeysClaimedAtOnce) return;
    step.may_wait = false;
    fiber_->pace(kKeysClaimedAtOnce);
    fiber_->wait_until([&] { return !store_.busy.contains(step.slot); });
    check_head(step.slot, step.epoch);
  }
}

// The name of a guest is locked here, too: an attempt that is over elsewhere may still have a guest of that name.
void Branch::lock_batch(const Step& step, const engine::ParsedStep& parsed, size_t first, Part& part) {
  const protocol::Placement& placement = view_.table.placement();
  std::vector<uint64_t> hashes;
  std::vector<std::string_view> own;
  const bool travels = engine::carries_value(step.kind);
  const bool finds = step.kind == Kind::find || step.kind == Kind::leave || step.kind == Kind::arrive;
  for (size_t at = first; at < std::min(parsed.keys.size(), first + kKeysClaimedAtOnce); ++at) {
    const std::string_view key = parsed.keys[at];
    hashes.push_back(store_.database()->hash_of(key));
    if (step.db == engine::kGuestDatabase || store_.provisional->is_guest(step.slot, id_, key)) continue;
    if (finds || engine::uses_trace(step.kind) || (travels && placement.moves(key))) {
      // The value travels as it is stored. Its TTL is judged when a command or `look` meets it in the new slot.
      if (!step.hashes.empty() && step.hashes[at] != view_.table.trace_era(key)) give_up(Verdict::moved);
      if (!placement.moves(key) || !placement.may_be_in(step.slot, key)) give_up(Verdict::moved);
      continue;
    }
    if (store_.rules().refuses(key)) give_up(Verdict::refused, protocol::kPatternIsBeingAdded);
    if (locate_key(store_.rules(), key, step.slot).at != KeyAt::here) give_up(Verdict::moved);
    own.push_back(key);
  }
  const bool whole_slot = parsed.command != nullptr && protocol::covers_keyspace(*parsed.command);
  const bool claimed_more = (whole_slot || !hashes.empty()) && lock(step, hashes, databases_of_step(step, parsed));
  // The slot may have been closed while this step waited.
  if (std::ranges::any_of(own, [&](std::string_view key) { return store_.rules().holds_back(key); }))
    give_up(Verdict::moved);
  if (claimed_more && (whole_slot || !own.empty() || finds)) {
    // [transaction-time]: any earlier record of the slot may have removed one of these keys because it had expired.
    const Millis last_record = std::min(store_.chains().last_execution(step.slot), clock_of(step.slot));
    results_.valid_from = std::max(results_.valid_from, last_record);
  }
  for (const std::string_view key : own) note_shown(step, key, part);
}

// [transaction-time]. Only the first sight of a key counts: later deadlines are the transaction's own.
void Branch::note_shown(const Step& step, std::string_view key, Part& part) {
  const engine::Database& database = *store_.database();
  const uint64_t hash = database.hash_of(key);
  if (!part.shown.insert(hash_in_db(step.db, hash)).second) return;
  const Millis expiry = database.next_expiry(step.slot, key, step.db, std::min(now_, expiry_stops_at()));
  if (expiry == engine::kNoDeadline || expiry > expiry_stops_at()) return;
  results_.valid_until = std::min(results_.valid_until, expiry);
  // A walk, or a read of a hash field, may have seen it expire before the claim. These leave no record.
  if (expiry <= store_.locks().frozen_at(step.slot, hash)) results_.valid_from = std::max(results_.valid_from, expiry);
}

RequestContext Branch::request_in(Slot slot) const {
  RequestContext requested;
  requested.slot = slot;
  requested.now = now_;
  requested.to.came_at = view_.now.mono;
  return requested;
}

// As in Redis, what has begun to write goes on.
bool Branch::has_room(const Step& step, const engine::ParsedStep& parsed, Part& part) {
  const bool grows = parsed.command == nullptr ? stores_value(step) : parsed.command->has(protocol::kDenyOom);
  if (!grows || part.has_room_for == request_.hash || step.on_full == Step::OnFull::goes_on) return true;
  MemoryLimit& memory = store_.memory;
  const auto is_for_cache = [&] {
    if (parsed.command != nullptr) return memory.is_for_cache(*parsed.command, step.args, step.db);
    return std::ranges::all_of(parsed.keys, [&](std::string_view key) { return memory.scope().has(step.db, key); });
  };
  // A script goes on after its first write, whatever it writes then. Other requests are judged again by the next step.
  const bool is_judged_again = memory.keeps() && step.on_full == Step::OnFull::refuses && is_for_cache();
  if (!memory.admits(step.slot, bytes_of(step.args), [&] { return is_judged_again; })) return false;
  if (!is_judged_again) part.has_room_for = request_.hash;
  return true;
}

// [long-lock-names]. A guest is checked when its value returns to its own slot.
void Branch::check_names(const Step& step, const engine::ParsedStep& parsed) {
  const bool writes = parsed.command == nullptr ? stores_value(step) && step.last != Step::kFetches
                                                : protocol::may_write(*parsed.command);
  if (!writes || step.db == engine::kGuestDatabase) return;
  for (const std::string_view key : parsed.keys) {
    if (is_refused_name(*store_.database(), view_.table.placement(), step.slot, step.db, key) &&
        !store_.provisional->is_guest(step.slot, id_, key)) {
      give_up(Verdict::refused, protocol::kTooLongForPattern);
    }
  }
}

protocol::StepResult Branch::execute(const Step& step, const engine::ParsedStep& parsed, const Part& part) {
  const Slot slot = step.slot;
  ProvisionalChanges& provisional = *store_.provisional;
  engine::Database& database = *store_.database();
  const uint64_t turn = view_.turn;
  ASSERT(store_.chains().heads(slot, 0) && !store_.busy.contains(slot), "steps run at the head, one after the other");
  store_.busy.set(slot, true);
  const AtExit free_slot([&] {
    store_.busy.set(slot, false);
    if (view_.turn != turn) store_.locks().note_change();  // it was suspended, so others may wait
  });
  ProvisionalChanges::Change& change = provisional.open(slot, id_, *fiber_);
  protocol::StepResult result;
  if (step.kind == Kind::dismiss) {
    while (!provisional.dismiss_some_guests(slot, change)) fiber_->pace(kUndoneAtOnce);
    return result;
  }
  if (step.db == engine::kGuestDatabase) change.guests.emplace(step.args[0]);
  check_names(step, parsed);

  PatternKeys patterns(store_.scripts.catalogue(), [&](std::string_view key) {
    return change.guests.contains(key) || part.shown.contains(hash_in_db(step.db, database.hash_of(key)));
  });
  const protocol::SlotRange here[] = {{slot, slot}};
  std::string scratch;
  engine::ExecContext context = within_budget(store_.context_for(request_in(slot)), store_.memory.budget());
  context.now = now_;
  context.no_touch = no_touch_;
  context.expiry_stops_at = expiry_stops_at();
  context.records_empty_flush = store_.chains().stream().is_on() && !view_.table.placement().has_one_slot();
  context.slots = here;
  context.scratch = &scratch;
  context.scripts = &patterns;
  context.carries_usage = step.kind == Kind::read && step.db < engine::kDatabaseCount &&
                          view_.table.placement().slot_of(step.args[0]) != slot;
  if (step.in_script) context.found_absent = &found_absent_;
  context.guests = change.guests.empty() ? nullptr : &change.guests;

  engine::Ops ops;
  engine::Undo undo;
  undo.follow(change.undo);
  StepPacer pacer(*fiber_, database, undo, [&] {
    if (result.reply.size() > reply_bytes_max(store_.memory.budget())) give_up(Verdict::refused, kReplyNeverFits);
  });
  context.pacer = &pacer;
  // Also a step that is given up half way hides what it has done, until release() has taken that back.
  const AtExit keep_undo([&] {
    database.record(nullptr);
    database.forget_guests(undo);
    if (!undo.empty()) store_.locks().hide(slot, id_);
    change.undo.append(undo);
  });
  database.record(&undo);
  const Status ran =
      engine::run_step(database, step, parsed, context, result.reply, ops, store_.prepared.travelling_piece_bytes());
  database.record(nullptr);
  if (!ran.ok()) give_up(Verdict::refused, ran.message());
  if (parsed.command != nullptr) store_.statistics.note(slot, parsed.command->id, 0, result.reply.size());
  result.lacking.assign(patterns.lacking.begin(), patterns.lacking.end());
  if (step.kind == Kind::rehearse) database.roll_back(undo);
  if (step.kind == Kind::rehearse || ops.empty()) return result;

  std::string made = std::move(ops.bytes_of(slot));
  if (step.kind == Kind::write) fiber_->pace(cost_of_applying(made));
  if (step.kind == Kind::leave || step.kind == Kind::arrive) fiber_->count(cost_of_applying(made));
  const size_t with_guests = made.size();
  if (!change.guests.empty()) separate_guests(made, result.guests, *fiber_);
  provisional.count_guests(change, with_guests - made.size());
  result.changed = !made.empty();
  if (result.changed && store_.arrivals.any_large()) store_.arrivals.note_change(slot, parsed.keys);
  if (result.changed) provisional.add(change, std::move(made), undo.bytes());
  return result;
}

// ---- KEYS, SCAN and the like, over ranges of slots [ask-at-once] ----------------------------------------------------

// Covers the slots up to the first one for which it would have to wait. A transaction that has voted may be
// acknowledged already [prepared-hidden]; it waits for nobody, so waiting for it is safe.
protocol::StepResult Branch::walk(const Step& step, const engine::ParsedStep& parsed) {
  const TransactionLocks& locks = store_.locks();
  std::vector<protocol::TransactionId> earlier;
  for (const TransactionLocks::Recorded& lock : locks.recorded(step.slot)) earlier.push_back(lock.id);
  fiber_->wait_until([&] {
    return !store_.busy.contains(step.slot) && std::none_of(earlier.begin(), earlier.end(), [&](const auto& id) {
      return locks.is_recorded(step.slot, id);
    });
  });
  check_head(step.slot, step.epoch);
  if ((step.hashes.empty() ? 0 : step.hashes[0]) != view_.table.era()) give_up(Verdict::moved);  // [walks-repeat]
  if (store_.fallback_audit.has_open_slots()) give_up(Verdict::moved);  // [walks-after-setback]
  const auto is_open = [&](Slot slot) {
    return slot < kSlotCount && store_.chains().heads(slot, 0) && !store_.busy.contains(slot) &&
           locks.recorded(slot).empty();
  };
  engine::Database& database = *store_.database();
  const protocol::CommandId command = parsed.command->id;
  const Slot last = last_slot_of_walk(database, step, command);
  protocol::SlotRange slots{step.slot, step.slot};
  while (slots.last < last && is_open(slots.last + 1)) ++slots.last;

  store_.provisional->hide(slots, &id_);
  const auto time_of_key = store_.time_of_keys(now_, &id_);
  engine::ExecContext context;
  context.now = now_;
  context.expiry_stops_at = expiry_stops_at();
  context.time_of_key = &time_of_key;
  context.random = &random_;
  context.slots = {&slots, 1};
  if (step.hashes.size() > 1) context.page = step.hashes[1];
  protocol::StepResult result;
  result.last = slots.last;
  engine::Ops ops;
  const Status ran = engine::run_step(database, step, parsed, context, result.reply, ops);
  ASSERT(ran.ok() && ops.empty(), "a walk only reads");

  PartRecorder recorder = store_.prepared.recorder(*fiber_, id_, now_);
  for (Slot slot = slots.first; slot <= slots.last; ++slot) recorder.rest_on(slot, {});
  uint64_t keys_max = command == protocol::CommandId::keys ? engine::kKeysPerPage : 0;
  if (context.page.value_or(0) != 0) keys_max = engine::kKeysPerPage;
  if (command == protocol::CommandId::scan) keys_max = engine::scan_count(step.args);
  fiber_->pace(slots.last - slots.first + std::min<uint64_t>(keys_max, database.counts(context.slots, step.db).keys));
  recorder.wait_for_commits();
  return result;
}

// ---- keys stay usable while values travel [draft-values, reads-pass-copies] -----------------------------------------

// [flush-locks-its-databases]. What a step finds of a moving key must stay true, whatever the outcome of the flush is.
// A flush that has voted may be applied in pieces, between which a fallback is in no database.
void Branch::pass_flush(const Step& step) {
  store_.provisional->hide({step.slot, step.slot}, &id_);
  const engine::KeyStore& keys = store_.database()->store();
  const auto has = [&](std::string_view name, uint8_t db) {
    return keys.find(keys.key_in(step.slot, name, db)) != nullptr;
  };
  for (uint8_t db = 0; db <= engine::kGuestDatabase; ++db) {
    if (db != engine::kGuestDatabase && !store_.locks().is_being_flushed(step.slot, only_database(db))) continue;
    const engine::MoveTrace fallback{view_.table.trace_era(step.args[0]), db, step.args[0]};
    if (has(step.args[0], db) || has(fallback.name(), engine::kFallbackDatabase)) give_up(Verdict::busy);
  }
}

// The other members apply one piece while the head applies the next.
void Branch::extend_draft(const Step& step, Part& part) {
  const Slot slot = step.slot;
  const engine::Database& database = *store_.database();
  const std::string_view name = step.args[1];
  const std::optional<std::string> ops = engine::ops_for_key(step.args[2], engine::kArrivalDatabase, name, fiber_);
  if (!ops || author_of_draft(name) != id_) give_up(Verdict::refused, engine::kMalformedValue);
  check_head(slot, step.epoch);
  const uint64_t hash = database.hash_of(step.args[0]);
  if (step.last == Step::kFetches && !store_.arrivals.is_large(slot, hash)) {
    store_.arrivals.note_large(slot, hash);
    store_.locks().note_change();
  }
  const auto bytes_of_draft = [&]() -> uint64_t {
    const engine::KeyStore& keys = store_.database()->store();
    const engine::Entry* const draft = keys.find(keys.key_in(slot, name, engine::kArrivalDatabase));
    return draft == nullptr ? 0 : draft->memory_bytes();
  };
  const uint64_t before = bytes_of_draft();
  store_.prepared.recorder(*fiber_, id_, now_).extend_draft(slot, name, *ops);
  store_.provisional->count_drafts(slot, id_, std::max(bytes_of_draft(), before) - before);
  const Chains& chains = store_.chains();
  const Sequence previous = std::exchange(part.drafted, chains.applied(slot));
  fiber_->wait_until([&] { return !chains.heads_under(slot, step.epoch) || chains.committed(slot) >= previous; });
}

protocol::StepResult Branch::peek(const Step& step, const engine::ParsedStep& parsed, const Part& part) {
  protocol::StepResult result = execute(step, parsed, part);
  if (step.last != 0 && result.reply.size() > step.last) std::string(kPeekTooLong).swap(result.reply);
  return result;
}

// A transaction hides the key here before it decides to move it. So a key that is visible has no newer value elsewhere.
void Branch::check_peek(const Step& step, std::string_view key) {
  const engine::Database& database = *store_.database();
  const uint64_t hash = database.hash_of(key);
  const bool is_visible = store_.locks().is_free(step.slot, {&hash, 1}, TransactionLocks::Use::read) &&
                          is_in_any_database(database, step.slot, key);
  const bool has_expired = database.deadline_of(step.slot, key, step.db) <= std::max(now_, clock_of(step.slot));
  if (!is_visible || has_expired) give_up(Verdict::refused, protocol::errors::kKeysInUse);
}

// ---- the vote -------------------------------------------------------------------------------------------------------

// A part that has only read is a record, too [readers-vote]. Else its next head could acknowledge a write of these keys
// while other slots still show what was before the transaction.
void Branch::prepare(std::string_view payload) {
  const Activity activity(request_);
  const auto prepare = decode<protocol::Prepare>(payload);
  if (!prepare || prepare->before != steps_) give_up(Verdict::moved);
  protocol::Vote vote{id_};
  PartRecorder recorder = store_.prepared.recorder(*fiber_, id_, now_);
  for (auto at = parts_.begin(); at != parts_.end();) {
    const auto& [slot, part] = *at;
    fiber_->pace(cost_of());
    std::vector<std::string> ops = store_.provisional->end(slot, id_, *fiber_);
    check_head(slot, part.epoch);
    std::vector<uint64_t> keys = store_.locks().claimed(slot, id_);
    const bool stays_claimed = prepare->records && slot == id_.home && !store_.prepared.needs_pieces(ops);
    if (part.used && prepare->records && !stays_claimed) {
      recorder.note(slot, std::move(keys), ops, part.databases);
      vote.recorded.push_back(slot);
    } else if (part.used) {
      recorder.rest_on(slot, keys);
    }
    if (stays_claimed) {
      if (!ops.empty()) own_ops_ = std::move(ops.front());
      ++at;
    } else {
      store_.locks().release(slot, id_);
      at = parts_.erase(at);
    }
  }
  recorder.wait_for_commits();
  messenger_.send(via_, FrameType::vote, encode(vote));
  over_ = !prepare->records || via_ != kNoConn;
}

}  // namespace chainring::node
