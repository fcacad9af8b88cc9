#include "coordinator/requests/grants.h"

#include <algorithm>

#include "base/text.h"
#include "base/utf8.h"
#include "peer/inner_router.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kNameBytesMax = 128;  // of names, hosts and zones in a heartbeat
// Heartbeats share read rounds, so the traffic among the coordinators does not grow with the number of nodes. Requests
// for locks never wait for this limit.
constexpr Micros kRoundsPerHeartbeatMax = 50;

// Whether operators can be shown this text.
bool is_showable(std::string_view text) { return text.size() <= kNameBytesMax && !has_control_characters(text); }

bool sensible(const protocol::Heartbeat& heartbeat) {
  return !heartbeat.name.empty() && is_showable(heartbeat.name) && heartbeat.incarnation != 0 &&
         !heartbeat.host.empty() && is_showable(heartbeat.host) && heartbeat.port != 0 &&
         is_showable(heartbeat.failure_host) && is_showable(heartbeat.failure_zone) && heartbeat.weight >= 1 &&
         heartbeat.weight <= kNodeWeightMax;
}

// [clients-near-home]. A router that has no node on its host is as far from the home as from any other slot.
bool is_beside_home(const RingState& ring, std::string_view host) {
  if (!ring.has_home() || ring.ranges().empty()) return false;
  return std::ranges::any_of(ring.range_of(protocol::kHomeSlot).chain, [&](MemberId id) {
    const protocol::TableMember& member = ring.member(id)->listed;
    return member.host == host || member.failure_host == host;
  });
}

}  // namespace

void Grants::on_heartbeat(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  if (peer.who.role != PeerRole::node) return;
  auto heartbeat = frame.read<protocol::Heartbeat>();
  if (!heartbeat || !sensible(*heartbeat) || heartbeat->name != peer.who.id ||
      heartbeat->incarnation != peer.who.incarnation) {
    return env_.log.warning(concat("invalid heartbeat from node ", peer.who.id));
  }
  check_generation(peer.who.id, heartbeat->applied);
  if (group_.ended()) return;
  peer.host = heartbeat->host;
  peer.port = heartbeat->port;
  if (heartbeat->other_clusters.size() <= protocol::ClusterFiles::kClustersMax)
    peer.other_clusters = std::move(heartbeat->other_clusters);
  if (refuse_newer_map(conn, peer, *heartbeat) || shared_.locks_out_for(*heartbeat)) return;
  map_check_.on_heard(heartbeat->name, ring_.version());
  user_feed_.send(conn);  // a node that has a cluster map must know whether there are users [users-recovered]
  peers_.on_table_version(conn, peer, heartbeat->applied);
  // If all coordinators were down, only the nodes know the time of keys.
  group_.clock().learn(heartbeat->time_ms, env_.now);
  const Member* const member = ring_.members().find(heartbeat->incarnation);
  if (member == nullptr) {
    // A node has to know of the log before it joins the first chains, so that its log counts from the first write
    // [log-by-default]. Later members learn the settings with their first lease, before they copy a slot.
    if (ring_.founded() && ring_.ranges().empty() && heartbeat->shared_revision < state_.shared_revision())
      shared_.send(conn);
    return register_member(conn, *heartbeat);
  }
  // A member that is gone exits when a new cluster map stops listing it. This node has applied the newest map and
  // still runs, as happens if it missed every map that listed it. It would wait for a lease for ever [new-incarnation].
  if (member->gone() && !heartbeat->leaving && heartbeat->applied == ring_.version())
    return env_.send(conn, FrameType::restart, protocol::RestartOrder{});
  group_.clock().on_node_reading(member->listed.id, heartbeat->wall_ms, env_.now.mono);
  if (heartbeat->leaving && !awaits_other_pairs(*heartbeat)) start_draining(*member);
  leader_.on_health_report(member->listed.id, *heartbeat);
  leader_.on_room_report(member->listed.id, heartbeat->room);
  leader_.on_load_report(member->listed.id, heartbeat->load);
  leader_.on_workers_report(member->listed.id, heartbeat->load.workers);
  leader_.on_join_report(*member, heartbeat->joins, heartbeat->load.workers);
  leader_.on_disk_report(member->listed.id, heartbeat->disk);
  leader_.on_log_report(member->listed.id, heartbeat->log);
  peer.load = heartbeat->load;
  if (peer.load.evict_only) shared_.agree_on_eviction(*peer.load.evict_only);
  peer.machine = heartbeat->machine;
  peer.sync_time = heartbeat->sync_time;
  peer.secrets = heartbeat->secrets;
  peer.tls = heartbeat->tls;
  peer.shared_revision = known_revision(heartbeat->shared_revision);
  if (!peer.kept_scripts) peer.kept_scripts = heartbeat->kept_scripts;
  peer.functions = heartbeat->functions;
  pending_grants_.push_back({conn, *std::move(heartbeat)});
}

