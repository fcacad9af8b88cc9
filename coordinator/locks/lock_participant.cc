#include "coordinator/locks/lock_participant.h"

#include <algorithm>
#include <utility>

#include "base/activity.h"
#include "base/text.h"
#include "protocol/lock_keys.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

using protocol::FrameType;
using protocol::kLockPart;
using StepKind = protocol::Step::Kind;

// Steps that run together, so that the earlier changes are applied once for all of them.
constexpr size_t kStepsAtOnceMax = 1024;
constexpr uint64_t kLooksPerRun = 50;  // beside what its steps look at
// A batch takes no more parts when theirs have so many bytes.
constexpr size_t kBatchPartBytes = size_t{1} << 20;

void add_hashes(std::string_view mark, std::vector<uint64_t>& hashes) {
  for (const auto& [db, key] : marked_locks(mark)) hashes.push_back(protocol::key_hash(key));
}

size_t bytes_of(const LockChanges& changes) {
  size_t bytes = 0;
  for (const std::string& mark : changes.marks) bytes += mark.size();
  for (const LockChanges::OfSlot& of_slot : changes.ops) bytes += of_slot.ops.size();
  return bytes;
}

}  // namespace

bool LockParticipant::handles(FrameType type) {
  return type == FrameType::steps || type == FrameType::prepare || type == FrameType::outcome;
}

void LockParticipant::vote(ConnId via, const protocol::Vote& vote) {
  context_.host.send(via, FrameType::vote, encode(vote));
}

void LockParticipant::refuse(LockHost& host, ConnId via, const protocol::Frame& frame) {
  const auto vote_moved = [&](auto head) {
    std::string_view rest;
    if (frame.split(head, rest)) host.send(via, FrameType::vote, encode(protocol::Vote{head.id, Verdict::moved}));
  };
  if (frame.type == FrameType::steps) vote_moved(protocol::Steps());
  if (frame.type == FrameType::prepare) vote_moved(protocol::Prepare());
}

void LockParticipant::on_frame(ConnId via, const protocol::Frame& frame) {
  if (frame.type == FrameType::steps) {
    ByteReader reader(frame.payload);
    protocol::Steps header;
    reader(header);
    if (reader.failed()) return;
    if (Attempt* const attempt = attempt_of(via, header.id, header.before)) {
      const RequestDigest request = attempt->request = session::detached(header.request);
      const Activity activity(request);
      on_steps(*attempt, reader);
    }
  } else if (frame.type == FrameType::prepare) {
    const auto message = frame.read<protocol::Prepare>();
    if (!message) return;
    if (Attempt* const attempt = attempt_of(via, message->id, message->before)) {
      attempt->prepares = true;
      if (attempt->awaits == Awaits::home) advance(*attempt);
    }
  } else if (const auto outcome = frame.read<protocol::Outcome>()) {
    on_outcome(via, *outcome);
  }
  continue_waiting();
}

LockParticipant::Attempt* LockParticipant::attempt_of(ConnId via, const TransactionId& id, uint64_t before) {
  if (std::ranges::find(fenced_, id, &Fenced::id) != fenced_.end()) return nullptr;  // its vote is on the way
  const auto [at, is_new] = attempts_.try_emplace(id);
  Attempt& attempt = at->second;
  if (is_new) {
    attempt.id = id;
    attempt.arrival = ++arrivals_;
    attempt.names_version = context_.names_version;
  }
  const bool same_link = std::exchange(attempt.via, via) == via || is_new;
  const bool fits = same_link && before == attempt.steps && !attempt.prepares;  // [late-is-void]
  if (fits && attempts_.size() <= kAttemptsMax) return &attempt;
  end(attempt, fits ? Verdict::busy : Verdict::moved);
  return nullptr;
}

