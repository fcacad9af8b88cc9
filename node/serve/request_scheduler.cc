#include "node/serve/request_scheduler.h"

#include <algorithm>

#include "base/text.h"
#include "node/execution/wait_rules.h"
#include "node/keys/keys_in_doubt.h"
#include "node/store/reply_estimate.h"
#include "node/transaction/leader.h"
#include "protocol/wire/runs.h"
#include "protocol/wire/transaction.h"
#include "session/settings/pause.h"

namespace chainring::node {
namespace {

using protocol::ReplyStatus;
using session::HoldReason;

constexpr Micros kRoomRecheck = 10 * kMicrosPerMilli;  // no event says that a part of the output has left

bool waits_for_turn(const Wait& wait) {
  return wait.reason == HoldReason::busy || wait.reason == HoldReason::order || wait.reason == HoldReason::room ||
         wait.reason == HoldReason::receipt;
}

// A read that any member may answer waits there only for the link. For anything else it goes to the head.
bool may_wait(const Request& request, const Wait& wait) {
  return !request.to.any_member ||
         (request.to.flow != 0 && (wait.reason == HoldReason::room || wait.reason == HoldReason::order));
}

Wait in_line_at(Slot slot, uint64_t ticket) { return {.reason = HoldReason::keys, .slot = slot, .ticket = ticket}; }

}  // namespace

void RequestScheduler::submit(Request& request) {
  is_unusual_ |= (request.command != nullptr && !protocol::is_routine(*request.command)) || request.waiter != 0;
  const bool behind = !parked_.empty() && parked_.holds_back(request);
  if (behind && request.source->admit(request) == RequestSource::Admission::answered) return;
  std::optional<Wait> wait = behind ? wait_unless_running(request, HoldReason::order) : run(request);
  if (wait) park(request, *std::move(wait));
}

std::optional<Wait> RequestScheduler::run(Request& request, const Wait* over) {
  const RequestSource::Admission admission = request.source->admit(request);
  if (admission == RequestSource::Admission::answered) return std::nullopt;
  if (admission == RequestSource::Admission::later) return Wait{HoldReason::slot, changes()};
  if (request.is_abandoned && request.number == 0) {
    request.source->refuse(request, protocol::kAbandonedRead);
    return std::nullopt;
  }
  if (is_busy(request)) return wait_unless_running(request, HoldReason::busy);
  // An ordinary request has had room when it was read, a moment ago.
  if (request.expects_long_reply && over == nullptr && request.source->has_queue(request.to))
    return Wait{HoldReason::room};
  if ((over != nullptr || request.expects_long_reply || request.waiter != 0 || request.command == nullptr ||
       store_.executions.is_full()) &&
      !has_room(request))
    return Wait{HoldReason::room};
  if (!view_.quarantine.empty() && refuse_quarantined(request)) return std::nullopt;
  const Activity activity(request);
  request.bytes = request.payload.size();
  request.now = view_.key_time();
  if (request.slot == protocol::kNoSlot) {
    return protocol::may_write(*request.command) ? write_slots(request, over) : read_slots(request, over);
  }
  if (admission == RequestSource::Admission::member) {
    const Millis margin = view_.settings.number(Setting::drift_margin_ms);
    return request.source->after_try(request, keys_.resolve_at_member(request) && store_.read(request, keys_, margin));
  }
  if (request.number != 0) {
    if (has_run(request)) return std::nullopt;
    if ((request.flags & protocol::kOutcomeQuery) == protocol::kOutcomeQuery)
      return request.source->after_try(request, false);
    if (store_.chains().senders().is_tight(request.slot) && needs_receipt(request)) return Wait{HoldReason::receipt};
  }
  const bool in_turn = over != nullptr && over->ticket != 0 && over->slot == request.slot;
  return request.command != nullptr ? run_command(request, in_turn) : run_transaction(request, in_turn);
}

// [crash-once]: the sender may not have heard of the crash. Nobody knows the outcome of a write that was sent before.
bool RequestScheduler::refuse_quarantined(const Request& request) {
  const session::Quarantine::Entry* const crash = view_.quarantine.find(request.raw());
  if (crash == nullptr) return false;
  if (request.has(protocol::kRequestResent)) {
    request.source->send_back(request, ReplyStatus::expired);
  } else {
    request.source->refuse(request, view_.quarantine.refusal(*crash));
  }
  return true;
}

[[gnu::noinline]] bool RequestScheduler::has_room(const Request& request) const {
  if (request.has(protocol::kRequestSpans) && leader_.is_full_for(request.payload.size())) return false;
  return !store_.executions.is_full() && request.source->has_room(request);
}

// [replies-kept]. A numbered read goes back without its number instead, and a transaction leader checks by itself.
[[gnu::noinline]] bool RequestScheduler::needs_receipt(const Request& request) const {
  // So many short replies fit beside the long ones of other clients.
  constexpr uint64_t kShortRepliesMax = uint64_t{1} << 16;
  const bool may_reply_long = request.command == nullptr || may_return_data(*request.command, request.args);
  if (request.to.flow != 0 && request.number - request.answered_below < kShortRepliesMax && !may_reply_long)
    return false;
  return !request.may_lose_number && !request.has(protocol::kRequestSpans) &&
         store_.chains().senders().needs_receipt(request.slot, request.sender, request.number, request.answered_below,
                                                 may_reply_long);
}

std::optional<Wait> RequestScheduler::wait_unless_running(const Request& request, HoldReason reason) {
  const bool running =
      request.number != 0 && store_.executions.attach_retry(request.slot, request.sender, request.number, request.to);
  return running ? std::nullopt : std::optional(Wait{reason});
}

// Whether the numbered write has run before, or may have: then it is answered [run-once].
bool RequestScheduler::has_run(const Request& request) {
  if (leader_.under_way() > 0 && leader_.attach_retry(request)) return true;
  const SlotDeduplication::Verdict verdict = store_.committer.answer_retry(
      request.slot, request.sender, request.number, protocol::sent_of(request.flags), request.to);
  if (verdict == SlotDeduplication::Verdict::fresh) return false;
  if (verdict == SlotDeduplication::Verdict::expired) request.source->send_back(request, ReplyStatus::expired);
  // The answer to a blocking command may have been null. But its client began to wait at another head, or link, then.
  if (request.waiter != 0 && request.command != nullptr) {
    keys_.resolve(request);
    store_.wait_again(request, keys_.at());
  }
  return true;
}

// The router did not know of CLIENT PAUSE when it sent the request. Direct clients are paused by their session.
bool RequestScheduler::is_paused(const Request& request) const {
  return view_.now.mono < view_.paused_until && !request.is_direct() && !request.to.any_member;
}

// [standby-state]. The sender may not know of the state yet, or the request has waited since before it. Returns whether
// the request has been answered. REQUIRES: it is a write that has not run before.
[[gnu::noinline]] bool RequestScheduler::refuse_write(const Request& request) {
  const std::string_view error = store_.write_refusal(request);
  if (error.empty()) return false;
  if (request.waiter != 0) store_.blocking.waiters().leave({request.to.link, request.waiter}, request.slot);
  const bool is_exec = request.command == nullptr && !request.has(protocol::kRequestSingle);
  store_.committer.refuse(request, is_exec ? protocol::exec_refusal(error) : std::string(error));
  return true;
}

// Whether the command needs a log [log-brakes]. A message does not, nor a script that has declared that it only reads.
// REQUIRES: its script is not missing.
bool RequestScheduler::may_change_keys(const protocol::CommandSpec& command,
                                       std::span<const std::string_view> args) const {
  if (!protocol::runs_script(command)) return command.has(protocol::kWrite);
  const auto library = protocol::is_function(command) ? store_.scripts.catalogue().library_of(args[1]) : nullptr;
  const auto only_reads = [args](const engine::LibraryFunction& function) {
    return equals_ignoring_case(function.name, args[1]) && (function.flags & engine::kNoWrites) != 0;
  };
  if (library != nullptr && std::ranges::any_of(library->functions, only_reads)) return false;
  return sessions_.pauses().counts_as_write(command, args);
}

bool RequestScheduler::lacks_log(std::span<const protocol::SlotRange> slots) const {
  if (!view_.table.any_slot_lacks_log()) return false;
  for (const auto& [first, last] : slots) {
    for (Slot slot = first; slot <= last; ++slot) {
      if (view_.table.lacks_log(slot)) return true;
    }
  }
  return false;
}

// Those that a pause does not hold any more. Once a transaction is decided, its locks keep readers waiting.
bool RequestScheduler::has_writes_under_way(Slot slot) const {
  return parked_.has_direct_writer(slot) || parked_.has_direct_writer(protocol::kNoSlot) || leader_.leads_write(slot);
}

// The coordinators' leader is asked with the next heartbeat, which leaves at once.
std::optional<Wait> RequestScheduler::wait_for_script(const Request& request, std::string name) {
  is_unusual_ = true;  // the next heartbeat asks for it
  if (store_.scripts.want(name)) return Wait{.reason = HoldReason::script, .script = std::move(name)};
  request.source->send_back(request, ReplyStatus::bounced);
  return std::nullopt;
}

std::optional<uint64_t> RequestScheduler::line_up(const Request& request) {
  if (!store_.locks().any(request.slot)) return std::nullopt;
  keys_.resolve(request);
  return store_.line_up(request, keys_);
}

[[gnu::always_inline]] inline std::optional<Wait> RequestScheduler::end_try(Request& request, Store::Outcome outcome) {
  switch (outcome) {
    case Store::Outcome::arriving:
      // [fetch-before-use]
      return Wait{.reason = HoldReason::keys, .as_of = view_.table.version(), .awaited = keys_.awaited()};
    case Store::Outcome::taken:
    case Store::Outcome::not_served:
      break;
  }
  return request.source->after_try(request, outcome == Store::Outcome::taken);
}

[[gnu::always_inline]] inline std::optional<Wait> RequestScheduler::run_command(Request& request, bool in_turn) {
  const protocol::CommandSpec& command = *request.command;
  if (request.is_follower != store_.memory.is_standby()) [[unlikely]] {
    if (command.has(protocol::kWrite) && refuse_write(request)) return std::nullopt;
  }
  if (is_paused(request) && sessions_.pauses().counts_as_write(command, request.args)) {
    return Wait{HoldReason::pause, view_.shared_revision};
  }
  return command.has(protocol::kPlain) ? execute(request, in_turn) : run_special(request, in_turn);
}

[[gnu::noinline]] std::optional<Wait> RequestScheduler::run_special(Request& request, bool in_turn) {
  const protocol::CommandSpec& command = *request.command;
  // [move-waits-for-visits]. An export asks several times within request-timeout-ms, and a flush does not pause.
  const auto note_visit = [&] {
    visited_until_ = std::max(visited_until_, view_.now.mono + view_.request_timeout() / (is_export(request) ? 1 : 8));
  };
  if (asks(request, protocol::Question::visit)) {
    note_visit();
    const bool waits = has_writes_under_way(request.slot);
    store_.committer.answer(request, 0, waits ? "-TRYAGAIN writes are still in flight\r\n" : "+OK\r\n");
    return request.source->after_try(request, true);
  }
  if (asks(request, protocol::Question::purged)) {
    const bool purged = store_.is_purged(request.slot, request.now);
    store_.committer.answer(request, store_.chains().rests_on(request.slot, {}),
                            purged ? "+OK\r\n" : "-TRYAGAIN expired keys are still being removed\r\n");
    return request.source->after_try(request, true);
  }
  if ((request.flags & protocol::kOnlySlot) != 0 && protocol::covers_keyspace(command)) {
    if (!view_.table.placement().keeps_one_slot()) return request.source->after_try(request, false);  // [one-redis]
  } else if (is_export(request) || protocol::covers_keyspace(command)) {
    if (view_.table.placement().is_moving()) return request.source->after_try(request, false);
    note_visit();
  }
  if (command.routing == protocol::Routing::channel) {
    if (protocol::publishes(command)) {
      if (request.bytes > kCopiedBytesMax) return execute(request, in_turn);  // [long-elements]
      if (const auto ticket = in_turn ? std::nullopt : line_up(request)) return in_line_at(request.slot, *ticket);
    }
    run_on_channels(request);
    return request.source->after_try(request, true);
  }
  if (protocol::runs_script(command)) {
    std::string name = store_.scripts.missing(command, request.args, *store_.database(), request.to.came_at);
    if (!name.empty()) return wait_for_script(request, std::move(name));
  }
  return execute(request, in_turn);
}

[[gnu::always_inline]] inline std::optional<Wait> RequestScheduler::execute(Request& request, bool in_turn) {
  const protocol::CommandSpec& command = *request.command;
  if (view_.table.lacks_log(request.slot) && may_change_keys(command, request.args)) return wait_for_log();
  keys_.resolve(request);
  if (!in_turn && store_.locks().any(request.slot) && !keys_.want_in_rounds()) {
    if (const auto ticket = store_.line_up(request, keys_)) return in_line_at(request.slot, *ticket);
  }
  return end_try(request, store_.execute(request, keys_));
}

// [fetch-before-use]. This is no try of the request, so it leaves keys_ alone.
[[gnu::noinline]] std::optional<uint64_t> RequestScheduler::want_keys(const Request& request) {
  if (!view_.table.placement().is_moving() || request.slot == protocol::kNoSlot) return std::nullopt;
  RequestKeys keys = store_.make_request_keys();
  if (request.command != nullptr) {
    keys.resolve(request);
    keys.want_missing();
  } else if (!request.has(protocol::kRequestSpans)) {
    const Result<protocol::Transaction> parsed = protocol::parse_transaction(request.payload, request.db);
    if (!parsed.ok()) return std::nullopt;
    keys.resolve(*parsed, request.slot);
    keys.want_missing();
  }
  return keys.awaited();
}

// A transaction over several slots may be long. Its leader parses it, so that is done here only when it has to be.
std::optional<Wait> RequestScheduler::run_transaction(Request& request, bool in_turn) {
  const bool spans = request.has(protocol::kRequestSpans);
  const bool paused = is_paused(request);
  if (paused && request.has(protocol::kRequestNoScripts) && request.has(protocol::kRequestWrite)) {
    return Wait{HoldReason::pause, view_.shared_revision};
  }
  const Result<protocol::Transaction> parsed = spans && request.has(protocol::kRequestNoScripts) && !paused
                                                   ? Result<protocol::Transaction>(protocol::Transaction())
                                                   : protocol::parse_transaction(request.payload, request.db);
  if (!parsed.ok()) {
    store_.committer.refuse(request,
                            concat("ERR a peer forwarded an invalid transaction: ", parsed.status().message()));
    return std::nullopt;
  }
  const bool is_refused = !store_.write_refusal(request).empty();
  is_unusual_ |= !parsed->marks.empty();
  for (const protocol::QueuedCommand& queued : parsed->commands) {
    is_unusual_ |= !protocol::is_routine(*queued.spec);
    if (is_refused && queued.spec->has(protocol::kWrite) && refuse_write(request)) return std::nullopt;
    if (paused && sessions_.pauses().counts_as_write(*queued.spec, queued.args)) {
      return Wait{HoldReason::pause, view_.shared_revision};
    }
    std::string name = store_.scripts.missing(*queued.spec, queued.args, *store_.database(), request.to.came_at);
    if (!name.empty()) return wait_for_script(request, std::move(name));
  }
  if (spans) {
    leader_.begin(request, request.payload, request.flags);
    return request.source->after_try(request, true);
  }
  const auto writes = [this](const auto& queued) { return may_change_keys(*queued.spec, queued.args); };
  if (view_.table.lacks_log(request.slot) && std::ranges::any_of(parsed->commands, writes)) return wait_for_log();
  keys_.resolve(*parsed, request.slot);
  if (!in_turn && !keys_.want_in_rounds()) {
    if (const auto ticket = store_.line_up(*parsed, request, keys_)) return in_line_at(request.slot, *ticket);
  }
  return end_try(request, store_.execute(*parsed, request, keys_));
}

void RequestScheduler::run_on_channels(const Request& request) {
  if (refuse_quarantined(request)) return;  // those of direct clients do not pass run()
  const Activity activity(request);
  channels_.run(request);
}

size_t RequestScheduler::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  return store_.executions.kill_scripts(slots, functions) + leader_.kill_scripts(slots, functions);
}

