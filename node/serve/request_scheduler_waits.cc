// The part of RequestScheduler that keeps the parked requests, and ends their waits [named-waits].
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

size_t cost(const Request& request) {
  return sizeof(OwnedRequest) + request.payload.size() + 2 * request.args.size_bytes() + request.slots.size_bytes();
}

}  // namespace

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
  if (wait.reason == HoldReason::order) {
    wait.awaited = want_keys(request);  // so that one fetch serves a whole pipeline
    wait.as_of = view_.table.version();
  }
  const bool unordered = (request.slot == protocol::kNoSlot || is_export(request)) && !request.is_direct();
  const uint64_t sender = unordered ? request.to.request + 1 : request.to.ticket.client;
  const auto queue = queues_.try_emplace({request.slot, request.to.link, sender}).first;
  may_be_behind_held_ |= !queue->second.empty() && queue->second.back()->is_held;
  Parked& parked = parked_.emplace_back(request, std::move(wait), queue);
  parked.in_queue = queue->second.insert(queue->second.end(), &parked);
  if (store_.arrivals.any_large()) parked.peek = peeks_.begin_early(parked.request);
  parked.of_client = parked_by_client_.try_emplace({request.slot, request.to.link, request.ordered_with}).first;
  ++parked.of_client->second;
  parked.cost = cost(request);
  bytes += parked.cost;
  request.source->hold(request, parked.wait.reason);
  check_at_ = std::min(check_at_, deadline(parked));
}

void RequestScheduler::end_wait(const Parked& parked) {
  if (parked.wait.ticket != 0) store_.locks().leave(parked.wait.slot, parked.wait.ticket);
  parked.request.source->end_hold(parked.request, parked.wait.reason);
}

void RequestScheduler::remove(Iterator parked) {
  (parked->cost <= kParkedBytesMax ? parked_bytes_ : large_bytes_) -= parked->cost;
  if (--parked->of_client->second == 0) parked_by_client_.erase(parked->of_client);
  parked->queue->second.erase(parked->in_queue);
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
    parked.request.was_held |= parked.is_held;
    may_be_behind_held_ |= parked.is_held;
  }
  leader_.expect_long_replies(link, wishes.held);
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
      return view_.serving() && !has_room(parked.request);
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

// [clients-wait-apart]. A held request goes to the end of its queue, unless a later one has to take it along. The first
// of a queue stays if it waits for anything but its turn.
void RequestScheduler::put_held_last() {
  struct Staying {  // the later requests of one queue that keep their places
    std::set<uint64_t> clients;
    uint32_t attempt = 0;
    bool take_all_along = false;
  };
  std::map<Queues::key_type, Staying> staying;
  std::vector<Iterator> moving;
  for (auto parked = parked_.end(); parked != parked_.begin();) {
    const Request& request = (--parked)->request;
    Staying& later = staying[parked->queue->first];
    later.take_all_along |=
        !later.clients.empty() && (request.ordered_with == 0 || request.to.attempt != later.attempt);
    const bool is_needed = later.take_all_along || later.clients.contains(request.ordered_with);
    if (parked->is_held && !is_needed && waits_for_turn(parked->wait)) {
      moving.push_back(parked);
      continue;
    }
    later.clients.insert(request.ordered_with);
    later.attempt = request.to.attempt;
    later.take_all_along |= !passes_others(request.slot, request.flags, request.ordered_with);
  }
  std::ranges::reverse(moving);
  for (const Iterator parked : moving) {
    auto& queue = parked->queue->second;
    if (staying[parked->queue->first].clients.empty()) continue;
    queue.splice(queue.end(), queue, parked->in_queue);
    parked_.splice(parked_.end(), parked_, parked);
  }
}

void RequestScheduler::run_parked() {
  if (std::exchange(may_be_behind_held_, false)) put_held_last();
  // Its tries for locked keys count as changes, which must not cause further tries.
  const bool is_moving = view_.table.placement().is_moving();
  if (std::exchange(may_be_behind_receipt_, false) || (is_moving && checked_as_of_ != changes())) let_parked_pass();
  checked_as_of_ = changes();
  check_at_ = kNever;
  advanced_.clear();
  size_t left = kParkedPerTurnMax;
  for (auto next = parked_.begin(); next != parked_.end() && left > 0;) {
    const auto parked = next++;
    const bool is_first = parked->queue->second.front() == &*parked;
    if (is_first && advance(parked)) --left;
  }
  if (left == 0 || may_be_behind_receipt_) check_at_ = view_.now.mono;
}