void LockParticipant::on_steps(Attempt& attempt, ByteReader& steps) {
  while (!steps.complete()) {
    std::string_view bytes = steps.rest();
    protocol::Step step;
    steps(step);
    const std::string refusal = steps.failed() ? "ERR a peer sent a malformed step" : refuse_lock_step(step);
    if (!refusal.empty()) {
      end(attempt, Verdict::refused, refusal);
      return;
    }
    // Home may have a table with other lock patterns.
    const auto is_lock = [this](const auto& placed) { return context_.names.contains(placed.key); };
    if (!std::ranges::all_of(placed_keys(step), is_lock)) {
      end(attempt, Verdict::moved);
      return;
    }
    bytes.remove_suffix(steps.rest().size());
    if (!resize(attempt, attempt.bytes + bytes.size())) return;
    attempt.queue.push_back({std::string(bytes), context_.now.mono, context_.time(), space_.newest_part()});
    ++attempt.steps;
  }
  if (attempt.awaits == Awaits::home) advance(attempt);
}

void LockParticipant::advance(Attempt& attempt) {
  const RequestDigest request = attempt.request;  // the attempt may end below
  const Activity activity(request);
  attempt.awaits = Awaits::home;
  attempt.gives_up_at = kNever;
  while (!attempt.queue.empty()) {
    Run wanted;
    if (!take_steps(attempt, wanted) || !run(attempt, wanted)) return;
  }
  if (attempt.prepares) prepare(attempt);
}

// Finds the steps that run next, and reserves their locks. They stay in the queue.
bool LockParticipant::take_steps(Attempt& attempt, Run& wanted) {
  if (is_behind_entry(attempt)) return wait(attempt, Awaits::entries);
  if (context_.looks.left == 0) return wait(attempt, Awaits::turn);
  bool expires = false;  // its mark would fail as soon as the expiry is committed
  for (const QueuedStep& queued : attempt.queue) {
    protocol::Step step;
    ByteReader{queued.bytes}(step);
    if (step.kind == StepKind::walk) {
      if (!wanted.steps.empty()) break;
      wanted.steps.push_back(std::move(step));
      return may_walk(attempt);
    }
    std::vector<uint64_t> hashes = std::exchange(step.hashes, {});
    if (step.kind == StepKind::lock) {
      for (const std::string_view mark : step.args) add_hashes(wanted.watched.emplace_back(mark), hashes);
    }
    for (const auto& [db, key] : placed_keys(step)) {
      hashes.push_back(protocol::key_hash(key));
      expires = expires || space_.first_deadline(db, key) <= context_.time();
    }
    if (!reserve(attempt, std::move(hashes), step.may_wait)) return false;
    wanted.steps.push_back(std::move(step));
    if (wanted.steps.size() == kStepsAtOnceMax) break;
  }
  if (expires || is_behind_entry(attempt)) return wait(attempt, Awaits::entries);
  return true;
}

// The client of a part that was pinned before the walk came may have its answer already [prepared-hidden].
bool LockParticipant::may_walk(Attempt& attempt) {
  const QueuedStep& walk = attempt.queue.front();
  if (const uint64_t oldest = space_.oldest_part(); oldest != 0 && oldest <= walk.newest_part) {
    attempt.gives_up_at = walk.came_at + kWalkWaitMax;
    return wait(attempt, Awaits::locks);
  }
  if (space_.earliest_deadline() <= walk.lock_time) return wait(attempt, Awaits::entries);
  return true;
}

// Also takes again what has lapsed.
bool LockParticipant::reserve(Attempt& attempt, std::vector<uint64_t> hashes, bool may_wait) {
  std::sort(hashes.begin(), hashes.end());
  hashes.erase(std::unique(hashes.begin(), hashes.end()), hashes.end());
  std::erase_if(hashes, [&](uint64_t hash) { return attempt.hashes.contains(hash); });
  if (attempt.hashes.size() + hashes.size() > protocol::kLockKeysMax) {
    return end(attempt, Verdict::refused, protocol::too_many_lock_keys());
  }
  if (!attempt.reserved) hashes.insert(hashes.end(), attempt.hashes.begin(), attempt.hashes.end());
  // Requests that wait come first, or a stream of guarded writes would keep their own lock from being renewed.
  if (std::ranges::any_of(hashes,
                          [&](uint64_t hash) { return context_.is_claimed(hash) || context_.wanted.contains(hash); })) {
    return may_wait && !attempt.reserved ? wait(attempt, Awaits::locks) : end(attempt, Verdict::busy);
  }
  if (!hashes.empty()) {
    context_.reserved.insert(hashes.begin(), hashes.end());
    attempt.hashes.insert(hashes.begin(), hashes.end());
    attempt.reserved = true;
    attempt.behind = context_.in_flight;
    attempt.lapses_at_latest = std::min(attempt.lapses_at_latest, context_.now.mono + kReservedMax);
  }
  attempt.lapses_at = std::min(attempt.lapses_at_latest, context_.now.mono + kSilenceMax);
  return true;
}

