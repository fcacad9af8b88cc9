#include "router/flow/request_flow.h"

#include <algorithm>

#include "session/client/client.h"

namespace chainring::router {
namespace {

constexpr size_t kLinkQueueBytes = session::Window::kFirstBytes;
// Nobody waits for a link that has taken nothing for this time. Only a request that has begun can time out.
constexpr Micros kLinkStandsAfter = 500 * kMicrosPerMilli;

}  // namespace

bool RequestFlow::admits(const session::Client& client, Place place, size_t bytes, Micros now) {
  if (!is_slot(place) || links_.chain(place).empty()) return true;
  const Lane& head = *links_.chain(place).front();
  auto line = lines_.find(head.member());
  if (line != lines_.end() && line->second.called.contains(client.id)) return true;
  // The client's own window limits what it has queued itself.
  const bool is_first = line == lines_.end() || line->second.waiters.empty();
  if (is_first && links_.transport().unsent(head.conn()) <= kLinkQueueBytes + client.window.request_bytes())
    return true;
  line = lines_.try_emplace(head.member()).first;
  if (is_first) line->second.moved_at = now;
  const size_t received = links_.transport().input(client.conn).size();
  line->second.waiters.push_back({client.id, std::max(bytes, std::min(received, session::Window::kBytesMin))});
  clients_.hold(client.id, session::HoldReason::link);
  return false;
}

void RequestFlow::tick(Micros now) {
  std::erase_if(lines_, [](const auto& line) { return line.second.waiters.empty(); });
  for (auto& [member, line] : lines_) call_waiters(member, line, now);
}

void RequestFlow::call_waiters(MemberId member, Line& line, Micros now) {
  const Lane* const lane = links_.member_lane(member);
  const ConnId conn = lane == nullptr ? kNoConn : lane->conn();
  const uint64_t sent = links_.transport().backlog_sent(conn);
  size_t queued = links_.transport().unsent(conn);
  if (std::exchange(line.sent, sent) != sent || queued <= kLinkQueueBytes) line.moved_at = now;
  const bool stands = now - line.moved_at >= kLinkStandsAfter;
  line.called.clear();
  for (; !line.waiters.empty() && (stands || queued <= kLinkQueueBytes); line.waiters.pop_front()) {
    const Waiter& waiter = line.waiters.front();
    queued += waiter.bytes;
    line.called.insert(waiter.id);
    clients_.release(waiter.id, session::HoldReason::link);
  }
}

}  // namespace chainring::router
