#include "coordinator/ring/ring_leader.h"

#include <algorithm>

#include "base/quantity.h"
#include "base/text.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::coordinator {

// The longest time until a node of a recovered cluster reaches a coordinator: half a second between two attempts, and
// the handshake.
constexpr Micros kFoundAgain = kMicrosPerSecond;
// A channel lease may outlive the node that granted it, so subscriptions have to wait for that node until then
// [subscribe-confirmed]. The clock of the router that holds the channel lease may be a little slower than this one.
constexpr Micros kChannelLeasesEndWithin = protocol::kChannelLease + protocol::kChannelLease / 10;

RingLeader::RingLeader(const Environment& env, const RingState& ring, RaftGroup& group, const Peers& peers)
    : env_(env),
      ring_(ring),
      group_(group),
      peers_(peers),
      planner_({.initial_nodes = static_cast<size_t>(env.settings.number(Setting::initial_nodes)),
                .settle_us = leases_.lease_us(),
                .repair_after_us = env.micros(Setting::repair_after_ms),
                .second_copy_us = kDoubtFor}) {}

void RingLeader::begin() {
  ++leaderships_;
  // A node that still asks the old leader looks for another one after half a lease.
  leases_.begin(ring_, env_.now.mono, leases_.lease_us() / 2);
  if (ring_.longest_lease() > leases_.length()) {
    env_.log.info(concat("an earlier leader granted longer leases, so no node counts as failed for the next ",
                         ring_.longest_lease() / kMicrosPerMilli, " ms"));
  }
  planner_.begin();
  seal_planner_.begin();
  log_book_.begin(env_.now.mono);
  start_planner_.begin();
  loss_planner_.begin();
  mover_.begin(ring_.members().last_id());
  scaler_.begin();
  change_meter_.begin();
  kept_.begin();
  witnesses_.begin();
  witnesses_.follow(ring_);
  lapses_.begin(env_.now.mono);
  sick_hosts_.begin();
  suspects_.begin();
  rules_check_.begin(env_.now.mono);
  barrier_.begin(ring_.stop().for_barrier(ring_.ranges()));
  proposed_ = {};
  lost_slots_ = standing_slots_ = 0;
  schedule_checks();
}

void RingLeader::resign() {
  leases_denied_.clear();
  barrier_.clear();
  plan_due_ = barrier_due_ = rules_due_ = suspects_due_ = false;
}

// The members of a recovered cluster may hold leases that this leader does not know of.
void RingLeader::on_founded() { leases_.begin(ring_, env_.now.mono, kFoundAgain); }

// Input of the planners or of the barrier has changed.
void RingLeader::schedule_checks() {
  plan_due_ = barrier_due_ = rules_due_ = true;
  exits_due_ = !exits_.empty();  // a member may have registered, or have inherited a lease, since its notice came
  group_.ask_for_turn();
}

void RingLeader::table_changed() {
  schedule_checks();
  witnesses_.follow(ring_);
  change_meter_.follow(ring_, mover_.copied(), env_.now.mono);
  orderly_stop_.follow(ring_, env_.now.mono);
  seal_planner_.table_changed(env_.now.mono);
  rules_check_.follow(ring_, env_.now.mono);
  if (group_.leading()) barrier_.follow(ring_.stop().for_barrier(ring_.ranges()));
}

// A member's statement about itself. Returns nullopt while this coordinator cannot use it; the member repeats it. Also
// returns nullopt for a statement about another member: an incarnation speaks for itself alone [new-incarnation].
template <class Statement>
std::optional<Statement> RingLeader::statement_of(const Peer& peer, const protocol::Frame& frame) const {
  if (!group_.ready()) return std::nullopt;
  auto statement = frame.read<Statement>();
  if (!statement) {
    env_.log.warning(concat("node ", peer.who.id, " sent a malformed frame"));
    return std::nullopt;
  }
  const Member* member = ring_.members().find(peer.who.incarnation);
  if (member == nullptr || member->listed.id != statement->member) return std::nullopt;
  return statement;
}

void RingLeader::on_statement(const Peer& peer, const protocol::Frame& frame) {
  if (frame.type == FrameType::stopped) {
    const auto stopped = statement_of<protocol::Stopped>(peer, frame);
    if (stopped) barrier_.on_stopped(*stopped);
    barrier_due_ |= stopped.has_value();
  } else if (frame.type == FrameType::learned) {
    const auto learned = statement_of<protocol::Learned>(peer, frame);
    if (learned) mover_.on_learned(*learned);
  } else if (frame.type == FrameType::rules_checked) {
    const auto checked = statement_of<protocol::RulesChecked>(peer, frame);
    if (checked) rules_check_.on_statement(*checked);
    rules_due_ |= checked.has_value();
  }
}

