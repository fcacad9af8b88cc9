#include "coordinator/health/member_health.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::coordinator {

// A channel lease may outlive the node that granted it, so subscriptions have to wait for that node until then
// [subscribe-confirmed]. The clock of the router that holds the channel lease may be a little slower than this one.
constexpr Micros kChannelLeasesEndWithin = protocol::kChannelLease + protocol::kChannelLease / 10;
// The longest time until a node of a recovered cluster reaches a coordinator: half a second between two attempts, and
// the handshake.
constexpr Micros kFoundAgain = kMicrosPerSecond;

MemberHealth::MemberHealth(const Environment& env, const RingState& ring, RaftGroup& group, const Peers& peers,
                           const ExitList& exits, LapseJudge::Handovers& handovers, SickHosts::History& sickness)
    : env_(env),
      ring_(ring),
      group_(group),
      peers_(peers),
      exits_(exits),
      lapses_(ring, leases_, witnesses_, handovers, env.now.mono),
      sick_hosts_(ring, leases_, witnesses_, sickness, env.micros(Setting::slow_host_ms), env.now.mono) {
  if (ring_.longest_lease() > leases_.length()) {
    env_.log.info(concat("an earlier leader granted longer leases, so no node counts as failed for the next ",
                         ring_.longest_lease() / kMicrosPerMilli, " ms"));
  }
  witnesses_.follow(ring_);
}

// The members of a recovered cluster may hold leases that this leader does not know of.
void MemberHealth::on_founded() { leases_ = inherited_leases(kFoundAgain); }

LeaseBook MemberHealth::inherited_leases(Micros patience) const {
  return {env_.micros(Setting::lease_ms), env_.micros(Setting::drift_margin_ms), ring_, env_.now.mono, patience};
}

void MemberHealth::on_router_report(const protocol::Subscribe& report) {
  sick_hosts_.links().on_router_report(report.incarnation, report.silent_members, report.unlinked_members,
                                       env_.now.mono);
}

void MemberHealth::on_heartbeat(MemberId member, const protocol::Heartbeat& heartbeat) {
  witnesses_.on_report(member, heartbeat.witness);
  sick_hosts_.links().on_report(member, heartbeat.silent_members, env_.now.mono);
  sick_hosts_.on_load(member, heartbeat.load, env_.now.mono);
}

// A router may get the next map before it sees the member's link close. It has to know that the member has died, and
// was not merely cut off from the coordinators, because a request may have killed it [short-turns].
bool MemberHealth::end_leases_of_exited() {
  bool has_ended_any = false;
  for (const Member& member : ring_.members()) {
    const protocol::TableMember& listed = member.listed;
    if (!has_exited(member) || !leases_.end_early(listed.id, env_.now.mono + kChannelLeasesEndWithin)) continue;
    env_.log.info(concat("node ", listed.name, " (member ", listed.id, ") has exited, so its lease ends early"));
    for (const auto& [conn, peer] : peers_.all()) {
      if (peer.who.role == PeerRole::router)
        env_.send(conn, FrameType::exited, protocol::ExitNotice{listed.incarnation});
    }
    has_ended_any = true;
  }
  return has_ended_any;
}

// The time at which this leader may replicate the length of its own leases [longest-lease]. A longer one is due at
// once, because no lease is granted until it is committed. A shorter one is due when the longer leases have expired.
Micros MemberHealth::lease_length_due_at() const {
  if (ring_.longest_lease() == leases_.length() || group_.is_pending(proposed_length_)) return kNever;
  return ring_.longest_lease() < leases_.length() ? env_.now.mono : leases_.inherited_until();
}

void MemberHealth::replicate_lease_length() {
  if (env_.now.mono < lease_length_due_at()) return;
  if (const auto index = group_.propose(LongestLeaseEntry{leases_.length()})) proposed_length_ = *index;
}

