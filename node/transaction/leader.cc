#include "node/transaction/leader.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "node/transaction/group_run.h"
#include "node/usage/usage.h"
#include "protocol/command/lock_call.h"
#include "protocol/reply.h"
#include "protocol/wire/request_size.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

using Verdict = protocol::Vote::Verdict;

// A group that has met so many conflicts breaks up. Its scripts keep finding keys that others have locked.
constexpr size_t kGroupConflictsMax = 3;
// Before the next attempt, where no event says that the cause of a wait is gone.
constexpr Micros kPause = 2 * kMicrosPerMilli;

// Only steps count in the statistics of slots, so a script that computes would not show there [overload-named].
void count_computing(LedTransaction& led, SlotStatistics& statistics) {
  if (led.script == nullptr || led.attempt == nullptr || led.attempt->waits_since() != kNever) return;
  statistics.note_elements(led.requested.slot, led.script->id, led.attempt->fiber().used());
}

// In one slot, it would have run on arrival [rules-by-lost-time]. While keys move, that says nothing about the rules.
void count_lost_time(const LedTransaction& led, const NodeView& view, LostTime& lost) {
  // Locks stay at the coordinators, whatever their hash tag is.
  const size_t slots = led.known.hashes.size() - led.known.hashes.count(protocol::kLockPart);
  if (slots < 2 || view.table.placement().is_moving()) return;
  lost.count(led.known.names, led.requested.db, view.now.mono - led.requested.to.came_at, view.now.mono);
}

// The decision of a group has copies of all its replies [group-decision].
size_t reply_bytes(std::span<LedTransaction* const> members) {
  size_t bytes = 0;
  for (const LedTransaction* const member : members) bytes += member->reply.size();
  return bytes;
}

void report_times(LedTransaction& led) {
  if (led.transaction) led.times.report(led.requested, led.transaction->commands, !led.single);
}

// A transaction stays parsed while it waits for its next attempt [parsed-size-counts].
size_t held_bytes_of(std::string_view payload) {
  constexpr size_t kCountedFromBytes = size_t{64} << 10;
  return payload.size() + (payload.size() < kCountedFromBytes ? 0 : protocol::declared_parsed_bytes(payload, true));
}

}  // namespace

void TransactionLeader::begin(const RequestContext& requested, std::string_view payload, uint16_t flags,
                              Purpose purpose) {
  Running& running = running_[++last_number_];
  running.number = last_number_;
  running.requested = requested;
  running.payload.assign(payload);
  request_bytes_ += held_bytes_of(payload);
  running.single = (flags & protocol::kRequestSingle) != 0;
  running.purpose = purpose;
  running.fails_fast = (flags & protocol::kFailsFast) != 0;
  running.users_revision = inputs_.sessions.users().list().revision;
  running.seed = inputs_.random.next();
  // Its router may have sent it alone into a parked slot, whose other requests then wait for a word [client-order].
  running.tells_at = requested.to.came_at + kCheckInterval;
  // A request that was sent before may have crashed its last leader. Alone, it can be blamed for that [crash-once].
  running.may_join =
      purpose == Purpose::request && protocol::sent_of(flags) == protocol::Sent::once && prepare_to_join(running);
  check_at_ = std::min(check_at_, view_.now.mono + kCheckInterval);
  if (requested.number != 0) {
    const bool is_new = writes_.emplace(write_of(requested), &running).second;
    ASSERT(is_new, "a request that comes again is attached to its transaction");
  }
  queues_.add(running);
  if (!GroupQueues::is_first(running)) return wait(running, Cause::turn);
  line_.any_due() ? wait(running, Cause::room) : start_attempt(running);
}

// As a request, the command has a digest, by which a crash is blamed on it [crash-once].
uint64_t TransactionLeader::begin_own(RequestContext requested, std::span<const std::string_view> args,
                                      Purpose purpose) {
  std::string payload = encode(protocol::TransactionHead{{}, {}, 1});
  protocol::append_request(payload, args);
  requested.now = view_.key_time();
  requested.to.came_at = view_.now.mono;
  const uint64_t number = last_number_ + 1;
  begin(requested, payload, protocol::kRequestSingle, purpose);
  return number;
}