bool RingLeader::note_logs(const protocol::Heartbeat& newcomer) {
  const std::optional<CopyNotes> notes = copies_to_note(ring_, newcomer.name, newcomer.disk);
  const auto propose = [&](const auto& entry) { return group_.propose(entry).has_value(); };
  return notes && std::ranges::all_of(notes->logs, propose) &&
         (notes->final_saves.logs.empty() || propose(notes->final_saves));
}

void RingLeader::accuse(SuspectTracker::Accuser by, const std::vector<MemberId>& silent) {
  suspects_due_ |= suspects_.accused(by, silent, env_.now.mono);
}

void RingLeader::on_health_report(MemberId member, const protocol::Heartbeat& heartbeat) {
  witnesses_.on_report(member, heartbeat.witness);
  suspects_.on_report(member, heartbeat.witness, leases_, env_.now.mono);
  sick_hosts_.on_load(member, heartbeat.load);
  accuse({false, member}, heartbeat.silent_members);
  plan_due_ |= kept_.on_report(ring_, member, heartbeat.applied, heartbeat.kept) && loss_planner_.has_unserved_slots();
}

bool RingLeader::note_exit(Incarnation exited) {
  const bool is_news = exits_.add(exited);
  exits_due_ |= is_news;
  return is_news;
}

// A router may get the next map before it sees the member's link close. It has to know that the member has died, and
// was not merely cut off from the coordinators, because a request may have killed it [short-turns].
void RingLeader::end_leases_of_exited() {
  for (const Member& member : ring_.members()) {
    const protocol::TableMember& listed = member.listed;
    if (!has_exited(member) || !leases_.end_early(listed.id, env_.now.mono + kChannelLeasesEndWithin)) continue;
    env_.log.info(concat("node ", listed.name, " (member ", listed.id, ") has exited, so its lease ends early"));
    for (const auto& [conn, peer] : peers_.all()) {
      if (peer.who.role == PeerRole::router)
        env_.send(conn, FrameType::exited, protocol::ExitNotice{listed.incarnation});
    }
    schedule_checks();
  }
  exits_due_ = false;
}

// The time at which this leader may replicate the length of its own leases [longest-lease]. A longer one is due at
// once, because no lease is granted until it is committed. A shorter one is due when the longer leases have expired.
Micros RingLeader::lease_length_due_at() const {
  if (!group_.ready() || ring_.longest_lease() == leases_.length() || group_.is_pending(proposed_.lease)) return kNever;
  return ring_.longest_lease() < leases_.length() ? env_.now.mono : leases_.inherited_until();
}

void RingLeader::replicate_lease_length() {
  if (env_.now.mono < lease_length_due_at()) return;
  if (const auto index = group_.propose(LongestLeaseEntry{leases_.length()})) proposed_.lease = *index;
}

void RingLeader::note_log_reports() {
  if (group_.is_pending(proposed_.logs)) return;
  for (const LogStateEntry& entry : log_book_.news()) {
    if (const auto index = group_.propose(entry)) proposed_.logs = *index;
  }
  if (const auto lengths = log_book_.take_lengths(env_.now.mono)) static_cast<void>(group_.propose(*lengths));
}

void RingLeader::advance(Millis lock_time) {
  replicate_lease_length();
  note_log_reports();
  check_lapses();
  check_sick_hosts();
  check_suspects();
  const bool majority_ends = group_.majority_ends();
  plan_due_ |= std::exchange(majority_ends_, majority_ends) != majority_ends;
  planner_.skip_renewed_leases(leases_, env_.now.mono);
  if (plan_due_ || env_.now.mono >= next_plan()) propose_plan(lock_time);
  if (barrier_due_ || env_.now.mono >= barrier_.next_repeat()) advance_barrier();
  check_rules_change();
}

Micros RingLeader::next_plan() const {
  const Micros moves = start_planner_.holds_moves() ? kNever : std::min(mover_.next_check(), scaler_.next_check());
  return std::min({planner_.next_check(), start_planner_.next_check(), loss_planner_.next_check(), moves});
}