// [clients-wait-apart]. The first request of a queue may wait for seconds, for a large key or for very many keys. Those
// that could not pass it when they came try again, because their keys may have arrived. They also try when the first
// begins to wait for a receipt. It may be bounced for that, and they would then have to queue a second time.
void RequestScheduler::let_parked_pass() {
  if (parked_.size() == queues_.size()) return;  // nobody is behind another
  Counts earlier;
  for (auto next = parked_.begin(); next != parked_.end();) {
    const auto parked = next++;
    Request& request = parked->request;
    const bool is_behind = parked->in_queue != parked->queue->second.begin() && !request.is_direct();
    if (!is_behind || parked->is_held || awaits_fetch(*parked) || !may_pass(request, earlier) || !has_room(request) ||
        !pass(request, &*parked)) {
      ++earlier[parked->of_client->first];
      continue;
    }
    end_wait(*parked);
    remove(parked);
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

// Retries the request, or fails it. Returns whether it has left the queue.
bool RequestScheduler::advance(Iterator parked) {
  Request& request = parked->request;
  // [queue-is-no-failure]: its time begins again whenever its queue moves.
  const bool is_in_queue = waits_for_turn(parked->wait);
  const bool has_moved =
      is_in_queue ? advanced_.contains(request.slot)
                  : parked->wait.reason == HoldReason::slot && !advanced_.empty() && store_.memory.backpressure();
  const bool may_go = !must_wait(*parked);
  const bool moves_now = has_moved || (may_go && parked->wait.reason == HoldReason::room);
  if (const Micros moved_at = moves_now ? view_.now.mono : keys_progressed_at(*parked);
      moves_now || moved_at > request.to.came_at) {
    request.to.came_at = moved_at;
    request.to.has_queued = true;
  }
  // The reply to a direct client times out at the same deadline, so a late write would have an unknown outcome.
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
    if (wait && wait->is_for_arrival() && peeks_.answer(request, parked->peek))
      wait = request.source->after_try(request, true);
    if (!wait || wait->reason == HoldReason::execution) {
      advanced_.insert(request.slot);
      if (is_in_queue) advanced_at_ = view_.now.mono;
    }
    if (!wait) {
      remove(parked);
      return true;
    }
    may_be_behind_receipt_ |= wait->reason == HoldReason::receipt && parked->wait.reason != HoldReason::receipt;
    parked->wait = *std::move(wait);
    request.source->hold(request, parked->wait.reason);
  }
  if (parked->wait.reason == HoldReason::execution) return false;
  return end_if_hopeless(parked);
}

// Returns whether the request has left the queue.
bool RequestScheduler::end_if_hopeless(Iterator parked) {
  Request& request = parked->request;
  const Wait& wait = parked->wait;
  const bool may_take_long = wait.reason == HoldReason::keys || wait.reason == HoldReason::receipt;
  if (may_take_long && request.source->will_be_bounced(request)) {
    end_wait(*parked);
    request.source->send_back(request, ReplyStatus::bounced);
    remove(parked);
    return true;
  }
  const bool is_behind_copy = wait.ticket != 0 && store_.locks().copied_at(wait.slot) != 0;
  if (wait.is_for_arrival() || is_behind_copy) request.source->awaits_move(request);
  std::string_view error = is_busy(request) ? busy_error(request.slot, request.to.came_at) : std::string_view();
  if (const Micros late_at = deadline(*parked); error.empty() && view_.now.mono < late_at) {
    check_at_ = std::min(check_at_, late_at);
    return false;
  }
  if (error.empty() && wait.reason == HoldReason::keys)
    error = rule_for(is_in_doubt(wait) ? Cause::unserved : Cause::keys).error;
  if (wait.reason == HoldReason::log) error = rule_for(Cause::log).error;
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
  const bool is_exec = request.command == nullptr && !request.has(protocol::kRequestSingle);
  store_.committer.refuse(request, concat(is_exec ? protocol::errors::kExecAbort : "", error));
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