std::string_view RequestScheduler::busy_error(Slot slot, Micros came_at) const {
  if (!store_.busy.any()) return {};
  const Micros threshold = view_.settings.number(Setting::busy_reply_threshold) * kMicrosPerMilli;
  if (threshold == 0) return {};
  const bool waits_long = came_at + view_.request_timeout() / 4 * 3 <= view_.now.mono;
  const Micros least_run = waits_long ? std::min(threshold, view_.request_timeout() / 2) : threshold;
  return store_.executions.busy_error(slot, view_.now.mono - least_run);
}

// A transaction with a recorded lock may be acknowledged already [prepared-hidden]. One that records its lock later is
// not older than this read, which therefore waits once only. But a new table may bring slots with older locks.
std::optional<Wait> RequestScheduler::read_slots(const Request& request, const Wait* over) {
  std::vector<protocol::SlotRange> slots = store_.chains().headed(request.slots);
  const bool of_standby = asks(request, protocol::Question::settled_in_standby);
  if (of_standby || asks(request, protocol::Question::settled)) {
    // In a standby no pause keeps the slots settled. Only the head's knowledge of that state does.
    if (of_standby && !store_.memory.is_standby()) slots.clear();
    std::vector<protocol::SlotRange> settled;
    for (const auto& [first, last] : store_.busy.others_among(std::move(slots))) {
      for (Slot slot = first; slot <= last; ++slot) {
        if (!has_writes_under_way(slot)) protocol::append_run(settled, {slot, slot});
      }
    }
    request.to.receiver->release_all(request.to, settled, "+OK\r\n");
    return std::nullopt;
  }
  if (over == nullptr || over->reason != HoldReason::keys || over->as_of != view_.table.version()) {
    Wait wait{HoldReason::keys, view_.table.version()};
    store_.locks().for_each_recorded([&](Slot slot, const auto& lock) {
      if (protocol::contains(slots, slot)) wait.locks.emplace_back(slot, lock.id);
    });
    for (const protocol::SlotRange& range : slots) {
      for (const auto& change : store_.provisional->large(range)) wait.locks.push_back(change);
    }
    if (!wait.locks.empty()) return wait;
  }
  store_.execute_over(store_.slice(store_.busy.others_among(std::move(slots)), request.command->id, request.db),
                      request);
  return std::nullopt;
}

