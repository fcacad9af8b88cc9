#include "router/flow/reply_flow.h"

#include <algorithm>
#include <iterator>

#include "protocol/wire/flow_messages.h"
#include "router/flow/ticket_of.h"
#include "session/client/connections.h"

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
// Nodes remember the replies to all writes that pass a held one, and their room for that is limited [replies-kept].
constexpr uint64_t kPassedByMax = 16'384;

std::vector<uint64_t> without(const std::vector<uint64_t>& ids, const std::vector<uint64_t>& others) {
  std::vector<uint64_t> rest;
  std::ranges::set_difference(ids, others, std::back_inserter(rest));
  return rest;
}

}  // namespace

void ReplyFlow::tick(Micros now, Micros rerouted_at) {
  if (!has_work() && !room_.is_tight()) return;
  rerouted_at_ = rerouted_at;
  is_flooded_ = room_.is_flooded();
  // Replies that wait for earlier ones cannot leave unless the links are read [oldest-passes].
  const bool can_drain = room_.is_half_full();
  for (Lane* const lane : links_.open_node_lanes()) lane->set_reading(!is_flooded_ || !can_drain);
  due_at_ = std::min(due_at_, review_at_ + kMicrosPerMilli);
  if (now < review_at_) return;
  review(now);
  review_at_ = now + static_cast<Micros>(dispatcher_.outstanding() / kRequestsPerMicro);
  due_at_ = is_flooded_ || !slowed_.empty() ? std::max(review_at_, now + kReviewInterval) : kNever;
}

[[gnu::noinline]] void ReplyFlow::note_long_reply(const Lane& lane, Place place, size_t bytes, Micros sent_at,
                                                  Micros now) {
  const bool is_crowded =
      now - sent_at >= 2 * kCrowdedQueue || room_.is_half_full() || lane.unanswered() * bytes > budget_bytes() / 2;
  if (!is_crowded || lane.member() == kNoMember) return;
  heavy_places_.insert(place);
  long_reply_bytes_ = bytes;
  std::deque<Micros>& replied_at = crowded_[lane.member()];
  replied_at.push_back(now);
  while (replied_at.front() < now - kCrowdedQueue) replied_at.pop_front();
  due_at_ = review_at_;
}

// A new request takes the held ones of its slot along as soon as it arrives. So its own hold has to leave with it.
bool ReplyFlow::review_if_needed(Micros now) {
  for (auto& [member, link] : with_held_) {
    const Lane* const lane = links_.member_lane(member);
    if (lane == nullptr) continue;
    for (const InFlight* const item : lane->in_flight(link.last_id)) {
      link.last_id = item->id;
      const Outstanding* const request = request_of(*item);
      const session::Client* const client = connections_.find_alive(ticket_of(*item).client);
      if (request == nullptr || client == nullptr || !takes_many_along(link, *request, is_heavy(*client, request)))
        continue;
      review(now);
      return true;
    }
  }
  return false;
}

void ReplyFlow::review(Micros now) {
  with_held_.clear();
  std::erase_if(crowded_, [now](const auto& link) { return link.second.back() < now - kCrowdLasts; });
  if (!waits_for_memory_ && !expects_early_replies_ && crowded_.empty()) heavy_places_.clear();
  waits_for_memory_ = expects_early_replies_ = false;
  const auto is_gone = [this](session::ClientId id) {
    const session::Client* const client = connections_.find_alive(id);
    return id != 0 && (client == nullptr || client->state.broken);
  };
  dispatcher_.drop_unsent_reads(is_gone, now);
  dispatcher_.give_next_answers();
  connections_.forget_surprise();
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
  room_.set_holds_requests(waits_for_memory_);
  abandoned_ = std::move(abandoned);
}

ReplyFlow::Wishes ReplyFlow::wishes_for(const Lane& lane, std::set<session::ClientId>& slowed, Micros now) {
  Wishes wishes{{}, lane.forgotten()};  // such as reads that have moved to another copy
  LinkReview link;
  if (const auto crowded = crowded_.find(lane.member()); crowded != crowded_.end()) {
    const size_t fitting_replies = budget_bytes() / 4 / long_reply_bytes_ / crowded_.size();
    link.heavy_max = kCrowdedRequestsMin + std::min(crowded->second.size(), fitting_replies);
  }
  if (budget().is_strict) link.early_bytes_max = budget_bytes() / 2 / links_.open_node_lanes().size();
  if (room_.is_half_full()) link.heavy_max = 0;
  const std::vector<InFlight*> in_flight = lane.in_flight();
  if (!in_flight.empty()) link.last_id = in_flight.back()->id;
  for (const InFlight* const item : in_flight) {
    const session::Ticket ticket = ticket_of(*item);
    if (item->kind == InFlight::Kind::slots_call || ticket.client == 0) continue;
    const Outstanding* const request = request_of(*item);
    session::Client* const client = connections_.find_alive(ticket.client);
    if (client == nullptr || client->state.broken || (client->state.has_timed_out && lane.was_busy(now))) {
      if (request == nullptr || !request->is_write()) wishes.abandoned.push_back(item->id);
    } else if (must_hold(link, *client, *item, now)) {
      slowed.insert(client->id);
      wishes.held.push_back(item->id);
      const bool ends_soon = room_.is_tight() || !connections_.leaves_much_unread(*client);
      if (request == nullptr || request->replica_read || !ends_soon) continue;
      HeldInSlot& held = link.held_in_order[request->place];
      ++held.count;
      held.came_at = std::max(held.came_at, request->came_at);
      held.clients.insert(request->passes_others || request->client != 0 ? client->id : 0);
    }
  }
  std::ranges::sort(wishes.abandoned);
  if (!link.held_in_order.empty()) with_held_[lane.member()] = std::move(link);
  return wishes;
}

