#include "node/transaction/leader.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "engine/paced_copy.h"
#include "protocol/command/lock_call.h"
#include "protocol/reply.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

using Verdict = protocol::Vote::Verdict;

// Before a transaction begins again that has met a slot without a head, or a closed link.
constexpr Micros kPause = 2 * kMicrosPerMilli;
// How often those are looked at that are under way.
constexpr Micros kCheckInterval = 50 * kMicrosPerMilli;

// The errors for a transaction that has run out of time [abort-is-told].
constexpr std::string_view kStillWaits =
    "TRYAGAIN other transactions use these keys, or one of their slots is busy; this one was not executed, try again";
constexpr std::string_view kKeysExpired =
    "TRYAGAIN keys expired while the transaction was accessing undeclared keys; it was not executed, declare all its "
    "keys";
constexpr std::string_view kInterrupted =
    "TRYAGAIN a change of the cluster, a broken link, a changed lock or lack of memory interrupted the transaction; "
    "it was not executed, try again";
constexpr std::string_view kTooMany =
    "TRYAGAIN too many transactions are in flight at this node; this one was not executed, try again";

std::string_view error_for(const Attempt::Failure& failure) {
  if (failure.lacks_log) return protocol::errors::kLogsBehind;
  if (failure.unserved) return protocol::errors::kClusterDown;
  if (failure.expired) return kKeysExpired;
  return failure.verdict == Verdict::busy ? protocol::errors::kKeysInUse : kInterrupted;
}

}  // namespace

void TransactionLeader::begin(const RequestContext& requested, std::string_view payload, uint8_t db, bool single) {
  Running& running = running_[++last_number_];
  running.number = last_number_;
  running.requested = requested;
  running.requested.db = db;
  running.payload.assign(payload);
  running.single = single;
  running.obstacle = kTooMany;
  running.users_revision = inputs_.sessions.users().list().revision;
  running.seed = inputs_.random.next();
  running.waits_from = running.told_at = requested.to.came_at;
  running.lines_up = store_.locks().any(requested.slot);  // most likely its first key is locked
  check_at_ = std::min(check_at_, view_.now.mono + kCheckInterval);
  if (requested.number != 0) {
    const bool is_new = writes_.emplace(write_of(requested), &running).second;
    ASSERT(is_new, "a request that comes again is attached to its transaction");
  }
  if (due_.empty()) return start_attempt(running);
  due_.insert(running.number);
}

bool TransactionLeader::attach_retry(const RequestContext& again) {
  if (again.number == 0) return false;
  const Write answered{again.slot, again.sender, again.answered_below};
  for (auto at = writes_.lower_bound({again.slot, again.sender, 0}); at != writes_.end() && at->first < answered;
       ++at) {
    at->second->given_up = true;
  }
  const auto same = writes_.find(write_of(again));
  if (same == writes_.end()) return false;
  RequestContext& known = same->second->requested;
  const Micros came_at = known.to.came_at;
  known = again;
  known.to.came_at = came_at;
  return true;
}

bool TransactionLeader::leads_write(Slot home) const {
  const auto first = writes_.lower_bound({home, 0, 0});
  return first != writes_.end() && first->second->requested.slot == home;
}

void TransactionLeader::forget(Running& running) {
  const uint64_t number = running.number;
  writes_.erase(write_of(running.requested));
  paused_.erase({running.begins_at, number});
  due_.erase(number);
  running_.erase(number);
}

// ---- an attempt -----------------------------------------------------------------------------------------------------

bool TransactionLeader::is_outdated(const Running& running) const {
  return inputs_.sessions.users().is_outdated(running.users_revision);
}

// The oldest transaction begins first.
void TransactionLeader::start_due() {
  for (; !paused_.empty() && paused_.begin()->first <= view_.now.mono; paused_.erase(paused_.begin())) {
    due_.insert(paused_.begin()->second);
  }
  while (!due_.empty() && has_room()) {
    Running& running = running_.at(*due_.begin());
    is_out_of_patience(running) ? refuse(running, running.obstacle) : start_attempt(running);
  }
}

