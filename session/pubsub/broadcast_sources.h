// The processes that report changes to the clients with CLIENT TRACKING BCAST: the heads of the slots, and the leading
// coordinator for Raft locks.
//
// **[broadcast-gaps]** A client with BCAST may cache any key with its prefixes, so it is told to discard everything
// whenever a source may have left out a change. That is when the leader changes, and when there is a change in the set
// of nodes that have a lease and know its prefixes.
//
// ListenerLinks tells the nodes of the prefixes. This class tells the leader [locks-tracked].
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/frame.h"
#include "session/pubsub/doubt.h"

namespace chainring::session {

class Subscriptions;
class Tracking;

class BroadcastSources {
 public:
  // A coordinator that does not lead yet ignores the prefixes, so they are repeated at this interval.
  static constexpr Micros kRepeatInterval = 100 * kMicrosPerMilli;
  // A leader that does not answer holds up new subscriptions for so long.
  static constexpr Micros kPatience = 500 * kMicrosPerMilli;

  // What this process knows of the nodes. Any change of it may hide a change of keys.
  struct Nodes {
    std::vector<ConnId> informed;  // the links to the nodes that have a lease and have confirmed the listeners
    bool lacks_head = false;       // the head of some slot is not among them
    MemberId last_member = 0;      // a new one may have come and gone in cluster maps that this process has not seen
    TableVersion last_loss = 0;
    friend bool operator==(const Nodes&, const Nodes&) = default;
  };

  BroadcastSources(const Subscriptions& subscriptions, Tracking& tracking, Transport& transport)
      : subscriptions_(subscriptions), tracking_(tracking), transport_(transport) {}

  // Whether update() has anything to do.
  [[nodiscard]] bool in_use() const { return !told_.names.empty() || !is_known(); }
  // Takes what Subscriptions::take_changes() has returned.
  void change(const protocol::Listeners& changes, Micros now);
  // Takes listeners_known and listeners_missed. Returns false if the frame is not from the leader.
  bool on_frame(ConnId link, const protocol::Frame& frame);
  // Call it in each turn while in_use(), before subscriptions are confirmed. `leader` is kNoConn without a link.
  void update(Nodes nodes, ConnId leader, Micros now);
  // The version up to which subscriptions may be confirmed.
  [[nodiscard]] uint64_t confirmable(Micros now) const {
    return is_known() || leader_ == kNoConn || now >= waits_until_ ? UINT64_MAX : known_;
  }
  [[nodiscard]] Micros next_tick() const;

 private:
  [[nodiscard]] bool is_known() const { return known_ >= told_.version; }
  void follow_leader(ConnId leader, Micros now);

  const Subscriptions& subscriptions_;
  Tracking& tracking_;
  Transport& transport_;
  Nodes nodes_;
  Doubt doubt_;
  protocol::Listeners told_;  // to the leader
  ConnId leader_ = kNoConn;
  uint64_t known_ = 0;  // the version that the present leader has confirmed
  Micros tell_at_ = kNever;
  Micros waits_until_ = 0;
};

}  // namespace chainring::session