void Grants::on_subscribe(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  if (peer.who.role != PeerRole::router) return;
  const auto subscribe = frame.read<protocol::Subscribe>();
  if (!subscribe || !is_showable(subscribe->host))
    return env_.log.warning(concat("router ", peer.who.id, " sent a malformed frame"));
  check_generation(peer.who.id, subscribe->version);
  if (group_.ended()) return;
  peer.host = subscribe->host;
  peer.port = subscribe->port;
  peer.secrets = subscribe->secrets;
  peer.tls = subscribe->tls;
  peer.load.overload = subscribe->overload;
  peer.is_stopping = subscribe->stops;
  if (Peer* const node = peers_.find(peers_.link_of(peer::node_around(peer.who.incarnation))))
    node->is_stopping = subscribe->stops;
  if (subscribe->tells_times) peer.times = subscribe->times;
  protocol::Readiness readiness{protocol::Readiness::State::undecided};
  if (peers_.may_subscribe(conn, peer, subscribe->version)) {
    readiness = readiness_.judge_router(conn, *subscribe, env_.now.mono);
    if (!peer.tables.wanted()) new_routers_.push_back(conn);
    peers_.on_table_version(conn, peer, subscribe->version);
    protocol::ListedRouter listed{peer.host, peer.port, subscribe->sentinel_port};
    listed.is_preferred = subscribe->overload.seconds == 0 && is_beside_home(ring_, peer.host);
    routers_.on_report(conn, listed, subscribe->serves, env_.now.mono);
    routers_.on_assignments(subscribe->assignments, env_.now.mono);
  }
  leader_.on_router_report(*subscribe);
  take_backup_news(*subscribe);
  peer.followers = subscribe->followers;
  if (const std::optional<protocol::StandbyReport>& report = subscribe->standby) {
    const Millis age_ms = std::clamp<Millis>(report->age_ms, 0, protocol::StandbyReport::kSilentAfterMs);
    const Micros said_at = env_.now.mono - age_ms * kMicrosPerMilli;
    if (!peers_.standby() || said_at >= peers_.standby()->said_at) peers_.standby() = HeardStandby{*report, said_at};
  }
  peer.shared_revision = known_revision(subscribe->shared_revision);
  user_feed_.send(conn);
  if (peer.shared_revision != state_.shared_revision()) shared_.send(conn);
  // A router has no lease. This grant only tells it that a leader is there and responds.
  send_grant(conn, kNoMember, subscribe->sent_at, readiness, subscribe->backups != peers_.backups());
}

void Grants::take_backup_news(const protocol::Subscribe& report) {
  protocol::BackupNews& known = peers_.backups();
  if (report.backups.begun > known.begun || report.incarnation == known.begun.incarnation)
    backup_heard_at_ = env_.now.mono;
  known.merge(report.backups);
  log_good_backup();
}