// Covers the slots without locks [key-isolation]; the source asks again for the others. It waits in the line of one
// slot at a time, so no transaction that it waits for can wait for it.
std::optional<Wait> RequestScheduler::write_slots(const Request& request, const Wait* over) {
  if (refuse_write(request)) return std::nullopt;
  if (lacks_log(request.slots)) return wait_for_log();
  std::vector<protocol::SlotRange> free;
  for (const auto& [first, last] : request.slots) {
    for (Slot slot = first; slot <= last; ++slot) {
      const bool in_turn = over != nullptr && over->ticket != 0 && over->slot == slot;
      if (in_turn || !store_.locks().any(slot)) protocol::append_run(free, {slot, slot});
    }
  }
  if (free.empty() && !request.slots.empty()) {
    Request one = request;
    one.slot = request.slots.front().first;
    if (const auto ticket = line_up(one)) return in_line_at(one.slot, *ticket);
    free.push_back({one.slot, one.slot});
  }
  store_.execute_over(std::move(free), request);
  return std::nullopt;
}

// ---- parked requests, and the ends of their waits [named-waits] -----------------------------------------------------

void RequestScheduler::park(Request& request, Wait wait) {
  const bool fits = parked_.has_room_for(request, store_.memory.queue_bytes_max());
  if (!fits && wait.reason == HoldReason::log) return give_up(request, protocol::errors::kLogsBehind);
  if (!may_wait(request, wait) || (!fits && wait.reason != HoldReason::execution)) {
    if (wait.ticket != 0) store_.locks().leave(wait.slot, wait.ticket);
    return request.source->send_back(request, ReplyStatus::bounced);
  }
  if (wait.reason == HoldReason::order && !request.to.any_member) {
    wait.awaited = want_keys(request);  // so that one fetch serves a whole pipeline
    wait.as_of = view_.table.version();
  }
  Parked& parked = parked_.add(request, std::move(wait));
  if (store_.arrivals.any_large() && !request.to.any_member) parked.peek = peeks_.begin_early(parked.request);
  request.source->hold(request, parked.wait.reason);
  check_at_ = std::min(check_at_, deadline(parked));
}