void TransactionLeader::start_attempt(Running& running) {
  const Slot home = running.requested.slot;
  // Its sender asks the next head, or judges the request again.
  if (!view_.serving() || !store_.chains().heads(home, 0) || is_outdated(running)) {
    const Destination to = running.requested.to;
    forget(running);
    return to.receiver->undone(home, to, std::nullopt);
  }
  if (const session::Quarantine::Entry* const crash = view_.quarantine.find(running.request)) {
    store_.committer.refuse(running.requested, session::Quarantine::unknown_outcome(*crash));
    forget(running);
    return;
  }
  paused_.erase({running.begins_at, running.number});
  running.lacks_log = false;
  if (!has_room()) {
    running.obstacle = kTooMany;
    due_.insert(running.number);
    return;
  }
  due_.erase(running.number);
  const TransactionId id{home, store_.chains().epoch(home), ++last_number_};
  attempts_[id] = &running;
  ++counts_.attempts;
  running.attempt = std::make_unique<Attempt>(view_, store_, messenger_, tasks_, id, running.known, bytes_);
  const auto work = [this, &running](PacedFiber& fiber) {
    running.attempt->begin(fiber);
    const RequestDigest request = identify(running);
    const Activity activity(request);
    lock_keys(running);
    execute(running);
  };
  running.task = tasks_.start(work, [this, &running] { conclude(running); });
}

// [crash-once]: a participant sees only its steps, so they carry the digest of the whole request. When it has crashed,
// start_attempt() answers the request instead of retrying it.
RequestDigest TransactionLeader::identify(Running& running) {
  Attempt& attempt = *running.attempt;
  if (running.request.command.empty()) {
    const auto pace = [&] { attempt.fiber().pace(cost_of(session::RawRequest::kPaceBytes)); };
    running.request = session::RawRequest{running.payload, true}.digest(pace);
  }
  if (view_.quarantine.find(running.request) != nullptr) attempt.give_up({Verdict::moved});
  attempt.set_request(running.request);
  return running.request;
}

// A script waits in line for its named keys before it runs. So it does not run in vain, and no Lua state waits with it.
void TransactionLeader::lock_keys(Running& running) {
  Attempt& attempt = *running.attempt;
  if (!running.transaction) {
    Result<protocol::Transaction> parsed = protocol::parse_transaction(running.payload, running.requested.db,
                                                                       [&] { attempt.fiber().pace(cost_of() / 2); });
    if (!parsed.ok())
      attempt.give_up(
          {Verdict::refused, concat("ERR a peer forwarded an invalid transaction: ", parsed.status().message())});
    running.transaction = *std::move(parsed);
  }
  bool in_order = running.lines_up;
  std::vector<size_t> positions;
  for (const protocol::QueuedCommand& command : running.transaction->commands) {
    if (command.db >= engine::kDatabaseCount)
      attempt.give_up({Verdict::refused, std::string(protocol::errors::kDbIndex)});
    if (protocol::runs_script(*command.spec)) in_order = true;
    if (!protocol::takes_keys(*command.spec)) continue;
    protocol::key_positions(*command.spec, command.args, positions);
    for (const size_t position : positions) attempt.locate(command.args[position]);
  }
  attempt.lock(in_order ? Attempt::Locking::in_order : Attempt::Locking::marked, running.transaction->marks);
  if (is_outdated(running)) attempt.give_up({Verdict::moved});
}

DeferredReply TransactionLeader::start(Running& running, const protocol::QueuedCommand& command) {
  const RequestContext& requested = running.requested;
  if (!protocol::runs_script(*command.spec)) {
    const bool needs_memory = command.spec->has(protocol::kDenyOom);
    return start_command(
        {inputs_, *running.attempt, *command.spec, command.args, command.db, requested.resp, needs_memory});
  }
  if (running.scripts == nullptr) {
    running.scripts = std::make_unique<SpanningScript>(view_, store_, inputs_, *running.attempt, running.seed);
    running.scripts->begin_calls(requested.user, requested.tracks, requested.monitored);
  }
  running.script = command.spec;
  running.scripts->run(command, requested.resp);
  running.script = nullptr;
  return known_reply(*running.attempt, std::move(running.scripts->reply));
}

void TransactionLeader::execute(Running& running) {
  std::vector<DeferredReply> replies;
  for (const protocol::QueuedCommand& command : running.transaction->commands)
    replies.push_back(start(running, command));
  running.attempt->vote();
  if (running.scripts != nullptr) running.scripts->check_ignored_calls();
  running.reply = running.single ? std::string() : concat('*', replies.size(), "\r\n");
  const auto give_way = [&] { running.attempt->fiber().pace(cost_of(engine::kBytesPerPace)); };
  const size_t bytes = std::min<size_t>(running.attempt->result_bytes(), protocol::kReplyBytesMax);
  engine::reserve_in_parts(running.reply, bytes, give_way);
  for (const DeferredReply& reply : replies) {
    engine::append_in_parts(running.reply, reply(), give_way);
    if (running.reply.size() <= protocol::kReplyBytesMax) continue;
    running.attempt->give_up({Verdict::refused, std::string(protocol::errors::kReplyTooLong)});
  }
}

