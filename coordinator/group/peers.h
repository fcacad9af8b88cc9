// The incoming links of nodes, routers and other coordinators, and the tables that are sent on them. Each name belongs
// to one process: a newcomer with the same name waits or is refused [new-incarnation].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <set>
#include <unordered_map>

#include "coordinator/group/name_claims.h"
#include "coordinator/group/ordered_restart.h"
#include "coordinator/group/raft_group.h"
#include "coordinator/group/strangers.h"
#include "coordinator/group/table_feed.h"
#include "coordinator/group/table_history.h"
#include "peer/relay.h"

namespace chainring::coordinator {

struct Peer {
  peer::PeerIdentity who;
  Micros heard_at = 0;
  std::string host;  // the address that it announces
  uint16_t port = 0;
  uint64_t machine = 0;                    // of a node; see protocol::Heartbeat
  protocol::NodeLoad load;                 // of a node; a router has only `overload`
  std::vector<protocol::NodeTimes> times;  // of a router: how long nodes take to answer it
  protocol::SecretMarks secrets;           // as it told last
  std::optional<TlsState> tls;             // the same
  uint64_t disk_id = 0;                    // of a coordinator; 0: not known yet
  Micros sync_time = 0;                    // of the log of a node or a coordinator
  bool is_blank = false;                   // of a coordinator: as in protocol::Probe
  std::string readmission;               // of a coordinator outside the group: why it is not readmitted, or that it is
  TableFeed tables;                      // active once the peer has sent a heartbeat or subscribed on this link
  std::optional<uint32_t> bounced;       // the last attempt of which a request was bounced [client-order]
  std::optional<uint32_t> ring_bounced;  // the same for RING commands
  uint64_t shared_revision = 0;          // that a node or router knows [shared-scripts, shared-settings]
  uint64_t users_revision = 0;           // that a router or coordinator has confirmed [shared-users]
  uint64_t users_promised = 0;           // of the last change of users that got its OK while it was linked
  uint64_t users_sent = 0;               // the revision of the last list on this link
  std::vector<protocol::RunningFunction> functions;  // of a node, as its last heartbeat said
  bool has_requests = false;                         // it has sent a request or a wait on this link,
  bool is_superseded = false;      // or on a later one: then those on this link are late copies [leader-times-out]
  bool holds_name = false;         // of a coordinator: it is the one process of its name that is heard here
  bool has_newer_map = false;      // it is a node that is not registered for that reason [newer-map-refused]
  bool logged_as_foreign = false;  // it is a coordinator outside the group, and that was logged

  std::optional<protocol::ScriptsVersion> kept_scripts;  // that a node has, or was sent; nullopt: it has not said
  bool is_ready = false;                                 // of a node or a router: the verdict in its last grant
  bool is_stopping = false;                              // of a router, or of the router inside a node
  bool is_asked_for_statement = false;
  std::vector<protocol::ClusterFiles> other_clusters;  // in a node's directory [data-never-hidden]
  std::vector<protocol::FollowerReport> followers;     // of a router

  // Whether it has no lease, and asks the leader whether its users are the newest [admin-needs-contact].
  [[nodiscard]] bool relies_on_queries() const {
    return who.role == PeerRole::router || who.role == PeerRole::coordinator;
  }
};

// The newest report of this cluster's follower. It outlasts the link of the router that has passed it on.
struct HeardStandby {
  protocol::StandbyReport report;
  Micros said_at = 0;
};

class Peers {
 public:
  Peers(const Environment& env, const RingState& ring, RaftGroup& group) : env_(env), ring_(ring), group_(group) {}

  // Answers a handshake. Returns whether the connection has become a Peer's.
  [[nodiscard]] bool on_handshake(ConnId conn, std::span<const std::string> said);
  void on_coordinator_frame(ConnId conn, Peer& peer, const protocol::Frame& frame);
  // Takes the `cut` frame of a node. A number that has risen is sent to all nodes at once [one-cut].
  void on_cut(const protocol::Frame& frame);
  void drop(ConnId conn);

