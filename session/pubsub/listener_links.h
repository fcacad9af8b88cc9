// The side of a process with subscribers towards the nodes. It tells them which channels its clients listen to, and
// confirms a subscription when they know of it [subscribe-confirmed]. It takes each message once [messages-kept], and
// closes the subscribers that may have missed one [gap-closes].
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include <functional>
#include <optional>

#include "protocol/channels/name_table.h"
#include "protocol/wire/delivery_messages.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"
#include "session/pubsub/broadcast_sources.h"
#include "session/pubsub/subscriptions.h"

namespace chainring::session {

class ListenerLinks {
 public:
  // A node that heads no slot holds up subscriptions for so long after its link was last up.
  static constexpr Micros kPatience = 500 * kMicrosPerMilli;
  // A head does so for this many times request-timeout-ms. Then the subscribers are closed.
  static constexpr Micros kCutOffTimeouts = 2;
  // The size of one part of a whole list, and how many frames of the list a node may leave unanswered.
  static constexpr size_t kPartBytes = 64 << 10;
  static constexpr size_t kUnansweredPartsMax = 4;

  ListenerLinks(Subscriptions& subscriptions, Tracking& tracking, Transport& transport)
      : subscriptions_(subscriptions), transport_(transport), broadcasts_(subscriptions, tracking, transport) {}

  // Tells what Subscriptions::take_changes() has returned. The changes are in force at `known_here` at the earliest.
  void change(protocol::Listeners changes, Micros now, Micros known_here = 0);
  // The changes from `version` on are not in force before `until`.
  void delay(uint64_t version, Micros until);
  // A node tells this of its own room, which comes by no link [subscriptions-fit].
  void set_own_room(const protocol::ListenerRoom& room);
  // Whether there was any change. Before that, update() has nothing to do.
  [[nodiscard]] bool in_use() const { return version_ != 0; }
  [[nodiscard]] bool is_settled() const { return settled_ == version_; }  // all changes are in force
  // Call it once in a turn, after change() and on_frame(). `self` is kNoMember at a router. `link_to` returns kNoConn
  // while the link to that member is down, and `leader` is kNoConn while the link to the leading coordinator is.
  void update(const protocol::TableMessage& map, MemberId self, const std::function<ConnId(MemberId)>& link_to,
              ConnId leader, Micros now);
  // update() does this too. But several maps may arrive in one turn, and a skipped one leaves doubts [gap-closes].
  void follow_map(const protocol::TableMessage& map, MemberId self, Micros now);
  // The live nodes that have yet to say whether they have missed a subscription. They need a link even in no chain.
  [[nodiscard]] std::set<MemberId> nodes_in_doubt() const;
  [[nodiscard]] Micros next_tick() const { return due_at_; }
  [[nodiscard]] const std::vector<uint64_t>& paced() const { return subscriptions_.backlog().paced(); }

  // Takes listeners_known, listeners_missed, delivered_wanted, delivery and published. Returns the message in the
  // frame, if it has one.
  std::optional<protocol::Published> on_frame(ConnId link, const protocol::Frame& frame);
  // REQUIRES for both: the slot is below kSlotCount.
  void receive(const protocol::Delivery& delivery, std::string_view text);
  [[nodiscard]] protocol::MessageId last_received(Slot slot) const {
    return received_.empty() ? protocol::MessageId() : received_[slot];
  }

 private:
  struct Node {
    ConnId link = kNoConn;
    uint64_t known = 0;         // the version that it surely knows
    bool was_told = false;      // on any link
    bool has_answered = false;  // on this link
    Micros answered_at = 0;     // the last update() at which that was so
    Micros needed_at = 0;       // the same, or when it became a head, or when it was last given up
    bool is_live = false;
    bool is_gone = false;
    bool is_in_chain = false;
    bool heads = false;  // and is live
    bool is_given_up = false;
    bool may_have_missed = false;  // it may have been a head while it did not know of a confirmed subscription
    // The last cluster map under which it knew of all confirmed subscriptions, and their version at that time.
    TableVersion informed_in = 0;
    uint64_t informed_of = 0;
    // These three are about the present link.
    protocol::ListenerRoom room = {};
    std::optional<protocol::NameTable::Cursor> listed = {};  // while the whole list is being sent
    size_t unanswered_parts = 0;
  };

  void send_list(Node& node);
  void on_known(ConnId link, const protocol::ListenersKnown& known);
  void on_missed(ConnId link, const protocol::ListenersMissed& missed);
  void follow_link(Node& node, ConnId link, Micros now);
  void check_for_loss(const protocol::TableMessage& map);
  // Returns whether some slot may have changed its chain twice since the last map.
  [[nodiscard]] bool follow_epochs(const protocol::TableMessage& map);
  void check_for_gap(Node& node, Micros now);
  [[nodiscard]] BroadcastSources::Nodes informed_nodes(MemberId self) const;
  void settle(Micros now);
  void send_confirmations();

  Subscriptions& subscriptions_;
  Transport& transport_;
  BroadcastSources broadcasts_;
  std::map<MemberId, Node> nodes_;
  protocol::ListenerRoom own_room_;
  uint64_t version_ = 0;
  uint64_t settled_ = 0;
  std::deque<std::pair<uint64_t, Micros>> known_here_;  // versions, and from when on they are in force here
  Micros due_at_ = kNever;
  std::vector<uint64_t> told_paced_;
  // As of the last cluster map.
  TableVersion map_version_ = 0;
  TableVersion last_loss_ = 0;
  MemberId last_member_ = 0;
  Epoch next_epoch_max_ = 0;                // a slot needs more than one change of its chain to get a higher epoch
  std::set<std::vector<MemberId>> chains_;  // those with a member that is not gone

  std::vector<protocol::MessageId> received_;     // by slot; empty before the first message
  std::map<ConnId, std::set<Slot>> unconfirmed_;  // in this turn
};

}  // namespace chainring::session
