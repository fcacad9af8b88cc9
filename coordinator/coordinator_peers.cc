// Incoming links of nodes, routers and the other coordinators.

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/coordinator.h"

namespace chainring::coordinator {
namespace {

// A peer with more than this waiting to be sent to it is disconnected; it dials again and asks again.
constexpr size_t kPeerUnsentBytesMax = size_t{256} << 20;
constexpr size_t kPeersMax = 16384;
// A leader that was silent for so many of its heartbeats is not recommended to nodes and routers.
constexpr Micros kHeartbeatsHeard = 3;
constexpr size_t kNameBytesMax = 128;  // of names, hosts and zones in a heartbeat

// Whether operators can be shown this text.
bool is_showable(std::string_view text) { return text.size() <= kNameBytesMax && !has_control_characters(text); }

bool sensible(const protocol::Heartbeat& heartbeat) {
  return !heartbeat.name.empty() && is_showable(heartbeat.name) && heartbeat.incarnation != 0 &&
         !heartbeat.host.empty() && is_showable(heartbeat.host) && heartbeat.port != 0 &&
         is_showable(heartbeat.failure_host) && is_showable(heartbeat.failure_zone) && heartbeat.weight >= 1 &&
         heartbeat.weight <= kNodeWeightMax;
}

}  // namespace

void Coordinator::on_peer_handshake(ConnId conn) {
  const std::span<const std::string> said = clients_.peer_args();
  const Result<session::PeerIdentity> dialler =
      session::parse_peer_request(std::vector<std::string_view>(said.begin(), said.end()));
  // Coordinators belong to one Raft group. Nodes and routers belong to the cluster, which may have outlived several
  // groups [next-generation].
  session::PeerIdentity ours = self_;
  const bool in_group = !dialler.ok() || dialler->role == session::PeerRole::coordinator;
  if (!in_group) ours.cluster_id = state_.ring().cluster_id();
  if (const std::optional<Address> to = session::relay_target(said)) {
    const std::vector<ListedCoordinator>& listed = identity_.roster.coordinators;
    const bool known =
        std::any_of(listed.begin(), listed.end(), [&](const auto& one) { return Address{one.host, one.port} == *to; });
    return relays_.answer(log_, logged_refusals_, conn, said, ours, known, now_.mono);
  }
  const auto theirs =
      session::answer_peer(transport_, log_, logged_refusals_, conn, said, ours, peers_.size(), kPeersMax);
  if (!theirs) return;
  Peer& peer = peers_[conn];
  peer.who = *theirs;
  peer.heard_at = now_.mono;
  on_peer_event({NetEvent::Kind::input, conn});
}

void Coordinator::drop_peer(ConnId conn) {
  lock_participant_.link_closed(conn);
  if (peers_.erase(conn) != 0) transport_.close(conn);
}

void Coordinator::on_peer_event(const NetEvent& event) {
  if (event.kind == NetEvent::Kind::closed) return drop_peer(event.conn);
  if (event.kind != NetEvent::Kind::input) return;
  Peer& peer = peers_.at(event.conn);
  peer.heard_at = now_.mono;
  const bool intact = session::consume_frames(
      transport_, event.conn, [&](const protocol::Frame& frame) { on_peer_frame(event.conn, peer, frame); });
  if (intact && transport_.unsent(event.conn) <= kPeerUnsentBytesMax) return;
  log_.warning(concat("link of ", session::role_name(peer.who.role), " ", peer.who.id,
                      " closed: ", intact ? "it does not read what it is sent" : "it sent malformed bytes"));
  drop_peer(event.conn);
}

void Coordinator::on_peer_frame(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  using protocol::FrameType;
  if (peer.who.role == session::PeerRole::coordinator) return on_coordinator_frame(conn, peer, frame);
  if (peer.who.role == session::PeerRole::node && LockParticipant::handles(frame.type)) {
    return lock_participant_.on_frame(conn, frame, ready());
  }
  switch (frame.type) {
    case FrameType::heartbeat:
      return on_heartbeat(conn, peer, frame.payload);
    case FrameType::subscribe:
      return on_subscribe(conn, peer, frame.payload);
    case FrameType::stopped:
      return on_stopped(peer, frame.payload);
    case FrameType::learned:
      return on_learned(peer, frame.payload);
    case FrameType::rules_checked:
      return on_rules_checked(peer, frame.payload);
    case FrameType::request:
      return on_request(conn, peer, frame.payload);
    default:
      return;  // a peer of a later version may say more
  }
}

void Coordinator::on_coordinator_frame(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  if (!holds_name(conn, peer)) return;
  if (frame.type == protocol::FrameType::probe) {
    const auto theirs = decode<protocol::Probe>(frame.payload);
    if (!theirs || theirs->name != peer.who.id) return;
    peer.host = theirs->host;
    peer.port = theirs->port;
    peer.disk_id = theirs->disk_id;
    peer.secrets = theirs->secrets;
    on_probe(*theirs);
    if (std::string* out = transport_.output(conn)) {
      protocol::append_frame(*out, protocol::FrameType::probe, probe(), {});
    }
    const bool foreign =
        leading_ && theirs->founded && find_disk(state_.ring().coordinators(), theirs->disk_id) == nullptr;
    if (!foreign || std::exchange(peer.logged_as_foreign, true)) return;
    return log_.info(concat("coordinator ", theirs->name, " is not of the group: RING COORDINATOR ADD ", theirs->name,
                            " ", theirs->host, ":", theirs->port, " would make it a member"));
  }
  if (frame.type == protocol::FrameType::ping) return session::send_pong(transport_, conn);
  if (frame.type != protocol::FrameType::raft || !replica_->founded()) return;
  const auto message = decode<raft::Message>(frame.payload);
  if (!message) return log_.warning(concat("coordinator ", peer.who.id, " sent a malformed message"));
  links_.note_contact(*message, now_.mono);
  replica_->step(*message);
}

void Coordinator::send_not_leader(ConnId conn) {
  const Address leader = leader_address();
  if (std::string* out = transport_.output(conn)) {
    protocol::append_frame(*out, protocol::FrameType::not_leader,
                           protocol::NotLeader{leader.host, leader.port, has_heard_leader()}, {});
  }
}

bool Coordinator::has_heard_leader() const {
  if (!replica_->founded()) return false;
  const GroupLinks::Other* leader = links_.find(replica_->leader());
  const Micros patience = kHeartbeatsHeard * settings_.number(Setting::raft_heartbeat_ms) * kMicrosPerMilli;
  return leader != nullptr && leader->heard_at >= 0 && now_.mono - leader->heard_at <= patience;
}

void Coordinator::on_heartbeat(ConnId conn, Peer& peer, std::string_view payload) {
  if (peer.who.role != session::PeerRole::node) return;
  if (!ready()) return send_not_leader(conn);
  const auto heartbeat = decode<protocol::Heartbeat>(payload);
  if (!heartbeat || !sensible(*heartbeat) || heartbeat->name != peer.who.id ||
      heartbeat->incarnation != peer.who.incarnation) {
    return log_.warning(concat("node ", peer.who.id, " sent a heartbeat that cannot be"));
  }
  check_generation(peer.who.id, heartbeat->obeyed);
  if (finished_) return;
  peer.host = heartbeat->host;
  peer.port = heartbeat->port;
  on_table_version(peer, heartbeat->obeyed);
  // All coordinators were down, and the nodes went on.
  if (!clock_.known() && heartbeat->time_ms != 0) clock_.follow(heartbeat->time_ms, now_.mono);
  const Member* const member = state_.ring().find(heartbeat->incarnation);
  if (member == nullptr) return register_member(conn, *heartbeat);
  if (heartbeat->leaving) start_draining(*member);
  suspects_due_ |= suspects_.accused({false, member->listed.id}, heartbeat->silent_members, now_.mono);
  plan_due_ |= mover_.on_room_report(member->listed.id, heartbeat->room);
  peer.load = heartbeat->load;
  peer.secrets = heartbeat->secrets;
  peer.shared_revision = known_revision(heartbeat->shared_revision);
  peer.functions = heartbeat->functions;
  pending_grants_.push_back({conn, heartbeat->incarnation, heartbeat->sent_at, heartbeat->obeyed,
                             heartbeat->shared_revision, heartbeat->wanted_scripts});
}

// A peer that reports its table version wants newer tables.
void Coordinator::on_table_version(Peer& peer, TableVersion has) {
  peer.tables.on_version_reported(has, now_.mono, settings_.number(Setting::heartbeat_ms) * kMicrosPerMilli);
}

void Coordinator::register_member(ConnId conn, const protocol::Heartbeat& heartbeat) {
  // The node may have been a member that was gone for so long that it is forgotten; it must not take the place of its
  // successor. From the newest table it learns that it is no member any more, and ends [new-incarnation]. A node that
  // is really new reports the newest table with its next heartbeat.
  if (heartbeat.obeyed != 0 && heartbeat.obeyed < state_.ring().version()) return;
  if (state_.ring().full()) return log_.warning(concat("node ", heartbeat.name, " is refused: too many members"));
  const auto proposed = registering_.find(heartbeat.incarnation);
  if (proposed != registering_.end() && proposed->second.index > replica_->applied()) return;
  if (!may_register(conn, heartbeat)) return;
  RegisterEntry entry;
  entry.name = heartbeat.name;
  entry.incarnation = heartbeat.incarnation;
  entry.host = heartbeat.host;
  entry.port = heartbeat.port;
  entry.failure_host = heartbeat.failure_host;
  entry.failure_zone = heartbeat.failure_zone;
  entry.weight = heartbeat.weight;
  if (const auto index = propose_entry(encode_entry(entry))) {
    registering_[heartbeat.incarnation] = {entry.name, *index, now_.mono + leases_.lease_us() + leases_.margin_us()};
    log_.info(concat("node ", heartbeat.name, " at ", heartbeat.host, ":", heartbeat.port, " registers"));
  }
}

// [next-generation]: the cluster was recovered without these coordinators and has gone on, so they must not grant
// anything.
void Coordinator::check_generation(std::string_view peer, TableVersion obeyed) {
  if (obeyed >> kGenerationShift <= state_.ring().version() >> kGenerationShift) return;
  end(Status(ErrorCode::invalid_argument,
             concat(peer, " has a table of a later generation: the cluster was recovered without this coordinator, ",
                    "whose directory is of no use any more")));
}

// A node that was asked to end hands its slots to others first.
void Coordinator::start_draining(const Member& member) {
  if (member.draining || member.gone()) return;
  raft::Index& proposed = draining_requests_[member.listed.incarnation];
  if (proposed > replica_->applied()) return;
  const MemberStatesEntry entry{{{member.listed.id, protocol::MemberState::leaving}}};
  if (const auto index = propose_entry(encode_entry(entry))) proposed = *index;
  log_.info(concat("node ", member.listed.name, " was asked to end: the others take over its slots"));
}

void Coordinator::on_subscribe(ConnId conn, Peer& peer, std::string_view payload) {
  if (peer.who.role != session::PeerRole::router) return;
  if (!ready()) return send_not_leader(conn);
  const auto subscribe = decode<protocol::Subscribe>(payload);
  if (!subscribe || !is_showable(subscribe->host))
    return log_.warning(concat("router ", peer.who.id, " sent a malformed frame"));
  check_generation(peer.who.id, subscribe->version);
  if (finished_) return;
  peer.host = subscribe->host;
  peer.port = subscribe->port;
  peer.secrets = subscribe->secrets;
  if (subscribe->tells_times) peer.times = subscribe->times;
  if (may_subscribe(conn, peer, subscribe->version)) on_table_version(peer, subscribe->version);
  suspects_due_ |= suspects_.accused({true, subscribe->incarnation}, subscribe->silent_members, now_.mono);
  peer.shared_revision = known_revision(subscribe->shared_revision);
  if (peer.shared_revision != state_.shared_revision()) tell_shared(conn, {});
  // A router has no lease. This grant only tells it that a leader is there and responds.
  if (std::string* out = transport_.output(conn)) {
    protocol::append_frame(
        *out, protocol::FrameType::grant,
        protocol::Grant{kNoMember, 0, leases_.lease_us(), clock_.at(now_), state_.ring().generation()}, {});
  }
}

// A member's statement about itself. Returns nullopt while this coordinator cannot use it; the member repeats it. Also
// returns nullopt for a statement about another member: an incarnation speaks for itself alone [new-incarnation].
template <class Statement>
std::optional<Statement> Coordinator::statement_of(const Peer& peer, std::string_view payload) const {
  if (!ready()) return std::nullopt;
  auto statement = decode<Statement>(payload);
  if (!statement) {
    log_.warning(concat("node ", peer.who.id, " sent a malformed frame"));
    return std::nullopt;
  }
  const Member* member = state_.ring().find(peer.who.incarnation);
  if (member == nullptr || member->listed.id != statement->member) return std::nullopt;
  return statement;
}

void Coordinator::on_stopped(const Peer& peer, std::string_view payload) {
  if (const auto stopped = statement_of<protocol::Stopped>(peer, payload)) {
    barrier_.on_stopped(*stopped);
    barrier_due_ = true;
  }
}

void Coordinator::on_learned(const Peer& peer, std::string_view payload) {
  if (const auto learned = statement_of<protocol::Learned>(peer, payload)) {
    mover_.on_learned(*learned);
    plan_due_ = true;
  }
}

void Coordinator::on_rules_checked(const Peer& peer, std::string_view payload) {
  if (const auto checked = statement_of<protocol::RulesChecked>(peer, payload)) {
    rules_check_.on_statement(*checked);
    rules_due_ = true;
  }
}

void Coordinator::on_request(ConnId conn, Peer& peer, std::string_view payload) {
  protocol::Request header;
  ByteReader reader(payload);
  reader(header);
  if (reader.failed()) return log_.warning(concat("peer ", peer.who.id, " sent a malformed frame"));
  const bool apart = (header.flags & protocol::kRequestRing) != 0;
  Origin origin{conn, header.id, {}};
  if (!apart) origin.attempt = header.attempt;
  // Requests behind a bounced one must not overtake it [client-order].
  if (origin.attempt && origin.attempt <= peer.bounced) return answer(origin, protocol::ReplyStatus::bounced, {});
  if (!ready()) return answer(origin, protocol::ReplyStatus::not_leader, {});
  // It was sent to an earlier leader, which may have answered another copy without leaving an entry [run-once]. Its
  // sender learns this term from the answer, and sends what it still waits for again.
  const bool other_term = header.number != 0 && header.epoch != term_;
  if (apart && other_term) peer.ring_bounced = std::max(peer.ring_bounced, std::optional(header.attempt));
  if (other_term || (apart && header.attempt <= peer.ring_bounced)) {
    return answer(origin, protocol::ReplyStatus::bounced, {});
  }
  const auto refuse = [&](std::string_view why) {
    std::string body;
    protocol::ReplyWriter(body, protocol::resp_of(header.flags)).error(why);
    answer(origin, protocol::ReplyStatus::done, body);
  };
  const auto of_peer = [&](LockRequest request) {
    // Such requests have a sequence of numbers of their own.
    request.sender = apart ? ~peer.who.incarnation : peer.who.incarnation;
    request.number = header.number;
    request.answered_below = header.answered_below;
    request.sent = protocol::sent_of(header.flags);
    request.may_span = peer.who.role == session::PeerRole::router;
    request.db = header.db;
    request.resp = protocol::resp_of(header.flags);
    return request;
  };
  const std::string_view command = reader.rest();
  if ((header.flags & protocol::kRequestTransaction) != 0)
    return lock_service_.submit(of_peer(LockRequest(origin, command)));
  parser_.next();
  if (parser_.parse(command) != protocol::RequestParser::State::ready || parser_.size() != command.size() ||
      parser_.args().empty() || header.db >= engine::kDatabaseCount) {
    return refuse("ERR a peer forwarded something that is not one request");
  }
  const std::span<const std::string_view> args = parser_.args();
  const protocol::CommandSpec* spec = protocol::find_command(args);
  if (spec == nullptr) return refuse(protocol::errors::unknown_command(args[0], args.data() + 1, args.size() - 1));
  if (!protocol::arity_fits(*spec, args.size())) return refuse(protocol::errors::wrong_arity(spec->name));
  run(of_peer(LockRequest(origin, *spec, args)));
}

void Coordinator::send(ConnId link, protocol::FrameType type, std::string_view payload) {
  std::string* out = transport_.output(link);
  if (out == nullptr) return;
  protocol::append_frame(*out, type, [payload](std::string& body) { body.append(payload); });
}

ConnId Coordinator::link_of_head(Slot slot) const {
  for (const protocol::TableRange& range : state_.ring().ranges()) {
    if (slot < range.first || slot > range.last || range.chain.empty()) continue;
    const Member* head = state_.ring().member(range.chain.front());
    return head == nullptr ? kNoConn : link_of(head->listed.incarnation);
  }
  return kNoConn;
}

ConnId Coordinator::link_of(Incarnation incarnation) const {
  ConnId latest = kNoConn;  // it may have dialled again; connection ids grow
  for (const auto& [conn, peer] : peers_) {
    if (peer.who.role == session::PeerRole::node && peer.who.incarnation == incarnation) {
      latest = std::max(latest, conn);
    }
  }
  return latest;
}

}  // namespace chainring::coordinator