// [late-is-void]: only the present attempt counts.
TransactionLeader::Running* TransactionLeader::find(ConnId via, const TransactionId& id) const {
  const auto at = attempts_.find(id);
  return at != attempts_.end() && at->second->attempt->uses(via) ? at->second : nullptr;
}

void TransactionLeader::on_results(ConnId via, protocol::StepResults results) {
  if (Running* const running = find(via, results.id)) running->attempt->on_results(via, std::move(results));
}

void TransactionLeader::on_vote(ConnId via, const protocol::Vote& vote) {
  Running* const running = find(via, vote.id);
  if (running == nullptr) return;
  if (vote.verdict == Verdict::yes) return running->attempt->on_yes(via, vote);
  fail(*running, {vote.verdict, std::string(vote.error)});
}

// ---- its end --------------------------------------------------------------------------------------------------------

// [vote-under-lease]: under the lease and the epoch in which the votes were asked for. A sender that has heard nothing
// may have given the transaction up and written again: then it must not run behind that [run-once].
void TransactionLeader::conclude(Running& running) {
  const RequestDigest request = running.request;  // `running` is erased below
  const Activity activity(request);
  const Attempt& attempt = *running.attempt;
  if (attempt.failure()) return fail(running, Attempt::Failure(*attempt.failure()));
  const TransactionId id = attempt.id();
  const bool leads = view_.serving() && store_.chains().heads_under(id.home, id.epoch);
  const std::string* const own = participant_.own_ops(id);
  if (!leads || (attempt.records() && attempt.uses(kNoConn) && own == nullptr)) return fail(running, {Verdict::moved});
  if (running.given_up) return refuse(running, protocol::errors::kOutcomeUnknown);

  if (running.scripts != nullptr)
    store_.committer.tell_calls(running.requested, *running.scripts, view_.table.placement());
  const bool commits = attempt.records() && (!attempt.recorded().empty() || (own != nullptr && !own->empty()));
  if (commits) {
    running.requested.now = attempt.now();
    store_.prepared.decide(running.requested, {id, attempt.recorded()}, own != nullptr ? *own : std::string_view(),
                           std::move(running.reply));
    participant_.end(id);
    ++counts_.committed;
  } else {
    store_.committer.answer(running.requested, 0, std::move(running.reply));
  }
  if (running.known.hashes.size() > 1) candidates_.count(running.known.prefix, view_.now.mono);
  end_attempt(running, commits);
  forget(running);
}

void TransactionLeader::end_attempt(Running& running, bool committed) {
  if (running.attempt == nullptr) return;
  tasks_.cancel(running.task);
  if (!committed) running.attempt->release();
  attempts_.erase(running.attempt->id());
  running.script = nullptr;
  running.scripts.reset();
  running.attempt.reset();
}

// All locks are released before it waits [no-deadlock].
void TransactionLeader::fail(Running& running, const Attempt::Failure& failure) {
  if (failure.verdict == Verdict::refused) {
    const bool is_in_doubt = running.scripts != nullptr && running.scripts->doubt_refusal();
    return is_in_doubt ? fail(running, {Verdict::moved}) : refuse(running, failure.error);
  }
  end_attempt(running);
  if (failure.verdict == Verdict::changed) {
    std::string null;
    protocol::ReplyWriter(null, running.requested.resp).null_array();
    store_.committer.answer(running.requested, 0, null);
    forget(running);
    return;
  }
  if (!running.has_failed || (failure.expired && !running.met_expiry)) running.waits_from = view_.now.mono;
  running.has_failed = true;
  running.met_expiry = running.met_expiry || failure.expired;
  // The router may be near its time-out already, and has to wait for MISCONF [log-brakes].
  if (failure.lacks_log && running.obstacle != protocol::errors::kLogsBehind) tell_sender(running);
  running.obstacle = error_for(failure);
  const bool met_lock = failure.verdict == Verdict::busy;
  if (met_lock) ++counts_.met_locks;
  running.lines_up = running.lines_up || met_lock || failure.expired;
  running.unserved = failure.unserved;
  // Only a new cluster map can show a log that counts. Without one, the transaction is refused before this pause ends.
  running.lacks_log = failure.lacks_log;
  pause(running, failure.lacks_log ? view_.request_timeout() : met_lock ? 0 : kPause);
}

void TransactionLeader::pause(Running& running, Micros length) {
  paused_.erase({running.begins_at, running.number});
  running.begins_at = view_.now.mono + length;
  paused_.emplace(running.begins_at, running.number);
}