Micros RingLeader::next_tick() const {
  const Micros plan = group_.is_pending(proposed_.plan) ? kNever : next_plan();
  const Micros rules = group_.is_pending(proposed_.rules) ? kNever : rules_check_.next_check();
  return std::min({plan, rules, lapses_.next_check(), barrier_.next_repeat(), orderly_stop_.next_check()});
}

void RingLeader::propose_plan(Millis lock_time) {
  if (group_.is_pending(proposed_.plan)) return;  // checked again when it has been applied
  if (const auto index = propose_stop()) {
    proposed_.plan = *index;
    return;
  }
  plan_due_ = false;
  Plan plan = planner_.plan(ring_, leases_, env_.now.mono, lock_time);
  StartPlanner::Plan from_disk;
  if (!plan.states && !plan.intention) {
    from_disk = start_planner_.plan(env_.now.mono);
    plan.intention = seal_planner_.plan(env_.now.mono);
    if (!plan.intention) plan.intention = from_disk.intention;
  }
  if (from_disk.ends_at != 0 && group_.clock().at(env_.now) < from_disk.ends_at)
    group_.clock().follow(from_disk.ends_at, env_.now.mono);  // what had expired stays so
  if (from_disk.start) from_disk.start->time = group_.clock().at(env_.now);
  if (!plan.states && !plan.intention && !from_disk.start && propose_loss()) return;
  std::optional<raft::Index> last;
  const auto propose_part = [&](const auto& part) {
    if (!part) return;
    plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
    if (const auto index = group_.propose(*part)) last = index;
  };
  propose_part(plan.states);
  propose_part(from_disk.start);
  propose_part(plan.intention);
  const std::optional<SavedEntry> saves = seal_planner_.news();
  if (saves) propose_part(log_book_.lengths_of(*saves));
  propose_part(saves);
  if (last) deny_leases(plan.gone, *last);
  if (last) log_plan(plan);
  // Moves are planned only when nothing is urgent, and when it is settled which nodes are in the ring.
  if (!plan.states && !plan.intention && !start_planner_.holds_moves() && !propose_scaling()) {
    const Mover::Plan moves = mover_.plan(ring_, leases_, env_.now.mono);
    propose_part(moves.target);
    propose_part(moves.goals);
    propose_part(moves.intention);
    if (last) log_moves(moves);
  }
  // Absent members may be gone when the states are applied, and lost slots may restart empty after a load.
  if (!plan.states && !start_planner_.holds_moves()) log_lost_slots();
  if (last) proposed_.plan = *last;
}

// Returns whether members or slots are to be given up.
bool RingLeader::propose_loss() {
  LossPlanner::Plan plan = loss_planner_.plan(env_.now.mono);
  if (plan.empty) plan.empty->lost_at = group_.clock().at(env_.now);
  std::optional<raft::Index> index;
  const auto propose = [&](const auto& part) {
    if (part) index = group_.propose(*part);
    return part.has_value();
  };
  if (!propose(plan.end_of_stop) && !propose(plan.given_up) && !propose(plan.recovered_logs) && !propose(plan.empty))
    return false;
  plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
  if (!index) return true;
  proposed_.plan = *index;
  if (plan.given_up) deny_leases(plan.given_up->gone, *index);
  if (plan.empty && env_.version().current() < kGroupsVersion)
    began_empty_ = {env_.now.mono, slot_count(plan.empty->runs)};
  log_loss(plan);
  return true;
}

void RingLeader::log_loss(const LossPlanner::Plan& plan) {
  if (plan.end_of_stop) env_.log.info("resuming after a graceful shutdown without the absent nodes, as on-loss says");
  if (plan.recovered_logs) env_.log.info("the logs from before the recovery are loaded, because on-loss is empty");
  if (plan.given_up) {
    for (const MemberId id : plan.given_up->gone) {
      env_.log.warning(concat("node ", ring_.member(id)->listed.name,
                              " has not returned within repair-after-ms, so its copies are given up, as on-loss says"));
    }
  }
  if (!plan.empty) return;
  if (const uint32_t slots = slot_count(plan.empty->runs); slots == kSlotCount) {
    env_.log.warning(
        "all keys are gone, because no running node has a current copy: the cluster starts EMPTY (locks are kept)");
  } else {
    env_.log.warning(concat("the keys of ", quantity_text(slots, "slot"),
                            " are gone, because no running node has a current copy: these slots restart empty"));
  }
}

std::optional<Millis> RingLeader::age_of(Millis recorded) const {
  if (recorded == 0) return std::nullopt;
  return std::max<Millis>(0, group_.clock().at(env_.now) - recorded);
}