void RequestScheduler::end_wait(const Parked& parked) {
  if (parked.wait.ticket != 0) store_.locks().leave(parked.wait.slot, parked.wait.ticket);
  parked.request.source->end_hold(parked.request, parked.wait.reason);
}

void RequestScheduler::forget(ConnId link, session::ClientId client) {
  parked_.forget(link, client, [this](const Parked& parked) { end_wait(parked); });
}

uint64_t RequestScheduler::changes() const {
  const uint64_t events = noted_changes_ + view_.table.version() + store_.locks().changes();
  return events * 4 + (view_.serving() ? 2 : 0) + (store_.memory.backpressure() ? 1 : 0);
}

// [fetches-in-turn]. Each try looks at all keys of the request, so it is not repeated for every key that arrives.
// A read of a large key may be answered before that key has arrived [reads-pass-copies].
bool RequestScheduler::awaits_fetch(const Parked& parked) const {
  const Wait& wait = parked.wait;
  return wait.awaited && wait.as_of == view_.table.version() && view_.serving() && !parked.request.is_abandoned &&
         store_.arrivals.is_awaited(parked.request.slot, *wait.awaited) && !peeks_.reads_large_key(parked.request);
}

// A request whose keys are free keeps its place in their queue while the slot is busy.
bool RequestScheduler::must_wait(Parked& parked) const {
  Wait& wait = parked.wait;
  const auto& locks = store_.locks();
  switch (wait.reason) {
    case HoldReason::execution:
      return !parked.executed;
    case HoldReason::room:
      return view_.serving() && !parked.request.is_abandoned && !has_room(parked.request);
    case HoldReason::receipt:
      return view_.serving() && needs_receipt(parked.request);
    case HoldReason::slot:
      return wait.as_of == changes();
    case HoldReason::pause:
      return wait.as_of == view_.shared_revision && is_paused(parked.request);
    case HoldReason::log:
      return wait.as_of == view_.table.version();
    case HoldReason::script:
      return store_.scripts.is_wanted(wait.script);
    case HoldReason::keys:
      while (!wait.locks.empty() && !locks.is_held(wait.locks.back().first, wait.locks.back().second)) {
        wait.locks.pop_back();
      }
      return !wait.locks.empty() || is_busy(parked.request) || awaits_fetch(parked) ||
             (wait.ticket != 0 && !store_.may_go(wait.slot, wait.ticket, view_.key_time()));
    default:
      return is_busy(parked.request) || parked_.has_write_before(parked.request);
  }
}

