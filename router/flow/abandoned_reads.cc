#include "router/flow/abandoned_reads.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/wire/flow_messages.h"
#include "router/flow/ticket_of.h"

namespace chainring::router {

void AbandonedReads::tick(Micros now) {
  constexpr size_t kRequestsPerMicro = 4;
  if (now < next_tick()) return;
  connections_.forget_departures();
  dispatcher_.drop_parked_reads([this](session::ClientId id, bool has_queue) { return is_gone(id, has_queue); });
  std::erase_if(told_, [this](const auto& told) { return links_.member_lane(told.first) == nullptr; });
  for (Lane* const lane : links_.open_node_lanes()) tell(*lane, now);
  review_at_ = now + static_cast<Micros>(dispatcher_.outstanding() / kRequestsPerMicro);
}

// The router's own requests have no client.
bool AbandonedReads::is_gone(session::ClientId id, bool has_queue) const {
  const session::Client* const client = connections_.find_alive(id);
  return id != 0 && (client == nullptr || client->state.broken || (client->state.has_timed_out && has_queue));
}

void AbandonedReads::tell(Lane& lane, Micros now) {
  std::vector<uint64_t> ids = lane.forgotten();  // such as reads that have moved to another copy
  for (const InFlight* const item : lane.in_flight()) {
    const Outstanding* const request = request_of(*item);
    const bool is_read = request != nullptr ? !request->is_write() : item->kind == InFlight::Kind::joint_read;
    if (is_read && is_gone(ticket_of(*item).client, lane.was_busy(now))) ids.push_back(item->id);
  }
  std::ranges::sort(ids);
  protocol::AbandonedReads news;
  std::ranges::set_difference(ids, told_[lane.member()], std::back_inserter(news.ids));
  told_[lane.member()] = std::move(ids);
  if (!news.ids.empty()) lane.post(protocol::FrameType::abandoned_reads, news);
}

}  // namespace chainring::router