// If a request is held, so are the later ones of its client in the same slot [client-order].
bool ReplyFlow::must_hold(LinkReview& link, session::Client& client, const InFlight& item, Micros now) {
  const Outstanding* const request = request_of(item);
  const bool weighs = is_heavy(client, request);
  const bool is_parked = request != nullptr && dispatcher_.is_parked(request->place);
  const bool is_overdue =
      request != nullptr && request->passes_others && request->is_write() && link.last_id - item.id > kPassedByMax;
  const uint64_t position = ticket_of(item).position;
  const bool would_be_early =
      weighs && !client.replies.is_first(position) && lacks_room_if_early(link, client, request);
  if (!is_parked && !is_overdue && (would_be_early || exceeds_window(client, position, now))) return true;
  if (is_parked && would_be_early && !is_awaited(link, request->place)) return true;
  if ((request != nullptr && takes_many_along(link, *request, weighs)) ||
      (weighs && (link.heavy_max == 0 || room_.must_read_first(client))))
    return waits_for_memory_ = true;
  // [link-window]. Other clients may wait for any request of a parked slot, so those count apart [oldest-passes].
  return weighs && ++(is_parked ? link.parked : link.heavy) > link.heavy_max;
}

// [oldest-passes]. A node may run a write long before its reply arrives, and that reply cannot be dropped. So it is
// counted beforehand. REQUIRES: the request is heavy, and is not the first of its client.
bool ReplyFlow::lacks_room_if_early(LinkReview& link, const session::Client& client, const Outstanding* request) {
  const size_t usual = client.window.reply_bytes();
  if (request != nullptr && request->is_write())
    link.early_bytes += usual > session::Window::kLightBytesMax ? usual : long_reply_bytes_;
  if (link.early_bytes > link.early_bytes_max) return expects_early_replies_ = true;
  return room_.is_out_of_order();
}

// Nodes bounce writes while they wait for receipts. If those all ran afterwards, their early replies would have no
// limit.
bool ReplyFlow::is_awaited(LinkReview& link, Place place) const {
  const auto [known, is_new] = link.awaited.try_emplace(place);
  if (is_new) known->second = dispatcher_.is_awaited(place);
  return known->second;
}

bool ReplyFlow::takes_many_along(const LinkReview& link, const Outstanding& request, bool weighs) const {
  const auto held = link.held_in_order.find(request.place);
  if (!room_.is_limited() || request.replica_read || held == link.held_in_order.end()) return false;
  // [clients-wait-apart]. Heavy writes keep their order, as in node::HeldRequests.
  const std::set<session::ClientId>& clients = held->second.clients;
  const bool is_apart = request.passes_others && !clients.contains(request.to.ticket.client) && !clients.contains(0);
  if (is_apart && !(weighs && request.is_write())) return false;
  // A request that was sent late or routed again may be older than the held ones, which may in turn wait for it. So its
  // wait is limited.
  const bool is_younger =
      request.came_at > rerouted_at_ &&
      (request.is_write() ? request.came_at >= held->second.came_at : request.sent_at == request.came_at);
  const bool may_wait = is_younger || (weighs && clients_.env().now.mono - request.sent_at < 2 * kCrowdLasts);
  return may_wait && held->second.count >= (weighs && room_.is_out_of_order() ? 1 : kCrowdedRequestsMin);
}

// Nothing is known about a new client, so its pipelines and joint reads are judged by those of the crowd.
bool ReplyFlow::is_heavy(const session::Client& client, const Outstanding* request) const {
  if (client.window.reply_bytes() > session::Window::kLightBytesMax) return true;
  // Without sharding, all transactions and scripts are one group. That says nothing about a client with short replies.
  const bool is_known = dispatcher_.is_unsharded() && client.replies.head() >= session::kNewcomerRepliesMax;
  if (request != nullptr && !(is_known && request->key_group == request->place) &&
      heavy_places_.contains(request->key_group))
    return true;
  if (heavy_places_.empty() || client.replies.head() >= session::kNewcomerRepliesMax) return false;
  return client.replies.pending() > kCrowdedRequestsMin ||
         (request == nullptr && heavy_places_.contains(protocol::kNoSlot));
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

}  // namespace chainring::router