// A router is told that its request for a slot is in line, and waits on. Nobody else can be told.
Micros RequestScheduler::deadline(const Parked& parked) const {
  const Request& request = parked.request;
  const HoldReason reason = parked.wait.reason;
  const bool told = !request.is_direct() && request.slot != protocol::kNoSlot;
  if (reason == HoldReason::pause) return view_.paused_until;
  if (reason == HoldReason::room) return view_.now.mono + kRoomRecheck;  // so it is never late
  const auto after = [&](Cause cause) {
    return request.to.came_at + rule_for(cause).patience(view_.request_timeout());
  };
  if (reason == HoldReason::log) return after(Cause::log);
  if (reason == HoldReason::receipt) return after(Cause::receipt);
  if (reason == HoldReason::execution || (told && is_busy(request))) return kNever;
  if (told && reason == HoldReason::keys && !is_in_doubt(parked.wait)) return after(Cause::keys);
  return request.to.came_at + view_.request_timeout();
}

bool RequestScheduler::is_in_doubt(const Wait& wait) const {
  return wait.ticket != 0 && has_keys_in_doubt(view_.table, store_.locks(), wait.slot);
}

void RequestScheduler::run_parked() {
  checked_as_of_ = changes();
  check_at_ = kNever;
  advanced_.clear();
  const bool is_cut_short = parked_.take_turns([this](Parked& first) { return advance(first); });
  if (is_cut_short) check_at_ = view_.now.mono;
}

