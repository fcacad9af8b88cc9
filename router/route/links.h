// The router's links: one to each member that serves slots or may soon serve them, and one to the coordinators' leader.
//
// The router reaches a silent member through another member. It tries up to two of them in turn, and prefers those on a
// third host. It accuses a member after two leases of silence on both the direct link and the relayed ones, but only if
// it could hear the leader during that time [gray-failure].
//
// Thread-safety: none. Transport, Random, Log and the Handler are not owned and outlive it.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "peer/coordinator_link.h"
#include "peer/peer.h"
#include "ring/table.h"
#include "router/route/route.h"
#include "session/sender/lanes.h"

namespace chainring::router {

using session::InFlight, session::Lane;

class Links final : public session::Lanes {
 public:
  // Events of the links for their owner. Called from on_event(), tick() and apply_table().
  class Handler {
   public:
    virtual ~Handler() = default;
    virtual void on_frame(Lane& lane, const protocol::Frame& frame) = 0;
    // Something else has happened on a link than that frames came, so tick() may have work.
    virtual void on_change() = 0;
    virtual void on_open(Lane& lane) = 0;
    // The link broke. `items` were in flight on it, in that order. The lane may be destroyed after the call.
    virtual void on_broken(Lane& lane, const std::vector<InFlight*>& items) = 0;
    // A node owes answers and gives none. Called again while that lasts.
    virtual void on_silent(Lane& lane) = 0;
  };

  // REQUIRES: the setting `coordinators` names one.
  Links(Transport& transport, Random& random, Log& log, const Settings& settings, Handler& handler);

  [[nodiscard]] const Transport& transport() const { return transport_; }

  // Dials members that are new in the chains, and closes links to members that are in no chain. Members of intended
  // chains and learners count too: they may become heads in a moment.
  // A member that is gone for good is disconnected as well, even when a chain that stands still names it. A later
  // incarnation at its address takes each link for the only one from this router, and would close the earlier one.
  void apply_table(const ring::Table& table, Micros now);

  // Keeps links to these members too, although they may be in no chain. It replaces the members of the last call.
  // REQUIRES: `table` is the one last applied, and lists them.
  void also_link_to(std::set<MemberId> members, const ring::Table& table, Micros now);

  // While the result lives, apply_table() keeps the member's link although it is in no chain, unless that link has
  // closed. A backup still reads the keys that have left a node [old-state-first].
  [[nodiscard]] std::shared_ptr<const void> keep_link(MemberId member) const;

  // The leader says that this process has exited [early-failover]. Its link counts as broken from now on.
  void on_exit(Incarnation exited, Micros now);

  // Returns whether the event was one of these links'.
  bool on_event(const NetEvent& event, Micros now, const peer::PeerIdentity& ours);
  void tick(Micros now, const peer::PeerIdentity& ours);
  // Sends the requests of this turn, in one batch for each node. It visits only the lanes that were used, and returns
  // when these need tick().
  [[nodiscard]] Micros end_turn(Micros now);
  [[nodiscard]] protocol::Cut cut() const { return cut_; }
  [[nodiscard]] uint64_t cross_zone_bytes() const { return cross_zone_bytes_; }
  [[nodiscard]] Micros next_tick() const;

