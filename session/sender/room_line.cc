#include "session/sender/room_line.h"

#include <tuple>

#include <boost/unordered/unordered_flat_set.hpp>

namespace chainring::session {
namespace {

// No event says that a client has read a part of its replies.
constexpr Micros kVisitInterval = 5 * kMicrosPerMilli;

}  // namespace

void RoomLine::add(Outstanding& request, size_t bytes) {
  request.lacks_room = true;
  waiters_[&request] = {++arrivals_, bytes};
  due_at_ = visit_at_;
}

void RoomLine::remove(Outstanding& request) {
  request.lacks_room = false;
  waiters_.erase(&request);
  if (waiters_.empty()) due_at_ = kNever;
}

std::vector<Outstanding*> RoomLine::call(ReplyRoom& room, Micros now) {
  std::vector<std::tuple<uint64_t, uint64_t, size_t, Outstanding*>> line;
  line.reserve(waiters_.size());
  for (const auto& [request, waiter] : waiters_)
    line.emplace_back(room.requests_before(request->to.ticket), waiter.arrival, waiter.bytes, request);
  std::ranges::sort(line);
  visit_at_ = now + static_cast<Micros>(line.size() / 2);
  due_at_ = std::max(visit_at_, now + kVisitInterval);

  std::vector<Outstanding*> called;
  boost::unordered_flat_set<ClientId> refused;
  for (const auto& [before, arrival, bytes, request] : line) {
    const Ticket ticket = request->to.ticket;
    const auto reply = request->to.operation != nullptr ? ReplyRoom::For::part : ReplyRoom::For::whole;
    if (refused.contains(ticket.client) || !room.reserve(ticket, bytes, reply, request->grant)) {
      refused.insert(ticket.client);
      continue;
    }
    remove(*request);
    called.push_back(request);
  }
  return called;
}

}  // namespace chainring::session