// [backup-remembered]. A router whose clock is ahead must not make a backup look recent for long.
void Grants::log_good_backup() {
  protocol::BackupNews& known = peers_.backups();
  BackupEntry entry = state_.last_backup();
  known.merge({{}, {}, {entry.event, entry.router}, entry.scheduled_event});  // routers date their next events later
  if (known.good.time == entry.event && known.scheduled == entry.scheduled_event) return;
  if (!exists_in<BackupEntry>(state_.wire_version()) || group_.is_pending(backup_proposed_)) return;
  // A router whose clock is a little behind must not date a backup in the period before [backup-in-turns].
  constexpr Millis kRouterClockLagMax = 60 * kMillisPerSecond;
  const Millis now = group_.clock().at(env_.now);
  if (std::exchange(entry.event, known.good.time) != known.good.time) entry.time = std::min(entry.event, now);
  if (std::exchange(entry.scheduled_event, known.scheduled) != known.scheduled)
    entry.scheduled_time = std::min(entry.scheduled_event + kRouterClockLagMax, now);
  entry.router = known.good.router;
  if (const auto index = group_.propose(entry)) backup_proposed_ = *index;
}

// A dead router cannot report its failure [backup-failure-shown]. This event has the time at which the backup began, so
// the real outcome replaces it if the router was only cut off.
void Grants::check_running_backup() {
  protocol::BackupNews& known = peers_.backups();
  if (!known.is_running() || env_.now.mono - backup_heard_at_ <= 2 * leases_.lease_us()) return;
  known.ended = known.begun;
  known.ended.failure = "the router exited or was cut off during the backup";
}

void Grants::push_router_list() {
  std::vector<ConnId> links = std::exchange(new_routers_, {});
  if (routers_.update(env_.now.mono)) {
    links.clear();
    for (const auto& [conn, peer] : peers_.all()) {
      if (peer.who.role == PeerRole::router && peer.tables.wanted()) links.push_back(conn);
    }
    std::ranges::sort(links);  // the simulator needs the same order in every run
  }
  for (const ConnId conn : links) env_.send(conn, FrameType::routers, routers_.list());
}

// [next-generation]: the cluster was recovered without these coordinators and has gone on, so they must not grant
// anything.
void Grants::check_generation(std::string_view peer, TableVersion applied) {
  if (applied >> kGenerationShift <= ring_.version() >> kGenerationShift) return;
  group_.end(Status(
      ErrorCode::invalid_argument,
      concat(peer, " has a cluster map of a later generation: the cluster was recovered without this coordinator, ",
             "whose directory is now obsolete")));
}

// The node gets no cluster map, so it loads nothing, and a recovery finds the map of its file. The coordinators go on,
// because one node's disk must not stop a cluster that serves [newer-map-refused].
bool Grants::refuse_newer_map(ConnId conn, Peer& peer, const protocol::Heartbeat& heartbeat) {
  const std::vector<protocol::KeptMap>& maps = heartbeat.disk.maps;
  const auto kept = std::ranges::find(maps, ring_.cluster_id(), &protocol::KeptMap::cluster_id);
  if (kept == maps.end() || ring_.members().find(heartbeat.incarnation) != nullptr) return false;
  const protocol::FormerUsers& former = heartbeat.former_users;  // a change of users makes no new map
  const bool has_newer_users =
      former.cluster_id == ring_.cluster_id() && former.note.revision > state_.users_revision();
  if (!peer.has_newer_map && !has_newer_users && !map_check_.is_unknown(heartbeat.name, *kept, ring_.version()))
    return false;
  if (!std::exchange(peer.has_newer_map, true)) {
    env_.log.error(concat("node ", heartbeat.name,
                          " is refused, because these coordinators have never had the cluster map ", kept->version,
                          " on its disk. Their directories have been put back to an earlier state: "
                          "replace them with `chainring recover`"));
  }
  // These coordinators never reach a later generation, and a mark in its file would make that one refuse the node too.
  if (kept->version >> kGenerationShift <= ring_.generation())
    env_.send(conn, FrameType::map_refused, protocol::MapRefusal{ring_.cluster_id()});
  return true;
}