// Returns `yes` if the steps may run.
LockParticipant::Verdict LockParticipant::check_marks(const Attempt& attempt, const Run& wanted) const {
  const auto holds = [this](const std::string& mark) {
    const auto is_lock = [this](const LockKey& lock) { return context_.names.contains(lock.second); };
    return space_.is_unchanged(mark, context_.time()) && std::ranges::all_of(marked_locks(mark), is_lock);
  };
  if (!std::ranges::all_of(wanted.watched, holds)) return Verdict::changed;
  const auto is_pinned = [this](const LockKey& lock) { return space_.is_pinned(lock.first, lock.second); };
  const bool is_intact =
      std::ranges::none_of(locks_of(attempt.changes), is_pinned) && std::ranges::all_of(attempt.changes.marks, holds);
  return is_intact ? Verdict::yes : Verdict::moved;
}

// Returns the changes of the attempt so far. All its marks hold at this moment, so a new one can stand for them.
LockChanges LockParticipant::run_steps(const Attempt& attempt, const Run& wanted, protocol::StepResults& results) {
  Millis now = std::min(attempt.began, context_.time());
  // A walk shows every lock whose expiry is not committed [lock-time].
  if (wanted.steps.front().kind == StepKind::walk) now = std::min(now, space_.earliest_deadline() - 1);
  const std::vector<LockKey> earlier = locks_of(attempt.changes);
  std::set<LockKey> locks(earlier.begin(), earlier.end());
  context_.looks.take(kLooksPerRun + wanted.steps.size() + 2 * locks.size());
  LockTrial trial(context_, now);
  trial.repeat(attempt.changes);
  for (const protocol::Step& step : wanted.steps) {
    results.results.push_back(trial.run_step(step));
    for (const auto& [db, key] : placed_keys(step)) locks.emplace(db, key);
  }
  LockTrial::Kept kept = trial.keep();
  locks.insert(trial.found_by_steps().begin(), trial.found_by_steps().end());
  for (const std::string& mark : wanted.watched) {
    for (LockKey& lock : marked_locks(mark)) locks.insert(std::move(lock));
  }
  for (const LockChanges::OfSlot& of_slot : kept.effect.ops) {
    for_each_named_lock(of_slot.ops, [&](uint8_t db, std::string_view key) { locks.emplace(db, key); });
  }
  LockChanges changes{{}, kept.added, kept.added_bytes, std::move(kept.effect.ops), std::move(kept.effect.sizes), {}};
  if (!locks.empty()) changes.marks.push_back(space_.mark_of({locks.begin(), locks.end()}));
  return changes;
}

bool LockParticipant::run(Attempt& attempt, const Run& wanted) {
  if (const Verdict verdict = check_marks(attempt, wanted); verdict != Verdict::yes) return end(attempt, verdict);
  protocol::StepResults results{attempt.id};
  LockChanges changes;
  try {
    changes = run_steps(attempt, wanted, results);
  } catch (const LockTrial::Stop& stop) {
    if (stop.why != LockTrial::Stop::Why::refused) return end(attempt, Verdict::moved);
    if (!stop.error.starts_with(protocol::kFenced)) return end(attempt, Verdict::refused, stop.error);
    fenced_.push_back({++context_.last_round, attempt.via, attempt.id, stop.error});
    forget(attempt);
    return false;
  }
  size_t bytes = attempt.bytes - bytes_of(attempt.changes) + bytes_of(changes);
  const bool has_command = wanted.steps.back().kind != StepKind::lock;
  for (size_t left = results.results.size(); left > 0; --left) {
    bytes -= attempt.queue.front().bytes.size();
    attempt.queue.pop_front();
  }
  if (!resize(attempt, bytes)) return false;
  attempt.changes = std::move(changes);
  if (has_command) attempt.began = std::min(attempt.began, context_.time());
  context_.host.send(attempt.via, FrameType::step_results, encode(results));
  return true;
}