void TransactionLeader::withdraw(uint64_t number) {
  const auto running = running_.find(number);
  if (running == running_.end()) return;
  end_attempt(running->second);
  send_back(running->second);
}

// Finds the named keys, and returns whether the transaction may be part of a group. A long one is parsed on its fiber.
bool TransactionLeader::prepare_to_join(Running& running) const {
  if (running.payload.size() > GroupQueues::kMemberBytesMax) return false;
  Result<protocol::Transaction> parsed = protocol::parse_transaction(running.payload, running.requested.db);
  if (!parsed.ok()) return false;
  const protocol::Transaction& transaction = running.transaction.emplace(*std::move(parsed));
  std::vector<size_t> positions;
  for (const protocol::QueuedCommand& command : transaction.commands) {
    if (protocol::covers_keyspace(*command.spec) || command.spec->id == protocol::CommandId::lock_guard) return false;
    if (!protocol::takes_keys(*command.spec)) continue;
    protocol::key_positions(*command.spec, command.args, positions);
    for (const size_t position : positions) {
      const std::string_view key = command.args[position];
      if (view_.table.is_lock(key) || running.named.size() == GroupQueues::kMemberKeysMax) return false;
      running.named.emplace_back(view_.table.placement().slot_of(key), store_.database()->hash_of(key));
    }
  }
  const auto is_of_slot = [](const std::string& mark) { return Watches::slot_of_mark(mark).has_value(); };
  return transaction.marks.size() <= GroupQueues::kMemberKeysMax && std::ranges::all_of(transaction.marks, is_of_slot);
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
  const uint64_t client = known.client;  // its queue is found by it
  known = again;
  known.client = client;
  known.to.came_at = came_at;
  return true;
}

bool TransactionLeader::is_full_for(size_t bytes) const {
  return bytes >= StartLine::kHeavyBytesMin && running_.size() > 1 && request_bytes_ > store_.memory.queue_bytes_max();
}

bool TransactionLeader::awaits_still_ring() const {
  const Micros since = view_.now.mono - rule_for(Cause::change).patience(view_.request_timeout());
  return std::ranges::any_of(running_, [since](const auto& one) {
    const Running& running = one.second;
    return running.known.all_slots && running.interrupted_at != kNever && running.interrupted_at > since;
  });
}

bool TransactionLeader::leads_write(Slot home) const {
  const auto first = writes_.lower_bound({home, 0, 0});
  return first != writes_.end() && first->second->requested.slot == home;
}

void TransactionLeader::forget(Running& running) {
  const uint64_t number = running.number;
  writes_.erase(write_of(running.requested));
  line_.remove(running);
  if (Running* const later = running.position.later) {  // the wait for its own client does not count
    later->waiting.end(WaitKind::queue);
    wait(*later, Cause::turn);
  }
  if (Running* const next = queues_.remove(running)) line_.make_due(*next);
  request_bytes_ -= held_bytes_of(running.payload);
  running_.erase(number);
}

// ---- an attempt -----------------------------------------------------------------------------------------------------

void TransactionLeader::start_due() {
  line_.end_pauses(view_.now.mono);
  for (std::optional<uint64_t> number = line_.next(); number && has_room(); number = line_.next()) {
    Running& running = running_.at(*number);
    is_out_of_patience(running) ? give_up(running) : start_attempt(running);
  }
}

// Its sender asks the next head, or judges the request again. The later transactions of its client go back with it
// [transaction-order].
void TransactionLeader::send_back(Running& running, size_t too_long) {
  const Slot home = running.requested.slot;
  for (Running* next = &running; next != nullptr;) {
    Running& undone = *std::exchange(next, next->position.later);
    const RequestContext requested = undone.requested;
    forget(undone);
    too_long != 0 ? requested.to.receiver->too_long(requested, std::exchange(too_long, 0))
                  : requested.to.receiver->undone(home, requested.to, std::nullopt);
  }
}

