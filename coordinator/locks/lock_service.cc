#include "coordinator/locks/lock_service.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;
using protocol::ReplyStatus;
using End = LockResult::End;

// The shortest interval between an entry and the next one that only removes expired locks.
constexpr Micros kExpiryInterval = 20 * kMicrosPerMilli;
// While locks with a deadline are held, the log's time is never older than this. After a stop of all coordinators the
// time goes on from there, so a lock is held for that much longer at most.
constexpr Millis kSavedTimeAgeMax = 500;

// Finds the keys that the request names or watches. Returns the error with which it is refused, or the empty text.
std::string examine(const LeaderRequest& request, std::vector<uint64_t>& key_hashes) {
  const auto add = [&](const LockCommand& command) {
    for (const std::string_view key : command.keys()) key_hashes.push_back(protocol::key_hash(key));
  };
  if (!request.is_transaction()) {
    add(request.command());
    return refuse_lock_command(request.command());
  }
  const auto transaction = protocol::parse_transaction(request.payload(), request.db);
  if (!transaction.ok()) return concat("ERR a peer forwarded an invalid transaction: ", transaction.status().message());
  if (std::string refusal = refuse_lock_transaction(*transaction); !refusal.empty()) return refusal;
  for (const std::string& mark : transaction->marks) {
    for (const auto& [db, key] : marked_locks(mark)) key_hashes.push_back(protocol::key_hash(key));
  }
  for (const protocol::QueuedCommand& queued : transaction->commands) add({queued.spec, queued.args, queued.db});
  return key_hashes.size() > protocol::kLockKeysMax ? protocol::too_many_lock_keys() : std::string();
}

}  // namespace

// ---- leadership

LockService::LockService(LockSpace& space, const DeduplicationTable& answers, LockHost& host, Random& random,
                         LockNames names, Millis known_time, Now now)
    : context_{space, host, random, LockClock(std::max(known_time, space.time()), now.mono)},
      batcher_(answers),
      proposed_at_(now.mono - kExpiryInterval) {
  context_.now = now;
  batcher_.set_time(time());
  set_names(std::move(names));
}

void LockService::abort_requests() {
  LockHost& host = context_.host;
  for (const Unconfirmed& batch : std::exchange(unconfirmed_, {})) {
    for (const PendingAnswer& pending : batch.answers) host.answer(pending.origin, ReplyStatus::not_leader, {});
  }
  for (const PendingAnswer& pending : std::exchange(proposed_, {})) {
    if (pending.is_numbered) {
      host.answer(pending.origin, ReplyStatus::unsettled, {});  // it sends the same number again
    } else if (pending.has_written && !(pending.origin.waits && pending.origin.link != kNoConn)) {
      host.outcome_unknown(pending.origin);
    } else {
      host.answer(pending.origin, ReplyStatus::not_leader, {});
    }
  }
  for (const LeaderRequest& waiter : lines_.take_all()) host.answer(waiter.origin, ReplyStatus::not_leader, {});
  while (!queue_.empty()) turn_away(queue_.begin(), ReplyStatus::not_leader);
  readers_.end();
  walks_.abort_requests();
  participant_.abort_requests();
}

void LockService::set_names(LockNames names) {
  context_.names = std::move(names);
  ++context_.names_version;
  removal_.restart();
}

void LockService::tick(Now now) {
  context_.now = now;
  context_.looks = {};
  batcher_.set_time(time());
  pollers_.tick(now.mono);
  participant_.tick(now.mono);
}

// ---- the queue

void LockService::submit(LeaderRequest request) {
  LockHost& host = context_.host;
  gathering_.came(request.client_key());
  std::vector<uint64_t> key_hashes;
  const bool has_receiver = request.gives_back == 0;
  if (const std::string error = examine(request, key_hashes); !error.empty()) {
    if (has_receiver) host.answer(request.origin, ReplyStatus::done, protocol::error_reply(error));
    return;
  }
  if (request.origin.waits) forget_waiter(request.waiter);  // it may have been asked for on another link
  if (queue_.size() == kRequestsMax || queue_bytes_ + request.bytes() > kRequestBytesMax ||
      (has_receiver && queue_memory_bytes_ >= context_.queue_bytes_max())) {
    if (has_receiver) host.answer(request.origin, ReplyStatus::bounced, {});
    return;
  }
  queue_bytes_ += request.bytes();
  queue_memory_bytes_ += request.memory_bytes();
  queue_.push_back({std::move(request), std::move(key_hashes)});
  if (const LeaderRequest& queued = queue_.back().request; queued.origin.waits) {
    queued_waiters_.emplace(queued.waiter, std::prev(queue_.end()));
  }
  context_.has_news = true;
}