  [[nodiscard]] Peer* find(ConnId conn);  // nullptr: none. Valid until it is dropped.
  [[nodiscard]] const std::unordered_map<ConnId, Peer>& all() const { return peers_; }
  [[nodiscard]] ConnId link_of(Incarnation incarnation) const;  // of a node; kNoConn: none
  // Another coordinator that is linked with this one in either direction, or nullptr. Valid until links change.
  [[nodiscard]] const peer::PeerIdentity* coordinator_named(std::string_view name) const;
  // When a link of an earlier release than this one closed last.
  [[nodiscard]] Micros older_link_closed_at() const { return older_link_closed_at_; }
  // Marks the earlier links of the same process as superseded, and returns them.
  [[nodiscard]] std::vector<ConnId> supersede_earlier(ConnId conn);
  // When a peer that relies_on_queries() was last heard on a link that has closed since.
  [[nodiscard]] Micros closed_link_heard_at() const { return closed_link_heard_at_; }
  // A peer that is frozen or cut off keeps its link for a while.
  [[nodiscard]] bool is_heard(const Peer& peer) const {
    return env_.now.mono - peer.heard_at <= env_.micros(Setting::lease_ms);
  }
  // The other role in the process of a node with a router inside, or nullptr.
  [[nodiscard]] const Peer* partner_of(const Peer& peer) const;
  [[nodiscard]] OrderedRestart& ordered_restart() { return ordered_restart_; }
  [[nodiscard]] std::optional<std::string> restarting() const { return ordered_restart_.awaited(env_.now.mono); }
  [[nodiscard]] Strangers& strangers() { return strangers_; }
  [[nodiscard]] const Strangers& strangers() const { return strangers_; }
  [[nodiscard]] protocol::BackupNews& backups() { return backups_; }
  [[nodiscard]] const protocol::BackupNews& backups() const { return backups_; }
  [[nodiscard]] std::optional<HeardStandby>& standby() { return standby_; }
  [[nodiscard]] const std::optional<HeardStandby>& standby() const { return standby_; }
  [[nodiscard]] peer::Relays& relays() { return relays_; }
  [[nodiscard]] Micros next_tick() const { return relays_.next_tick(); }
  [[nodiscard]] const NameClaims& name_claims() const { return name_claims_; }

  [[nodiscard]] bool may_subscribe(ConnId conn, const Peer& newcomer, TableVersion version);
  // The peer asks for a name that `holder` has renewed at that time. It is refused once the holder is certainly alive.
  void claim_name(ConnId conn, const Address& holder, Micros renewed_at);

  // The peer has this version of the table, and wants newer ones from now on.
  void on_table_version(ConnId conn, Peer& peer, TableVersion has);
  void update_table_feeds();
  void push_tables();
  void send_not_leader(ConnId conn);
  void order_restart();            // of the nodes and routers that are linked now
  void redirect_to_next_leader();  // the links outlast a term
  void log_strangers();

 private:
  [[nodiscard]] bool holds_name(ConnId conn, Peer& newcomer);
  void push_table(ConnId conn, Peer& peer);

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  std::unordered_map<ConnId, Peer> peers_;
  std::set<std::pair<Incarnation, ConnId>> node_links_;  // an index of peers_
  protocol::Cut cut_ = 0;                                // the highest cut number that a node has sent
  Micros closed_link_heard_at_ = INT64_MIN / 2;
  Micros older_link_closed_at_ = INT64_MIN / 2;
  peer::Relays relays_{env_.transport};
  Strangers strangers_{env_};
  peer::LoggedRefusals logged_refusals_;
  NameClaims name_claims_{env_.micros(Setting::lease_ms)};
  OrderedRestart ordered_restart_;
  protocol::BackupNews backups_;
  std::optional<HeardStandby> standby_;
  TableHistory tables_;
  std::vector<ConnId> tables_due_;         // links that may need the newest table, although it is not new in this turn
  std::vector<ConnId> tables_in_transit_;  // links whose table may still wait to leave
};

}  // namespace chainring::coordinator