// Also a part that only reads is logged: its locks have to stay as they were until all parts have voted. That is what
// makes a guard safe [lock-guard].
void LockParticipant::prepare(Attempt& attempt) {
  if (attempt.changes.marks.empty()) {
    end(attempt, Verdict::yes);
    return;
  }
  std::vector<uint64_t> hashes;
  for (const std::string& mark : attempt.changes.marks) add_hashes(mark, hashes);
  if (!reserve(attempt, std::move(hashes), false)) return;
  prepared_.push_back(std::move(attempts_.extract(attempt.id).mapped()));
}

void LockParticipant::fill(LockBatch& batch) {
  for (size_t bytes = 0; !prepared_.empty() && bytes < kBatchPartBytes; prepared_.pop_front()) {
    Attempt& part = prepared_.front();
    bytes += part.bytes;
    bytes_ -= part.bytes;
    if (part.names_version != context_.names_version) {  // its locks may be about to become data [lock-patterns]
      release(part);
      vote(part.via, {part.id, Verdict::moved});
      continue;
    }
    batch.parts.push_back({part.id, std::move(part.changes)});
    proposed_.push_back(std::move(part));
  }
  proposed_endings_ = std::exchange(endings_, {});
  for (const Ending& ending : proposed_endings_) batch.outcomes.push_back({ending.id, ending.committed});
}

bool LockParticipant::resize(Attempt& attempt, size_t bytes) {
  if (bytes > kAttemptBytesMax) return end(attempt, Verdict::refused, lock_transaction_too_long());
  const size_t room = std::max(context_.queue_bytes_max(kBytesMax), kAttemptBytesMax);
  if (bytes_ - attempt.bytes + bytes > room) return end(attempt, Verdict::busy);
  bytes_ += bytes;
  bytes_ -= std::exchange(attempt.bytes, bytes);
  return true;
}

bool LockParticipant::wait(Attempt& attempt, Awaits what) {
  attempt.awaits = what;
  return false;
}

bool LockParticipant::end(Attempt& attempt, Verdict verdict, std::string_view error) {
  vote(attempt.via, {attempt.id, verdict, error});
  forget(attempt);
  return false;
}

void LockParticipant::forget(Attempt& attempt) {
  release(attempt);
  bytes_ -= attempt.bytes;
  attempts_.erase(attempts_.find(attempt.id));
}

void LockParticipant::release(Attempt& attempt) {
  if (!std::exchange(attempt.reserved, false)) return;
  for (const uint64_t hash : attempt.hashes) context_.reserved.erase(context_.reserved.find(hash));
  freed_ = true;
}

void LockParticipant::wake(Awaits what) {
  std::map<uint64_t, Attempt*> by_arrival;
  for (auto& [id, attempt] : attempts_) {
    if (attempt.awaits == what) by_arrival.emplace(attempt.arrival, &attempt);
  }
  for (const auto& [arrival, attempt] : by_arrival) advance(*attempt);  // which ends no other one
}

void LockParticipant::continue_waiting() {
  while (std::exchange(freed_, false)) {
    context_.has_news = true;
    wake(Awaits::locks);
  }
}

// Only an applied entry proves that the part has ended: what this coordinator does not know, a newer leader may.
void LockParticipant::on_outcome(ConnId via, const protocol::Outcome& outcome) {
  if (const auto at = attempts_.find(outcome.id); at != attempts_.end()) forget(at->second);
  const auto is_its = [&](const auto& one) { return one.id == outcome.id; };
  const bool under_way = std::ranges::any_of(proposed_, is_its) || std::ranges::any_of(prepared_, is_its);
  const bool awaited = outcome.committed && !outcome.slots.empty();
  if (!awaited && !under_way && !space_.has_part(outcome.id)) return;
  std::erase_if(endings_, is_its);  // home repeats it
  endings_.push_back({via, outcome.id, outcome.committed});
}