LockService::Queue::iterator LockService::turn_away(Queue::iterator at, std::optional<ReplyStatus> status) {
  const LeaderRequest& request = at->request;
  if (status && request.gives_back == 0) context_.host.answer(request.origin, *status, {});
  if (request.origin.waits) queued_waiters_.erase(request.waiter);
  queue_bytes_ -= request.bytes();
  queue_memory_bytes_ -= request.memory_bytes();
  ASSERT(queue_.size() > 1 || queue_memory_bytes_ == 0, "an empty queue takes no memory");
  return queue_.erase(at);
}

// The sender takes the request elsewhere. What it has sent after it must not run before it [client-order].
void LockService::bounce_later_on_link(Queue::iterator at) {
  const Origin origin = at->request.origin;
  if (!origin.attempt) return;
  context_.host.hold_back(origin);
  for (++at; at != queue_.end();) {
    const Origin& later = at->request.origin;
    at = later.link == origin.link && later.attempt ? turn_away(at, ReplyStatus::bounced) : std::next(at);
  }
}

// ---- waiters

// One that is still in the queue is looked at first: an earlier leader may have granted it the lock.
void LockService::leave(const WaiterId& waiter) {
  if (lines_.hurry(waiter)) return;
  if (const auto at = queued_waiters_.find(waiter); at != queued_waiters_.end()) at->second->request.leaves = true;
}

void LockService::forget_waiter(const WaiterId& waiter) {
  lines_.forget(waiter);
  if (const auto at = queued_waiters_.find(waiter); at != queued_waiters_.end()) turn_away(at->second, std::nullopt);
}

void LockService::forget_waiters(ConnId link) {
  lines_.forget_link(link);
  for (auto at = queued_waiters_.begin(); at != queued_waiters_.end();) {
    const Queue::iterator queued = (at++)->second;
    if (queued->request.origin.link == link) turn_away(queued, std::nullopt);
  }
}

// The changes of an entry in flight are not noted for these prefixes, so its commit confirms them.
void LockService::listen(ConnId link, const protocol::Listeners& listeners) {
  readers_.listen(link, listeners);
  if (context_.in_flight == 0) readers_.report();
}

void LockService::link_closed(ConnId link) {
  forget_waiters(link);
  readers_.forget_link(link);
  participant_.link_closed(link);
}

void LockService::give_back(const protocol::LockGiveBack& grant) {
  if (grant.names.empty() || grant.changed == 0 || grant.db >= engine::kDatabaseCount) return;
  std::vector<std::string_view> args = {"LOCK", "RELEASE", grant.names.front(), grant.owner};
  if (grant.names.size() > 1) args.emplace_back("WITH");
  args.insert(args.end(), grant.names.begin() + 1, grant.names.end());
  LeaderRequest request({}, protocol::command(CommandId::lock_release), args);
  request.db = grant.db;
  request.gives_back = grant.changed;
  submit(std::move(request));
}

// ---- batches

// When an entry is due that only advances the time.
Micros LockService::next_time_entry() const {
  const LockSpace& space = context_.space;
  if (space.earliest_deadline() == INT64_MAX) return kNever;
  const Millis due = std::min(space.earliest_deadline(), space.time() + kSavedTimeAgeMax);
  return std::max(context_.clock.when(due), proposed_at_ + (walks_.awaits_expiry() ? 1 : kExpiryInterval));
}

Micros LockService::next_tick() const {
  if (walks_.has_work()) return context_.now.mono;
  if (context_.in_flight != 0) return participant_.next_tick();
  return std::min({participant_.next_tick(), removal_.next_tick(), next_batch()});
}

// A transaction holds keys at the nodes, so its entries wait for nobody.
Micros LockService::next_batch() const {
  if (context_.in_flight != 0 || held_reply_bytes_ >= context_.queue_bytes_max(kHeldReplyBytesMax)) return kNever;
  if (participant_.has_entries()) return context_.now.mono;
  const Micros due = context_.has_news ? context_.now.mono : std::min(lines_.next_tick(), next_time_entry());
  return std::max(due, gathering_.ends_at());
}

