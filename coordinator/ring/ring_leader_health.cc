// The part of RingLeader that decides which members may serve: leases, exits, lapses and exclusions.
#include <algorithm>

#include "base/text.h"
#include "coordinator/ring/ring_leader.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::coordinator {

// A channel lease may outlive the node that granted it, so subscriptions have to wait for that node until then
// [subscribe-confirmed]. The clock of the router that holds the channel lease may be a little slower than this one.
constexpr Micros kChannelLeasesEndWithin = protocol::kChannelLease + protocol::kChannelLease / 10;

void RingLeader::on_router_report(const protocol::Subscribe& report) {
  sick_hosts_.links().on_router_report(report.incarnation, report.silent_members, report.unlinked_members,
                                       env_.now.mono);
}

void RingLeader::on_health_report(MemberId member, const protocol::Heartbeat& heartbeat) {
  witnesses_.on_report(member, heartbeat.witness);
  sick_hosts_.links().on_report(member, heartbeat.silent_members, env_.now.mono);
  sick_hosts_.on_load(member, heartbeat.load, env_.now.mono);
  plan_due_ |= kept_.on_report(ring_, member, heartbeat.applied, heartbeat.kept) && loss_planner_.has_unserved_slots();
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
  if (ring_.longest_lease() == leases_.length() || group_.is_pending(proposed_.lease)) return kNever;
  return ring_.longest_lease() < leases_.length() ? env_.now.mono : leases_.inherited_until();
}

void RingLeader::replicate_lease_length() {
  if (env_.now.mono < lease_length_due_at()) return;
  if (const auto index = group_.propose(LongestLeaseEntry{leases_.length()})) proposed_.lease = *index;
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
  if (!sick_hosts_.is_due(env_.now.mono, plan_due_)) return;
  SickHosts::Faults before = sick_hosts_.faults();
  std::erase_if(before, [](const auto& one) { return !is_worth_naming(one.first, one.second); });
  if (sick_hosts_.judge(env_.now.mono)) schedule_checks();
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
    if (member.placed && member.absent_since && !ring_.in_any_chain(id))
      sick_hosts_.links().on_return(id, env_.now.mono);
  }
  if (!leases_.was_granted(id) && scaler_.has_joiners()) schedule_checks();  // only now does it count as running
  leases_.grant(id, env_.now.mono);
  ++memory_.lease_grants;
  return true;
}

}  // namespace chainring::coordinator