// Routers and coordinators rely on their users for as long as rounds confirm this leader, also while no node asks.
Micros Grants::next_round() const {
  if (!pending_grants_.empty()) return next_round_at_;
  return state_.users().is_in_use() ? next_round_at_ + env_.micros(Setting::heartbeat_ms) : kNever;
}

// One read round confirms the leadership for all heartbeats and requests that arrived before it began [lease-grant].
void Grants::begin_round() {
  Round round{{}, locks_.take_round(), shared_.take_round(), env_.now.mono};
  if (round.requests == 0 && round.script_reads == 0 && env_.now.mono < next_round()) return;
  check_running_backup();
  round.grants = std::exchange(pending_grants_, {});
  next_round_at_ = env_.now.mono + env_.micros(Setting::heartbeat_ms) / kRoundsPerHeartbeatMax;
  if (const auto context = group_.begin_read()) {
    rounds_.emplace(*context, std::move(round));
  } else {
    lose_round();
  }
}

void Grants::lose_round() {
  locks_.lost();
  shared_.lost();
}

void Grants::end_round(uint64_t context, bool confirmed) {
  const auto round = rounds_.extract(context);
  if (round.empty()) return;
  if (!confirmed) return lose_round();
  user_feed_.note_confirmed(round.mapped().began_at);
  for (const PendingGrant& pending : round.mapped().grants) grant(pending.conn, pending.heartbeat);
  locks_.confirmed(round.mapped().requests);
  shared_.confirmed(round.mapped().script_reads);
}

void Grants::grant(ConnId conn, const protocol::Heartbeat& heartbeat) {
  const Member* member = ring_.members().find(heartbeat.incarnation);
  if (member == nullptr || env_.transport.output(conn) == nullptr) return;
  if (!leader_.grant_lease(*member, heartbeat.applied)) return;
  // The round began after the heartbeat came, so nothing is missing that was set or loaded before.
  user_feed_.send(conn);
  if (!heartbeat.wanted_scripts.empty() || heartbeat.shared_revision != state_.shared_revision()) {
    shared_.send(conn, heartbeat.sent_at, heartbeat.wanted_scripts);
  }
  const ReadinessJudge::NodeFacts facts{heartbeat.joins,
                                        heartbeat.joins && !member->placed && leader_.scaler().will_add(ring_, *member),
                                        leader_.mover().progress().without_room.contains(member->listed.id)};
  send_grant(conn, member->listed.id, heartbeat.sent_at, readiness_.judge_node(*member, facts, env_.now.mono));
  shared_.send_kept_scripts(conn);
}

void Grants::send_grant(ConnId conn, MemberId member, Micros sent_at, const protocol::Readiness& readiness,
                        bool with_backups) {
  using enum protocol::Readiness::State;
  if (Peer* const peer = peers_.find(conn)) {
    const bool is_ready = readiness.state == ready || (readiness.state == outside && readiness.missing == 0);
    if (!std::exchange(peer->is_ready, is_ready) && is_ready) peers_.ordered_restart().on_arrival(peer->who);
  }
  const Millis time = group_.clock().at(env_.now);
  env_.send(
      conn, FrameType::grant,
      protocol::Grant{member, sent_at, leases_.lease_us(), time, ring_.generation(),
                      leader_.start_planner().wants_logs(), readiness, leader_.log_book().makes_room_first(member),
                      with_backups ? std::optional(peers_.backups()) : std::nullopt,
                      leader_.mover().spreader().census_wanted_of(ring_, member), leader_.mover().may_fill(member)});
}