bool LockService::has_room() const {
  return context_.looks.left > 0 && !batcher_.is_full() &&
         held_reply_bytes_ + batcher_.reply_bytes() < context_.queue_bytes_max(kHeldReplyBytesMax);
}

void LockService::end_turn() {
  walks_.work();
  if (context_.in_flight == 0) removal_.work();
  if (context_.now.mono < next_batch()) return answer_early();
  const bool had_wanted = !context_.wanted.empty();
  // Any answer may rest on an expiry then, so the time is committed first [lock-time].
  const bool has_expired = context_.space.earliest_deadline() <= time();
  run_batch();
  const bool has_answers = !batcher_.empty();
  if (batcher_.needs_entry() || participant_.has_entries() || (has_expired && has_answers) ||
      context_.now.mono >= next_time_entry()) {
    propose();
  } else if (has_answers) {
    answer_after_round();
  }
  if (context_.in_flight == 0) readers_.report();
  if (had_wanted) participant_.continue_after_requests();
}

void LockService::answer_after_round() {
  held_reply_bytes_ += batcher_.reply_bytes();
  unconfirmed_.push_back({++context_.last_round, batcher_.reply_bytes(), {}});
  unconfirmed_.back().answers = batcher_.end_unlogged();
}

void LockService::run_batch() {
  ahead_.clear();
  context_.has_news = false;
  context_.wanted.clear();
  Pass pass(context_, lines_);
  batcher_.set_budget(context_.host.budget());
  const Growth answers{.state_bytes = batcher_.room(), .memory_bytes = DeduplicationTable::memory_for(batcher_.room())};
  batcher_.set_crowded(!context_.host.refuse_growth(answers).empty());
  lines_.begin_batch();
  serve_lines(pass);
  auto at = queue_.begin();
  while (at != queue_.end() && has_room() && !pass.has_flushed) {
    if (!must_wait(*at, pass) && run(at, pass)) {
      at = turn_away(at, std::nullopt);
    } else {
      context_.wanted.insert(at->key_hashes.begin(), at->key_hashes.end());
      const Origin& origin = at->request.origin;
      if (at->request.spec->id == CommandId::lock_flush) pass.halted.emplace(origin.link, origin.ticket.client);
      if (batcher_.has_copy_of(at->request.tag)) context_.has_news = true;  // the next batch knows its answer
      if (!context_.lasting_pins.empty() && at->request.client != 0) pass.delayed.insert(at->request.client_key());
      pass.has_skipped = true;
      ++at;
    }
    if (!pass.has_flushed) serve_lines(pass);  // a release and the next grant are one entry [lock-line]
  }
  if (at != queue_.end()) context_.has_news = true;
  flushes_ = pass.has_flushed;
  for (size_t left = LookBudget::kPerTurn; left > 0; --left) {
    const std::optional<LeaderRequest> waiter = lines_.take_timed_out();
    if (!waiter) break;
    batcher_.add({waiter->origin, waiter->resp, ReplyStatus::done, {null_reply(waiter->resp)}});
  }
}

bool LockService::must_wait(const Queued& queued, const Pass& pass) const {
  const LeaderRequest& request = queued.request;
  if (request.tag.numbered() && batcher_.has_copy_of(request.tag)) return true;
  if (!pass.halted.empty() && pass.halted.contains({request.origin.link, request.origin.ticket.client})) return true;
  if (request.spec->id == CommandId::lock_flush) {
    return pass.has_skipped || context_.space.oldest_part() != 0 || !context_.reserved.empty();
  }
  if (context_.ignores_pins(request)) return pass.delayed.contains(request.client_key());  // [client-order]
  if (!request.is_transaction() && request.command().walks()) return pass.has_skipped;
  return std::ranges::any_of(
      queued.key_hashes, [this](uint64_t hash) { return context_.is_claimed(hash) || context_.wanted.contains(hash); });
}

bool LockService::sends_back(LeaderRequest& request) {
  if (request.only_asks_outcome) {
    // The answer waits for a majority, because a newer leader may have run the write [run-once].
    batcher_.add({request.origin, request.resp, ReplyStatus::misplaced});
    return true;
  }
  if (request.gives_back == 0 && context_.host.stops_revoked(request)) return true;
  if (batcher_.has_room_for(request.tag)) return false;
  context_.host.answer(request.origin, ReplyStatus::bounced, {});
  return true;
}

