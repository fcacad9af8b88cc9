// Slows down the replies to requests that the router has sent already (docs/design/flow-control.md). It asks nodes to
// hold back what exceeds the window of a client or link [late-window, link-window], and to skip what nobody waits for
// [abandoned-reads]. While replies fill the router's budget, it stops reading the links of nodes [work-needs-room].
//
// Each review works out again what should be held, and tells the nodes the difference. It visits all requests in
// flight, so reviews are spaced by the number of those.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <vector>

#include "router/operation/operation.h"
#include "session/client/room.h"

namespace chainring::router {

class ReplyFlow {
 public:
  ReplyFlow(session::Clients& clients, Links& links, Dispatcher& dispatcher)
      : clients_(clients),
        connections_(clients.connections()),
        room_(clients.room()),
        links_(links),
        dispatcher_(dispatcher) {}

  // Call tick() in every turn in which this or Room::is_tight() holds, behind Dispatcher::tick().
  [[nodiscard]] bool has_work() const { return due_at_ != kNever || connections_.has_surprise(); }
  void tick(Micros now, Micros rerouted_at);  // see Requests::rerouted_at()
  [[nodiscard]] Micros next_tick() const {
    if (is_flooded_ != room_.has_flood()) return 0;
    return connections_.has_surprise() ? review_at_ : due_at_;
  }
  // Call it at the end of a turn, before its requests leave. Returns whether it has reviewed them.
  [[nodiscard]] bool check_new_requests(Micros now) { return !with_held_.empty() && review_if_needed(now); }
  // Call it for each reply. `lane` is where the request was sent, and `place` is its Outstanding::key_group, or
  // protocol::kNoSlot for a joint read.
  void note_reply(const Lane& lane, Place place, size_t bytes, Micros sent_at, Micros now) {
    if (bytes > session::Window::kLightBytesMax) note_long_reply(lane, place, bytes, sent_at, now);
  }
  // Call it for a reply that nobody waits for. More of them may follow, unless the node is told [abandoned-reads].
  void note_unwanted_reply(size_t bytes) {
    if (bytes > session::Window::kLightBytesMax) due_at_ = review_at_;
  }
  // Whether this reply to a read has to be dropped, and the read sent again.
  [[nodiscard]] bool lacks_room_for(const Outstanding& request, size_t bytes) {
    return bytes > session::Window::kLightBytesMax && is_slot(request.place) && !request.is_write() &&
           room_.is_jammed() && !clients_.is_next(request.to.ticket);
  }

 private:
  // Ids ascend, and no lane uses one twice.
  struct Wishes {
    std::vector<uint64_t> held;
    std::vector<uint64_t> abandoned;
  };
  // What a later request of the slot would take along.
  struct HeldInSlot {
    size_t count = 0;
    Micros came_at = 0;                   // of the youngest
    std::set<session::ClientId> clients;  // 0 if the node does not know the client
  };
  // What a review has found in the earlier requests of a link.
  struct LinkReview {
    size_t heavy_max = SIZE_MAX;
    uint64_t last_id = 0;  // of all that are in flight
    size_t heavy = 0;
    size_t parked = 0;       // heavy requests of parked slots
    size_t early_bytes = 0;  // that are expected in the replies to heavy writes that are not their clients' first
    size_t early_bytes_max = SIZE_MAX;
    std::map<Place, HeldInSlot> held_in_order;
    std::map<Place, bool> awaited;  // see Dispatcher::is_awaited()
  };

  void note_long_reply(const Lane& lane, Place place, size_t bytes, Micros sent_at, Micros now);
  [[nodiscard]] const MemoryBudget& budget() const { return clients_.env().settings.memory_budget(); }
  [[nodiscard]] size_t budget_bytes() const { return static_cast<size_t>(budget().clients); }
  [[nodiscard]] bool review_if_needed(Micros now);
  void review(Micros now);
  [[nodiscard]] Wishes wishes_for(const Lane& lane, std::set<session::ClientId>& slowed, Micros now);
  [[nodiscard]] bool must_hold(LinkReview& link, session::Client& client, const InFlight& item, Micros now);
  [[nodiscard]] bool lacks_room_if_early(LinkReview& link, const session::Client& client, const Outstanding* request);
  [[nodiscard]] bool exceeds_window(session::Client& client, uint64_t position, Micros now) const;
  [[nodiscard]] bool is_awaited(LinkReview& link, Place place) const;
  [[nodiscard]] bool takes_many_along(const LinkReview& link, const Outstanding& request, bool weighs) const;
  void tell(Lane& lane, const Wishes& wishes);
  [[nodiscard]] bool is_heavy(const session::Client& client, const Outstanding* request) const;

  session::Clients& clients_;
  session::Connections& connections_;
  session::Room& room_;
  Links& links_;
  Dispatcher& dispatcher_;
  std::map<MemberId, std::vector<uint64_t>> abandoned_;  // as the nodes have been told
  std::map<MemberId, LinkReview> with_held_;  // the last reviews of the links whose held requests can be taken along
  // The links on which long replies queue up, with the times of the last ones, of which there is at least one.
  std::map<MemberId, std::deque<Micros>> crowded_;
  size_t long_reply_bytes_ = 0;         // of the last one on a crowded link
  std::set<Place> heavy_places_;        // that have had long replies meanwhile
  bool waits_for_memory_ = false;       // some request was held for that in the last review
  bool expects_early_replies_ = false;  // the last review has found more of them than fit
  std::set<session::ClientId> slowed_;  // nodes hold requests of these clients, so they must send no later ones
  bool is_flooded_ = false;
  Micros review_at_ = 0;  // at the earliest
  Micros due_at_ = kNever;
  Micros rerouted_at_ = 0;
};

}  // namespace chainring::router