void TransactionLeader::start_attempt(Running& running) {
  ASSERT(GroupQueues::is_first(running) && running.attempt == nullptr, "a queue has one attempt at a time");
  const Slot home = running.requested.slot;
  if (!view_.serving() || !store_.chains().heads(home, 0) || running.is_outdated(inputs_)) return send_back(running);
  if (const session::Quarantine::Entry* const crash = view_.quarantine.find(running.request)) {
    store_.committer.refuse(running.requested, session::Quarantine::unknown_outcome(*crash));
    forget(running);
    return;
  }
  if (const std::optional<Cause> cause = lack_of_room(running)) return wait(running, *cause);
  line_.remove(running);
  running.waiting.end(WaitKind::queue);
  running.waiting.end(WaitKind::receipt);
  const TransactionId id{home, store_.chains().epoch(home), ++last_number_};
  attempts_[id] = &running;
  ++counts_.attempts;
  running.attempt = std::make_unique<Attempt>(view_, store_, messenger_, tasks_, id, bytes_);
  const auto work = [this, &running](PacedFiber& fiber) {
    GroupRun(view_, store_, inputs_, line_, running).run(fiber);
  };
  running.group = {tasks_.start(work, [this, &running] { conclude(running); }), {&running}, false, view_.now.mono};
  line_.carry(running, running.weight());
}

// [late-is-void]: only the present attempt counts.
TransactionLeader::Running* TransactionLeader::find(ConnId via, const TransactionId& id) const {
  const auto at = attempts_.find(id);
  return at != attempts_.end() && at->second->attempt->uses(via) ? at->second : nullptr;
}

void TransactionLeader::on_results(ConnId via, protocol::StepResults results) {
  Running* const running = find(via, results.id);
  if (running == nullptr) return;
  if (results.results.empty()) running->waiting.end(WaitKind::conflict);  // [copies-renew-waits]
  running->attempt->on_results(via, std::move(results));
}

void TransactionLeader::on_step_time(ConnId via, const protocol::StepTime& time) {
  if (Running* const running = find(via, time.id)) running->attempt->on_step_time(via, time);
}

void TransactionLeader::on_vote(ConnId via, const protocol::Vote& vote) {
  Running* const running = find(via, vote.id);
  if (running == nullptr) return;
  if (vote.verdict == Verdict::yes) return running->attempt->on_yes(via, vote);
  Cause cause = vote.verdict == Verdict::busy ? Cause::keys : Cause::change;
  if (vote.verdict == Verdict::moved && !vote.error.empty()) cause = Cause::unserved;  // its keys are in doubt
  fail(*running, {vote.verdict, std::string(vote.error), cause});
}

// ---- its end --------------------------------------------------------------------------------------------------------

// [vote-under-lease]: under the lease and the epoch in which the votes were asked for. A sender that has heard nothing
// may have given the transaction up and written again: then it must not run behind that [run-once].
void TransactionLeader::conclude(Running& first) {
  const RequestDigest request = first.digest_of_group();
  const Activity activity(request);
  const Attempt& attempt = *first.attempt;
  if (attempt.failure()) return fail(first, Attempt::Failure(*attempt.failure()));
  const TransactionId id = attempt.id();
  const bool leads = view_.serving() && store_.chains().heads_under(id.home, id.epoch);
  const std::string* const own = participant_.own_ops(id);
  if (!leads || (attempt.records() && attempt.uses(kNoConn) && own == nullptr)) return fail(first, {Verdict::moved});
  const std::vector<Running*> members = first.group.members;
  if (std::ranges::any_of(members, &Running::given_up))
    return fail(first, {Verdict::refused, std::string(protocol::errors::kOutcomeUnknown)});

  const bool commits = attempt.records() && (!attempt.recorded().empty() || (own != nullptr && !own->empty()));
  if (commits && members.size() > 1 && reply_bytes(members) > SlotDeduplication::kRoomBytes) return break_up(first);
  if (!std::ranges::all_of(members, [](const Running* one) { return one->requested.gets_room(one->reply.size()); })) {
    if (members.size() > 1) return break_up(first);
    const size_t too_long = first.reply.size();  // [reply-room]
    end_attempt(first);
    return send_back(first, too_long);
  }
  std::vector<Committer::Answered> answers;
  for (Running* const member : members) {
    report_times(*member);
    if (member->scripts != nullptr)
      store_.committer.tell_calls(member->requested, *member->scripts, view_.table.placement());
    count_lost_time(*member, view_, store_.usage->lost_time());
    if (commits) {
      answers.push_back({&member->requested, &member->reply});
    } else {
      answer(*member, std::move(member->reply));
    }
  }
  if (commits) {
    store_.prepared.decide({id, attempt.recorded()}, attempt.now(), own != nullptr ? *own : std::string_view(), answers,
                           first.purpose != Purpose::request);
    participant_.end(id);
    counts_.committed += members.size();
  }
  note_moves(*first.attempt);
  concluded_at_ = view_.now.mono;
  end_attempt(first, commits);
  for (Running* const member : members) forget(*member);
}