void Grants::register_member(ConnId conn, const protocol::Heartbeat& heartbeat) {
  // The node may have been a member that was gone for so long that it is forgotten; it must not take the place of its
  // successor. From the newest table it learns that it is no member any more, and ends [new-incarnation]. A node that
  // is really new reports the newest table with its next heartbeat.
  if (heartbeat.applied != 0 && heartbeat.applied < ring_.version()) return;
  if (ring_.members().full()) return env_.log.warning(concat("node ", heartbeat.name, " is refused: too many members"));
  const auto proposed = registering_.find(heartbeat.incarnation);
  if (proposed != registering_.end() && group_.is_pending(proposed->second.index)) return;
  if (!may_register(conn, heartbeat) || !leader_.note_logs(heartbeat)) return;
  const RegisterEntry entry{heartbeat.name,         heartbeat.incarnation,  heartbeat.host,  heartbeat.port,
                            heartbeat.failure_host, heartbeat.failure_zone, heartbeat.weight};
  if (const auto index = group_.propose(entry)) {
    registering_[heartbeat.incarnation] = {entry.name, *index,
                                           env_.now.mono + leases_.lease_us() + leases_.margin_us()};
    env_.log.info(concat("node ", heartbeat.name, " at ", heartbeat.host, ":", heartbeat.port, " registers"));
  }
}

// The member that has the name of this newcomer. nullptr: the name is free. A member that has just registered and not
// been granted its first lease holds its name, too.
const Member* Grants::name_holder(const protocol::Heartbeat& newcomer) const {
  const Member* const holder = ring_.members().newest(newcomer.name);
  if (holder == nullptr || holder->listed.incarnation == newcomer.incarnation) return nullptr;
  if (leader_.has_exited(*holder) && leases_.lapsed(holder->listed.id, env_.now.mono)) return nullptr;
  const auto registered = registering_.find(holder->listed.incarnation);
  const bool is_expected = registered != registering_.end() && env_.now.mono < registered->second.holds_until;
  return is_expected || !leases_.lapsed(holder->listed.id, env_.now.mono) ? holder : nullptr;
}

// Whether the registration of another process with this name is under way.
bool Grants::is_registering(const protocol::Heartbeat& newcomer) const {
  return std::any_of(registering_.begin(), registering_.end(), [&](const auto& entry) {
    return entry.first != newcomer.incarnation && entry.second.name == newcomer.name &&
           group_.is_pending(entry.second.index);
  });
}

bool Grants::may_register(ConnId conn, const protocol::Heartbeat& newcomer) {
  const Member* const holder = name_holder(newcomer);
  if (holder == nullptr && !is_registering(newcomer)) return true;
  peer::send_pong(env_.transport, conn);  // the leader is here: the newcomer need not look for another one
  if (holder == nullptr) return false;
  leader_.on_name_claimed(holder->listed.id);
  // The last heartbeats of a dead process may arrive late. Its link ends behind them.
  const bool is_linked = peers_.link_of(holder->listed.incarnation) != kNoConn;
  const Micros renewed_at = is_linked ? leases_.renewed_at(holder->listed.id) : 0;
  peers_.claim_name(conn, {holder->listed.host, holder->listed.port}, renewed_at);
  return false;
}

// Routers need different times to drain. The first nodes keep their copies, so that all save them
// [pairs-stop-together].
bool Grants::awaits_other_pairs(const protocol::Heartbeat& leaving) const {
  if (ring_.stopped() || !leaving.disk.saves || leaving.disk.ending == protocol::Ending::saving) return false;
  return std::ranges::all_of(ring_.members(), [&](const Member& member) {
    const Peer* const node = peers_.find(peers_.link_of(member.listed.incarnation));
    return !member.is_there() || (node != nullptr && node->is_stopping);
  });
}

// A node that was asked to end hands its slots to others first.
void Grants::start_draining(const Member& member) {
  if (member.draining || member.gone()) return;
  raft::Index& proposed = draining_requests_[member.listed.incarnation];
  if (group_.is_pending(proposed)) return;
  const MemberStatesEntry entry{{{member.listed.id, protocol::MemberState::leaving}}};
  if (const auto index = group_.propose(entry)) proposed = *index;
  env_.log.info(concat("node ", member.listed.name, " is shutting down: the others take over its slots"));
}

void Grants::table_changed() {
  std::erase_if(registering_, [&](const auto& entry) { return env_.now.mono >= entry.second.holds_until; });
}

}  // namespace chainring::coordinator