RingLeader::BeganEmpty RingLeader::began_empty() const {
  const std::optional<Millis> age = age_of(ring_.losses().emptied_at);
  return age ? BeganEmpty{env_.now.mono - *age * kMicrosPerMilli, ring_.losses().emptied_slots} : began_empty_;
}

// Returns whether nodes are to be added or removed.
bool RingLeader::propose_scaling() {
  const std::optional<ScaleEntry> entry = scaler_.plan(ring_, leases_, env_.now.mono);
  if (!entry) return false;
  plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
  const auto index = group_.propose(*entry);
  if (!index) return true;
  proposed_.plan = proposed_.scale = *index;
  for (const ScaleEntry::Step& step : entry->steps) {
    const bool adds = step.verb == ReshardVerb::add || step.verb == ReshardVerb::add_workers;
    env_.log.info(adds ? concat("adding node ", step.name, " to the ring, because it has join yes")
                       : concat("removing node ", step.name,
                                " from the ring, because it is beyond the wanted count of ", scaler_.count().nodes));
  }
  return true;
}

void RingLeader::on_count_file(const Result<std::string>& contents, Micros read_at) {
  if (!scaler_.on_count(parse_node_count(env_.settings.text(Setting::node_count_file), contents), read_at)) return;
  plan_due_ = true;
  const NodeCount& count = scaler_.count();
  if (count.wanted()) return env_.log.info(concat("the count file asks for ", quantity_text(count.nodes, "node")));
  env_.log.warning(concat(
      count.trouble, count.is_in_doubt() ? ", so no node joins or leaves by itself" : ", so no node leaves by itself"));
}

std::optional<raft::Index> RingLeader::propose_stop() {
  if (seal_planner_.stop_is_due(majority_ends_, env_.now.mono)) {
    env_.log.info(concat(majority_ends_ ? "most coordinators" : "all nodes",
                         " were asked to exit: the whole cluster shuts down gracefully"));
    return group_.propose(StopEntry{});
  }
  if (const uint32_t slots = seal_planner_.slots_for_crash_seal(); slots > 0) {
    env_.log.info(
        concat("all nodes of ", slots, " slots have ended without a leader's seal; these slots are loaded from disk"));
    const Millis time = std::max(group_.clock().at(env_.now), ring_.stop().time_on_disks());
    return group_.propose(CrashSealEntry{static_cast<uint32_t>(env_.random.next()), time});
  }
  if (!seal_planner_.stop_is_over(majority_ends_, env_.now.mono)) return std::nullopt;
  env_.log.info("resuming after a graceful shutdown: nodes that hold or have loaded slots serve them again");
  return group_.propose(StopLapsedEntry{});
}

void RingLeader::log_moves(const Mover::Plan& moves) {
  if (moves.withdraws) {
    env_.log.warning(
        "a planned change of chains timed out and was rolled back; it will be retried with a longer timeout");
  }
  if (moves.target && !ring_.target().empty()) env_.log.info("the placement of slots was recomputed");
}

void RingLeader::check_orderly_stop() {
  if (group_.is_pending(proposed_.lapse) || !orderly_stop_.lapsed(leases_, env_.now.mono)) return;
  if (const auto index = group_.propose(StopLapsedEntry{})) {
    proposed_.lapse = *index;
    env_.log.warning("shutdown abandoned: nodes are still running; failure detection resumed");
  }
}

void RingLeader::log_plan(const Plan& plan) {
  if (plan.states) {
    for (const MemberStateChange& change : plan.states->changes) {
      const Member* member = ring_.member(change.member);
      const std::string who = concat("node ", member->listed.name, " (member ", change.member, ")");
      switch (change.state) {
        case protocol::MemberState::absent:
          env_.log.warning(concat(who, " lost its lease"));
          break;
        case protocol::MemberState::gone:
          env_.log.info(concat(who, " is gone"));
          break;
        default:
          env_.log.info(concat(who, " is back"));
          break;
      }
    }
    for (const MemberId id : plan.states->dropped_from_target) {
      env_.log.warning(concat("node ", ring_.member(id)->listed.name, " (member ", id,
                              ") has been absent for longer than repair-after-ms: its slots are copied to other nodes, "
                              "except those that have no available copy"));
    }
  }
  if (plan.intention) {
    const uint32_t slots = slot_count(plan.intention->runs);
    env_.log.info(concat("changing the chains of ", quantity_text(slots, "slot"),
                         plan.intention->from_empty ? ", starting empty" : ""));
  }
}