void TransactionLeader::note_moves(Attempt& attempt) {
  const Attempt::Moves& moves = attempt.moves();
  counts_.keys_moved += moves.carried;
  if ((moves.at_home.empty() && moves.too_large.empty()) || !view_.table.placement().is_moving()) return;
  for (const uint64_t hash : moves.too_large) store_.arrivals.note_large(attempt.id().home, hash);
  for (const uint64_t hash : moves.at_home) store_.arrivals.note_arrival(attempt.id().home, hash);
  store_.locks().note_change();
}

// The decision of its client's previous transaction may still be lost. That one would then run later [client-order].
void TransactionLeader::answer(Running& running, std::string reply) {
  const RequestContext& requested = running.requested;
  const Sequence needs = requested.client != 0 ? store_.chains().rests_on(requested.slot, {}) : 0;
  store_.committer.answer(requested, needs, std::move(reply));
}

void TransactionLeader::end_attempt(Running& running, bool committed) {
  if (running.attempt == nullptr) return;
  tasks_.cancel(running.group.task);
  if (!committed) running.attempt->release();
  attempts_.erase(running.attempt->id());
  for (Running* const member : running.group.members) {
    member->is_member = false;
    member->script = nullptr;
    member->scripts.reset();
    std::string().swap(member->reply);
  }
  line_.carry(running, 0);
  running.group = {};
  running.attempt.reset();
}

void TransactionLeader::set_aside(Running& running) {
  if (Running* const next = queues_.set_aside(running)) line_.make_due(*next);
}

// [group-apart]: nothing has run, and these members get attempts of their own. They will wait for each other's keys.
void TransactionLeader::break_up(Running& first, Apart which) {
  // A group that has ended early has still sent the marks of the transactions that it left in the queue.
  const std::vector<Running*> members = which == Apart::watchers ? GroupQueues::group_of(first) : first.group.members;
  end_attempt(first);
  for (Running* const member : members) {
    const bool is_earliest = member->position.earlier == nullptr;
    if (which == Apart::watchers ? !member->transaction->marks.empty() : which == Apart::all || is_earliest) {
      member->may_join = false;
      ++member->conflicts;
      if (is_earliest) set_aside(*member);
    }
    wait(*member, Cause::turn);
  }
}

