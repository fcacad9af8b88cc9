#include "coordinator/status/reporter.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>

#include "base/settings/eviction_scope.h"
#include "base/settings/log_choice.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "base/utf8.h"
#include "coordinator/report/json.h"
#include "coordinator/status/presence.h"
#include "coordinator/status/sickness_status.h"
#include "coordinator/status/status_problems.h"
#include "coordinator/status/upgrade_status.h"
#include "peer/peer_secrets.h"
#include "raft/configuration.h"
#include "raft/raft.h"
#include "session/quarantine/request_digest.h"

namespace chainring::coordinator {
namespace {

constexpr Millis kStoringBackupMax = 30 * kMillisPerSecond;

// A backup that its router has sent counts as running until its client has stored it [backup-in-turns]. An earlier
// cluster version does not record that.
void add_backups(const protocol::BackupNews& news, const State& state, Millis now, StatusFacts& facts) {
  const BackupEntry& last = state.last_backup();
  if (last.event != 0)
    facts.last_backup = {last.time, std::max<Millis>(0, now - last.time), printable(last.router), last.scheduled_time};
  const protocol::BackupEvent& sent = news.ended;
  const bool is_unstored = state.wire_version() >= kGrowthVersion && sent.failure.empty() && sent.time > last.event;
  facts.is_backup_running = news.is_running() || (is_unstored && std::abs(now - sent.time) < kStoringBackupMax);
}

void slots_by_state(const RingState& ring, const StatusFacts& facts, MetricsWriter& out) {
  const SlotCounts counts = count_slots(ring, facts.lease_ms);
  out.value(Metric::coordinator_slots, counts.served, {"served"});
  out.value(Metric::coordinator_slots, counts.changing, {"changing"});
  out.value(Metric::coordinator_slots, counts.short_of, {"short"});
  out.value(Metric::coordinator_slots, slots_with_one_copy(ring), {"single"});
  out.value(Metric::coordinator_slots, counts.lost, {"lost"});
  out.value(Metric::coordinator_slots, counts.standing, {"standing"});
  out.value(Metric::coordinator_slots, kSlotCount - counts.assigned, {"unassigned"});
}

void reshard(const RingState& ring, const StatusFacts& facts, MetricsWriter& out) {
  const ReshardReport report = reshard_report(ring, facts);
  out.value(Metric::coordinator_reshard_slots, report.slots_total, {"total"});
  out.value(Metric::coordinator_reshard_slots, ring.slots_left(), {"left"});
  out.value(Metric::coordinator_reshard_slots, facts.moves.learning, {"copying"});
  out.value(Metric::coordinator_reshard_copied, report.bytes_copied);
}

void log_slots_by_state(const RingState& ring, const StatusFacts& facts, MetricsWriter& out) {
  const int64_t waiting = facts.stop.logs ? facts.stop.logs->slots : 0;
  const bool is_stuck = facts.stop.logs && facts.stop.logs->state == LogWaitState::stuck;
  out.value(Metric::coordinator_log_slots, slots_with_all_logs_behind(ring), {"behind"});
  out.value(Metric::coordinator_log_slots, is_stuck ? 0 : waiting, {"waiting"});
  out.value(Metric::coordinator_log_slots, is_stuck ? waiting : 0, {"stuck"});
}

void quarantine_metrics(const StatusFacts& facts, MetricsWriter& out) {
  out.declare(Metric::coordinator_quarantine_left);
  for (const protocol::CrashReport& report : facts.quarantined) {
    out.seconds(Metric::coordinator_quarantine_left, report.left_ms * kMicrosPerMilli,
                {report.command, session::digest_text(report.digest)});
  }
}

// The name of the node of which this peer is a worker, or an empty text.
std::string_view node_of_worker(const Peer& peer) {
  const std::optional<WorkerName> name = parse_worker_name(peer.who.id);
  return name && peer.who.role == PeerRole::node && peer.load.workers > 1 ? name->parent : std::string_view();
}

// Only the workers of one router can share an address.
void mark_router_workers(std::vector<StatusReport::Router>& routers) {
  std::map<std::tuple<std::string, std::string, int64_t>, std::vector<StatusReport::Router*>> groups;
  for (StatusReport::Router& router : routers) {
    const std::optional<WorkerName> name = parse_worker_name(router.name);
    if (name) groups[{std::string(name->parent), router.host, router.port}].push_back(&router);
  }
  for (const auto& [key, workers] : groups) {
    if (workers.size() < 2) continue;
    for (StatusReport::Router* const worker : workers) worker->worker_of = std::get<0>(key);
  }
}

}  // namespace

uint32_t Reporter::workers_of(std::string_view node) const {
  for (const auto& [conn, peer] : peers_.all()) {
    if (!node.empty() && node_of_worker(peer) == node) return peer.load.workers;
  }
  return 0;
}

void Reporter::metrics(MetricsWriter& out) const {
  const StatusFacts facts = status_facts(locks_.time());
  slots_by_state(ring_, facts, out);
  log_slots_by_state(ring_, facts, out);
  out.value(Metric::coordinator_routers, facts.routers.size());
  write_presence(ring_, facts, leader_.scaler().count().wanted(), out);
  reshard(ring_, facts, out);
  out.value(Metric::coordinator_lock_waiters, facts.locks.waiters);
  out.value(Metric::coordinator_upgrade_unfinished, facts.upgrade && facts.upgrade->is_under_way() ? 1 : 0);
  out.declare(Metric::coordinator_estimated_hit_ratio);
  for (const HitCurveReport::Point& point : hit_curve(ring_, facts).points)
    out.ratio(Metric::coordinator_estimated_hit_ratio, point.hit_ratio, {concat(point.memory_percent)});
  quarantine_metrics(facts, out);
  write_sickness(facts, out);
  write_standby_metrics(facts, out);
  out.declare(Metric::coordinator_backup_age);
  if (facts.last_backup) out.seconds(Metric::coordinator_backup_age, facts.last_backup->age_ms * kMicrosPerMilli);
  find_problems(ring_, facts).write(out);
}

CoordinatorStatus Reporter::status_of(const ListedCoordinator& listed) const {
  CoordinatorStatus status{
      {listed.name, listed.host, listed.port, CoordinatorState::leader, group_.replica().applied()}};
  status.voter = raft::is_voter(group_.replica().configuration(), listed.disk_id);
  if (listed.disk_id == group_.identity().disk_id) {
    status.incarnation = hex(group_.self().incarnation);
    status.ready = true;
  } else {
    const GroupLinks::Other* other = group_.links().find(listed.disk_id);
    const Micros heard_at = other == nullptr ? -1 : other->heard_at;
    const bool caught_up = group_.replica().core()->has_caught_up(listed.disk_id);
    status.applied = other == nullptr ? 0 : other->matched;
    const raft::Leader* const leader = group_.replica().core()->leadership();
    const raft::Progress* const progress = leader == nullptr ? nullptr : leader->progress(listed.disk_id);
    if (progress != nullptr && group_.is_heard(listed)) {
      const Micros lag = progress->pace.lag(env_.now.mono);
      if (progress->went_back || group_.is_too_late(lag)) {
        status.behind = CoordinatorStatus::Behind{lag / kMicrosPerMilli, progress->went_back};
        status.applied = progress->match;
      }
    }
    status.state = !group_.is_heard(listed) ? CoordinatorState::unreachable
                   : status.behind          ? CoordinatorState::catching_up
                   : status.voter           ? CoordinatorState::follower
                   : caught_up              ? CoordinatorState::learner
                                            : CoordinatorState::catching_up;
    if (other != nullptr && other->link->up()) {
      status.incarnation = hex(other->link->theirs().incarnation);
      if (status.state == CoordinatorState::follower && caught_up && !other->ending) status.ready = true;
    }
    status.last_heard_ms = heard_at < 0 ? -1 : (env_.now.mono - heard_at) / kMicrosPerMilli;
  }
  status.clock_ahead_ms = group_.clock_ahead(listed.disk_id);
  if (listed.standing == Standing::leaving && status.state != CoordinatorState::unreachable)
    status.state = CoordinatorState::leaving;
  for (const auto& [conn, peer] : peers_.all()) {
    const bool has_its_name = peer.who.role == PeerRole::coordinator && peer.who.id == listed.name;
    if (has_its_name && peer.holds_name && peer.disk_id != 0 && peer.disk_id != listed.disk_id) {
      status.empty_at = {peer.host, peer.port};
      status.readmission = peer.readmission;
    }
  }
  return status;
}

const std::string& Reporter::status(StatusKind kind, Millis lock_time) {
  protocol::CachedStatus& cached = cached_.at(static_cast<size_t>(kind));
  const Micros now = env_.now.mono;
  if (now < cached.fresh_until) return cached.json;
  cached.set(kind == StatusKind::history   ? history_.json(now)
             : kind == StatusKind::compact ? json_of(compact_status(ring_, status_facts(lock_time)))
                                           : json_of(status_report(ring_, status_facts(lock_time))),
             now);
  return cached.json;
}

void Reporter::tick(Millis lock_time) {
  standby_.follow(state_.shared_settings().standby_of(env_.settings), env_.now.mono);
  if (history_.is_due(env_.now.mono)) {
    const StatusFacts facts = status_facts(lock_time);
    history_.sample(ring_, facts, env_.now.mono);
    std::map<MemberId, uint64_t> repeated = {{kNoMember, state_.locks().database().statistics().repeated_acquires}};
    for (const auto& [member, load] : facts.loads) repeated[member] = load.repeated_acquires;
    redlock_.sample(std::move(repeated), env_.now.mono);
  }
  log_stop();
  log_events_.follow(env_.now.mono);
}

std::optional<LogWait> Reporter::waits_for_logs() const { return log_wait(ring_, leader_.start_planner()); }

void Reporter::log_stop() {
  if (ring_.stop().seals.empty() && ring_.stop().final_saves.all().empty() && !leader_.start_planner().wants_logs())
    return stop_logged_.clear();
  const bool is_new = std::exchange(stop_logged_for_, ring_.version()) != ring_.version();
  if (!is_new && env_.now.mono < stop_logged_at_ + kMicrosPerSecond) return;
  stop_logged_at_ = env_.now.mono;
  const StopStatus status = stop_status(ring_, leader_.start_planner());
  const std::optional<LogWait>& logs = status.logs;
  if (std::exchange(stop_logged_, status.text) == status.text || status.text.empty()) return;
  if (!logs || logs->next.empty() || logs->text != status.text) return env_.log.info(status.text);
  const std::string line = concat(logs->text, ". Next: ", logs->next);
  logs->state == LogWaitState::stuck ? env_.log.error(line) : env_.log.warning(line);
}

void Reporter::add_credentials(StatusFacts& facts) const {
  facts.users = state_.users().count_with_default();
  const auto add_certificate = [&](const std::string& name, const TlsState& tls) {
    if (tls.certificate_ends_ms > 0) facts.certificate_left_ms[name] = tls.certificate_ends_ms - env_.now.wall;
    if (tls.is_renewal_refused) facts.with_refused_renewal.insert(name);
  };
  add_certificate(group_.self().id, env_.transport.tls_state());
  const bool requirepass_counts = !state_.users().has(protocol::kDefaultUser);  // [default-taken-over]
  for (const auto& [conn, peer] : peers_.all()) {
    if (peer.tls) add_certificate(peer.who.id, *peer.tls);
    if (peer.tls && peer.who.role == PeerRole::router) facts.router_tls[peer.who.id] = peer.tls->marks;
    if (peer.secrets == protocol::SecretMarks{}) continue;  // it has not told yet
    if (peer.secrets.peer_secret != group_.secrets().peer_secret) facts.other_peer_secret.insert(peer.who.id);
    if (requirepass_counts && peer.secrets.password != group_.secrets().password)
      facts.other_password.insert(peer.who.id);
  }
}

StatusReport Reporter::report_after_login(Millis lock_time) const {
  StatusFacts facts = status_facts(lock_time);
  if (facts.failed_backup) facts.failed_backup->cause = printable(peers_.backups().ended.failure);
  facts.shows_rules = true;
  facts.standby = standby_.report(peers_.standby(), true, env_.now.mono);
  facts.has_weak_secret = peer::has_weak_secret(env_.settings, state_.user_list().lines);
  for (const auto& [conn, peer] : peers_.all()) {
    // A process may have another requirepass than the leader.
    const bool is_other = peer.secrets.password != group_.secrets().password;
    facts.has_weak_secret |= is_other && peer::is_mark_of_peer_secret(env_.settings, peer.secrets.password);
  }
  return status_report(ring_, facts);
}

void Reporter::add_health(StatusFacts& facts) const {
  const Micros now = env_.now.mono;
  facts.faults = leader_.sick_hosts().faults();
  for (const auto& [conn, peer] : peers_.all()) {
    if (peer.who.role == PeerRole::router && leader_.sick_hosts().links().is_router_cut_off(peer.who.incarnation, now))
      facts.cut_off_routers.insert(peer.who.id);
  }
  const auto add_disk = [&](const peer::PeerIdentity& who, Micros took) {
    const Member* const node = who.role == PeerRole::node ? ring_.members().find(who.incarnation) : nullptr;
    // Unless writes wait for the sync of a node, it only has to end well before the next one.
    Micros slow_from = who.role == PeerRole::node ? kMicrosPerSecond / 2 : env_.micros(Setting::election_ms);
    if (node != nullptr && ring_.stop().append_logs.state_of(node->listed.id) == protocol::LogState::complete) {
      facts.sync_times[node->listed.id] = took;
      slow_from = env_.micros(Setting::lease_ms) / 4;
    }
    if (who.role == PeerRole::coordinator && group_.is_too_late(took)) facts.hanging_disks.insert(who.id);
    if (took >= slow_from) facts.slow_disks[concat(peer::role_name(who.role), ' ', who.id)] = took;
  };
  facts.full_disks = group_.full_disks();
  facts.least_memory = group_.least_memory();
  facts.state_memory = state_.memory_bytes(facts.least_memory.bytes);
  add_disk(group_.self(), group_.sync_time());
  for (const auto& [conn, peer] : peers_.all()) add_disk(peer.who, peer.sync_time);
  for (const protocol::TableRange& range : ring_.ranges()) {
    if (!stands_still(ring_, leader_.leases(), range, now)) continue;
    facts.kept_slots += slot_count(leader_.kept().latest(range, leader_.leases(), now));
  }
}

StatusFacts Reporter::status_facts(Millis lock_time) const {
  StatusFacts facts;
  facts.leader = group_.self().id;
  facts.term = group_.replica().term();
  facts.is_under_host = env_.is_under_host;
  facts.empties_lost_slots = env_.settings.text(Setting::on_loss) == "empty";
  const auto age_ms = [&](Micros at) { return at < 0 ? -1 : (env_.now.mono - at) / kMicrosPerMilli; };
  for (const ListedCoordinator& listed : ring_.coordinators().coordinators) {
    facts.coordinators.push_back(status_of(listed));
  }
  for (const Member& member : ring_.members()) {
    facts.lease_ms.push_back(std::max<Micros>(0, leader_.leases().ends(member.listed.id) - env_.now.mono) /
                             kMicrosPerMilli);
    const LeaseBook& leases = leader_.leases();
    const bool is_in_doubt =
        facts.lease_ms.back() > 0 && env_.now.mono - leases.renewed_at(member.listed.id) > leases.length();
    facts.renewed.push_back(leases.was_granted(member.listed.id) && !is_in_doubt);
  }
  for (const auto& [conn, peer] : peers_.all()) {
    const Member* const member = peer.who.role == PeerRole::node ? ring_.members().find(peer.who.incarnation) : nullptr;
    if (member != nullptr) facts.loads[member->listed.id] = peer.load;
    if (member != nullptr && peer.is_ready) facts.ready.insert(member->listed.id);
    if (member != nullptr && peer.machine != 0) facts.machines[member->listed.id] = peer.machine;
    if (const auto node = node_of_worker(peer); !node.empty()) facts.workers.emplace(node, peer.load.workers);
    const bool is_overloaded = peer.load.overload.seconds > 0 && peers_.is_heard(peer);
    if (member != nullptr && is_overloaded) facts.overloaded_nodes[peer.who.id] = peer.load;
    if (peer.has_newer_map) facts.with_newer_map.insert(peer.who.id);
    if (peer.who.role != PeerRole::router || !peer.tables.wanted()) continue;
    // The link of a lost host stays open for minutes, and its router would hold up rolling restarts.
    if (const Peer* const node = peers_.is_heard(peer) ? nullptr : peers_.partner_of(peer)) {
      const Member* const around = ring_.members().find(node->who.incarnation);
      if (around == nullptr || around->gone() || !around->placed) continue;
    }
    if (is_overloaded) facts.overloaded_routers[peer.who.id] = peer.load.overload;
    for (const protocol::NodeTimes& times : peer.times) facts.times[times.member].add(times);
    facts.routers.push_back({peer.who.id, peer.host, peer.port, peer.tables.has(), age_ms(peer.heard_at)});
    facts.routers.back().incarnation = hex(peer.who.incarnation);
    if (peer.is_ready && !peer.is_stopping && peers_.is_heard(peer)) facts.routers.back().ready = true;
    if (const Peer* const node = peers_.partner_of(peer)) facts.routers.back().inside = node->who.id;
  }
  std::ranges::sort(facts.routers, {}, &StatusReport::Router::name);
  mark_router_workers(facts.routers);
  add_credentials(facts);
  add_health(facts);
  facts.other_clusters = other_clusters(ring_, peers_);
  facts.are_all_users_off = state_.users().are_all_off();
  facts.upgrade = upgrade_status(env_.version(), ring_, group_, peers_);
  facts.locks.count = state_.locks().count();
  facts.locks.without_ttl = state_.locks().count_without_ttl();
  facts.locks.waiters = locks_.waiters();
  facts.locks.token = state_.locks().last_token();
  for (const auto& [key, since] : locks_.lasting_pins()) {
    const Lock* const lock = state_.locks().find(key.first, key.second);
    if (age_ms(since) > facts.pins.oldest_ms)
      facts.pins = {locks_.lasting_pins().size(), age_ms(since), lock == nullptr ? 0 : lock->token};
  }
  facts.sees_redlock = redlock_.applies();
  if (const protocol::BackupEvent& last = peers_.backups().ended; !last.failure.empty())
    facts.failed_backup = {printable(last.router), std::max<Millis>(0, env_.now.wall - last.time)};
  add_backups(peers_.backups(), state_, group_.clock().at(env_.now), facts);
  facts.settings = state_.shared_settings().settings();
  const auto agreed = std::ranges::find(facts.settings, kEvictOnlyOfNodes, &protocol::SharedSetting::name);
  if (agreed != facts.settings.end()) {
    facts.evict_only_of_nodes = agreed->value;
    facts.settings.erase(agreed);
  }
  std::erase_if(facts.settings, [](const protocol::SharedSetting& one) { return one.name == kLogOfBootstrap; });
  facts.typed_lock_prefixes = group_.configured_lock_prefixes();
  facts.pause_ms = state_.shared_settings().pause_left(lock_time);
  facts.expiry_held = state_.expiry_hold().held();
  facts.followers = followers_of(peers_);
  facts.standby = standby_.report(peers_.standby(), false, env_.now.mono);
  facts.quarantined = state_.crashes().refused(lock_time);
  facts.stop = stop_status(ring_, leader_.start_planner());
  for (const auto& [id, report] : leader_.log_book().reports()) {
    if (!report.trouble.empty()) facts.log_troubles[id] = printable(report.trouble);
  }
  facts.went_back_ms = leader_.age_of(ring_.losses().went_back_at);
  if (const Micros at = log_events_.went_back_at(); at != kNever && !facts.went_back_ms)
    facts.went_back_ms = age_ms(at);
  facts.scaling =
      scaling_status(ring_, leader_.scaler(), leader_.leases(), env_.now.mono, leader_.is_scaling_proposed());
  facts.moves = leader_.mover().progress();
  facts.spreading = leader_.mover().spreader().finding();
  facts.spreading_refusal = leader_.mover().spreader().refusal();
  if (facts.moves.awaits_spreading) facts.key_move = leader_.rules_progress();
  facts.copied = leader_.change_meter().copied(leader_.mover().copied());
  facts.change_ms = leader_.change_timer().running(env_.now.mono) / kMicrosPerMilli;
  // Only what is replicated is shown, so that the next leader cannot show less [progress-never-falls].
  facts.progress = exists_in<ProgressEntry>(env_.version().current()) ? ring_.reshard().done().progress
                                                                      : leader_.change_meter().progress();
  facts.pace = leader_.change_meter().pace();
  facts.last_change = leader_.change_meter().last();
  facts.began_empty_slots = leader_.began_empty().slots;
  if (const Micros at = leader_.began_empty().at; at != kNever)
    facts.began_empty_ms = (env_.now.mono - at) / kMicrosPerMilli;
  return facts;
}

}  // namespace chainring::coordinator