void RingLeader::log_lost_slots() {
  if (peers_.name_claims().any_waits(env_.now.mono)) {  // a node is about to come back, and what it held is lost then
    plan_due_ = true;
    return;
  }
  uint32_t lost = 0, standing = 0;
  for (const protocol::TableRange& range : ring_.ranges()) {
    // The Reporter tells of slots that are on disks.
    if (ring_.stop().seal_of(range) != nullptr || ring_.stop().has_unsealed_log(range)) continue;
    const bool is_lost = ring_.lost(range);
    if (is_lost) lost += slot_count(range);
    if (!is_lost && stands_still(ring_, leases_, range, env_.now.mono)) standing += slot_count(range);
  }
  if (standing != std::exchange(standing_slots_, standing) && standing > 0) {
    env_.log.error(concat(
        "no node is available for ", quantity_text(standing, "slot"),
        ": service resumes when one of their nodes returns with its data; chainring serve-empty lists these nodes"));
  }
  if (lost == std::exchange(lost_slots_, lost) || lost == 0) return;
  if (kept_.may_have_any(ring_) && lost == kSlotCount) {
    env_.log.error(
        "every current copy of all slots is lost, but other nodes may have kept older copies: run chainring "
        "serve-older, or chainring serve-empty");
  } else if (lost < kSlotCount) {  // otherwise the cluster begins again by itself
    env_.log.error(concat(
        "every copy of ", quantity_text(lost, "slot"),
        " is lost: to serve them again without their keys, run chainring serve-empty, or set on-loss = \"empty\""));
  }
}

void RingLeader::check_lapses() {
  if (env_.now.mono < lapses_.next_check()) return;
  const auto presence_of = [this](const Member& member) {
    if (has_exited(member)) return LapseJudge::Presence::exited;
    const bool is_linked = peers_.link_of(member.listed.incarnation) != kNoConn;
    return is_linked ? LapseJudge::Presence::linked : LapseJudge::Presence::unlinked;
  };
  if (lapses_.judge(env_.now.mono, presence_of)) schedule_checks();
  const std::string_view reason = lapses_.take_reason_to_hand_over(env_.now.mono);
  if (!lapses_.tries_to_hand_over(env_.now.mono) || !group_.hand_over() || reason.empty()) return;
  env_.log.warning(concat("this coordinator hands its leadership over, because ", reason,
                          "; check the network and the load of its own host"));
}

void RingLeader::check_sick_hosts() {
  if (!sick_hosts_.is_due(env_.now.mono) && (!plan_due_ || sick_hosts_.hosts().empty())) return;
  SickHosts::Hosts before = sick_hosts_.hosts();
  if (sick_hosts_.judge(env_.now.mono)) schedule_checks();
  for (const auto& [host, sick] : sick_hosts_.hosts()) {
    const auto known = before.extract(host);
    if (!known || known.mapped().measure != sick.measure) env_.log.warning(sickness_text(host, sick));
  }
  for (const auto& [host, sick] : before)
    env_.log.info(concat("node ", sick.node, " no longer counts as slow or flapping"));
}

// A member that others cannot reach holds up all writes of its chains, although its lease is valid [gray-failure].
void RingLeader::check_suspects() {
  if (!std::exchange(suspects_due_, false)) return;
  const auto exclusion = suspects_.decide(ring_, leases_, env_.now.mono);
  if (!exclusion) return;
  leases_.exclude(exclusion->member, exclusion->until);
  schedule_checks();
  const auto name_of_node = [&](uint64_t id) { return ring_.member(static_cast<MemberId>(id))->listed.name; };
  const auto& listed = ring_.member(exclusion->member)->listed;
  const std::string& who = listed.name;
  const std::string other =
      exclusion->other.is_router ? "a router" : concat("node ", name_of_node(exclusion->other.id));
  env_.log.warning(concat("node ", who, " and ", other, " cannot reach each other: ", who,
                          " is excluded from its chains for ", (exclusion->until - env_.now.mono) / kMicrosPerSecond,
                          " s; it announces ", listed.host, ':', listed.port, " (announce-host, announce-port)"));
}