// All locks are released before it waits [no-deadlock].
void TransactionLeader::fail(Running& running, const Attempt::Failure& failure) {
  const bool met_lock = failure.verdict == Verdict::busy;
  const bool is_conflict = met_lock || failure.cause == Cause::expiry;
  if (met_lock) ++counts_.met_locks;
  if (is_conflict) ++running.conflicts;
  if (running.group.is_shared && (!is_conflict || running.conflicts >= kGroupConflictsMax)) {
    if (failure.verdict == Verdict::changed) return break_up(running, Apart::watchers);
    // A link closes also when the group has crashed the other process, so then all run apart [crash-once].
    const bool met_change = !is_conflict && failure.verdict == Verdict::moved && !failure.has_lost_link;
    return break_up(running, met_change ? Apart::earliest : Apart::all);
  }
  if (failure.verdict == Verdict::refused) {
    const bool is_in_doubt = running.scripts != nullptr && running.scripts->doubt_refusal();
    return is_in_doubt ? fail(running, {Verdict::moved}) : refuse(running, failure.error);
  }
  end_attempt(running);
  if (failure.verdict == Verdict::changed) {
    std::string null;
    protocol::ReplyWriter(null, running.requested.resp).null_array();
    answer(running, std::move(null));
    return forget(running);
  }
  if (!is_conflict && failure.cause != Cause::log)
    running.interrupted_at = std::min(running.interrupted_at, view_.now.mono);
  if (met_lock && running.yields()) {
    if (!running.has_several_keys()) return leave_to_own_fetch(running);
    running.keep_half_of_keys();
  }
  if (!is_conflict || running.conflicts >= kGroupConflictsMax) set_aside(running);
  if (rule_for(failure.cause).kind != WaitKind::outage) running.waiting.end(WaitKind::outage);
  // The router may be near its time-out already, and has to wait for MISCONF [log-brakes].
  if (failure.cause == Cause::log && running.waiting.cause() != Cause::log) tell_sender(running);
  wait(running, failure.cause);
}

// The key of a shared fetch is in use. It waits in line as a large key does, which holds up no other key.
void TransactionLeader::leave_to_own_fetch(Running& running) {
  const std::string_view key = running.transaction->commands.front().args.back();
  store_.arrivals.note_large(running.requested.slot, store_.database()->hash_of(key));
  send_back(running);
}

void TransactionLeader::refuse(Running& running, std::string_view error) {
  constexpr std::string_view kPlainCode = "ERR ";
  std::string text(error);
  if (!running.single && !error.starts_with(protocol::kFenced)) {
    if (error.starts_with(kPlainCode)) error.remove_prefix(kPlainCode.size());
    text = concat(protocol::errors::kExecAbort, error);
  }
  if (running.is_member && !GroupQueues::is_first(running)) break_up(GroupQueues::first_of(running));
  end_attempt(running);
  report_times(running);
  store_.committer.refuse(running.requested, text);
  forget(running);
}

// ---- waits, and their limits [named-waits] --------------------------------------------------------------------------

// REQUIRES: it has no attempt. Unless the cause is its turn, it is the first of its queue.
void TransactionLeader::wait(Running& running, Cause cause) {
  if (cause == Cause::output) running.waiting.end(WaitKind::queue);  // its router decides how long that takes
  running.waiting.begin(cause, view_.now.mono);
  if (!GroupQueues::is_first(running)) return;
  if (cause == Cause::turn || cause == Cause::room || cause == Cause::keys || is_out_of_patience(running))
    return line_.make_due(running);
  if (cause == Cause::bytes) return line_.make_heavy(running);
  if (cause == Cause::output || cause == Cause::receipt) set_aside(running);  // other routers may have room
  Micros pause = cause == Cause::output ? kCheckInterval / 4 : kPause;
  if (cause == Cause::log) pause = view_.request_timeout();  // only a new cluster map can show a log that counts
  line_.pause(running, view_.now.mono + pause);
}

// [work-needs-room]. Held replies count too, because one acknowledgement can put all of them on the link.
std::optional<Cause> TransactionLeader::lack_of_room(const Running& running) {
  const Destination& to = running.requested.to;
  // A request of another client waits for the link twice: before it begins, and with its reply.
  if (2 * to.receiver->backlog(to) + store_.committer.outbox().bytes() > store_.memory.queue_bytes_max())
    return Cause::output;
  if (running.needs_receipt(store_.chains().senders())) return Cause::receipt;
  if (line_.waits_for_bytes(running)) return Cause::bytes;
  return has_room() ? std::nullopt : std::optional(Cause::room);
}

bool TransactionLeader::is_out_of_patience(const Running& running) const {
  if (running.attempt != nullptr || running.is_member || running.position.earlier != nullptr) return false;
  const WaitRule rule = running.waiting.rule();
  if (running.fails_fast && rule.fails_followers) return true;
  const Micros since = std::max(running.waiting.since(), rule.kind == WaitKind::queue ? concluded_at_ : 0);
  return since <= view_.now.mono - rule.patience(view_.request_timeout());
}

