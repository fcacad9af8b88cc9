// The part of Dispatcher that sends the requests that have waited: those of parked flows [client-order], and those that
// were deferred [signals-wait].
#include <algorithm>
#include <utility>

#include "session/sender/dispatcher.h"

namespace chainring::session {
namespace {

// Nothing of the flow is in flight. The numbers in a flow must ascend, because no receipt covers a later write before
// it covers an earlier one [replies-kept].
void take_numbers_back(SlotGate& gate, const Flow& flow) {
  Outstanding* first = flow.first;
  for (Outstanding* request = first; request != nullptr; request = request->own_next) {
    if (request->may_have_written()) first = request->own_next;
  }
  for (Outstanding* request = first; request != nullptr; request = request->own_next) gate.take_number_back(*request);
}

// Requests that were routed again have come slot by slot. The client's next reply must not wait behind later ones,
// which may lack room [oldest-passes].
void put_in_order(Outstanding& request, LastRequests& index) {
  const auto can_move = [](const Outstanding* one) {
    return one != nullptr && one->stage == Stage::parked && one->number == 0;
  };
  while (can_move(&request) && can_move(request.own_previous) &&
         request.own_previous->to.ticket.position > request.to.ticket.position)
    SlotGate::move_ahead(request, index);
}

}  // namespace

void Dispatcher::advance_flows(Micros now) {
  constexpr size_t kSentPerTurnMax = 32'768;
  if (next_retry_ <= now) {
    next_retry_ = kNever;
    gates_.open_ready();
    flows_.wake_all();
  }
  for (size_t sent = 0; flows_.any_due() && sent < kSentPerTurnMax;) sent += advance(flows_.take_due(), now);
}

// Does whatever can be done for the flow now. Returns the number of requests that have left.
size_t Dispatcher::advance(Flow& flow, Micros now) {
  SlotGate& gate = gates_[flow.place];
  if (has_misplaced()) return_misplaced(gate, flow);
  if (!quarantine_.empty() || forbidden_ > 0) give_up_refused(gate, flow);
  if (flow.is_stopped) {
    if (flow.has_in_flight()) return 0;
    if (is_slot(flow.place)) take_numbers_back(gate, flow);
    flow.is_stopped = false;
  }
  const size_t sent = send_parked(gate, flow, now);
  // A flow that probes for its gate keeps its turn.
  if (flow.first == nullptr || (!flow.is_probing && !gate.is_closed() && flow.find(Stage::parked) == nullptr)) {
    flows_.remove(flow);
    gates_.remove_parked_flow(gate);
  }
  return sent;
}

bool Dispatcher::is_due(const RetryTimer& retry, Micros now) {
  if (retry.due() > now) next_retry_ = std::min(next_retry_, retry.due());
  return retry.due() <= now;
}

// Whether the head may get a request of this flow now.
bool Dispatcher::is_head_open(const SlotGate& gate, const Flow& flow, Micros now) {
  if (lanes_.open_lane(flow.place) == nullptr) return false;
  if (gate.is_closed() && (!gate.wants_probe() || !is_due(gates_.retry_of(gate), now))) return false;
  return !flow.is_probing || (flow.first->stage == Stage::parked && is_due(flow.retry, now));
}

// Sends the parked requests in their order, up to one that has to wait.
size_t Dispatcher::send_parked(SlotGate& gate, Flow& flow, Micros now) {
  if (flow.first == nullptr || (flow.asks_head && !is_head_open(gate, flow, now))) return 0;
  const Outstanding* last_write = nullptr;
  for (Outstanding* next = flow.first; next != nullptr;) {
    Outstanding& request = *std::exchange(next, next->own_next);
    if (request.stage != Stage::parked) continue;
    if (const PoisonCheck poison = check_poison(request, now); poison != PoisonCheck::clear) {
      poison == PoisonCheck::confirmed ? give_up(request) : schedule_recheck(now);
      return 0;
    }
    put_in_order(request, last_requests_);
    if (request.is_write() && request.own_next == next) last_write = &request;
  }
  const bool has_long_replies =
      room_ != nullptr && room_->expected(flow.first->to.ticket.client) > Window::kLightBytesMax;
  if (!is_slot(flow.place) || has_long_replies) last_write = nullptr;

  size_t sent = 0;
  for (Outstanding* request = flow.first; request != nullptr; request = request->own_next) {
    if (request == last_write) last_write = nullptr;
    if (request->stage != Stage::parked) continue;
    // The head might run it before a request that has returned [one-line].
    if (request->misplaced && !request->may_have_written()) break;
    // [numbered-reads]
    const bool gets_number = last_write != nullptr && !request->was_sent && request->may_be_replica_read();
    if (gets_number) gate.give_number(*request);
    if (!try_send(gate, *request, !flow.asks_head, is_head_open(gate, flow, now))) {
      if (gets_number) gate.take_number_back(*request);
      break;
    }
    parked_bytes_ -= request->cost();
    ++sent;
  }
  return sent;
}

// A read is parked, so that it gets a number if a write of its flow follows [numbered-reads]. What may have happened to
// a request while it was deferred is also handled as for a parked one.
void Dispatcher::release_deferred(Micros now) {
  for (Outstanding* const request : order_.take_free()) {
    const Activity activity(*request);
    const std::string_view error = receiver_.has_waited(*request);
    SlotGate& gate = end_deferral(*request);
    if (!error.empty()) {
      finish(gate, *request, Ending::not_run, error);
    } else if (request->may_be_replica_read() || request->misplaced || is_refused(*request) ||
               receiver_.must_return(request->to)) {
      park(*request, now);
    } else {
      send_or_park(gate, *request, now);
    }
  }
}

SlotGate& Dispatcher::end_deferral(Outstanding& request) {
  order_.end_deferral(request);
  parked_bytes_ -= request.cost();
  gates_[request.place].append(request, last_requests_);
  return gates_[request.place];
}

// The deferred requests of its client wait as long. They are extended once, however many requests they wait for.
void Dispatcher::wait_on(Outstanding& request, Micros deadline) {
  pool_.extend(request, deadline);
  Pipeline* const pipeline =
      request.pipeline != nullptr ? request.pipeline : order_.deferring(request.to.ticket.client, request.place);
  if (pipeline == nullptr) return;
  auto& deferred = pipeline->deferred;
  if (deferred.empty() || (request.stage != Stage::deferred && deferred.front().deadline >= deadline)) return;
  for (Outstanding& behind : deferred) pool_.extend(behind, deadline);
}

// Misplaced requests that have not run go back to the receiver, in their order [client-order, run-once]. A write that
// may have run first asks for its outcome, and a read that is in flight at some member is awaited. The later requests
// wait. All of them do while a request is in flight to the head, because that may come back too.
void Dispatcher::return_misplaced(SlotGate& gate, Flow& flow) {
  std::vector<Outstanding*> not_run;
  do {  // a request that returns can make later ones return
    not_run.clear();
    bool is_unsettled = flow.find(Stage::at_head) != nullptr;
    const bool any_has_returned = receiver_.any_has_returned();
    for (Outstanding* request = flow.first; request != nullptr; request = request->own_next) {
      const bool is_parked = request->stage == Stage::parked;
      if (any_has_returned && is_parked && receiver_.must_return(request->to)) mark_misplaced(*request);
      if (!request->misplaced) continue;
      is_unsettled = is_unsettled || !is_parked || request->may_have_written();
      if (!is_unsettled) not_run.push_back(request);
    }
    for (Outstanding* const request : not_run) {
      unpark(*request);
      give_back(gate, *request, [this](const Submission& again) { receiver_.returned(again, Return::misplaced); });
    }
  } while (!not_run.empty() && receiver_.any_has_returned());
}

// A request that has not run begins again: `take` gets it. REQUIRES: it is in hand.
void Dispatcher::give_back(SlotGate& gate, Outstanding& request, const std::function<void(Submission&)>& take) {
  if (request.is_forbidden) {
    request.may_have_run = false;
    return finish_unanswered(gate, request);
  }
  const SharedBytes bytes = std::exchange(request.bytes, {});
  const protocol::UserRef user = request.user;
  Submission again{request.place, request.db,       request.flags, bytes,
                   request.to,    request.deadline, false,         request.client};
  again.rank = request.rank;
  again.user = &user;
  Outstanding* const freed = freed_by(request);
  discard(gate, request);
  pool_.recycle(request);
  const Activity activity(again);
  take(again);
  answer_held(gate, freed);
}

// [abandoned-reads]
void Dispatcher::drop_parked_reads(const std::function<bool(ClientId, bool has_queue)>& is_gone) {
  if (flows_.empty()) return;
  std::vector<Outstanding*> reads;
  for (Outstanding& request : pool_) {
    if (request.stage == Stage::parked && !request.is_write() && request.to.operation == nullptr &&
        is_gone(request.to.ticket.client, request.lacks_room))
      reads.push_back(&request);
  }
  const std::string reply = protocol::error_reply(protocol::kAbandonedRead);
  for (Outstanding* const read : reads) {
    unpark(*read);
    finish(gates_[read->place], *read, Ending::not_run, reply);
  }
}

}  // namespace chainring::session
