// The part of World that gives sockets finite buffers; see World::limit_sockets().
#include <algorithm>

#include "tests/sim/world.h"

namespace chainring::sim {
namespace {

constexpr size_t kPacketBytes = 32 * 1024;

}  // namespace

void World::queue_output(uint64_t stream, int from_side, std::string_view bytes, Micros leaves) {
  End& from = streams_.at(stream).ends[from_side];
  for (size_t at = 0; at < bytes.size(); at += kPacketBytes) from.backlog.emplace_back(bytes.substr(at, kPacketBytes));
  from.backlog_bytes += bytes.size();
  from.awaits_drained = from.awaits_drained || from.backlog_bytes > kOutputLowWater;
  from.link_free_at = std::max(from.link_free_at, leaves);
  fill_socket(stream, from_side, socket_bytes_);
}

size_t World::fill_socket(uint64_t stream, int from_side, size_t socket_bytes) {
  End& from = streams_.at(stream).ends[from_side];
  const size_t before = from.backlog_bytes;
  while (from.open && !from.backlog.empty() && from.in_sockets < socket_bytes) {
    const size_t size = from.backlog.front().size();
    from.backlog_bytes -= size;
    from.in_sockets += size;
    from.link_free_at = std::max(from.link_free_at, now_) + static_cast<Micros>(size) / faults_.bytes_per_us;
    send_segment(stream, from_side, std::move(from.backlog.front()), from.link_free_at);
    from.backlog.pop_front();
  }
  if (from.backlog.empty() && std::exchange(from.awaits_drained, false)) {
    event(from.host, {NetEvent::Kind::drained, conn_of(stream, from_side)});
  }
  return before - from.backlog_bytes;
}

void World::read_socket(ConnId conn) {
  const int from_side = static_cast<int>(1 - conn % 2);
  Stream& state = streams_.at(conn / 2);
  End& to = state.ends[conn % 2];
  if (!to.reading || to.unread.empty()) return;
  End& from = state.ends[from_side];
  from.in_sockets -= std::min(from.in_sockets, to.unread.size());  // deliver_late() has not counted its bytes
  if (to.taken > to.in.size() / 2) to.in.erase(0, std::exchange(to.taken, 0));
  to.in.append(to.unread);
  to.unread.clear();
  from.late += fill_socket(conn / 2, from_side, socket_bytes_);
}

World::Buffered World::buffered(HostId host) const {
  Buffered sum;
  for (const auto& [stream, state] : streams_) {
    for (const End& end : state.ends) {
      if (end.host != host || !end.open) continue;
      sum.input += end.in.size() - end.taken;
      sum.output += end.backlog_bytes;
    }
  }
  return sum;
}

}  // namespace chainring::sim