void LockParticipant::applied(const AppliedBatch& applied) {
  ASSERT(applied.parts_kept.size() == proposed_.size(), "it is the entry that was in flight");
  auto is_kept = applied.parts_kept.begin();
  for (Attempt& part : std::exchange(proposed_, {})) {
    release(part);
    if (*is_kept++ != 0) {
      vote(part.via, {part.id, Verdict::yes, {}, {kLockPart}});
    } else {
      vote(part.via, {part.id, Verdict::moved});
    }
  }
  for (const Ending& ending : std::exchange(proposed_endings_, {})) {
    if (ending.committed) {
      context_.host.send(ending.via, FrameType::finished, encode(protocol::Finished{ending.id, {kLockPart}}));
    }
    freed_ = true;
  }
  wake(Awaits::entries);
  continue_waiting();
}

// Home repeats an outcome until it hears `finished`.
void LockParticipant::refused() {
  for (Attempt& part : std::exchange(proposed_, {})) {
    release(part);
    vote(part.via, {part.id, Verdict::moved});
  }
  proposed_endings_.clear();
}

void LockParticipant::confirmed() {
  for (; !fenced_.empty() && fenced_.front().round <= context_.confirmed_round; fenced_.pop_front()) {
    vote(fenced_.front().via, {fenced_.front().id, Verdict::refused, fenced_.front().error});
  }
}

void LockParticipant::link_closed(ConnId link) {
  for (auto at = attempts_.begin(); at != attempts_.end();) {
    Attempt& attempt = (at++)->second;
    if (attempt.via == link) forget(attempt);
  }
  continue_waiting();
}

// The links stay, and this coordinator may lead again: so nobody else would tell home that it waits in vain.
void LockParticipant::abort_requests() {
  refused();
  for (const Attempt& part : std::exchange(prepared_, {})) vote(part.via, {part.id, Verdict::moved});
  for (const Fenced& guard : std::exchange(fenced_, {})) vote(guard.via, {guard.id, Verdict::moved});
  for (const auto& [id, attempt] : attempts_) vote(attempt.via, {id, Verdict::moved});
}

// Not while a step waits for earlier entries: it would reserve anew, and wait for the next ones.
Micros LockParticipant::lapse_time(const Attempt& attempt) const {
  return attempt.reserved && !is_behind_entry(attempt) ? attempt.lapses_at : kNever;
}

Micros LockParticipant::next_tick() const {
  Micros next = space_.oldest_part() == 0 ? kNever : ask_at_;
  for (const auto& [id, attempt] : attempts_) {
    if (attempt.awaits == Awaits::turn) return context_.now.mono;
    next = std::min({next, lapse_time(attempt), attempt.gives_up_at});
  }
  return next;
}

void LockParticipant::tick(Micros now) {
  wake(Awaits::turn);
  for (auto at = attempts_.begin(); at != attempts_.end();) {
    Attempt& attempt = (at++)->second;
    if (now >= lapse_time(attempt)) release(attempt);
    if (now >= attempt.gives_up_at) end(attempt, Verdict::busy);
  }
  continue_waiting();
  if (now < ask_at_) return;
  ask_at_ = now + kAskInterval;
  ask_for_outcomes();
}

void LockParticipant::ask_for_outcomes() {
  const Micros now = context_.now.mono;
  std::erase_if(present_, [this](const auto& part) { return !space_.has_part(part.first); });
  for (const TransactionId& id : space_.parts()) {
    const auto [part, is_new] = present_.try_emplace(id, now);
    if (is_new) continue;
    const ConnId link = context_.host.link_of_head(id.home);
    if (link != kNoConn) {
      context_.host.send(link, FrameType::ask_outcome, encode(protocol::AskOutcome{id, {kLockPart}}));
    }
    if (now - part->second < kPinLasts) continue;
    for (LockKey& lock : space_.locks_of_part(id))
      context_.has_news |= context_.lasting_pins.try_emplace(std::move(lock), part->second).second;
  }
}

}  // namespace chainring::coordinator
