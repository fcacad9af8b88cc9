// The part of Dispatcher that lets requests wait for earlier ones of their own clients [signals-wait,
// clients-wait-apart].
#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>

#include "session/sender/dispatcher.h"

namespace chainring::session {

// Whether a request that is not in its queue yet would stop that queue, because it has to wait for a read. After a
// retry there may be such a read before the client's last request. SlotQueue::must_wait() finds that one.
// With sharding, the queue stops instead. A deferred DEL would change the rank of the later writes to its key, and a
// push to another slot could then pass them [signals-wait].
bool Dispatcher::follows_read(const Outstanding& request) {
  if (!is_unsharded_ || request.may_be_replica_read() || !is_slot(request.place)) return false;
  const Outstanding* const last = queues_[request.place].last_of(request.to.ticket.client, last_requests_);
  return last != nullptr && !last->is_write() && (request.is_write() || last->replica_read);
}

bool Dispatcher::ends_with_sent_write(Place slot, ClientId client) {
  const Outstanding* const last = queues_[slot].last_of(client, last_requests_);
  return last != nullptr && last->is_write() && last->out() && !order_.defers(client, slot);
}

void Dispatcher::release_deferred(Micros now) {
  const std::vector<Outstanding*> free = order_.take_free();
  LastRequests last_writes;
  if (std::ranges::any_of(free, &Outstanding::may_be_replica_read)) {
    for (Outstanding* const request : free) {
      if (request->is_write() && is_slot(request->place))
        last_writes[{request->place, request->to.ticket.client}] = request;
    }
  }
  boost::unordered_flat_set<LastRequests::key_type> waiting;
  for (Outstanding* const request : free) {
    const LastRequests::key_type whose(request->place, request->to.ticket.client);
    if (waiting.contains(whose)) continue;
    const auto write = last_writes.find(whose);
    // [numbered-reads]. The queue replaces this number. Without sharding, a bounce would delay all clients.
    if (write != last_writes.end() && request->may_be_replica_read() &&
        !(is_unsharded_ && receiver_.gets_long_replies(whose.second)))
      request->number = 1;
    if (write != last_writes.end() && write->second == request) last_writes.erase(write);
    if (request->alone || !follows_read(*request)) {
      release(*request, now);
    } else {
      request->number = 0;
      waiting.insert(whose);
    }
  }
}

// What may have happened to the request while it was deferred is handled as for a parked one.
void Dispatcher::release(Outstanding& request, Micros now) {
  const Activity activity(request);
  if (const std::string_view error = receiver_.has_waited(request); !error.empty()) {
    park_deferred(request, now);
    parked_bytes_ -= request.cost();
    next_retry_ = now;
    return finish(queues_[request.place], request, Ending::not_run, error);
  }
  if (request.misplaced || is_refused(request) || receiver_.must_return(request.to)) {
    park_deferred(request, now);
    next_retry_ = now;
    return;
  }
  order_.end_deferral(request);
  parked_bytes_ -= request.cost();
  enqueue(request, now);
}

void Dispatcher::park_deferred(Outstanding& request, Micros now) {
  order_.end_deferral(request);
  queues_[request.place].append(request, last_requests_);
  queues_.park(queues_[request.place], now);
}

// Sends the waiting requests, up to a write that has to wait for a read of its client. A misplaced request that has not
// run stays, with the later ones of its client. The head might run it before a request that has returned [one-line].
// The clients of earlier attempts stay too.
void Dispatcher::send_waiting(SlotQueue& queue, Lane& lane, Micros now) {
  queues_.unpark(queue);
  if (is_slot(queues_.place_of(queue))) queue.number_reads();
  ClientSet staying = queue.clients_of_earlier_attempts();
  for (Outstanding& request : queue.requests()) {
    if (!request.waits()) continue;
    if (request.misplaced && !request.may_have_written()) staying.insert(request.to.ticket.client);
    if (!staying.empty() && staying.contains(request.to.ticket.client)) continue;
    if (queue.must_wait(request)) return queues_.drain(queue, now);
    parked_bytes_ -= request.cost();
    send(queue, request, lane);
  }
  if (staying.empty()) return;
  queues_.drain(queue, now);
  next_retry_ = std::min(next_retry_, now + RetryTimer::kFirst);  // for the new requests of other clients
}

// [clients-wait-apart]. The head has admitted the probe, so it serves the slot. A request that needs more than to be
// sent again keeps the place parked, and so does one that is older than the probe.
void Dispatcher::let_others_pass(Outstanding& probe, Micros now) {
  SlotQueue& queue = queues_[probe.place];
  if (!queue.is_probe(probe) || probe.lane != lanes_.lane(probe.place)) return;
  if ((probe.flags & protocol::kRequestSpans) != 0) {  // Its leader has taken it, so that head serves.
    queue.drain();
    return advance_parked(queue, now);
  }
  if (!probe.passes_others) return;
  bool is_behind = false;
  for (Outstanding& request : queue.requests()) {
    is_behind = is_behind || &request == &probe;
    if (request.misplaced || (request.waits() && (!is_behind || request.was_lost() || is_refused(request) ||
                                                  receiver_.must_return(request.to))))
      return;
  }
  send_waiting(queue, *probe.lane, now);
}

// The deferred requests of its client wait as long. They are extended once, however many requests they wait for.
void Dispatcher::wait_on(Outstanding& request, Micros deadline) {
  pool_.extend(request, deadline);
  Pipeline* const pipeline =
      request.pipeline != nullptr ? request.pipeline : order_.deferring(request.to.ticket.client, request.place);
  if (pipeline == nullptr) return;
  auto& deferred = pipeline->deferred;
  if (deferred.empty() || (!request.deferred && deferred.front().deadline >= deadline)) return;
  for (Outstanding& behind : deferred) pool_.extend(behind, deadline);
}

}  // namespace chainring::session
