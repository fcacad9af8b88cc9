#include "node/serve/parked_requests.h"

#include <algorithm>

namespace chainring::node {
namespace {

size_t cost(const Request& request) {
  return sizeof(Parked) + request.payload.size() + 2 * request.args.size_bytes() + request.slots.size_bytes();
}

// Reads over many slots have no order. Nor have those of an export: a write before them may wait for the pause that the
// export holds [still-export]. A direct client is held while a request of it is parked.
bool has_order(const Request& request) {
  return !request.is_direct() && request.slot != protocol::kNoSlot && !is_export(request) &&
         (request.to.flow != 0 || !request.to.any_member);
}

ParkedRequests::Key key_of(const Request& request) {
  const Destination& to = request.to;
  if (request.is_direct()) return {request.slot, to.link, to.ticket.client};
  return {request.slot, to.link, has_order(request) ? to.flow : ~to.request};
}

ParkedRequests::Key write_of(const Request& request) { return {request.slot, request.to.link, request.to.request}; }

}  // namespace

bool ParkedRequests::holds_back(const Request& request) const {
  return has_order(request) && (by_key_.contains(key_of(request)) || has_write_before(request));
}

bool ParkedRequests::has_write_before(const Request& request) const {
  if ((request.flow_flags & protocol::InFlow::kBehindAll) == 0 || !has_order(request)) return false;
  const auto first = writes_.lower_bound({request.slot, request.to.link, 0});
  return first != writes_.end() && *first < write_of(request);
}

bool ParkedRequests::has_direct_writer(Slot slot) const {
  const auto writes = [](const auto& queue) {
    const std::list<Parked>& requests = queue.second->requests;
    return !requests.empty() && !requests.front().request.to.reads;
  };
  return std::any_of(by_key_.lower_bound({slot, kNoConn, 0}), by_key_.upper_bound({slot, kNoConn, UINT64_MAX}), writes);
}

// Large requests have a limit of their own, so that one of them leaves room for all others. The budget of clients
// covers the requests of direct ones. Long queues leave room for the first request of another.
bool ParkedRequests::has_room_for(const Request& request, size_t bytes_max) const {
  if (cost(request) > kBytesMax) return large_bytes_ + request.payload.size() <= kLargeBytesMax;
  if (request.is_direct() || bytes_ == 0) {
    bytes_max = kBytesMax;
  } else if (request.payload.size() <= kUnsharedBytesMax && !by_key_.contains(key_of(request))) {
    bytes_max += bytes_max / 4;
  }
  return bytes_ + cost(request) <= bytes_max;
}

size_t ParkedRequests::count_direct() const {
  return static_cast<size_t>(std::ranges::count_if(queues_, [](const Queue& queue) {
    return !queue.requests.empty() && queue.requests.front().request.is_direct() &&
           queue.requests.front().wait.reason != session::HoldReason::execution;
  }));
}

void ParkedRequests::add_those_in_line(std::vector<std::pair<Slot, Destination>>& found) const {
  for (const Queue& queue : queues_) {
    const Parked& first = queue.requests.front();
    if (first.wait.reason == session::HoldReason::script || first.request.slot == protocol::kNoSlot) continue;
    for (const Parked& parked : queue.requests) found.emplace_back(parked.request.slot, parked.request.to);
  }
}

Parked* ParkedRequests::find_suspended(const Destination& to) {
  if (to.link != kNoConn) return nullptr;
  for (Queue& queue : queues_) {
    if (queue.requests.empty()) continue;
    Parked& first = queue.requests.front();
    if (first.wait.reason == session::HoldReason::execution && first.request.to.ticket.client == to.ticket.client)
      return &first;
  }
  return nullptr;
}

Parked& ParkedRequests::add(const Request& request, Wait wait) {
  const auto [queue, is_new] = by_key_.try_emplace(key_of(request));
  if (is_new) queue->second = queues_.insert(queues_.end(), {queue->first, {}});
  Parked& parked = queue->second->requests.emplace_back(request, std::move(wait));
  parked.cost = cost(request);
  (parked.cost <= kBytesMax ? bytes_ : large_bytes_) += parked.cost;
  if (request.number != 0) writes_.insert(write_of(request));
  return parked;
}

void ParkedRequests::abandon(ConnId link, std::span<const uint64_t> ids) {
  for (Queue& queue : queues_) {
    if (queue.requests.front().request.to.link != link) continue;
    for (Parked& parked : queue.requests)
      parked.request.is_abandoned |= std::ranges::binary_search(ids, parked.request.to.request);
  }
}

void ParkedRequests::remove_first(Queue& queue) {
  const Parked& parked = queue.requests.front();
  (parked.cost <= kBytesMax ? bytes_ : large_bytes_) -= parked.cost;
  if (parked.request.number != 0) writes_.erase(write_of(parked.request));
  queue.requests.pop_front();
}

void ParkedRequests::end_turn(Queues::iterator queue) {
  if (!queue->requests.empty()) return queues_.splice(queues_.end(), queues_, queue);
  by_key_.erase(queue->key);
  queues_.erase(queue);
}

}  // namespace chainring::node
