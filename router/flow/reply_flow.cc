#include "router/flow/reply_flow.h"

#include <algorithm>
#include <iterator>

#include "protocol/wire/flow_messages.h"
#include "router/flow/ticket_of.h"

namespace chainring::router {
namespace {

// No event says that a client has read a part of its replies.
constexpr Micros kReviewInterval = 10 * kMicrosPerMilli;
constexpr Micros kOldestAwaitedFor = 2 * kMicrosPerSecond;  // longer than a failover
constexpr size_t kRequestsPerMicro = 4;                     // between two reviews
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
  if (was_flooded != is_flooded_ || now >= review_at_) choose_links(now);
  due_at_ = std::min(due_at_, review_at_ + kMicrosPerMilli);
  if (now < review_at_) return;
  review(now);
  review_at_ = now + static_cast<Micros>(dispatcher_.outstanding() / kRequestsPerMicro);
  due_at_ = is_flooded_ || !slowed_.empty() ? std::max(review_at_, now + kReviewInterval) : kNever;
}

[[gnu::noinline]] void ReplyFlow::note_long_reply(const Lane& lane, Place place, Micros sent_at, Micros now) {
  const bool is_crowded = now - sent_at >= 2 * kCrowdedQueue || room_.is_half_full() || room_.is_out_of_order();
  if (!is_crowded || lane.member() == kNoMember) return;
  heavy_places_.insert(place);
  std::deque<Micros>& replied_at = crowded_[lane.member()];
  replied_at.push_back(now);
  while (replied_at.front() < now - kCrowdedQueue) replied_at.pop_front();
  due_at_ = review_at_;
}

void ReplyFlow::review(Micros now) {
  std::erase_if(crowded_, [now](const auto& link) { return link.second.back() < now - kCrowdLasts; });
  if (!std::exchange(waits_for_memory_, false) && crowded_.empty()) heavy_places_.clear();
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
  room_.set_holds_requests(waits_for_memory_);
  abandoned_ = std::move(abandoned);
}

ReplyFlow::Wishes ReplyFlow::wishes_for(const Lane& lane, std::set<session::ClientId>& slowed, Micros now) {
  Wishes wishes;
  LinkReview link;
  if (const auto crowded = crowded_.find(lane.member()); crowded != crowded_.end())
    link.heavy_max = kCrowdedRequestsMin + crowded->second.size();
  if (room_.is_half_full()) link.heavy_max = 0;
  for (const InFlight* const item : lane.in_flight()) {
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
      if (request != nullptr && !request->replica_read && ends_soon) ++link.held_in_order[request->place];
    }
  }
  return wishes;
}

// If a request is held, so are the later ones of its client in the same slot [client-order].
bool ReplyFlow::must_hold(LinkReview& link, session::Client& client, const InFlight& item, Micros now) {
  const Outstanding* const request = request_of(item);
  const bool weighs = is_heavy(client, request);
  const bool is_parked = request != nullptr && dispatcher_.is_parked(request->place);
  if (!is_parked && exceeds_window(client, ticket_of(item).position, now)) return true;
  const bool takes_many_along = room_.is_limited() && request != nullptr && !request->replica_read &&
                                link.held_in_order[request->place] >= kCrowdedRequestsMin;
  if (takes_many_along || (weighs && (link.heavy_max == 0 || room_.must_read_first(client))))
    return waits_for_memory_ = true;
  // [link-window]. Other clients may wait for any request of a parked slot, so those count apart [oldest-passes].
  return weighs && ++(is_parked ? link.parked : link.heavy) > link.heavy_max;
}

// A joint read has no single slot. A client that has had few replies is judged by the joint reads of others.
bool ReplyFlow::is_heavy(const session::Client& client, const Outstanding* request) const {
  constexpr uint64_t kNewcomerRepliesMax = 16;
  if (client.window.reply_bytes() > kLightReplyBytesMax) return true;
  if (request != nullptr) return heavy_places_.contains(request->place);
  return client.replies.head() < kNewcomerRepliesMax && heavy_places_.contains(protocol::kNoSlot);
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

// Of the requests for whose replies later ones wait; nullptr if these are parked or held.
const InFlight* ReplyFlow::oldest_request() const {
  const InFlight* oldest = nullptr;
  std::pair<Micros, session::ClientId> least(kNever, 0);
  for (const Lane* const lane : links_.open_node_lanes()) {
    for (const InFlight* const item : lane->in_flight()) {
      const session::Ticket ticket = ticket_of(*item);
      const session::Client* const client = connections_.find_alive(ticket.client);
      if (client == nullptr || client->replies.waiting_bytes() <= kLightReplyBytesMax ||
          !client->replies.is_first(ticket.position) || std::ranges::binary_search(lane->held(), item->id))
        continue;
      const Outstanding* const request = request_of(*item);
      const std::pair age(request == nullptr ? 0 : request->sent_at, client->id);
      if (age < least) oldest = item;
      least = std::min(least, age);
    }
  }
  return oldest;
}

// [oldest-passes]. If the oldest request stays unanswered, it may wait for a reply on any link.
void ReplyFlow::choose_links(Micros now) {
  const bool is_out_of_order = is_flooded_ && room_.is_out_of_order();
  const InFlight* const oldest = is_out_of_order ? oldest_request() : nullptr;
  const auto named = oldest == nullptr ? decltype(oldest_)() : std::pair(oldest->lane->member(), oldest->id);
  if (std::exchange(oldest_, named) != named || !is_out_of_order) oldest_since_ = now;
  const Outstanding* const request = oldest == nullptr ? nullptr : request_of(*oldest);
  const MemberId tail = request != nullptr && request->is_write() ? request->tail : kNoMember;
  const bool reads_all = !is_flooded_ || now > oldest_since_ + kOldestAwaitedFor;
  for (Lane* const lane : links_.open_node_lanes())
    lane->set_reading(reads_all || lane->member() == named.first || lane->member() == tail);
}

}  // namespace chainring::router