void TransactionLeader::refuse(Running& running, std::string_view error) {
  constexpr std::string_view kPlainCode = "ERR ";
  std::string text(error);
  if (!running.single && !error.starts_with(protocol::kFenced)) {
    if (error.starts_with(kPlainCode)) error.remove_prefix(kPlainCode.size());
    text = concat(protocol::errors::kExecAbort, error);
  }
  end_attempt(running);
  store_.committer.refuse(running.requested, text);
  forget(running);
}

// ---- what happens besides -------------------------------------------------------------------------------------------

void TransactionLeader::fail_if(const std::function<bool(const Attempt&)>& concerned) {
  for (auto& [number, running] : running_) {
    if (running.attempt != nullptr && concerned(*running.attempt)) fail(running, {Verdict::moved});
  }
}

void TransactionLeader::link_closed(ConnId link) {
  fail_if([link](const Attempt& attempt) { return attempt.uses(link); });
}

void TransactionLeader::follow_table(bool all) {
  fail_if([&](const Attempt& attempt) { return all || !attempt.fits(view_.table); });
  for (auto& [number, running] : running_) {
    if (std::exchange(running.lacks_log, false)) pause(running, 0);
  }
}

size_t TransactionLeader::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  std::vector<Running*> killed;
  for (auto& [number, running] : running_) {
    const bool wanted = running.script != nullptr && protocol::is_function(*running.script) == functions;
    if (!wanted || !running.scripts->is_long()) continue;
    if (protocol::contains(slots, running.requested.slot)) killed.push_back(&running);
  }
  for (Running* const running : killed) {
    tasks_.cancel(running->task);
    refuse(*running, killed_error(running->scripts->reply));
  }
  return killed.size();
}

void TransactionLeader::list_holders(std::vector<MemoryHolder>& holders) {
  for (const auto& attempt : attempts_) {
    Running& running = *attempt.second;
    holders.push_back({running.requested.to.came_at, [this, &running](std::string_view error) {
                         fail(running, {error.empty() ? Verdict::moved : Verdict::refused, std::string(error)});
                       }});
  }
}

// An attempt may take any time while it gets on: a script runs until SCRIPT KILL, as in one slot.
bool TransactionLeader::may_wait_on(const Running& running) const {
  const Micros patience = kLockWaitTimeouts * view_.request_timeout();
  if (running.attempt != nullptr) return running.attempt->waits_since() > view_.now.mono - patience;
  return !running.unserved && view_.now.mono < running.waits_from + patience;
}

bool TransactionLeader::is_out_of_patience(const Running& running) const {
  return running.attempt == nullptr &&
         view_.now.mono >= running.waits_from + kLockWaitTimeouts * view_.request_timeout();
}

void TransactionLeader::work() {
  if (view_.now.mono >= check_at_) check_timeouts();
  start_due();
}

void TransactionLeader::tell_sender(Running& running) {
  running.told_at = view_.now.mono;
  const Destination& to = running.requested.to;
  const protocol::Reply told{to.request, store_.chains().epoch(running.requested.slot), protocol::ReplyStatus::in_line};
  messenger_.send(to.link, protocol::FrameType::reply, encode(told));
}

// A sender gives its request up after request-timeout-ms without a message, and then nobody knows whether it ran. So it
// is told in time that the transaction is under way, or that is refused before [abort-is-told].
void TransactionLeader::check_timeouts() {
  const Micros now = view_.now.mono;
  check_at_ = running_.empty() ? kNever : now + kCheckInterval;
  const Micros timeout = view_.request_timeout();
  for (auto at = running_.begin(); at != running_.end();) {
    Running& running = (at++)->second;
    const bool due = now >= running.told_at + timeout / 2;
    // The attempts of one that meets an unserved slot again and again are short, and show nothing.
    const bool in_doubt = running.unserved && now < running.begins_at + timeout / 8;
    if (due && !in_doubt && may_wait_on(running)) tell_sender(running);
    if (is_out_of_patience(running) || running.told_at + timeout / 4 * 3 <= now) {
      refuse(running, running.attempt == nullptr || running.unserved ? running.obstacle : kStillWaits);
    } else if (running.attempt == nullptr && running.begins_at <= now) {
      start_attempt(running);  // also without room, because its home may have moved
    }
  }
}

Micros TransactionLeader::next_tick() const {
  if (!due_.empty() && has_room()) return view_.now.mono;
  return paused_.empty() ? check_at_ : std::min(check_at_, paused_.begin()->first);
}

}  // namespace chainring::node