bool LockService::run(Queue::iterator at, Pass& pass) {
  LeaderRequest& request = at->request;
  context_.looks.take(at->key_hashes.size());
  if (!pass.is_early) ahead_.add(request, {});
  if (batcher_.add_if_repeated(request)) {
    if (request.tracks) readers_.note_repeated(request);
    if (batcher_.last_status() == ReplyStatus::spans) bounce_later_on_link(at);
    return true;
  }
  if (sends_back(request)) {
    bounce_later_on_link(at);
    return true;
  }
  if (!request.is_transaction() && request.command().walks()) {
    PendingAnswer pending{request.origin};
    pending.walk = std::make_unique<LeaderRequest>(std::move(request));
    batcher_.add(std::move(pending));
    return true;
  }
  LockResult result = pass.runner.run(request);
  const End end = result.end;
  const bool is_long = request.tag.numbered() && result.reply.size() > LockBatcher::kPassingReplyBytesMax;
  if (pass.is_early && (end != End::answered || !result.effect.empty() || is_long)) return false;
  if (!result.effect.empty()) ahead_.add(request, at->key_hashes);
  const auto& failed = pass.trial.failed_calls().all();
  if (end == End::answered && (!pass.trial.refusals().all().empty() || !failed.empty())) {
    context_.host.script_ran(request.origin,
                             {.refused = pass.trial.refusals().all(), .omits_reads = true, .failed = failed});
  }
  if (end == End::conflict) at->key_hashes.push_back(result.key_hash);
  if (end == End::answered && !request.is_transaction() && !request.origin.waits && !result.reply.starts_with('-')) {
    pollers_.note(request.command(), request.db, request.client, !result.effect.empty());
  }
  pass.has_flushed = result.effect.flushes;
  add_to_batch(request, std::move(result));
  if (end == End::spans || end == End::misplaced) bounce_later_on_link(at);
  if (end == End::joins_line) lines_.add(std::move(request));
  return end != End::conflict;
}

void LockService::serve_lines(Pass& pass) {
  while (lines_.count() > 0 && has_room()) {
    const std::optional<LeaderRequest> waiter = lines_.take_granted(pass.trial);
    if (!waiter) return;
    LockResult result = pass.runner.run(*waiter, true);
    ASSERT(result.end == End::answered, "its locks were available a moment ago");
    add_to_batch(*waiter, std::move(result));
  }
}

void LockService::add_to_batch(const LeaderRequest& request, LockResult result) {
  // A script may read a lock before it changes it, and afterwards.
  if (request.tracks) readers_.note_read(request);
  if (lines_.count() > 0 || readers_.any()) {
    const auto note_change = [&](uint8_t db, std::string_view name) {
      if (lines_.count() > 0) lines_.note_change(db, name);
      if (readers_.any()) readers_.note_change(LockKey(db, name), request.client_key());
    };
    if (result.effect.flushes) readers_.note_any_change();
    for (const LockChanges::OfSlot& of_slot : result.effect.ops) for_each_named_lock(of_slot.ops, note_change);
    if (const std::optional<LockGrant>& grant = result.effect.grant) {
      for (const std::string& name : grant->names) note_change(grant->db, name);
    }
  }
  if (request.tracks) readers_.note_read(request);
  batcher_.add(request, std::move(result));
}

void LockService::propose() {
  LockBatch batch = batcher_.entry(time());
  participant_.fill(batch);
  for (const LockBatch::Outcome& outcome : batch.outcomes) {
    for (LockKey& lock : context_.space.locks_of_part(outcome.id)) unpinned_.push_back(std::move(lock));
  }
  proposed_at_ = context_.now.mono;
  const Result<uint64_t> index = context_.host.propose(std::move(batch));
  if (index.ok()) {
    context_.in_flight = *index;
    proposed_ = batcher_.end_logged();
    return;
  }
  // Nothing has run. Their senders send all again, in order.
  const bool is_busy = index.status().code() == ErrorCode::resource_exhausted;
  const ReplyStatus status = is_busy ? ReplyStatus::bounced : ReplyStatus::not_leader;
  for (const PendingAnswer& pending : batcher_.abandon()) context_.host.answer(pending.origin, status, {});
  while (!queue_.empty()) turn_away(queue_.begin(), status);
  participant_.refused();
  unpinned_.clear();
  lines_.note_any_change();
}

// ---- answers that do not wait for the next batch [early-answers]