  [[nodiscard]] bool has_lapsed(MemberId member) const override { return !live_.contains(member); }
  [[nodiscard]] bool may_be_about_to_lapse(MemberId member, Micros now) const override;
  [[nodiscard]] Lane* member_lane(MemberId member) const;  // nullptr for a member without a link
  [[nodiscard]] std::vector<Lane*> open_node_lanes() const;
  [[nodiscard]] bool reaches_a_node() const;
  // Whether the member is in a chain and is to stay there. Other routers may have no link yet, or no link any more, to
  // the rest.
  [[nodiscard]] bool is_linked_by_all(MemberId member) const { return staying_.contains(member); }
  [[nodiscard]] std::set<std::string> reached_hosts() const;  // the announced hosts of the nodes with an open link
  // Whether the links to at least half of the cluster's zones have fallen silent. A host without a zone counts as a
  // zone. A link that the other end has closed does not count, because that node is lost to all routers
  // [cut-off-router].
  [[nodiscard]] bool has_lost_half() const;
  // For on_frame(): the frame has cost so much, as a session::TurnLine counts. When a link has used up its share of the
  // turn, its further frames wait [fan-out-yields].
  void spend(Lane& lane, size_t cost, Micros now);
  // The node of this lane has sent `unheard` [one-way-silence].
  void on_unheard(const Lane& lane, const protocol::Frame& frame, Micros now);
  // The leader knows no router that does better than this one did at that time. If this one reached no node then, it
  // uses even links that drop large packets, because they still serve small requests [large-packets].
  void on_no_better_router(Micros reported_at);
  // The leader has sent a grant. From now on a node that sends nothing for the length of a lease, not even when asked,
  // is dialled anew.
  void on_grant(Micros lease, Micros now) {
    lease_ = lease;
    granted_at_ = now;
  }
  [[nodiscard]] Micros lease() const { return lease_; }            // 0 before the first grant
  [[nodiscard]] Micros granted_at() const { return granted_at_; }  // when the last grant came; 0: none has
  // The coordinator that leads, or that is asked for the leader.
  [[nodiscard]] const Address& leader_address() { return coordinators_.link().address(); }
  // Lanes of nodes that were not heard for twice that time, directly or through another member. Empty while this router
  // itself has not heard the leader without a pause for as long: then the router was cut off, perhaps together with
  // some nodes.
  [[nodiscard]] std::vector<const Lane*> silent_node_lanes(Micros now) const;
  // Calls visit(lane) for each node in the table's chains, linked or not.
  template <class Visit>
  void for_each_node(Visit&& visit) const {
    for (const auto& [id, node] : nodes_) visit(std::as_const(node->lane));
  }
  // Sends the leader a message that has no reply.
  template <class Message>
  void tell_leader(protocol::FrameType type, const Message& message) {
    coordinators_.link().send(type, message);
  }
  [[nodiscard]] size_t node_count() const { return nodes_.size(); }

  // The supposed leader has named another coordinator as the leader. The next tick() acts on it, so this may be called
  // from inside on_frame().
  void set_leader_hint(Address leader) { leader_hint_ = LeaderHint{leader_.conn(), std::move(leader)}; }
  // The supposed leader is silent: try the next coordinator.
  void suspect_leader(Micros now);

 private:
  struct NodeLane : Lane {
    using Lane::Lane;
    bool crosses_zones = false;
    size_t last_frame_bytes = SIZE_MAX;  // in the present event
  };
  struct NodeLink {
    NodeLink(Links& links, const protocol::TableMember& member);
    const Incarnation incarnation;
    const std::string zone;  // or its host, if it has none
    peer::PeerLink link;
    NodeLane lane;
    ConnId indexed = kNoConn;   // its key in by_conn_
    unsigned relays_tried = 0;  // members that were tried as relays since it was last dialled directly
    size_t spent = 0;           // in the turn at spent_at
    Micros spent_at = 0;
    size_t first_relay = 0;  // drawn
    bool gone = false;       // for good: at its address listens nobody, or another incarnation
    std::function<void(const protocol::Frame&)> on_frame;
    const std::shared_ptr<const bool> keepers = std::make_shared<bool>();  // only its use count matters
  };

  NodeLink& add_node(const protocol::TableMember& member);
  void index_chains(const ring::Table& table);
  void update_connection(NodeLink& node, Micros now);
  void resume_frames(NodeLink& node, Micros now);
  void choose_relay(NodeLink& node);
  void on_cut(const protocol::Frame& frame);
  void send_cut(Lane& lane) const;
  void update_leader_lane();
  void check_reachability(Micros now);

  Transport& transport_;
  Random& random_;
  Log& log_;
  const Settings& settings_;
  Handler& handler_;
  Lane::List used_;  // the lanes of nodes that have sent or received in this turn
  uint64_t cross_zone_bytes_ = 0;
  peer::CoordinatorLink coordinators_;
  std::function<void(const protocol::Frame&)> on_leader_frame_;
  struct LeaderHint {
    ConnId by;
    Address leader;
  };
  std::optional<LeaderHint> leader_hint_;
  std::map<MemberId, std::unique_ptr<NodeLink>> nodes_;
  std::set<MemberId> live_;  // of the table
  std::set<MemberId> staying_;
  std::set<MemberId> also_linked_;
  boost::unordered_flat_map<ConnId, NodeLink*> by_conn_;
  mutable Lane* last_found_ = nullptr;  // by member_lane()
  protocol::Cut cut_ = 0;               // the highest cut number that a node has sent [one-cut]
  Micros lease_ = 0;                    // 0: nothing is expected
  Micros granted_at_ = 0;
  Micros reached_node_at_ = 0;  // the last tick with an open link to a node
  // Since when this router has heard them without a pause as long as lease_; kNever while it does not hear them.
  Micros reachable_since_ = 0;         // any peer
  Micros leader_reachable_since_ = 0;  // the leading coordinator
};

}  // namespace chainring::router