// The later transactions of its client have waited for the same outage [pipeline-fails-together].
void TransactionLeader::give_up(Running& running) {
  const WaitRule rule = running.waiting.rule();
  if (rule.error.empty()) return send_back(running);
  if (rule.kind == WaitKind::outage) {
    for (Running* later = running.position.later; later != nullptr; later = later->position.later)
      later->fails_fast = true;
  }
  refuse(running, rule.error);
}

void TransactionLeader::tell_sender(Running& running) {
  running.tells_at = view_.now.mono + view_.request_timeout() / 2;
  if (view_.lacks_steady_lease()) return;
  const Destination& to = running.requested.to;
  const protocol::Reply told{to.request, store_.chains().epoch(running.requested.slot), protocol::ReplyStatus::in_line};
  messenger_.send(to.link, protocol::FrameType::reply, encode(told));
}

// [group-apart]: neither the members of a slow attempt nor those behind them wait for its end.
void TransactionLeader::check_pace(Running& first) {
  if (view_.now.mono < first.group.since + GroupRun::slow_after(view_)) return;
  first.waiting.end(WaitKind::outage);
  line_.carry(first, 0);
  first.group.is_shared ? break_up(first) : set_aside(first);
}

// A sender gives its request up after request-timeout-ms without a message, and then nobody knows whether it ran. So it
// is told in time that the transaction is in flight, or that is refused before [abort-is-told].
void TransactionLeader::check_timeouts() {
  const Micros now = view_.now.mono;
  check_at_ = running_.empty() ? kNever : now + kCheckInterval;
  const Micros timeout = view_.request_timeout();
  uint64_t number = 0;
  for (auto at = running_.begin(); at != running_.end(); at = running_.upper_bound(number)) {
    Running& running = at->second;
    number = running.number;
    if (running.attempt != nullptr) check_pace(running);
    // An attempt may take any time while it gets on: a script runs until SCRIPT KILL, as in one slot.
    const WaitRule stalled = rule_for(Cause::turn);
    if (running.attempt != nullptr && running.attempt->waits_since() <= now - stalled.patience(timeout)) {
      refuse(running, stalled.error);
      continue;
    }
    if (is_out_of_patience(running)) {
      give_up(running);
      continue;
    }
    if (now >= running.tells_at) tell_sender(running);
    if (running.attempt == nullptr && running.begins_at <= now && GroupQueues::is_first(running)) {
      start_attempt(running);  // also without room, because its home may have moved
    }
  }
}

Micros TransactionLeader::next_tick() const {
  if (line_.next() && has_room()) return view_.now.mono;
  return std::min(check_at_, line_.next_pause_end());
}

// ---- what happens besides -------------------------------------------------------------------------------------------

void TransactionLeader::fail_if(const std::function<bool(const Attempt&)>& concerned, bool has_lost_link) {
  for (auto& [number, running] : running_) {
    if (running.attempt != nullptr && concerned(*running.attempt))
      fail(running, {.verdict = Verdict::moved, .has_lost_link = has_lost_link});
  }
}

void TransactionLeader::link_closed(ConnId link) {
  fail_if([link](const Attempt& attempt) { return attempt.uses(link); }, true);
}

void TransactionLeader::follow_table(bool all) {
  fail_if([&](const Attempt& attempt) { return all || !attempt.fits(view_.table); }, false);
  for (auto& [number, running] : running_) {
    if (running.attempt == nullptr && running.waiting.cause() == Cause::log) line_.make_due(running);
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
    tasks_.cancel(GroupQueues::first_of(*running).group.task);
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

void TransactionLeader::work() {
  if (!running_.empty()) count_computing(running_.begin()->second, store_.statistics);  // a long one becomes the oldest
  if (view_.now.mono >= check_at_) check_timeouts();
  start_due();
}

}  // namespace chainring::node
