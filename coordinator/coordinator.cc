#include "coordinator/coordinator.h"

#include <algorithm>
#include <cstdlib>

#include "base/settings/stop_deadline.h"
#include "base/text.h"
#include "raft/raft.h"
#include "session/client/limits.h"
#include "session/settings/setting_overrides.h"

namespace chainring::coordinator {
namespace {

// A peer with more than this waiting to be sent to it is disconnected; it dials again and asks again.
constexpr size_t kPeerUnsentBytesMax = size_t{256} << 20;
constexpr size_t kStatusBacklogBytesMax = size_t{2} << 20;
// How long a coordinator that the majority needs waits for nodes that may be asked to end, too.
constexpr Micros kWaitForNodes = 5 * kMicrosPerSecond;
constexpr size_t kFreedLocksPerTurnMax = 1000;  // of those that LOCK FLUSH dropped
// Locks and answers, whose size clients decide, leave room for the ring in a snapshot.
static_assert(kLockBytesMax + DeduplicationTable::kAllAnswerBytesMax <= raft::Limits().snapshot_bytes_max / 4 * 3);

session::RoleFacts coordinator_facts(session::RoleFacts facts) {
  facts.role = session::kCoordinatorTraits;
  return facts;
}

}  // namespace

Coordinator::Coordinator(Settings settings, Transport& transport, raft::ReplicaDisks disks, Random& random,
                         chainring::Log& log, session::RoleFacts facts)
    : env_{std::move(settings), transport, disks.directory, disks.log, disks.snapshots, random, log},
      clients_(env_.settings, transport, random, log, *this, quarantine_, coordinator_facts(std::move(facts))) {
  env_.is_under_host = clients_.facts().is_under_host;
  fill_agenda();
}

// Says which parts work in a turn, and in which order (docs/design/event-loop.md). Raft and its links are no part of
// the agenda, because they have work in every turn.
void Coordinator::fill_agenda() {
  using enum Agenda::Wakes;
  const auto serve_clients = [this] {
    peers_.relays().tick(env_.now.mono);
    clients_.flush(env_.now);
  };
  agenda_.add(kClients,
              {"clients", all, serve_clients, [this] { return std::min(clients_.next_tick(), peers_.next_tick()); }});
  const auto locks_due = [this] {
    if (!leading_) return kNever;
    return std::min({leading_->founder.next_tick(), leading_->locks.next_tick(), leading_->group_changes.next_tick(),
                     group_.ready() ? leading_->grants.next_tick() : kNever});
  };
  agenda_.add(kLeading, {"locks and leases", all, [this] { lead_locks(); }, locks_due});
  const auto ring_due = [this] {
    if (!group_.ready()) return kNever;  // lead_ring() would do nothing, so what is due would stay due
    return std::min({leading_->ring.next_tick(), leading_->ring_requests.next_tick(), leading_->shared.next_tick()});
  };
  agenda_.add(kRing, {"ring", all, [this] { lead_ring(); }, ring_due});
}

// This is all that requests for locks and their Raft messages can cause [always-woken]. Any other event has woken all
// parts.
void Coordinator::wake_parts_with_work() {
  if (leading_) agenda_.wake(kLeading);
  if (clients_.count() > 0 || peers_.relays().any()) agenda_.wake(kClients);
}

Status Coordinator::start(Now now) {
  env_.now = now;
  Status started = group_.start(*this);
  clients_.set_port(group_.port());
  agenda_.review();
  return started;
}

void Coordinator::turn(Now now, std::span<const NetEvent> events) {
  env_.now = now;
  agenda_.begin_turn(now.mono);
  if (events.empty()) agenda_.wake(kRing);
  quarantine_.begin_turn(now.mono);
  clients_.begin_turn(now);
  peers_.update_table_feeds();
  group_.begin_turn();
  if (leading_) leading_->locks.tick(cluster_now());
  for (const NetEvent& event : events) on_event(event);
  if (leading_) group_.steer_clock();
  group_.tick_links();
  wake_parts_with_work();
  agenda_.work();
  group_.flush();
  if (replacement_ && !group_.is_pending(replacement_->index)) lead_recovered_cluster();
  group_.sync_roster();
  replies_.follow_memory();
  user_feed_.follow();
  if (std::exchange(followed_shared_revision_, state_.shared_revision()) != state_.shared_revision()) {
    const protocol::Shared shared = shared_of(state_, leading_ ? leading_->locks.time() : state_.lock_time());
    clients_.follow(shared);
    quarantine_.follow(shared.crashes);
  }
  // Routers have to hear of a request that has crashed a node before a failover lets them retry it [crash-once].
  if (group_.ready() && leading_->ring.exits_due() && quarantine_.unconfirmed().empty())
    leading_->ring.end_leases_of_exited();
  if (!group_.replica().founded()) peers_.log_strangers();
  if (!stopping()) leader_outages_.tick();
  if (!stopping() && leading_) leading_->outages.tick();
  if (group_.ready()) peers_.push_tables();
  if (std::exchange(kept_.restarts.cluster_is_due, false)) order_restart();
  if (std::exchange(kept_.restarts.own_is_due, false)) exit_for_restart();
  process_reporter_.end_turn();
  state_.locks().free_some(kFreedLocksPerTurnMax);
  free_pages_.limit(clients_.facts().allocator, env_.settings.memory_budget(), now.mono);
  if (asked_to_end_at_ != kNever && !stopping()) end_unless_needed();
  if (stopping() && (!leading_ || now.mono >= stop_at_)) group_.end(Status());
  if (!finished()) agenda_.end_turn();
}

void Coordinator::lead_locks() {
  if (!leading_) return;
  group_.replica().set_heartbeat_note(leading_->locks.time());
  leading_->founder.tick(leading_->locks.time());
  if (const std::optional<ClusterFounder::Replacement> proposed = leading_->founder.take_replacement()) {
    // No entry that was planned for this cluster may follow the one that replaces it [recovery-replaces].
    leadership(false, group_.term(), disk_id());
    replacement_ = proposed;
  }
  if (!group_.ready()) return;
  leading_->group_changes.tick();
  leading_->ring.check_orderly_stop();
  leading_->locks.end_turn();
  leading_->grants.begin_round();
  leading_->grants.push_router_list();
}

void Coordinator::lead_recovered_cluster() {
  replies_.done(std::exchange(replacement_, std::nullopt)->origin, "+OK\r\n");
  leadership(true, group_.term(), disk_id());
  leading_->ring.on_founded();
}

void Coordinator::lead_ring() {
  if (!group_.ready()) return;
  leading_->shared.end_pause_after_restart();  // before the entries that let slots be served again
  leading_->ring.on_pattern_verdict(leading_->locks.pattern_verdict());
  leading_->ring.advance(leading_->locks.time());
  leading_->reporter.tick(leading_->locks.time());
  leading_->ring_requests.tick();
  leading_->upgrades.tick();
  leading_->shared.end_lapsed_hold();
  leading_->shared.change_users();
  leading_->shared.tick();
  leading_->shared.replicate_crashes(quarantine_);
  const DigestMark& mark = state_.digest_mark();
  if (mark.index != leading_->proposed_digest && group_.propose(DigestEntry{mark.index, mark.digest})) {
    leading_->proposed_digest = mark.index;
  }
}

Micros Coordinator::next_wake() const {
  if (finished()) return kNever;
  if (state_.locks().has_garbage() || (leading_ && group_.wants_turn())) return env_.now.mono;
  const Micros end = asked_to_end_at_ == kNever || stopping() ? stop_at_ : std::min(stays_until_, exit_by_);
  return std::min({group_.next_tick(), agenda_.next_wake(), end});
}

void Coordinator::request_stop(Now now) {
  env_.now = now;
  if (asked_to_end_at_ != kNever) return;
  asked_to_end_at_ = now.mono;
  exit_by_ = stop_deadline(env_.settings, now.mono);
  stays_until_ = now.mono + 2 * env_.micros(Setting::heartbeat_ms);  // others may be asked at the same time
  group_.announce_end();
  agenda_.wake_all();
  end_unless_needed();
}

// The order goes out once, on the links of this moment, so it never reaches a process that has restarted already. It
// follows the cluster map that lets the nodes exit [restart-in-order].
void Coordinator::order_restart() {
  peers_.order_restart();
  for (const auto& other : group_.links().others()) other->link->send(FrameType::restart, protocol::RestartOrder{});
  exit_for_restart();
}

// A host stops its coordinator last, because its node may need it to hand the slots over.
void Coordinator::exit_for_restart() {
  env_.log.info("exiting for a restart that an operator has ordered");
  clients_.facts().on_restart();
  if (!env_.is_under_host || state_.ring().stopped()) request_stop(env_.now);
}

// Nodes that end need a majority to save their slots [orderly-stop].
void Coordinator::end_unless_needed() {
  const Now now = env_.now;
  const RingState& ring = state_.ring();
  const auto holds_data = [&](const Member& member) {
    return member.is_there() && ring.in_any_chain(member.listed.id);
  };
  if (std::ranges::any_of(ring.members(), holds_data)) {
    const bool is_led = leading_ || group_.has_heard_leader();
    const bool saves = saving_of(ring) == Saving::under_way;
    if (saves && is_led) asked_to_end_at_ = now.mono;
    if (group_.majority_ends() && (saves || !ring.stopped()) && now.mono < asked_to_end_at_ + kWaitForNodes) {
      stays_until_ = now.mono + 2 * env_.micros(Setting::heartbeat_ms);  // and then the nodes get the last table
    }
    if (now.mono < std::min(stays_until_, exit_by_)) return;
  }
  env_.log.info("shutting down: closing client connections");
  clients_.close_all();
  // A handover that takes longer saves nothing, because the others hold an election after the same time.
  stop_at_ = std::min(now.mono + env_.micros(Setting::election_ms), exit_by_);
  if (leading_ && !group_.hand_over()) stop_at_ = now.mono;
}

void Coordinator::metrics(Now now, MetricsWriter& out) const {
  clients_.metrics(now, out);
  process_reporter_.metrics(now, group_.ready() ? &leading_->reporter : nullptr, out);
}

Status Coordinator::health(Now now) const {
  if (stopping()) return Status(ErrorCode::unavailable, "this coordinator is stopping");
  if (!group_.replica().founded()) return Status(ErrorCode::unavailable, "the group is not bootstrapped yet");
  if (leading_ || !group_.leader_address().host.empty()) return clients_.limits().health(now);
  return Status(ErrorCode::unavailable, "this coordinator knows no leader");
}

// [ready-coordinator]
Status Coordinator::readiness(Now now) const {
  const auto unready = [](const char* why) { return Status(ErrorCode::unavailable, why); };
  if (asked_to_end_at_ != kNever) return unready("this coordinator is stopping");
  if (!group_.replica().founded()) return health(now);
  if (group_.role() != GroupRole::voter)
    return unready("this coordinator does not vote; its log and chainring status say how to add it to the group");
  const raft::Core& core = *group_.replica().core();
  if (core.went_back())
    return unready("the disk of this coordinator went back; it catches up when all coordinators are running");
  if (core.leader() == raft::kNobody) return unready("this coordinator knows no leader");
  const bool keeps_up = core.is_up_to_date() && !group_.is_too_late(core.lag());
  return keeps_up ? Status() : unready("this coordinator is catching up with the leader");
}

void Coordinator::on_count_file(const Result<std::string>& contents, Micros read_at) {
  kept_.ring.note_count_file(env_, contents, read_at);
  if (leading_) leading_->ring.follow_count();
}

void Coordinator::ask_status(StatusKind kind) {
  const protocol::StatusHead head{kind};
  if (group_.ready())
    return clients_.facts().on_status(encode(head) + leading_->reporter.status(kind, leading_->locks.time()),
                                      env_.now.mono);
  const auto* const leader = group_.replica().founded() ? group_.links().find(group_.replica().leader()) : nullptr;
  if (leader != nullptr) leader->link->send(FrameType::status_wanted, head);
}

// Grants use the same link. Where it is slow, answers must not pile up before them.
void Coordinator::on_status_wanted(ConnId conn, const protocol::Frame& frame) {
  protocol::StatusHead head;
  std::string_view rest;
  if (!frame.split(head, rest) || !rest.empty() || !head.is_known()) return;
  if (!group_.ready() || env_.transport.unsent(conn) > kStatusBacklogBytesMax) return;
  env_.send(conn, FrameType::status, head, leading_->reporter.status(head.kind, leading_->locks.time()));
}

void Coordinator::on_event(const NetEvent& event) {
  if (event.kind != NetEvent::Kind::input || peers_.find(event.conn) == nullptr) agenda_.wake_all();
  if (event.kind == NetEvent::Kind::accepted) return clients_.accepted(event.conn, env_.now);
  if (group_.links().owns(event.conn)) {
    return group_.links().on_event(
        event, env_.now.mono, group_.self(), group_.probe(),
        [this](const auto& answer, ProbeVersions versions) { group_.on_probe_answer(answer, versions); },
        [this](const protocol::Frame& frame) { on_leader_frame(frame); });
  }
  if (Peer* peer = peers_.find(event.conn)) return on_peer_event(event, *peer);
  if (peers_.strangers().owns(event.conn)) {
    if (const auto statement = peers_.strangers().on_event(event)) kept_.statements.hear(*statement);
    return;
  }
  if (peers_.relays().owns(event.conn)) return peers_.relays().on_event(event, env_.now.mono);
  if (clients_.owns(event.conn) && clients_.on_event(event, env_.now) == session::Clients::Outcome::became_peer &&
      peers_.on_handshake(event.conn, clients_.peer_args())) {
    on_peer_event({NetEvent::Kind::input, event.conn}, *peers_.find(event.conn));
  }
}

void Coordinator::on_leader_frame(const protocol::Frame& frame) {
  if (frame.type == FrameType::status) return clients_.facts().on_status(frame.payload, env_.now.mono);
  if (frame.type == FrameType::users || frame.type == FrameType::users_valid) user_feed_.on_leader_frame(frame);
}

void Coordinator::drop_peer(ConnId conn) {
  if (leading_) {
    leading_->locks.link_closed(conn);
    leading_->grants.link_closed(conn);
  }
  peers_.drop(conn);
}

void Coordinator::follow_cluster(uint64_t earlier) {
  if (state_.ring().cluster_id() == earlier) return;
  followed_rules_.reset();
  follow_rules();
  if (earlier != 0) peers_.strangers().note_replaced(earlier);
  drop_other_clusters(earlier);
}

// Until a coordinator has a cluster, it accepts the nodes and routers of any. Those of another cluster must get no
// lease, settings or users from this one [cluster-identity]. Neither must those of a cluster that was replaced.
void Coordinator::drop_other_clusters(uint64_t earlier) {
  const uint64_t own = state_.ring().cluster_id();
  std::vector<ConnId> strangers;
  for (const auto& [conn, peer] : peers_.all()) {
    const uint64_t theirs = peer.who.cluster_id != 0 ? peer.who.cluster_id : earlier;
    if (peer.who.role != PeerRole::coordinator && theirs != 0 && theirs != own) strangers.push_back(conn);
  }
  for (const ConnId conn : strangers) drop_peer(conn);
}

void Coordinator::on_peer_event(const NetEvent& event, Peer& peer) {
  if (event.kind == NetEvent::Kind::closed) return drop_peer(event.conn);
  if (event.kind != NetEvent::Kind::input) return;
  peer.heard_at = env_.now.mono;
  const bool intact = peer::consume_frames(
      env_.transport, event.conn, [&](const protocol::Frame& frame) { on_peer_frame(event.conn, peer, frame); },
      nullptr, peer.who.is_version_trusted);
  if (intact && env_.transport.unsent(event.conn) <= kPeerUnsentBytesMax) return;
  env_.log.warning(concat("link of ", peer::role_name(peer.who.role), " ", peer.who.id,
                          " closed: ", intact ? "it does not read what it is sent" : "it sent malformed bytes"));
  drop_peer(event.conn);
}

void Coordinator::on_peer_frame(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  if (frame.type != FrameType::request && frame.type != FrameType::raft) agenda_.wake_all();
  if (frame.type == FrameType::status_wanted) return on_status_wanted(conn, frame);
  if (frame.type == FrameType::users_query) return user_feed_.on_query(conn, peer, frame);
  // A follower keeps the report, too: it may be the next leader.
  if (frame.type == FrameType::crashed) return static_cast<void>(quarantine_.add(frame.payload));
  if (frame.type == FrameType::exited) return on_exit_notice(peer, frame);
  if (frame.type == FrameType::restart && peer.holds_name) return exit_for_restart();
  if (peer.who.role == PeerRole::coordinator) return peers_.on_coordinator_frame(conn, peer, frame);
  if (peer.who.role == PeerRole::node && frame.type == FrameType::cut) return peers_.on_cut(frame);
  if (frame.type == FrameType::request) return on_request(conn, peer, frame.payload);
  if (frame.type == FrameType::lock_wait) return on_lock_wait(conn, peer, frame);
  if (leading_) {
    if (frame.type == FrameType::statement) return leading_->founder.on_statement(frame);
    leading_->founder.ask_for_statement(conn, peer);
  }
  if (group_.ready()) return on_frame_for_leader(conn, peer, frame);
  if (frame.type == FrameType::heartbeat || frame.type == FrameType::subscribe) return peers_.send_not_leader(conn);
  if (peer.who.role == PeerRole::node) LockParticipant::refuse(replies_, conn, frame);
}

void Coordinator::on_frame_for_leader(ConnId conn, Peer& peer, const protocol::Frame& frame) {
  if (peer.who.role == PeerRole::node && LockParticipant::handles(frame.type))
    return leading_->locks.participant().on_frame(conn, frame);
  if (frame.type == FrameType::lock_leave) {
    if (const auto leave = frame.read<protocol::LockLeave>()) leading_->locks.leave({peer.who.incarnation, leave->id});
    return;
  }
  if (frame.type == FrameType::listeners) {
    if (const auto listeners = frame.read<protocol::Listeners>()) leading_->locks.listen(conn, *listeners);
    return;
  }
  if (frame.type == FrameType::lock_give_back) {
    if (const auto grant = frame.read<protocol::LockGiveBack>()) leading_->locks.give_back(*grant);
    return;
  }
  if (frame.type == FrameType::heartbeat) return leading_->grants.on_heartbeat(conn, peer, frame);
  if (frame.type == FrameType::subscribe) return leading_->grants.on_subscribe(conn, peer, frame);
  leading_->ring.on_statement(peer, frame);
}

// A node speaks only for itself, and a router cannot know of an exit [early-failover]. The parent's notice is passed
// on, because the parent may not know or reach the leader. A node's own notice is not, because it would overtake the
// report of the request that crashed the node [crash-once].
void Coordinator::on_exit_notice(const Peer& peer, const protocol::Frame& frame) {
  const auto notice = frame.read<protocol::ExitNotice>();
  if (!notice) return env_.log.warning(concat("peer ", peer.who.id, " sent a malformed frame"));
  const PeerRole role = peer.who.role;
  if (role == PeerRole::router || (role == PeerRole::node && notice->incarnation != peer.who.incarnation)) return;
  if (!kept_.ring.exits.add(notice->incarnation)) return;
  if (leading_) leading_->ring.on_exit();
  if (role != PeerRole::parent) return;
  for (const auto& other : group_.links().others()) other->link->send(FrameType::exited, *notice);
}

void Coordinator::apply(const raft::Entry& entry) {
  if (finished()) return;
  const uint64_t cluster_before = state_.ring().cluster_id();
  const Result<Applied> applied = state_.apply(entry.index, entry.data);
  if (!applied.ok()) return group_.end(applied.status());
  if (Status fits = follow_version(); !fits.ok()) return group_.end(std::move(fits));
  if (!applied->locks) agenda_.wake_all();
  if (leading_ && cluster_before == 0) leading_->ring.on_founded();
  if (applied->table_changed) table_changed();
  follow_cluster(cluster_before);
  if (!leading_) return;
  if (applied->locks) leading_->locks.applied(entry.index, *applied->locks);
  leading_->ring_requests.applied(entry.index, applied->ring_request);
  if (applied->shared) leading_->shared.applied(entry.index, *applied->shared);
  if (applied->rules_outcome) leading_->ring_requests.on_rules_outcome(*applied->rules_outcome);
}

// It fails at a coordinator that was rolled back just before the upgrade was finished.
Status Coordinator::follow_version() {
  ClusterVersion& version = env_.version();
  const WireVersion agreed = state_.wire_version();
  if (agreed < kFirstClusterVersion || (version.is_known() && agreed <= version.current())) return {};
  if (agreed > version.release().newest) return version.check(agreed);
  // A new coordinator may replay entries from before the last upgrade.
  if (agreed >= oldest_spoken(version.release().newest)) version.learn(agreed);
  return {};
}

void Coordinator::table_changed() {
  agenda_.wake_all();
  const RingState& ring = state_.ring();
  kept_.ring.follow(ring, env_.now.mono);
  if (leading_) {
    leading_->ring.table_changed();
    leading_->grants.table_changed();
  }
  if (!ring.founded()) return;
  follow_rules();
  clients_.overrides().adopt_lock_prefixes(ring.lock_prefixes(), env_.settings, env_.log);
  clients_.overrides().adopt(Setting::copies, std::to_string(ring.copies()), env_.settings);
}

// Rules were compiled when they were accepted.
void Coordinator::follow_rules() {
  const RingState& ring = state_.ring();
  const std::pair rules(ring.rules(), ring.rules_change().since);
  if (std::exchange(followed_rules_, rules) == rules) return;
  const auto compile = [](const std::vector<std::string>& texts) {
    Result<protocol::PlacementRules> compiled = protocol::PlacementRules::compile(texts);
    return compiled.ok() ? *std::move(compiled) : protocol::PlacementRules();
  };
  LockNames names{ring.lock_prefixes(), protocol::Placement(compile(ring.rules()))};
  if (ring.rules_change().since != 0) {
    const std::vector<std::string>& next = ring.rules_change().next;
    names.placement = protocol::Placement(compile(ring.rules()), compile(next));
    names.removes_pattern = std::ranges::count_if(next, protocol::is_lock_rule) <
                            std::ranges::count_if(ring.rules(), protocol::is_lock_rule);
  }
  if (leading_) leading_->locks.set_names(names);
  kept_.lock_names = std::move(names);
}

void Coordinator::begin_snapshot() {
  if (state_.snapshot_bytes() > raft::Limits().snapshot_bytes_max) {
    env_.log.error(concat("the snapshot of the coordinators' state has ", state_.snapshot_bytes(),
                          " bytes, which is too large to send to a coordinator that is new or lags behind"));
  }
  state_.begin_snapshot();
}

Status Coordinator::restore(std::string_view snapshot) {
  const uint64_t cluster_before = state_.ring().cluster_id();
  Status restored = state_.restore(snapshot);
  if (restored.ok()) restored = follow_version();
  if (!restored.ok()) return restored;
  table_changed();
  follow_cluster(cluster_before);
  return {};
}

void Coordinator::leadership(bool leading, raft::Term term, raft::ServerId leader) {
  agenda_.wake_all();
  if (replacement_) replies_.outcome_unknown(std::exchange(replacement_, std::nullopt)->origin);
  if (leading_ && !(leading && term == group_.term())) {
    group_.resign();
    leading_->abort_requests();
    leading_.reset();
    peers_.redirect_to_next_leader();
  }
  group_.set_leader(leading, term, leader);
  if (leading && !leading_)
    leading_ = std::make_unique<Leadership>(env_, state_, group_, peers_, replies_, user_feed_, kept_);
}

}  // namespace chainring::coordinator
