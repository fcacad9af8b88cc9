// The leader's work in each turn: leases, plans, the barrier, tables.

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "coordinator/lost_slots.h"
#include "protocol/lock_keys.h"

namespace chainring::coordinator {
namespace {

constexpr uint64_t kGeneration = 1;  // of a newly founded cluster

}  // namespace

void Coordinator::start_leading() {
  leading_ = true;
  ++counts_.leaderships;
  log_.info(concat("term ", term_, ": leading"));
  // A node that still asks the old leader looks for another one after half a lease.
  leases_.begin(state_.ring().members(), now_.mono, leases_.lease_us() / 2);
  planner_.begin();
  mover_.begin(state_.ring().members().empty() ? kNoMember : state_.ring().members().back().listed.id);
  change_meter_.begin();
  suspects_.begin();
  rules_check_.begin(now_.mono);
  coordinator_outages_.clear();
  barrier_.begin(state_.ring().ranges());
  clock_.begin_leading();
  clock_outages_.clear();
  lock_service_.begin(replica_->heartbeat_note(), cluster_now());
  plan_index_ = activation_index_ = settings_index_ = roster_index_ = lapse_index_ = rules_index_ = 0;
  proposed_digest_ = state_.digest_mark().index;
  lost_slots_ = standing_slots_ = 0;
  schedule_checks();
  if (protocol::parse_lock_prefixes(settings_.text(Setting::lock_prefixes)) != state_.ring().lock_prefixes() &&
      state_.ring().founded()) {
    log_.warning("lock-prefixes differ from those that the cluster was founded with, which stay in force");
  }
}

// Input of the planners or of the barrier has changed.
void Coordinator::schedule_checks() { plan_due_ = barrier_due_ = rules_due_ = again_ = true; }

void Coordinator::stop_leading() {
  leading_ = false;
  log_.info(concat("term ", term_, ": leading no more"));
  rounds_.clear();  // the LockService returns the requests that waited for them
  lock_service_.resign();
  lock_participant_.resign();
  for (const auto& [index, request] : std::exchange(ring_requests_, {})) outcome_unknown(request.origin);
  for (const auto& [index, request] : std::exchange(shared_requests_, {})) {
    answer(request.origin, protocol::ReplyStatus::unsettled, {});
  }
  for (const SharedAnswer& one : std::exchange(shared_answers_, {})) {
    answer(one.origin, protocol::ReplyStatus::unsettled, {});
  }
  group_change_service_.resign();
  cancel_recovery();
  for (const PendingRulesReply& pending : std::exchange(pending_rules_replies_, {})) {
    answer(pending.request.origin, protocol::ReplyStatus::bounced, {});  // the client's router sends it again
  }
  pending_grants_.clear();
  registering_.clear();
  draining_requests_.clear();
  leases_denied_.clear();
  barrier_.clear();
  plan_due_ = barrier_due_ = rules_due_ = suspects_due_ = false;
  // Nodes and routers that were served here have to find the next leader.
  for (auto& [conn, peer] : peers_) {
    if (peer.tables.wanted()) send_not_leader(conn);
    peer.tables.leadership_ended();
  }
}

void Coordinator::run_as_leader() {
  replica_->set_heartbeat_note(lock_service_.time());
  if (const Millis ahead = clock_.steer(now_); std::abs(ahead) >= ClusterClock::kOddFrom) {
    log_.warning(concat("the time of keys was ", clock_text(-ahead),
                        " the coordinators' clocks for a minute, and follows them"));
  }
  propose_own_settings();
  if (!ready()) return;
  advance_group_change();
  check_orderly_stop();
  begin_round();
  check_suspects();
  if (plan_due_ || now_.mono >= std::min(planner_.next_check(), mover_.next_check())) propose_plan();
  if (barrier_due_ || now_.mono >= barrier_.next_repeat()) advance_barrier();
  check_rules_change();
  answer_shared();
  const DigestMark& mark = state_.digest_mark();
  if (mark.index != proposed_digest_ && propose_entry(encode_entry(DigestEntry{mark.index, mark.digest}))) {
    proposed_digest_ = mark.index;
  }
}

std::optional<raft::Index> Coordinator::propose_entry(std::string entry) {
  const Result<raft::Index> index = replica_->propose(std::move(entry));
  return index.ok() ? std::optional(*index) : std::nullopt;
}

SettingsEntry Coordinator::own_settings() const {
  SettingsEntry own;
  own.lock_count_max = static_cast<uint64_t>(settings_.number(Setting::lock_count_max));
  return own;
}

// The first leader founds the cluster with its own settings. Later leaders propose the settings that an operator may
// change, when theirs differ.
void Coordinator::propose_own_settings() {
  if (settings_index_ > replica_->applied()) return;
  if (waits_for_recovery()) return check_recovery();
  std::optional<raft::Index> index;
  if (!state_.ring().founded()) {
    index = propose_entry(encode_entry(founding_entry()));
  } else if (SettingsEntry own = own_settings(); own != state_.ring().settings()) {
    index = propose_entry(encode_entry(own));
  }
  if (index) settings_index_ = *index;
}

FoundEntry Coordinator::founding_entry() const {
  FoundEntry entry;
  entry.cluster_id = identity_.cluster_id;
  entry.generation = kGeneration;
  entry.hash_seed = random_.next();  // clients must not be able to guess it, and the cluster id is no secret
  entry.copies = static_cast<uint32_t>(settings_.number(Setting::copies));
  entry.lock_prefixes = protocol::parse_lock_prefixes(settings_.text(Setting::lock_prefixes));
  entry.settings = own_settings();
  entry.coordinators = identity_.roster;
  return entry;
}

void Coordinator::table_changed() {
  schedule_checks();
  change_meter_.follow(state_.ring(), mover_.copied(), now_.mono);
  std::erase_if(registering_, [&](const auto& entry) { return now_.mono >= entry.second.holds_until; });
  orderly_stop_.follow(state_.ring(), now_.mono);
  rules_check_.follow(state_.ring(), now_.mono);
  if (leading_) barrier_.follow(state_.ring().ranges());
}

void Coordinator::propose_plan() {
  if (plan_index_ > replica_->applied()) return;  // checked again when it has been applied
  plan_due_ = false;
  const Plan plan = planner_.plan(state_.ring(), leases_, now_.mono, lock_service_.time());
  std::optional<raft::Index> last;
  const auto propose_part = [&](const auto& part) {
    if (!part) return;
    plan_due_ = true;  // an entry that was not accepted or changed nothing is planned again
    if (const auto index = propose_entry(encode_entry(*part))) last = index;
  };
  propose_part(plan.states);
  propose_part(plan.intention);
  if (last) deny_leases(plan.gone, *last);
  if (last) log_plan(plan);
  if (!plan.states && !plan.intention) {  // moves are planned only when nothing is urgent
    const Mover::Plan moves = mover_.plan(state_.ring(), leases_, now_.mono);
    propose_part(moves.target);
    propose_part(moves.goals);
    propose_part(moves.intention);
    if (last) log_moves(moves);
  }
  if (!plan.states) log_lost_slots();  // absent members may be gone when the states are applied
  if (last) plan_index_ = *last;
}

// The proposed entry declares them gone, whatever lease they have when it is applied. So they are granted none until
// then.
void Coordinator::deny_leases(const std::vector<MemberId>& gone, raft::Index by) {
  std::erase_if(leases_denied_, [&](const auto& entry) { return entry.second <= replica_->applied(); });
  for (const MemberId id : gone) leases_denied_[id] = by;
}

void Coordinator::log_moves(const Mover::Plan& moves) {
  if (moves.withdraws) {
    log_.warning("a planned change of chains took too long and was taken back; it is tried again, with more time");
  }
  if (moves.target && !state_.ring().target().empty()) log_.info("where slots belong is reckoned anew");
}

void Coordinator::check_orderly_stop() {
  if (lapse_index_ > replica_->applied() || !orderly_stop_.lapsed(leases_, now_.mono)) return;
  if (const auto index = propose_entry(encode_entry(StopLapsedEntry{}))) {
    lapse_index_ = *index;
    log_.warning(
        "the orderly stop that was asked for was not carried out: nodes go on and no more have ended, so lost nodes "
        "are "
        "minded again");
  }
}

void Coordinator::log_plan(const Plan& plan) {
  if (plan.states) {
    for (const MemberStateChange& change : plan.states->changes) {
      const Member* member = state_.ring().member(change.member);
      const std::string who = concat("node ", member->listed.name, " (member ", change.member, ")");
      switch (change.state) {
        case protocol::MemberState::absent:
          log_.warning(concat(who, " lost its lease"));
          break;
        case protocol::MemberState::gone:
          log_.info(concat(who, " is gone"));
          break;
        default:
          log_.info(concat(who, " is back"));
          break;
      }
    }
    for (const MemberId id : plan.states->dropped_from_target) {
      log_.warning(concat("node ", state_.ring().member(id)->listed.name, " (member ", id,
                          ") is absent for longer than repair-after-ms: others get copies of what it had, but for ",
                          "the slots that stand still"));
    }
  }
  if (plan.intention) {
    uint32_t slots = 0;
    for (const IntendedRun& run : plan.intention->runs) slots += run.last - run.first + 1u;
    const RingState& ring = state_.ring();
    if (plan.intention->from_empty && slots == kSlotCount && !ring.ranges().empty() && !ring.stopped()) {
      began_empty_at_ = now_.mono;
      log_.warning(
          "every process that held data has ended, and their names have new ones: the cluster begins again by itself, "
          "EMPTY (locks are kept)");
    }
    log_.info(concat("changing the chains of ", slots, " slots", plan.intention->from_empty ? ", from empty" : ""));
  }
}

void Coordinator::log_lost_slots() {
  if (name_claims_.any_waits(now_.mono)) {  // a node is about to come back, and what it held is lost then
    plan_due_ = true;
    return;
  }
  uint32_t lost = 0, standing = 0;
  for (const protocol::TableRange& range : state_.ring().ranges()) {
    const bool is_lost = state_.ring().lost(range);
    if (is_lost) lost += slot_count(range);
    if (!is_lost && stands_still(state_.ring(), leases_, range, now_.mono)) standing += slot_count(range);
  }
  if (standing != std::exchange(standing_slots_, standing) && standing > 0) {
    log_.error(concat("nobody is there for ", standing, " slots: they go on when one of their nodes comes back with ",
                      "what it holds; chainring serve-empty lists these nodes"));
  }
  // When all are lost, the cluster begins again by itself.
  if (lost != std::exchange(lost_slots_, lost) && lost > 0 && lost < kSlotCount) {
    log_.error(concat("every copy of ", lost,
                      " slots is lost: they are served again, empty, by an operator's word (chainring ",
                      "serve-empty), or with on-loss = \"empty\""));
  }
}

// A member that others cannot reach holds up all writes of its chains, although its lease is valid [gray-failure].
void Coordinator::check_suspects() {
  if (!std::exchange(suspects_due_, false)) return;
  const auto exclusion = suspects_.decide(state_.ring(), leases_, now_.mono);
  if (!exclusion) return;
  leases_.exclude(exclusion->member, exclusion->until);
  schedule_checks();
  const auto name_of_node = [&](uint64_t id) { return state_.ring().member(static_cast<MemberId>(id))->listed.name; };
  const std::string who = name_of_node(exclusion->member);
  const std::string other =
      exclusion->other.is_router ? "a router" : concat("node ", name_of_node(exclusion->other.id));
  log_.warning(concat("node ", who, " and ", other, " do not reach each other: chains do without ", who, " for ",
                      (exclusion->until - now_.mono) / kMicrosPerSecond, " s"));
}

void Coordinator::advance_barrier() {
  barrier_due_ = false;
  if (!barrier_.open()) return;
  const Barrier::Advice advice =
      barrier_.advance(now_.mono, [&](MemberId id) { return leases_.lapsed(id, now_.mono); });
  for (const auto& [member, level] : advice.levels) {
    const Member* donor = state_.ring().member(member);
    const ConnId conn = donor == nullptr ? kNoConn : link_of(donor->listed.incarnation);
    if (std::string* out = conn == kNoConn ? nullptr : transport_.output(conn)) {
      protocol::append_frame(*out, protocol::FrameType::level, level, {});
    }
  }
  renew(advice.renew);
  if (advice.activate.empty() || activation_index_ > replica_->applied()) return;
  for (const Epoch epoch : advice.activate) {
    if (const auto index = propose_entry(encode_entry(ActivationEntry{epoch}))) {
      activation_index_ = *index;
    } else {
      barrier_due_ = true;  // Raft is too busy: the next turn tries again
    }
  }
}

// Intends the same chains again under the next epoch, which excludes everything that was sent under the open one.
void Coordinator::renew(const std::vector<IntendedRun>& runs) {
  if (runs.empty() || plan_index_ > replica_->applied()) return;  // judged again when the plan has been applied
  IntentionEntry entry;
  entry.runs = runs;
  entry.planned_on = state_.ring().ranges_version();
  if (const auto index = propose_entry(encode_entry(entry))) {
    plan_index_ = *index;
  } else {
    barrier_due_ = true;
  }
}

// One read round confirms the leadership for all heartbeats and requests that arrived before it began [lease-grant].
void Coordinator::begin_round() {
  Round round{std::exchange(pending_grants_, {}), lock_service_.take_round()};
  if (round.grants.empty() && round.requests == 0) return;
  const uint64_t context = ++last_round_;
  if (replica_->read(context).ok()) {
    rounds_.emplace(context, std::move(round));
  } else {
    lock_service_.lost(round.requests);
  }
}

// No coordinator has carried the time of keys on. A member that has not been heard yet may have done so, and there may
// be keys that it has [head-expires]. Returns false while one is awaited.
bool Coordinator::begin_time(MemberId for_whom) {
  if (clock_.known()) return true;
  const std::vector<Member>& members = state_.ring().members();
  const bool awaits = std::any_of(members.begin(), members.end(), [&](const Member& member) {
    const MemberId id = member.listed.id;
    return id != for_whom && !leases_.lapsed(id, now_.mono) && !leases_.was_granted(id);
  });
  if (!awaits) clock_.begin(now_);
  return !awaits;
}

void Coordinator::grant(const PendingGrant& pending) {
  const Member* member = state_.ring().find(pending.incarnation);
  if (member == nullptr || !may_be_granted(state_.ring(), *member, pending.obeyed)) return;
  // The entry that declares it gone has been proposed [last-copy, orderly-stop].
  const auto given_up = leases_denied_.find(member->listed.id);
  if (given_up != leases_denied_.end() && given_up->second > replica_->applied()) return;
  std::string* out = transport_.output(pending.conn);
  if (out == nullptr) return;
  const MemberId id = member->listed.id;
  // The member may be asked for records that it alone holds, over the very link that is cut [gray-failure]. When its
  // lease has lapsed, the barrier no longer waits for it, and the member does not consider its records saved.
  if (leases_.is_excluded(id, now_.mono) && is_being_left(state_.ring(), id)) return;
  if (!begin_time(id)) return;
  if (leases_.lapsed(id, now_.mono)) schedule_checks();
  leases_.grant(id, now_.mono);
  tell_shared(pending);
  ++counts_.lease_grants;
  protocol::append_frame(
      *out, protocol::FrameType::grant,
      protocol::Grant{id, pending.sent_at, leases_.lease_us(), clock_.at(now_), state_.ring().generation()}, {});
}

void Coordinator::push_tables() {
  const TableVersion version = state_.ring().version();
  for (auto& [conn, peer] : peers_) {
    if (!peer.tables.is_due(version)) continue;
    if (table_frame_version_ != version) {
      table_frame_ = encode(state_.ring().table());
      table_frame_version_ = version;
    }
    std::string* out = transport_.output(conn);
    if (out == nullptr) continue;
    protocol::append_frame(*out, protocol::FrameType::table, [&](std::string& body) { body.append(table_frame_); });
    peer.tables.sent(version, now_.mono);
    tables_in_transit_.push_back(conn);
  }
}

// REQUIRES: nothing was written to any link in this turn.
void Coordinator::update_table_feeds() {
  std::erase_if(tables_in_transit_, [&](ConnId conn) {
    const auto peer = peers_.find(conn);
    if (peer == peers_.end()) return true;
    peer->second.tables.on_turn_begin(transport_.unsent(conn), transport_.backlog_sent(conn), now_.mono);
    return !peer->second.tables.is_leaving();
  });
}

}  // namespace chainring::coordinator
