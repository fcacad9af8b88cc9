// The part of RequestScheduler that runs the parked requests, and ends their waits [named-waits].
#include <algorithm>

#include "base/text.h"
#include "node/execution/wait_rules.h"
#include "node/keys/keys_in_doubt.h"
#include "node/serve/request_scheduler.h"
#include "node/transaction/leader.h"

namespace chainring::node {
namespace {

using protocol::ReplyStatus;
using session::HoldReason;

constexpr size_t kParkedPerTurnMax = 1000;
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

}  // namespace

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
  for (auto next = parked_.queues().begin(); next != parked_.queues().end();) {
    const auto queue = next++;
    const Destination& to = queue->requests.front().request.to;
    if (to.link != link || to.ticket.client != client) continue;
    for (; !queue->requests.empty(); parked_.remove_first(*queue)) end_wait(queue->requests.front());
    parked_.end_turn(queue);
  }
}

void RequestScheduler::abandon(ConnId link, std::span<const uint64_t> ids) {
  for (ParkedRequests::Queue& queue : parked_.queues()) {
    if (queue.requests.front().request.to.link != link) continue;
    for (Parked& parked : queue.requests)
      parked.request.is_abandoned |= std::ranges::binary_search(ids, parked.request.to.request);
  }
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

// [short-replies-pass]. A long reply fills the link, or keeps the slot busy. So those who expect short ones go first
// after each. They do not always, because they may be slow too.
void RequestScheduler::run_parked() {
  checked_as_of_ = changes();
  check_at_ = kNever;
  advanced_.clear();
  size_t left = kParkedPerTurnMax;
  if (short_replies_go_first_) take_turns(false, left);
  take_turns(true, left);
  if (left == 0) check_at_ = view_.now.mono;
}

// Each queue runs until it has to wait, but `left` requests run at most.
void RequestScheduler::take_turns(bool with_long_replies, size_t& left) {
  auto next = parked_.queues().begin();
  for (size_t visits = parked_.queues().size(); visits > 0 && left > 0; --visits) {
    const auto queue = next++;
    const size_t left_before = left;
    for (; left > 0 && !queue->requests.empty(); --left) {
      Parked& first = queue->requests.front();
      if ((first.request.expects_long_reply && !with_long_replies) || !advance(first)) break;
      short_replies_go_first_ = first.request.expects_long_reply;
      parked_.remove_first(*queue);
    }
    if (left != left_before) parked_.end_turn(queue);
  }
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

Parked* RequestScheduler::find_suspended(const Destination& to) {
  if (to.link != kNoConn) return nullptr;
  for (ParkedRequests::Queue& queue : parked_.queues()) {
    if (queue.requests.empty()) continue;
    Parked& first = queue.requests.front();
    if (first.wait.reason == HoldReason::execution && first.request.to.ticket.client == to.ticket.client) return &first;
  }
  return nullptr;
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
  for (const ParkedRequests::Queue& queue : parked_.queues()) {
    const Parked& first = queue.requests.front();
    if (first.wait.reason == HoldReason::script || first.request.slot == protocol::kNoSlot) continue;
    for (const Parked& parked : queue.requests) found.emplace_back(parked.request.slot, parked.request.to);
  }
  return found;
}

size_t RequestScheduler::count_parked() const {
  return static_cast<size_t>(std::ranges::count_if(parked_.queues(), [](const ParkedRequests::Queue& queue) {
    return !queue.requests.empty() && queue.requests.front().request.is_direct() &&
           queue.requests.front().wait.reason != HoldReason::execution;
  }));
}

}  // namespace chainring::node