void LockService::answer_early() {
  auto at = queue_.end();
  while (at != queue_.begin() && std::prev(at)->seen_in != ahead_.number) --at;
  while (at != queue_.end()) {
    if (has_room() && may_run_early(*at)) {
      Pass pass(context_, lines_);  // of its own, because nobody may see what it rolls back
      pass.is_early = true;
      if (run(at, pass)) {
        at = turn_away(at, std::nullopt);
        continue;
      }
    }
    at->seen_in = ahead_.number;
    ahead_.add(at->request, at->key_hashes);
    ++at;
  }
  if (!batcher_.empty()) answer_after_round();
}

bool LockService::may_run_early(const Queued& queued) const {
  const LeaderRequest& request = queued.request;
  if (request.client == 0 || request.origin.waits || request.is_transaction() || queued.key_hashes.empty())
    return false;
  if (request.tracks) return false;  // it would miss the changes of the entry in flight [locks-tracked]
  const LockCommand command = request.command();
  if (ahead_.clients.contains(request.client_key()) || !batcher_.may_pass(request.tag)) return false;
  const auto is_in_use = [this](uint64_t hash) { return ahead_.locks.contains(hash) || context_.is_claimed(hash); };
  if (std::ranges::any_of(queued.key_hashes, is_in_use)) return false;
  const LockSpace& space = context_.space;
  const std::vector<std::string_view> keys = command.keys();
  const auto is_held = [&](std::string_view key) { return space.find(command.db, key) != nullptr; };
  if (command.writes() && std::ranges::none_of(keys, is_held)) return false;  // it is no poll
  // An expiry is committed before any reply that reveals it [lock-time].
  if (!command.spec->has(protocol::kPlain | protocol::kLockCommand)) return space.earliest_deadline() > time();
  return std::ranges::all_of(keys,
                             [&](std::string_view key) { return space.first_deadline(command.db, key) > time(); });
}

// ---- answers

uint64_t LockService::take_round() {
  return std::exchange(asked_round_, context_.last_round) == context_.last_round ? 0 : asked_round_;
}

void LockService::confirmed(uint64_t round) {
  context_.confirmed_round = std::max(context_.confirmed_round, round);
  for (; !unconfirmed_.empty() && unconfirmed_.front().round <= round; unconfirmed_.pop_front()) {
    held_reply_bytes_ -= unconfirmed_.front().reply_bytes;
    for (PendingAnswer& pending : unconfirmed_.front().answers) answer(pending);
  }
  participant_.confirmed();
}

void LockService::applied(uint64_t index, const AppliedBatch& applied) {
  // An entry of the previous leader can end a pin too.
  std::erase_if(context_.lasting_pins,
                [this](const auto& pin) { return !context_.space.is_pinned(pin.first.first, pin.first.second); });
  if (index != context_.in_flight) return;
  context_.in_flight = 0;
  if (!queue_.empty() || !context_.wanted.empty()) context_.has_news = true;
  ahead_.clear();
  for (const LockKey& lock : unpinned_) readers_.note_change(lock);
  readers_.note_expired(applied.expired);
  readers_.report();
  gathering_.committed(context_.now.mono - proposed_at_, context_.now.mono);
  for (PendingAnswer& pending : std::exchange(proposed_, {})) {
    if (pending.has_written && pending.client != 0) gathering_.answered({pending.origin.link, pending.client});
    if (pending.applied) {
      const AppliedBatch::Request& result = applied.requests.at(*pending.applied);
      pending.reply = result.reply;
      if (pending.give_back != nullptr) pending.give_back->changed = result.changed;
    }
    answer(pending);
  }
  for (const LockKey& lock : std::exchange(unpinned_, {})) lines_.note_change(lock.first, lock.second);
  if (flushes_) lines_.note_any_change();
  participant_.applied(applied);
}

void LockService::answer(PendingAnswer& pending) {
  LockHost& host = context_.host;
  if (pending.walk != nullptr) return walks_.add(std::move(*pending.walk));
  if (!pending.broken.empty()) host.log_broken(pending.broken);
  if (pending.reply.token == 0) return host.answer(pending.origin, pending.status, pending.reply.resp);
  const std::string reply = pending.reply.render(pending.resp, time());
  if (pending.give_back == nullptr) return host.answer(pending.origin, pending.status, reply);
  if (!host.grant(pending.origin, reply, encode(*pending.give_back))) give_back(*pending.give_back);
}

}  // namespace chainring::coordinator