// When a copy or a fetch that the request waits behind has last made progress [copies-renew-waits, fetches-in-turn].
// Returns 0 if there is no such work.
Micros RequestScheduler::keys_progressed_at(const Parked& parked) const {
  const Wait& wait = parked.wait;
  if (wait.reason != HoldReason::keys) return 0;
  const Slot slot = parked.request.slot;
  const Micros copied_at = slot == protocol::kNoSlot ? 0 : store_.locks().copied_at(slot);
  if (wait.is_for_arrival() && wait.awaited) return std::max(copied_at, store_.arrivals.progressed_at());
  return copied_at > parked.request.to.came_at && !is_in_doubt(wait) ? copied_at : 0;
}

// Retries the request, or fails it. Returns whether it has ended.
bool RequestScheduler::advance(Parked& parked) {
  Request& request = parked.request;
  // [queue-is-no-failure]: its time begins again whenever its queue moves.
  const bool is_in_queue = waits_for_turn(parked.wait);
  const bool has_moved =
      is_in_queue ? advanced_.contains(request.slot)
                  : parked.wait.reason == HoldReason::slot && !advanced_.empty() && store_.memory.backpressure();
  const bool may_go = !must_wait(parked);
  const bool moves_now = has_moved || (may_go && parked.wait.reason == HoldReason::room);
  if (const Micros moved_at = moves_now ? view_.now.mono : keys_progressed_at(parked);
      moves_now || moved_at > request.to.came_at) {
    request.to.came_at = moved_at;
    request.to.has_queued = true;
  }
  // The reply to a direct client times out at the same deadline, so a late write would have an unknown outcome.
  const bool too_late = request.is_direct() && deadline(parked) <= view_.now.mono;
  if (!too_late && may_go) {
    end_wait(parked);
    std::optional<Wait> wait = parked.executed ? std::nullopt : run(request, &parked.wait);
    // [key-queue]: it has waited behind another request of its client, and shares the turn of that one. Otherwise only
    // one request of each client would run between two transactions.
    const bool shares_turn = wait && wait->ticket != 0 && parked.wait.reason == HoldReason::order;
    if (shares_turn && !store_.locks().is_locked(wait->slot, wait->ticket)) {
      const Wait turn = *std::move(wait);
      store_.locks().leave(turn.slot, turn.ticket);
      wait = run(request, &turn);
    }
    if (wait && wait->is_for_arrival() && peeks_.answer(request, parked.peek))
      wait = request.source->after_try(request, true);
    if (!wait || wait->reason == HoldReason::execution) {
      advanced_.insert(request.slot);
      if (is_in_queue) advanced_at_ = view_.now.mono;
    }
    if (wait && !may_wait(request, *wait)) {
      if (wait->ticket != 0) store_.locks().leave(wait->slot, wait->ticket);
      request.source->send_back(request, ReplyStatus::bounced);
      return true;
    }
    if (!wait) return true;
    parked.wait = *std::move(wait);
    request.source->hold(request, parked.wait.reason);
  }
  if (parked.wait.reason == HoldReason::execution) return false;
  return end_if_hopeless(parked);
}

