#include "router/flow/reply_flow.h"

#include <algorithm>
#include <iterator>

#include "protocol/wire/flow_messages.h"
#include "router/flow/ticket_of.h"

namespace chainring::router {
namespace {

// No event says that a client has read a part of its replies.
constexpr Micros kReviewInterval = 10 * kMicrosPerMilli;
constexpr size_t kRequestsPerMicro = 4;  // between two reviews
// A link is crowded when a long reply takes twice this time. It then gets as many heavy requests as it answers in it.
constexpr Micros kCrowdedQueue = 50 * kMicrosPerMilli;
constexpr size_t kCrowdedRequestsMin = 3;
// If no long reply comes for this time, the released requests wait for something else than the link.
constexpr Micros kCrowdLasts = 10 * kCrowdedQueue;

std::vector<uint64_t> without(const std::vector<uint64_t>& ids, const std::vector<uint64_t>& others) {
  std::vector<uint64_t> rest;
  std::ranges::set_difference(ids, others, std::back_inserter(rest));
  return rest;
}

}  // namespace

void ReplyFlow::tick(Micros now) {
  if (!has_work()) return;
  const bool was_flooded = std::exchange(is_flooded_, room_.is_flooded());
  if (was_flooded != is_flooded_ || now >= review_at_) choose_links();
  due_at_ = review_at_;
  if (now < review_at_) return;
  review(now);
  review_at_ = now + static_cast<Micros>(dispatcher_.outstanding() / kRequestsPerMicro);
  due_at_ = is_flooded_ || !slowed_.empty() ? std::max(review_at_, now + kReviewInterval) : kNever;
}

[[gnu::noinline]] void ReplyFlow::note_long_reply(const Lane& lane, Place place, Micros sent_at, Micros now) {
  if (now - sent_at < 2 * kCrowdedQueue || lane.member() == kNoMember) return;
  Crowd& crowd = crowds_[lane.member()];
  crowd.places.insert(place);
  crowd.replied_at.push_back(now);
  while (crowd.replied_at.front() < now - kCrowdedQueue) crowd.replied_at.pop_front();
  due_at_ = review_at_;
}

void ReplyFlow::review(Micros now) {
  std::erase_if(crowds_, [now](const auto& crowd) { return crowd.second.replied_at.back() < now - kCrowdLasts; });
  const auto is_gone = [this](session::ClientId id) {
    const session::Client* const client = connections_.find_alive(id);
    return id != 0 && (client == nullptr || client->state.broken);
  };
  dispatcher_.drop_unsent_reads(is_gone, now);
  connections_.forget_surprise();
  if (links_.leader().version() < kGroupsVersion) return;
  std::set<session::ClientId> slowed;
  std::map<MemberId, std::vector<uint64_t>> abandoned;
  for (Lane* const lane : links_.open_node_lanes()) {
    Wishes wishes = wishes_for(*lane, slowed, now);
    tell(*lane, wishes);
    abandoned[lane->member()] = std::move(wishes.abandoned);
  }
  for (const session::ClientId client : slowed) {
    if (slowed_.erase(client) == 0) clients_.hold(client, session::HoldReason::link);
  }
  for (const session::ClientId client : slowed_) clients_.release(client, session::HoldReason::link);
  slowed_ = std::move(slowed);
  abandoned_ = std::move(abandoned);
}

// The requests of a parked slot are never held, because requests of other clients may wait for them.
ReplyFlow::Wishes ReplyFlow::wishes_for(const Lane& lane, std::set<session::ClientId>& slowed, Micros now) {
  Wishes wishes;
  const auto found = crowds_.find(lane.member());
  const Crowd* const crowd = found == crowds_.end() ? nullptr : &found->second;
  size_t heavy_requests = 0;
  const auto exceeds_link = [&](const session::Client& client, const Outstanding* request) {
    if (crowd == nullptr) return false;
    const bool is_heavy = client.window.reply_bytes() > kLightReplyBytesMax ||
                          (request != nullptr && crowd->places.contains(request->place));
    return is_heavy && ++heavy_requests > kCrowdedRequestsMin + crowd->replied_at.size();
  };
  for (const InFlight* const item : lane.in_flight()) {
    const session::Ticket ticket = ticket_of(*item);
    if (item->kind == InFlight::Kind::slots_call || ticket.client == 0) continue;
    const Outstanding* const request = request_of(*item);
    session::Client* const client = connections_.find_alive(ticket.client);
    if (client == nullptr || client->state.broken || (client->state.has_timed_out && lane.was_busy(now))) {
      if (request == nullptr || !request->is_write()) wishes.abandoned.push_back(item->id);
    } else if (exceeds_window(*client, ticket.position, now) || exceeds_link(*client, request)) {
      slowed.insert(client->id);
      if (request == nullptr || !dispatcher_.is_parked(request->place)) wishes.held.push_back(item->id);
    }
  }
  return wishes;
}

bool ReplyFlow::exceeds_window(session::Client& client, uint64_t position, Micros now) const {
  if (client.window.reply_bytes() != 0 && room_.must_read_first(client)) return true;
  if (!session::Connections::is_far_ahead(client) && !slowed_.contains(client.id)) return false;
  client.window.note_full(client.replies.head(), client.replies.pending(), now);
  return position >= client.replies.head() + client.window.replies_max() || connections_.leaves_much_unread(client);
}

void ReplyFlow::tell(Lane& lane, const Wishes& wishes) {
  protocol::HoldRequests change{
      without(wishes.held, lane.held()), {}, without(wishes.abandoned, abandoned_[lane.member()])};
  for (const uint64_t id : without(without(lane.held(), wishes.held), change.abandoned))
    (lane.find(id) != nullptr ? change.released : change.abandoned).push_back(id);
  std::ranges::sort(change.abandoned);
  lane.set_held(wishes.held);
  if (change.held.empty() && change.released.empty() && change.abandoned.empty()) return;
  lane.post(protocol::FrameType::hold_requests, change);
}

// [oldest-passes]: the members that owe a reply for which later replies wait.
std::set<MemberId> ReplyFlow::awaited_members() const {
  std::set<MemberId> members;
  for (const Lane* const lane : links_.open_node_lanes()) {
    for (const InFlight* const item : lane->in_flight()) {
      const session::Ticket ticket = ticket_of(*item);
      const session::Client* const client = connections_.find_alive(ticket.client);
      if (client == nullptr || client->replies.waiting_bytes() == 0 || !client->replies.is_first(ticket.position))
        continue;
      members.insert(lane->member());
      const Outstanding* const request = request_of(*item);
      if (request != nullptr && request->is_write()) members.insert(request->tail);
    }
  }
  return members;
}

// If the missing replies are those of parked requests, any link may have what these wait for.
void ReplyFlow::choose_links() {
  const bool is_out_of_order = is_flooded_ && room_.is_out_of_order();
  const std::set<MemberId> awaited = is_out_of_order ? awaited_members() : std::set<MemberId>();
  const bool reads_all = !is_flooded_ || (is_out_of_order && awaited.empty());
  for (Lane* const lane : links_.open_node_lanes()) lane->set_reading(reads_all || awaited.contains(lane->member()));
}

}  // namespace chainring::router
