// What nodes send unasked for this router's clients: messages of the channels that they listen to, and changes of the
// keys that they cache. Where its own clients alone listen and publish, the router gets a lease on the channel and
// carries the messages by itself [channel-order].
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Memory: see ChannelLeases.
#pragma once

#include <array>
#include <map>

#include "router/operation/operation.h"
#include "session/pubsub/listener_links.h"

namespace chainring::router {

class Channels {
 public:
  Channels(session::Clients& clients, Links& links, Dispatcher& dispatcher, const ring::Table& table,
           Transport& transport, Incarnation self)
      : clients_(clients),
        links_(links),
        dispatcher_(dispatcher),
        table_(table),
        self_(self),
        listener_links_(clients.subscriptions(), clients.tracking(), transport) {}

  // REQUIRES: its type is invalidated, script_ran, or one that session::ListenerLinks takes.
  void on_frame(Lane& lane, const protocol::Frame& frame, Micros now);
  // Answers a PUBLISH under a lease. Returns false when the channel's head has to.
  [[nodiscard]] bool publish_here(const session::ClientRequest& request, Micros now);
  // Call it after each change of the table or the links. What `placing` refers to outlives this object.
  void forget_keys_of_lost_heads(const Placing& placing);
  void follow_map(Micros now);          // for each cluster map
  void announce_listeners(Micros now);  // at the end of each turn
  [[nodiscard]] Micros next_tick() const { return listener_links_.next_tick(); }

 private:
  using Leases = std::map<std::string, Micros, std::less<>>;  // by channel: when each ends
  struct SlotHead {
    ConnId link = kNoConn;
    Epoch epoch = 0;
  };
  void take_lease(const protocol::Published& message, Micros now);

  session::Clients& clients_;
  Links& links_;
  Dispatcher& dispatcher_;
  const ring::Table& table_;
  const Incarnation self_;
  session::ListenerLinks listener_links_;
  std::array<Leases, protocol::kChannelKinds> leases_;
  Micros expire_leases_at_ = 0;
  ConnId leader_link_ = kNoConn;                                     // as of the last change
  std::vector<SlotHead> heads_ = std::vector<SlotHead>(kSlotCount);  // as of the last change
};

}  // namespace chainring::router