// Returns whether the request has ended.
bool RequestScheduler::end_if_hopeless(Parked& parked) {
  Request& request = parked.request;
  const Wait& wait = parked.wait;
  std::string_view error = is_busy(request) ? busy_error(request.slot, request.to.came_at) : std::string_view();
  if (const Micros late_at = deadline(parked); error.empty() && view_.now.mono < late_at) {
    check_at_ = std::min(check_at_, late_at);
    return false;
  }
  if (error.empty() && wait.reason == HoldReason::keys)
    error = rule_for(is_in_doubt(wait) ? Cause::unserved : Cause::keys).error;
  if (wait.reason == HoldReason::log) error = rule_for(Cause::log).error;
  end_wait(parked);
  give_up(request, error);
  return true;
}

// An error says that the request was not executed, so no earlier copy of it may have been.
void RequestScheduler::give_up(Request& request, std::string_view error) {
  const bool asks_again = request.slot == protocol::kNoSlot && !request.is_direct();
  if (error.empty() || asks_again) return request.source->send_back(request, ReplyStatus::bounced);
  if (request.source->admit(request) == RequestSource::Admission::answered) return;
  request.now = view_.key_time();
  if (request.number != 0 && (!wait_unless_running(request, HoldReason::busy) || has_run(request))) return;
  const bool is_exec = request.command == nullptr && !request.has(protocol::kRequestSingle);
  store_.committer.refuse(request, concat(is_exec ? protocol::errors::kExecAbort : "", error));
}

Micros RequestScheduler::next_tick() const {
  if (parked_.empty()) return kNever;
  return checked_as_of_ != changes() ? view_.now.mono : check_at_;
}

void RequestScheduler::execution_ended(const Destination& to) {
  note_change();  // others may have waited for the slot
  Parked* const parked = parked_.find_suspended(to);
  if (parked != nullptr) parked->executed = true;
}

bool RequestScheduler::execution_undone(const Destination& to, std::optional<Slot> slot) {
  Parked* const parked = parked_.find_suspended(to);
  if (parked == nullptr) return false;
  end_wait(*parked);
  parked->executed = false;
  parked->wait = {HoldReason::slot};
  if (slot) parked->request.fix_slot(*slot);
  parked->request.source->hold(parked->request, HoldReason::slot);
  return true;
}

std::vector<std::pair<Slot, Destination>> RequestScheduler::in_line() const {
  std::vector<std::pair<Slot, Destination>> found = store_.executions.suspended();
  parked_.add_those_in_line(found);
  return found;
}

}  // namespace chainring::node
