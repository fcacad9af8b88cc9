#include "coordinator/health/lapse_judge.h"

#include <algorithm>

namespace chainring::coordinator {
namespace {

constexpr Micros kDoubtsJudgedEvery = 10 * kMicrosPerMilli;
constexpr Micros kDoubtForMax = 3 * kDoubtFor;

}  // namespace

bool LapseJudge::judge(Micros now, const PresenceOf& presence_of) {
  std::erase_if(renewed_late_, [now](const auto& one) { return now - one.second >= kStarvedDoubtFor; });
  std::set<MemberId> over;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    const Micros ends = leases_.ends(id);
    if (ends <= checked_at_ || ends > now) continue;
    if (doubts_.try_emplace(id, Doubt{ends}).second) leases_.move_end(id, now + kDoubtFor);
  }
  const Stakes at_stake = doubts_.empty() ? Stakes() : stakes(now);
  const bool all_are_late = !at_stake.second_copy.empty() && is_starved(presence_of);
  for (const MemberId id : at_stake.second_copy) {  // [starved-keep-copies, late-keeps-second-copy]
    const auto hears_it_late = [&](MemberId witness) {
      const protocol::WatchedMember* const report = book_.report_on(id, witness);
      return report != nullptr && is_current(witness, now) && report->contact == protocol::Contact::heard &&
             report->pings.worst > leases_.round_trip_max();
    };
    if (!all_are_late && std::ranges::none_of(book_.witnesses_of(id), hears_it_late)) continue;
    // The doubt grows in steps, because the other members may turn out to have exited.
    const Micros until = std::min(now + kDoubtFor, doubts_.at(id).expired_at + kStarvedDoubtFor);
    leases_.move_end(id, std::max(leases_.ends(id), until));
  }
  for (const auto& [id, doubt] : doubts_) {
    const Member* const member = ring_.member(id);
    if (member == nullptr || !stays_in_doubt(*member, presence_of(*member), at_stake, now)) over.insert(id);
  }
  for (const MemberId id : over) leases_.move_end(id, doubts_.extract(id).mapped().expired_at);
  checked_at_ = now;
  next_check_ = std::min(leases_.next_end(now), now + (doubts_.empty() ? leases_.length() : kDoubtsJudgedEvery));
  return !over.empty();
}

// A new leader has few reports, so it also goes by the leases. If no holder of slots is linked, they may all be dead.
bool LapseJudge::is_starved(const PresenceOf& presence_of) const {
  std::set<std::string_view> hosts, late_hosts, returned_hosts;
  bool has_linked_holder = false;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (!member.is_there()) continue;
    hosts.insert(book_.host_of(id));
    if (renewed_late_.contains(id)) returned_hosts.insert(book_.host_of(id));
    const bool is_frozen = presence_of(member) == Presence::linked && leases_.lapsed(id, checked_at_) &&
                           checked_at_ - leases_.ends(id) < kDoubtForMax;
    if (renewed_late_.contains(id) || doubts_.contains(id) || is_frozen) late_hosts.insert(book_.host_of(id));
    has_linked_holder = has_linked_holder || (presence_of(member) == Presence::linked && ring_.in_any_chain(id));
  }
  return (has_linked_holder && 4 * late_hosts.size() > 3 * hosts.size()) ||
         (has_linked_holder && returned_hosts.size() >= 2 && 2 * late_hosts.size() >= hosts.size()) ||
         book_.most_hosts_are_late(leases_.round_trip_max());
}

bool LapseJudge::stays_in_doubt(const Member& member, Presence presence, const Stakes& stakes, Micros now) {
  const MemberId id = member.listed.id;
  if (leases_.lapsed(id, now) || !stakes.shortens.contains(id) || !member.is_there()) return false;
  if (ring_.stopped() || member.draining || leases_.is_excluded(id, now)) return false;  // it is meant to go
  Doubt& doubt = doubts_.at(id);
  const Opinions opinions = opinions_on(id, now);
  const bool refuses = opinions.refused > 0 && opinions.heard == 0;
  const bool has_ended = presence == Presence::unlinked && (doubt.is_claimed || refuses);
  if (has_ended || presence == Presence::exited || ring_.members().superseded(member)) return false;
  doubt.is_confirmed = opinions.silent >= std::min<size_t>(2, opinions.possible);
  // Members that were late together do not return in the same instant.
  const auto has_just_returned = [&](const auto& other) { return now - other.second < leases_.fresh_for(); };
  if (std::ranges::any_of(renewed_late_, has_just_returned)) return true;
  return !doubt.is_confirmed || stakes.second_copy.contains(id);
}