bool MemberHealth::check_lapses() {
  if (env_.now.mono < lapses_.next_check()) return false;
  const auto presence_of = [this](const Member& member) {
    if (has_exited(member)) return LapseJudge::Presence::exited;
    const bool is_linked = peers_.link_of(member.listed.incarnation) != kNoConn;
    return is_linked ? LapseJudge::Presence::linked : LapseJudge::Presence::unlinked;
  };
  const bool has_lapsed = lapses_.judge(env_.now.mono, presence_of);
  const std::string_view reason = lapses_.take_reason_to_hand_over(env_.now.mono);
  if (!lapses_.tries_to_hand_over(env_.now.mono) || !group_.hand_over() || reason.empty()) return has_lapsed;
  env_.log.warning(concat("this coordinator hands its leadership over, because ", reason,
                          "; check the network and the load of its own host"));
  return has_lapsed;
}

bool MemberHealth::check_sick_hosts(bool plans) {
  if (!sick_hosts_.is_due(env_.now.mono, plans)) return false;
  SickHosts::Faults before = sick_hosts_.faults();
  std::erase_if(before, [](const auto& one) { return !is_worth_naming(one.first, one.second); });
  const bool has_changed = sick_hosts_.judge(env_.now.mono);
  if (sick_hosts_.is_out_for_dead_link(group_.own_address().host)) lapses_.on_own_host_excluded(env_.now.mono);
  for (const auto& [key, fault] : sick_hosts_.faults()) {
    if (!is_worth_naming(key, fault)) continue;
    const auto known = before.extract(key);
    if (!known || known.mapped().remedy != fault.remedy) env_.log.warning(sickness_text(key, fault));
  }
  for (const auto& [key, fault] : before) {
    env_.log.info(fault.from == fault.to ? concat("a fault of node ", fault.to_node, " no longer counts")
                                         : concat("a fault of the link between nodes ", fault.from_node, " and ",
                                                  fault.to_node, " no longer counts"));
  }
  return has_changed;
}

void MemberHealth::deny_leases(const std::vector<MemberId>& gone, raft::Index by) {
  std::erase_if(leases_denied_, [&](const auto& entry) { return !group_.is_pending(entry.second); });
  for (const MemberId id : gone) leases_denied_[id] = by;
}

// No coordinator has carried the time of keys on. A member that has not been heard yet may have done so, and there may
// be keys that it has [head-expires]. Returns false while one is awaited.
bool MemberHealth::begin_time(MemberId for_whom) {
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

bool MemberHealth::may_have_lease(const Member& member, TableVersion applied) const {
  if (!may_be_granted(ring_, member, applied)) return false;
  if (has_exited(member)) return false;  // its last heartbeat may come later than the notice
  // The next leader would not know that it has to wait for this lease [longest-lease].
  if (ring_.longest_lease() < leases_.length()) return false;
  const MemberId id = member.listed.id;
  // The entry that declares it gone has been proposed [last-copy, orderly-stop].
  const auto given_up = leases_denied_.find(id);
  if (given_up != leases_denied_.end() && group_.is_pending(given_up->second)) return false;
  // The member may be asked for records that it alone holds, over the very link that is cut [gray-failure]. When its
  // lease has lapsed, the barrier no longer waits for it, and the member does not consider its records saved.
  return !leases_.is_excluded(id, env_.now.mono) || !is_being_left(ring_, id);
}

MemberHealth::Grant MemberHealth::grant_lease(const Member& member, TableVersion applied) {
  const MemberId id = member.listed.id;
  if (!may_have_lease(member, applied) || !begin_time(id)) return Grant::refused;
  lapses_.on_renewal(id, env_.now.mono);
  const bool had_lapsed = leases_.lapsed(id, env_.now.mono);
  if (had_lapsed && member.placed && member.absent_since && !ring_.in_any_chain(id))
    sick_hosts_.links().on_return(id, env_.now.mono);
  leases_.grant(id, env_.now.mono);
  return had_lapsed ? Grant::after_lapse : Grant::in_time;
}

}  // namespace chainring::coordinator