void RingLeader::advance_barrier() {
  barrier_due_ = false;
  if (!barrier_.open()) return;
  const Barrier::Advice advice =
      barrier_.advance(env_.now.mono, [&](MemberId id) { return leases_.lapsed(id, env_.now.mono); });
  for (const auto& [member, level] : advice.levels) {
    const Member* donor = ring_.member(member);
    const ConnId conn = donor == nullptr ? kNoConn : peers_.link_of(donor->listed.incarnation);
    if (conn != kNoConn) env_.send(conn, FrameType::level, level);
  }
  renew(advice.renew);
  if (advice.activate.empty() || group_.is_pending(proposed_.activation)) return;
  for (const Epoch epoch : advice.activate) {
    const auto index =
        seal_planner_.seals(epoch, env_.now.mono)
            ? group_.propose(SealEntry{epoch, static_cast<uint32_t>(env_.random.next()), group_.clock().at(env_.now)})
            : group_.propose(ActivationEntry{epoch});
    if (index) {
      proposed_.activation = *index;
    } else {
      barrier_due_ = true;  // Raft is too busy: the next turn tries again
    }
  }
}

// Intends the same chains again under the next epoch, which excludes everything that was sent under the open one.
void RingLeader::renew(const std::vector<IntendedRun>& runs) {
  if (runs.empty() || group_.is_pending(proposed_.plan)) return;  // judged again when the plan has been applied
  const IntentionEntry entry{.runs = runs, .planned_on = ring_.ranges_version()};
  if (const auto index = group_.propose(entry)) {
    proposed_.plan = *index;
  } else {
    barrier_due_ = true;
  }
}

void RingLeader::check_rules_change() {
  if (group_.is_pending(proposed_.rules)) return;  // checked again when it has been applied
  if (!std::exchange(rules_due_, false) && env_.now.mono < rules_check_.next_check()) return;
  const std::optional<RulesOutcomeEntry> outcome = rules_check_.decide(ring_, leases_, env_.now.mono, pattern_verdict_);
  if (!outcome) return;
  rules_due_ = true;  // an outcome that was not accepted or changed nothing is decided again
  if (const auto index = group_.propose(*outcome)) proposed_.rules = *index;
}

// The proposed entry declares them gone, whatever lease they have when it is applied. So they are granted none until
// then.
void RingLeader::deny_leases(const std::vector<MemberId>& gone, raft::Index by) {
  std::erase_if(leases_denied_, [&](const auto& entry) { return !group_.is_pending(entry.second); });
  for (const MemberId id : gone) leases_denied_[id] = by;
}

// No coordinator has carried the time of keys on. A member that has not been heard yet may have done so, and there may
// be keys that it has [head-expires]. Returns false while one is awaited.
bool RingLeader::begin_time(MemberId for_whom) {
  if (group_.clock().known()) return true;
  const bool awaits = std::ranges::any_of(ring_.members(), [&](const Member& member) {
    const MemberId id = member.listed.id;
    return id != for_whom && !leases_.lapsed(id, env_.now.mono) && !leases_.was_granted(id);
  });
  if (awaits) return false;
  group_.clock().begin(env_.now);
  const Millis on_disks = ring_.stop().time_on_disks();
  if (group_.clock().at(env_.now) < on_disks)
    group_.clock().follow(on_disks, env_.now.mono);  // what had expired stays so
  return true;
}

bool RingLeader::grant_lease(const Member& member, TableVersion applied) {
  if (!may_be_granted(ring_, member, applied)) return false;
  if (has_exited(member)) return false;  // its last heartbeat may come later than the notice
  // The next leader would not know that it has to wait for this lease [longest-lease].
  if (ring_.longest_lease() < leases_.length()) return false;
  const MemberId id = member.listed.id;
  if (log_book_.withholds_lease(id)) return false;  // [log-behind]
  // The entry that declares it gone has been proposed [last-copy, orderly-stop].
  const auto given_up = leases_denied_.find(id);
  if (given_up != leases_denied_.end() && group_.is_pending(given_up->second)) return false;
  // The member may be asked for records that it alone holds, over the very link that is cut [gray-failure]. When its
  // lease has lapsed, the barrier no longer waits for it, and the member does not consider its records saved.
  if (leases_.is_excluded(id, env_.now.mono) && is_being_left(ring_, id)) return false;
  if (!begin_time(id)) return false;
  lapses_.on_renewal(id, env_.now.mono);
  if (leases_.lapsed(id, env_.now.mono)) {
    schedule_checks();
    if (member.placed && member.absent_since && !ring_.in_any_chain(id)) sick_hosts_.on_return(member, env_.now.mono);
  }
  if (!leases_.was_granted(id) && scaler_.has_joiners()) schedule_checks();  // only now does it count as running
  leases_.grant(id, env_.now.mono);
  ++lease_grants_;
  return true;
}

}  // namespace chainring::coordinator
