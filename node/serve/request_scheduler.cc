#include "node/serve/request_scheduler.h"

#include <algorithm>

#include "base/text.h"
#include "node/transaction/leader.h"
#include "protocol/wire/runs.h"
#include "protocol/wire/transaction.h"
#include "session/settings/pause.h"

namespace chainring::node {
namespace {

using protocol::ReplyStatus;
using session::HoldReason;

constexpr size_t kParkedPerTurnMax = 1000;
constexpr Micros kRoomRecheck = 10 * kMicrosPerMilli;  // no event says that a part of the output has left

bool waits_for_turn(const Wait& wait) {
  return wait.reason == HoldReason::busy || wait.reason == HoldReason::order || wait.reason == HoldReason::room;
}

size_t cost(const Request& request) {
  return sizeof(OwnedRequest) + request.payload.size() + 2 * request.args.size_bytes() + request.slots.size_bytes();
}

bool is_export(const Request& request) {
  return request.command != nullptr && request.command->id == protocol::CommandId::ring_export;
}

Wait in_line_at(Slot slot, uint64_t ticket) { return {.reason = HoldReason::keys, .slot = slot, .ticket = ticket}; }

}  // namespace

OwnedRequest::OwnedRequest(const Request& request)
    : Request(request), bytes_(payload), slots_(request.slots.begin(), request.slots.end()) {
  payload = bytes_;
  slots = slots_;
  key_hash.reset();  // the placement rules may change
  if (command == nullptr) return;
  const bool whole = parser_.parse(payload) == protocol::RequestParser::State::ready;
  ASSERT(whole, "it was parsed when it came");
  args = parser_.args();
}

// ---- running --------------------------------------------------------------------------------------------------------

// A direct client is held while a request of it is parked. Reads for any member and over many slots have no order.
// Nor have those of an export: a write before them may wait for the pause that the export holds [still-export].
void RequestScheduler::submit(Request& request) {
  is_unusual_ |= (request.command != nullptr && !protocol::is_routine(*request.command)) || request.waiter != 0;
  const bool behind = !queues_.empty() && !request.to.any_member && request.slot != protocol::kNoSlot &&
                      !is_export(request) && queues_.contains({request.slot, request.to.link, 0});
  if (behind && request.source->admit(request) == RequestSource::Admission::answered) return;
  std::optional<Wait> wait = behind ? wait_unless_running(request, HoldReason::order) : run(request);
  if (wait) park(request, *std::move(wait));
}

std::optional<Wait> RequestScheduler::run(Request& request, const Wait* over) {
  const RequestSource::Admission admission = request.source->admit(request);
  if (admission == RequestSource::Admission::answered) return std::nullopt;
  if (admission == RequestSource::Admission::later) return Wait{HoldReason::slot, changes()};
  if (request.is_abandoned && request.number == 0) {
    request.source->refuse(request, kAbandonedRead);
    return std::nullopt;
  }
  if (is_busy(request)) return wait_unless_running(request, HoldReason::busy);
  // An ordinary request has had room when it was read, a moment ago.
  if ((over != nullptr || request.waiter != 0 || request.command == nullptr || store_.executions.is_full()) &&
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
    return request.source->after_try(request, store_.read(request, margin));
  }
  if (request.number != 0) {
    if (has_run(request)) return std::nullopt;
    if ((request.flags & protocol::kOutcomeQuery) == protocol::kOutcomeQuery)
      return request.source->after_try(request, false);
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

// Over many slots a router gets an answer for those that are idle, and asks again for the others.
[[gnu::always_inline]] inline bool RequestScheduler::is_busy(const Request& request) const {
  if (request.slot != protocol::kNoSlot) return store_.busy.contains(request.slot);
  return request.is_direct() && store_.busy.any();
}

[[gnu::noinline]] bool RequestScheduler::has_room(const Request& request) const {
  if (request.has(protocol::kRequestSpans) && leader_.is_full_for(request.payload.size())) return false;
  return !store_.executions.is_full() && request.source->has_room(request.to);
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
  if (request.waiter != 0 && request.command != nullptr) store_.wait_again(request);
  return true;
}

// The router did not know of CLIENT PAUSE when it sent the request. Direct clients are paused by their session.
bool RequestScheduler::is_paused(const Request& request) const {
  return view_.now.mono < view_.paused_until && !request.is_direct() && !request.to.any_member;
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
  for (const Slot of : {slot, protocol::kNoSlot}) {
    const auto end = queues_.upper_bound({of, kNoConn, UINT64_MAX});
    const auto writes = [](const auto& queue) { return !queue.second.front()->request.to.reads; };
    if (std::any_of(queues_.lower_bound({of, kNoConn, 0}), end, writes)) return true;
  }
  return leader_.leads_write(slot);
}

// The coordinators' leader is asked with the next heartbeat, which leaves at once.
std::optional<Wait> RequestScheduler::wait_for_script(const Request& request, std::string name) {
  is_unusual_ = true;  // the next heartbeat asks for it
  if (store_.scripts.want(name)) return Wait{.reason = HoldReason::script, .script = std::move(name)};
  request.source->send_back(request, ReplyStatus::bounced);
  return std::nullopt;
}

[[gnu::always_inline]] inline std::optional<Wait> RequestScheduler::run_command(Request& request, bool in_turn) {
  const protocol::CommandSpec& command = *request.command;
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
  if (is_export(request) && equals_ignoring_case(request.args[3], "settled")) {
    note_visit();
    const bool waits = has_writes_under_way(request.slot);
    store_.committer.answer(request, 0, waits ? "-TRYAGAIN writes are still in flight\r\n" : "+OK\r\n");
    return request.source->after_try(request, true);
  }
  if (is_export(request) && equals_ignoring_case(request.args[3], "purged")) {
    const bool purged = store_.is_purged(request.slot, request.now);
    store_.committer.answer(request, store_.chains().rests_on(request.slot, {}),
                            purged ? "+OK\r\n" : "-TRYAGAIN expired keys are still being removed\r\n");
    return request.source->after_try(request, true);
  }
  if (is_export(request) || protocol::covers_keyspace(command)) {
    if (view_.table.placement().is_moving()) return request.source->after_try(request, false);
    note_visit();
  }
  if (command.routing == protocol::Routing::channel) {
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
  if (!in_turn && store_.locks().any(request.slot)) {
    if (const auto ticket = store_.line_up(request)) return in_line_at(request.slot, *ticket);
  }
  if (store_.execute(request)) return request.source->after_try(request, true);
  if (want_keys(request)) return Wait{HoldReason::keys};
  return request.source->after_try(request, false);
}

// [fetch-before-use]. Returns whether the request has to wait until keys have come from their previous slots.
[[gnu::noinline]] bool RequestScheduler::want_keys(const Request& request) {
  if (!view_.table.placement().is_moving() || request.slot == protocol::kNoSlot) return false;
  if (request.command != nullptr) return store_.arrivals.want_keys(request.slot, *request.command, request.args);
  if (request.has(protocol::kRequestSpans)) return false;
  const Result<protocol::Transaction> parsed = protocol::parse_transaction(request.payload, request.db);
  const auto waits = [&](const auto& one) { return store_.arrivals.want_keys(request.slot, *one.spec, one.args); };
  return parsed.ok() && std::ranges::count_if(parsed->commands, waits) > 0;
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
  is_unusual_ |= !parsed->marks.empty();
  for (const protocol::QueuedCommand& queued : parsed->commands) {
    is_unusual_ |= !protocol::is_routine(*queued.spec);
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
  if (!in_turn) {
    if (const auto ticket = store_.line_up(*parsed, request)) return in_line_at(request.slot, *ticket);
  }
  if (want_keys(request)) return Wait{HoldReason::keys};
  return request.source->after_try(request, store_.execute(*parsed, request));
}

// A message has no record. When its number comes again, to the next head, routers leave out what they have had.
void RequestScheduler::run_on_channels(const Request& request) {
  if (refuse_quarantined(request)) return;  // those of direct clients do not pass run()
  const Activity activity(request);
  protocol::Published origin;
  origin.sender = request.sender;
  origin.slot = request.slot;
  origin.number = request.number;
  std::string reply;
  protocol::ReplyWriter writer(reply, request.resp);
  const Micros at = channels_.run(*request.command, request.args, origin, writer);
  if (at <= view_.now.mono) return store_.committer.answer(request, 0, reply);
  channels_.answer_at(at, request.slot, request.to, std::move(reply));
}

size_t RequestScheduler::kill_scripts(std::span<const protocol::SlotRange> slots, bool functions) {
  return store_.executions.kill_scripts(slots, functions) + leader_.kill_scripts(slots, functions);
}

std::string_view RequestScheduler::busy_error(Slot slot, Micros came_at) const {
  if (!store_.busy.any()) return {};
  const Micros threshold = view_.settings.number(Setting::busy_reply_threshold) * kMicrosPerMilli;
  if (threshold == 0) return {};
  const bool waits_long = came_at + view_.request_timeout() / 4 * 3 <= view_.now.mono;
  return store_.executions.busy_error(slot, waits_long ? view_.now.mono : view_.now.mono - threshold);
}

// A transaction with a recorded lock may be acknowledged already [prepared-hidden]. One that records its lock later is
// not older than this read, which therefore waits once only. But a new table may bring slots with older locks.
std::optional<Wait> RequestScheduler::read_slots(const Request& request, const Wait* over) {
  std::vector<protocol::SlotRange> slots = store_.chains().headed(request.slots);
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
    if (const auto ticket = store_.line_up(one)) return in_line_at(one.slot, *ticket);
    free.push_back({one.slot, one.slot});
  }
  store_.execute_over(std::move(free), request);
  return std::nullopt;
}

// ---- waiting --------------------------------------------------------------------------------------------------------

// A read that any member may answer has no order, so it goes back to wait in the head's order.
void RequestScheduler::park(Request& request, Wait wait) {
  // Large requests have a limit of their own, so that one of them leaves room for all others.
  const bool ordinary = cost(request) <= kParkedBytesMax;
  size_t& bytes = ordinary ? parked_bytes_ : large_bytes_;
  // The budget of clients covers the requests of direct ones.
  const size_t most = request.is_direct() || bytes == 0 ? kParkedBytesMax : store_.memory.queue_bytes_max();
  const bool fits = ordinary ? bytes + cost(request) <= most : bytes + request.payload.size() <= kLargeBytesMax;
  if (!fits && wait.reason == HoldReason::log) return give_up(request, protocol::errors::kLogsBehind);
  if (request.to.any_member || (!fits && wait.reason != HoldReason::execution)) {
    if (wait.ticket != 0) store_.locks().leave(wait.slot, wait.ticket);
    return request.source->send_back(request, ReplyStatus::bounced);
  }
  if (wait.reason == HoldReason::order) want_keys(request);  // so that one fetch serves a whole pipeline
  const bool unordered = (request.slot == protocol::kNoSlot || is_export(request)) && !request.is_direct();
  const uint64_t sender = unordered ? request.to.request + 1 : request.to.ticket.client;
  const auto queue = queues_.try_emplace({request.slot, request.to.link, sender}).first;
  Parked& parked = parked_.emplace_back(request, std::move(wait), queue);
  queue->second.push_back(&parked);
  parked.cost = cost(request);
  bytes += parked.cost;
  request.source->hold(request, parked.wait.reason);
  check_at_ = std::min(check_at_, deadline(parked));
}

void RequestScheduler::end_wait(const Parked& parked) {
  if (parked.wait.ticket != 0) store_.locks().leave(parked.wait.slot, parked.wait.ticket);
  parked.request.source->end_hold(parked.request, parked.wait.reason);
}

// REQUIRES: it is the first of its queue.
void RequestScheduler::remove(Iterator parked) {
  (parked->cost <= kParkedBytesMax ? parked_bytes_ : large_bytes_) -= parked->cost;
  parked->queue->second.pop_front();
  if (parked->queue->second.empty()) queues_.erase(parked->queue);
  parked_.erase(parked);
}

void RequestScheduler::forget(ConnId link, session::ClientId client) {
  for (auto next = parked_.begin(); next != parked_.end();) {
    const auto parked = next++;
    if (parked->request.to.link != link || parked->request.to.ticket.client != client) continue;
    end_wait(*parked);
    remove(parked);
  }
}

void RequestScheduler::follow(ConnId link, const protocol::HoldRequests& wishes) {
  for (Parked& parked : parked_) {
    if (parked.request.to.link != link) continue;
    const auto is_among = [&](const auto& ids) { return std::ranges::binary_search(ids, parked.request.to.request); };
    parked.request.is_abandoned |= is_among(wishes.abandoned);
    parked.is_held =
        (parked.is_held || is_among(wishes.held)) && !is_among(wishes.released) && !parked.request.is_abandoned;
  }
}

uint64_t RequestScheduler::changes() const {
  const uint64_t events = noted_changes_ + view_.table.version() + store_.locks().changes();
  return events * 4 + (view_.serving() ? 2 : 0) + (store_.memory.backpressure() ? 1 : 0);
}

// Who may have its keys keeps its ticket while the slot is busy.
bool RequestScheduler::must_wait(Parked& parked) const {
  Wait& wait = parked.wait;
  const auto& locks = store_.locks();
  switch (wait.reason) {
    case HoldReason::execution:
      return !parked.executed;
    case HoldReason::room:
      return view_.serving() && !has_room(parked.request);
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
      return !wait.locks.empty() || is_busy(parked.request) ||
             (wait.ticket != 0 && !store_.may_go(wait.slot, wait.ticket, view_.key_time()));
    default:
      return is_busy(parked.request);
  }
}

// A router is told that its request for a slot is in line, and waits on. Nobody else can be told.
Micros RequestScheduler::deadline(const Parked& parked) const {
  const Request& request = parked.request;
  const HoldReason reason = parked.wait.reason;
  const bool told = !request.is_direct() && request.slot != protocol::kNoSlot;
  if (reason == HoldReason::pause) return view_.paused_until;
  if (reason == HoldReason::room) return view_.now.mono + kRoomRecheck;  // so it is never late
  // The error has to reach the client before the request times out.
  if (reason == HoldReason::log) return request.to.came_at + view_.request_timeout() / 4 * 3;
  if (reason == HoldReason::execution || (told && is_busy(request))) return kNever;
  return request.to.came_at + view_.request_timeout() * (told && reason == HoldReason::keys ? kLockWaitTimeouts : 1);
}

void RequestScheduler::run_parked() {
  checked_as_of_ = changes();
  check_at_ = kNever;
  advanced_.clear();
  size_t left = kParkedPerTurnMax;
  for (auto next = parked_.begin(); next != parked_.end() && left > 0;) {
    const auto parked = next++;
    const bool is_first = parked->queue->second.front() == &*parked;
    if (is_first && advance(parked)) --left;
  }
  if (left == 0) check_at_ = view_.now.mono;
}

// Tries the request again, or gives it up. Returns whether it has left the queue.
bool RequestScheduler::advance(Iterator parked) {
  Request& request = parked->request;
  // [queue-is-no-failure]: its time begins again whenever its queue moves.
  const bool is_in_queue = waits_for_turn(parked->wait);
  const bool has_moved =
      is_in_queue ? advanced_.contains(request.slot)
                  : parked->wait.reason == HoldReason::slot && !advanced_.empty() && store_.memory.backpressure();
  const bool may_go = !must_wait(*parked);
  if (has_moved || (may_go && parked->wait.reason == HoldReason::room)) {
    request.to.came_at = view_.now.mono;
    request.to.has_queued = true;
  }
  // Replies to direct clients are given up at the same deadline: the outcome of a late write would be unknown.
  const bool too_late = request.is_direct() && deadline(*parked) <= view_.now.mono;
  // Any request that is not held takes the earlier ones of its queue along [late-window].
  if (may_go && std::ranges::all_of(parked->queue->second, &Parked::is_held)) {
    end_wait(*parked);
    parked->wait = {HoldReason::room};
  } else if (!too_late && may_go) {
    end_wait(*parked);
    std::optional<Wait> wait = parked->executed ? std::nullopt : run(request, &parked->wait);
    // [key-queue]: it has waited behind another request of its router, and shares the turn of that one. Otherwise only
    // one request of each router would run between two transactions.
    const bool shares_turn = wait && wait->ticket != 0 && parked->wait.reason == HoldReason::order;
    if (shares_turn && !store_.locks().is_locked(wait->slot, wait->ticket)) {
      const Wait turn = *std::move(wait);
      store_.locks().leave(turn.slot, turn.ticket);
      wait = run(request, &turn);
    }
    if (!wait || wait->reason == HoldReason::execution) {
      advanced_.insert(request.slot);
      if (is_in_queue) advanced_at_ = view_.now.mono;
    }
    if (!wait) {
      remove(parked);
      return true;
    }
    parked->wait = *std::move(wait);
    request.source->hold(request, parked->wait.reason);
  }
  if (parked->wait.reason == HoldReason::execution) return false;
  std::string_view error = is_busy(request) ? busy_error(request.slot, request.to.came_at) : std::string_view();
  if (const Micros late_at = deadline(*parked); error.empty() && view_.now.mono < late_at) {
    check_at_ = std::min(check_at_, late_at);
    return false;
  }
  if (error.empty() && parked->wait.reason == HoldReason::keys) error = protocol::errors::kKeysInUse;
  if (parked->wait.reason == HoldReason::log) error = protocol::errors::kLogsBehind;
  end_wait(*parked);
  give_up(request, error);
  remove(parked);
  return true;
}

// An error says that the request was not executed, so no earlier copy of it may have been.
void RequestScheduler::give_up(Request& request, std::string_view error) {
  const bool asks_again = request.slot == protocol::kNoSlot && !request.is_direct();
  if (error.empty() || asks_again) return request.source->send_back(request, ReplyStatus::bounced);
  if (request.source->admit(request) == RequestSource::Admission::answered) return;
  request.now = view_.key_time();
  if (request.number != 0 && (!wait_unless_running(request, HoldReason::busy) || has_run(request))) return;
  store_.committer.refuse(request, concat(request.command == nullptr ? protocol::errors::kExecAbort : "", error));
}

Micros RequestScheduler::next_tick() const {
  if (parked_.empty()) return kNever;
  return checked_as_of_ != changes() ? view_.now.mono : check_at_;
}

RequestScheduler::Parked* RequestScheduler::find_suspended(const Destination& to) {
  if (to.link != kNoConn) return nullptr;
  const auto found = std::find_if(parked_.begin(), parked_.end(), [&to](const Parked& parked) {
    return parked.wait.reason == HoldReason::execution && parked.request.to.ticket.client == to.ticket.client;
  });
  return found == parked_.end() ? nullptr : &*found;
}

void RequestScheduler::execution_ended(const Destination& to) {
  note_change();  // others may have waited for the slot
  Parked* const parked = find_suspended(to);
  if (parked != nullptr) parked->executed = true;
}

bool RequestScheduler::execution_undone(const Destination& to, std::optional<Slot> slot) {
  Parked* const parked = find_suspended(to);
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
  for (const Parked& parked : parked_) {
    const bool for_script = parked.queue->second.front()->wait.reason == HoldReason::script;
    if (!for_script && parked.request.slot != protocol::kNoSlot)
      found.emplace_back(parked.request.slot, parked.request.to);
  }
  return found;
}

size_t RequestScheduler::count_parked() const {
  return static_cast<size_t>(std::count_if(parked_.begin(), parked_.end(), [](const Parked& parked) {
    return parked.request.is_direct() && parked.wait.reason != HoldReason::execution;
  }));
}

}  // namespace chainring::node