// A witness that the leader cannot hear either might have spoken for the member, so it counts as possible.
LapseJudge::Opinions LapseJudge::opinions_on(MemberId member, Micros now) const {
  Opinions opinions;
  for (const MemberId witness : book_.witnesses_of(member)) {
    const protocol::WatchedMember* const report = book_.report_on(member, witness);
    if (leases_.lapsed(witness, now) || !ring_.member(witness)->is_there()) continue;
    if (report == nullptr && book_.reports().contains(witness)) continue;
    ++opinions.possible;
    if (report == nullptr || !is_current(witness, now)) continue;
    ++(report->contact == protocol::Contact::heard ? opinions.heard : opinions.silent);
    if (report->contact == protocol::Contact::refused) ++opinions.refused;
  }
  return opinions;
}

LapseJudge::Stakes LapseJudge::stakes(Micros now) const {
  Stakes stakes;
  // The leases of members that fell silent together do not expire in the same instant.
  const auto stays = [&](MemberId id) {
    const bool is_silent = leases_.was_granted(id) && leases_.standing(id, now) == LeaseStanding::silent;
    return !is_silent && !leases_.lapsed(id, now) && !doubts_.contains(id) && !leases_.is_excluded(id, now);
  };
  for (const protocol::TableRange& range : ring_.ranges()) {
    for (const MemberId id : range.chain) {
      if (range.chain.size() < 2 || !doubts_.contains(id)) continue;
      stakes.shortens.insert(id);
      // With two copies, every failover leaves one.
      if (ring_.copies() > 2 && std::ranges::count_if(range.chain, stays) < 2) stakes.second_copy.insert(id);
    }
  }
  return stakes;
}

// The leader was wrong about this member, so it may be wrong about the others too.
void LapseJudge::on_renewal(MemberId member, Micros now) {
  const auto doubt = doubts_.extract(member);
  if (doubt || (leases_.was_granted(member) && leases_.lapsed(member, now))) renewed_late_[member] = now;
  if (!doubt) return;
  leases_.move_end(member, now + 1);
  if (!doubt.mapped().is_confirmed) missed_hosts_[std::string(book_.host_of(member))] = now;
  for (const auto& [id, other] : doubts_) {
    leases_.move_end(id, std::max(leases_.ends(id), std::min(now + kDoubtFor, other.expired_at + kDoubtForMax)));
  }
}

void LapseJudge::on_name_claimed(MemberId member) {
  if (const auto doubt = doubts_.find(member); doubt != doubts_.end()) doubt->second.is_claimed = true;
}

void LapseJudge::on_own_host_excluded(Micros now) {
  if (now < handovers_.allowed_at) return;
  is_own_host_excluded_ = true;
  next_check_ = now;
}

// A member that this leader has never heard counts only while a witness hears it. Otherwise every next leader would
// hand over because of the same dead hosts.
bool LapseJudge::loses_several_hosts(Micros now) const {
  std::set<std::string_view> hosts;
  for (const auto& [host, at] : missed_hosts_) {
    if (now - at < kTroubleCountsFor) hosts.insert(host);
  }
  const bool hears_one = std::ranges::any_of(book_.reports(), [&](const auto& one) {
    return is_current(one.first, now) && leases_.standing(one.first, now) == LeaseStanding::fresh;
  });
  for (const auto& [id, doubt] : doubts_) {
    if (!hears_one || doubt.is_confirmed) continue;
    if (leases_.was_granted(id) || opinions_on(id, now).heard > 0) hosts.insert(book_.host_of(id));
  }
  return hosts.size() >= 2;
}

// Whether most hosts wait long for their grants, although they reach some other node quickly.
bool LapseJudge::grants_are_late(Micros now) const {
  if (now - began_at_ < protocol::kLatenessSeconds * kMicrosPerSecond / 2) return false;  // that was another leader
  std::set<std::string_view> hosts, waiting;
  for (const auto& [id, report] : book_.reports()) {
    if (leases_.lapsed(id, now)) continue;
    hosts.insert(book_.host_of(id));
    const Micros usual = report.grants.usual;
    const auto is_quick = [&](const protocol::WatchedMember& one) {
      return one.contact == protocol::Contact::heard && one.pings.usual != 0 && usual > kSlowFactor * one.pings.usual;
    };
    if (usual > leases_.round_trip_max() && std::ranges::any_of(report.watched, is_quick))
      waiting.insert(book_.host_of(id));
  }
  return waiting.size() >= 2 && 2 * waiting.size() > hosts.size();
}

std::string_view LapseJudge::take_reason_to_hand_over(Micros now) {
  if (now < handovers_.allowed_at) return {};
  const std::string_view reason = is_own_host_excluded_      ? "its host has a dead link"
                                  : loses_several_hosts(now) ? "it has missed the heartbeats of several hosts"
                                  : grants_are_late(now)     ? "most nodes wait long for its answers"
                                                             : "";
  if (reason.empty()) return {};
  handovers_.allowed_at = handovers_.waits.begin({}, now);
  tries_until_ = now + kDoubtFor;
  missed_hosts_.clear();
  is_own_host_excluded_ = false;
  return reason;
}

}  // namespace chainring::coordinator
