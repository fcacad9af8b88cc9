#include "coordinator/group/peers.h"

#include <algorithm>

#include "base/text.h"
#include "peer/inner_router.h"

namespace chainring::coordinator {

constexpr size_t kPeersMax = 16384;

bool Peers::on_handshake(ConnId conn, std::span<const std::string> said) {
  const Result<peer::PeerIdentity> dialler =
      peer::parse_peer_request(std::vector<std::string_view>(said.begin(), said.end()));
  // Coordinators belong to one Raft group. Nodes and routers belong to the cluster, which may have outlived several
  // groups [next-generation].
  peer::PeerIdentity ours = group_.self();
  const bool in_group = !dialler.ok() || dialler->role == PeerRole::coordinator;
  if (!in_group) ours.cluster_id = ring_.cluster_id();
  if (const std::optional<Address> to = peer::relay_target(said)) {
    const std::vector<ListedCoordinator>& listed = group_.identity().roster.coordinators;
    const bool known =
        std::any_of(listed.begin(), listed.end(), [&](const auto& one) { return Address{one.host, one.port} == *to; });
    relays_.answer(env_.log, logged_refusals_, conn, said, ours, known, env_.now.mono);
    return false;
  }
  // A stranger takes the link only from a coordinator that names no cluster.
  peer::PeerIdentity neutral = ours;
  neutral.cluster_id = 0;
  const bool asks_stranger = !in_group && group_.ready() && dialler->role != PeerRole::parent &&
                             peer::clusters_differ(ours, *dialler) && peer::accept_peer(neutral, said).ok() &&
                             strangers_.on_dial(*dialler);
  if (asks_stranger) ours = neutral;
  const auto theirs =
      peer::answer_peer(env_.transport, env_.log, logged_refusals_, conn, said, ours, peers_.size(), kPeersMax);
  if (!theirs) return false;
  if (asks_stranger) {
    strangers_.adopt(conn, *theirs);
    return false;
  }
  peers_[conn].who = *theirs;
  if (theirs->role == PeerRole::coordinator) ordered_restart_.on_arrival(*theirs);
  if (theirs->role != PeerRole::node) return true;
  node_links_.emplace(theirs->incarnation, conn);
  if (cut_ != 0) env_.send(conn, FrameType::cut, protocol::CutNumber{cut_});
  return true;
}

void Peers::on_cut(const protocol::Frame& frame) {
  const auto heard = frame.read<protocol::CutNumber>();
  if (!heard || heard->number <= cut_) return;
  cut_ = heard->number;
  for (const auto& [incarnation, conn] : node_links_) env_.send(conn, FrameType::cut, protocol::CutNumber{cut_});
}

void Peers::drop(ConnId conn) {
  const auto dropped = peers_.extract(conn);
  if (dropped.empty()) return;
  const Peer& peer = dropped.mapped();
  node_links_.erase({peer.who.incarnation, conn});
  if (peer.relies_on_queries()) closed_link_heard_at_ = std::max(closed_link_heard_at_, peer.heard_at);
  if (peer.who.versions.newest < env_.version().release().newest) older_link_closed_at_ = env_.now.mono;
  env_.transport.close(conn);
}

Peer* Peers::find(ConnId conn) {
  const auto at = peers_.find(conn);
  return at == peers_.end() ? nullptr : &at->second;
}

ConnId Peers::link_of(Incarnation incarnation) const {
  ConnId latest = kNoConn;  // it may have dialled again; connection ids grow
  for (auto at = node_links_.lower_bound({incarnation, kNoConn}); at != node_links_.end() && at->first == incarnation;
       ++at) {
    latest = at->second;
  }
  return latest;
}

const Peer* Peers::partner_of(const Peer& peer) const {
  if (peer.who.role == PeerRole::router) {
    const auto node = peers_.find(link_of(peer::node_around(peer.who.incarnation)));
    return node == peers_.end() ? nullptr : &node->second;
  }
  for (const auto& [conn, other] : peers_) {
    if (other.who.incarnation == peer::router_inside(peer.who.incarnation) && other.tables.wanted()) return &other;
  }
  return nullptr;
}

const peer::PeerIdentity* Peers::coordinator_named(std::string_view name) const {
  for (const auto& other : group_.links().others()) {
    if (other->name == name && other->link->up()) return &other->link->theirs();
  }
  for (const auto& [conn, peer] : peers_) {
    if (peer.holds_name && peer.who.id == name) return &peer.who;
  }
  return nullptr;
}

std::vector<ConnId> Peers::supersede_earlier(ConnId conn) {
  std::vector<ConnId> earlier;
  const Incarnation incarnation = peers_.at(conn).who.incarnation;
  for (auto& [other, peer] : peers_) {
    if (other >= conn || peer.who.incarnation != incarnation) continue;
    peer.is_superseded = true;
    earlier.push_back(other);
  }
  return earlier;
}

void Peers::on_coordinator_frame(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  if (!holds_name(conn, peer)) return;
  if (frame.type == FrameType::probe) {
    const auto theirs = frame.read<protocol::Probe>();
    if (!theirs || theirs->name != peer.who.id) return;
    peer.host = theirs->host;
    peer.port = theirs->port;
    peer.disk_id = theirs->disk_id;
    peer.is_blank = theirs->is_blank;
    peer.sync_time = theirs->sync_time;
    peer.secrets = theirs->secrets;
    peer.tls = theirs->tls;
    group_.on_probe(*theirs, {peer.who.versions.newest, frame.version});
    protocol::Probe answer = group_.probe();
    answer.asked_at = theirs->asked_at;
    env_.send(conn, FrameType::probe, answer);
    // A leader that waits for RING RECOVER has no list of coordinators yet.
    const bool foreign =
        group_.ready() && theirs->founded && find_disk(ring_.coordinators(), theirs->disk_id) == nullptr;
    if (!foreign || std::exchange(peer.logged_as_foreign, true)) return;
    return env_.log.info(concat("coordinator ", theirs->name, " is not a member of the group: RING COORDINATOR ADD ",
                                theirs->name, " ", theirs->host, ":", theirs->port, " would add it"));
  }
  if (frame.type == FrameType::ping) return peer::send_pong(env_.transport, conn);
  if (frame.type != FrameType::raft || !group_.replica().founded()) return;
  const auto message = frame.read<raft::Message>();
  if (!message) return env_.log.warning(concat("coordinator ", peer.who.id, " sent a malformed message"));
  group_.links().note_contact(*message, env_.now.mono);
  group_.replica().step(*message);
}

void Peers::send_not_leader(ConnId conn) {
  const Address leader = group_.leader_address();
  env_.send(conn, FrameType::not_leader, protocol::NotLeader{leader.host, leader.port, group_.has_heard_leader()});
}

void Peers::order_restart() {
  for (const auto& [conn, peer] : peers_) {
    if (peer.who.role == PeerRole::node || peer.who.role == PeerRole::router)
      env_.send(conn, FrameType::restart, protocol::RestartOrder{});
  }
}

// Nodes and routers that were served here have to find the next leader.
void Peers::redirect_to_next_leader() {
  for (auto& [conn, peer] : peers_) {
    if (peer.tables.wanted()) send_not_leader(conn);
    peer.tables.leadership_ended();
    peer.has_newer_map = false;
  }
  ordered_restart_.end();
  tables_ = {};
  tables_due_.clear();
}

// A router that has a table has held its name before. It keeps it when it comes to a new leader second.
bool Peers::may_subscribe(ConnId conn, const Peer& newcomer, TableVersion version) {
  if (version != 0 || newcomer.tables.wanted()) return true;
  for (const auto& [other_conn, holder] : peers_) {
    const bool holds = holder.who.role == PeerRole::router && holder.who.id == newcomer.who.id &&
                       holder.who.incarnation != newcomer.who.incarnation && holder.tables.wanted() &&
                       env_.now.mono - holder.heard_at <= env_.micros(Setting::lease_ms);
    if (!holds) continue;
    claim_name(conn, {holder.host, holder.port}, holder.heard_at);
    return false;
  }
  return true;
}

// Each coordinator hears only one process of a name. So a second one, perhaps with a copy of the first one's directory,
// neither votes nor changes the roster.
bool Peers::holds_name(ConnId conn, Peer& newcomer) {
  if (newcomer.holds_name) return true;
  std::vector<ConnId> silent;
  for (const auto& [other_conn, holder] : peers_) {
    const bool same_name = holder.who.role == PeerRole::coordinator && holder.who.id == newcomer.who.id;
    if (!same_name || !holder.holds_name || holder.who.incarnation == newcomer.who.incarnation) continue;
    if (env_.now.mono - holder.heard_at > kPatienceLeases * env_.micros(Setting::lease_ms)) {
      silent.push_back(other_conn);
      continue;
    }
    const ListedCoordinator* const listed = find_name(group_.identity().roster, newcomer.who.id);
    const Address address = listed == nullptr ? peer::parse_address(env_.transport.peer_name(other_conn))
                                              : Address{listed->host, listed->port};
    claim_name(conn, address, holder.heard_at);
    return false;
  }
  for (const ConnId old : silent) drop(old);
  newcomer.holds_name = true;
  return true;
}

void Peers::claim_name(ConnId conn, const Address& holder, Micros renewed_at) {
  const peer::PeerIdentity& who = peers_.at(conn).who;
  if (!name_claims_.refuses(who.incarnation, renewed_at, env_.now.mono)) return;
  const std::string why = concat("the name belongs to the one at ", holder.host, ":", holder.port);
  const std::string name = concat(peer::role_name(who.role), " ", who.id);
  if (logged_refusals_.is_new(name, why)) {
    env_.log.info(
        concat("another ", name, " at ", env_.transport.peer_name(conn), " is refused: ", why, " (logged once)"));
  }
  env_.send(conn, FrameType::name_taken, protocol::NameTaken{holder.host, holder.port});
}

void Peers::on_table_version(ConnId conn, Peer& peer, TableVersion has) {
  peer.tables.on_version_reported(has, env_.now.mono, env_.micros(Setting::heartbeat_ms));
  if (peer.tables.is_due(ring_.version())) tables_due_.push_back(conn);
}

// Only a new version makes this look at all peers.
void Peers::push_tables() {
  if (tables_.newest() != ring_.version()) {
    tables_.add(ring_.table(), env_.version().current());
    for (auto& [conn, peer] : peers_) push_table(conn, peer);
  }
  for (const ConnId conn : tables_due_) {
    if (Peer* const peer = find(conn)) push_table(conn, *peer);
  }
  tables_due_.clear();
}

void Peers::push_table(ConnId conn, Peer& peer) {
  if (!peer.tables.is_due(tables_.newest())) return;
  std::string* const out = env_.transport.output(conn);
  if (out == nullptr) return;
  const std::string& payload = tables_.payload_for(peer.tables.base());
  protocol::append_frame(*out, {FrameType::table, tables_.wire_version()},
                         [&](std::string& body) { body.append(payload); });
  peer.tables.sent(tables_.newest(), env_.now.mono);
  tables_in_transit_.push_back(conn);
}

// REQUIRES: nothing was written to any link in this turn.
void Peers::update_table_feeds() {
  std::erase_if(tables_in_transit_, [&](ConnId conn) {
    const auto peer = peers_.find(conn);
    if (peer == peers_.end()) return true;
    peer->second.tables.on_turn_begin(env_.transport.unsent(conn), env_.transport.backlog_sent(conn), env_.now.mono);
    if (peer->second.tables.is_due(ring_.version())) tables_due_.push_back(conn);
    return !peer->second.tables.is_leaving();
  });
}

// The group waits for all of them before it is founded.
void Peers::log_strangers() {
  for (const auto& other : group_.links().others()) {
    const std::string_view trouble = other->link->trouble();
    if (!trouble.starts_with(peer::kStrangerTrouble) || !logged_refusals_.is_new(other->name, trouble)) continue;
    env_.log.warning(peer::no_coordinator(other->link->address(), trouble));
  }
}

}  // namespace chainring::coordinator
