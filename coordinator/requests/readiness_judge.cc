#include "coordinator/requests/readiness_judge.h"

#include <algorithm>
#include <iterator>

#include "ring/table.h"

namespace chainring::coordinator {

protocol::Readiness ReadinessJudge::judge_node(const Member& member, NodeFacts facts, Micros now) {
  using Verdict = protocol::Readiness::State;
  const MemberId id = member.listed.id;
  if (!member.placed) return judge_outsider(facts);
  if (member.listed.state == protocol::MemberState::absent) return {Verdict::was_absent};
  if (leases_.is_excluded(id, now)) return {Verdict::excluded};
  // An older target would give a restarted node no slots at all.
  if (ring_.ranges().empty() || ring_.target_revision() != ring_.placement_revision()) return {Verdict::undecided};
  count_slots();
  const Share share = shares_[id];
  Verdict verdict = Verdict::copies;
  if (share.missing == 0) {
    verdict = share.slots > 0 && is_out_of_routers_reach(member, now) ? Verdict::no_router_link : Verdict::ready;
  } else if (ring_.reshard().paused()) {
    verdict = Verdict::copies_paused;
  } else if (facts.lacks_room) {
    verdict = Verdict::lacks_room;
  }
  return {verdict, share.missing, share.slots};
}

// The last process of this node may have been handing its slots over, and their copies have ended with it.
protocol::Readiness ReadinessJudge::judge_outsider(NodeFacts facts) {
  using Verdict = protocol::Readiness::State;
  if (facts.is_about_to_join) return {Verdict::awaits_place};
  if (!facts.joins) return {Verdict::outside};
  count_slots();
  return {Verdict::outside, short_slots_};
}

void ReadinessJudge::count_slots() {
  const std::tuple versions(ring_.version(), ring_.target_revision(), ring_.slots_total());
  if (std::exchange(counted_for_, versions) == versions) return;
  shares_.clear();
  short_slots_ = 0;
  const auto runs = [this](MemberId id) {
    const Member* const member = ring_.member(id);
    return member != nullptr && member->is_there() && !ring_.members().superseded(*member);
  };
  for_each_part(ring_.ranges(), ring_.target(),
                [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
                  const auto slots = static_cast<uint16_t>(last - first + 1);
                  if (std::ranges::count_if(range.chain, runs) < std::ssize(run.chain)) short_slots_ += slots;
                  for (const MemberId id : run.chain) {
                    Share& share = shares_[id];
                    share.slots += slots;
                    if (!ring::contains(range.chain, id)) share.missing += slots;
                  }
                });
}

bool ReadinessJudge::is_fresh(const RouterReport& report, Micros now) const {
  return now - report.heard_at <= leases_.lease_us();
}

// A router says nothing about a member that its cluster map does not have in a chain yet.
bool ReadinessJudge::is_out_of_routers_reach(const Member& member, Micros now) const {
  bool has_routers = false;
  for (const auto& [link, report] : routers_) {
    if (!is_fresh(report, now)) continue;
    if (report.version >= member.must_apply && !std::ranges::binary_search(report.unlinked, member.listed.id))
      return false;
    has_routers = true;
  }
  return has_routers;
}

std::vector<MemberId> ReadinessJudge::missed_by(const RouterReport& report, Micros now) const {
  std::vector<MemberId> missed;
  std::ranges::copy_if(report.unlinked, std::back_inserter(missed),
                       [&](MemberId id) { return !leases_.lapsed(id, now); });
  return missed;
}

protocol::Readiness ReadinessJudge::judge_router(ConnId link, const protocol::Subscribe& report, Micros now) {
  using Verdict = protocol::Readiness::State;
  if (report.version == 0) return {Verdict::undecided};
  RouterReport& own = routers_[link] = {report.version, report.unlinked_members, report.serves, now};
  std::ranges::sort(own.unlinked);
  const std::vector<MemberId> missed = missed_by(own, now);
  if (missed.empty()) return {Verdict::ready};
  for (const auto& [other_link, other] : routers_) {
    if (!other.serves || !is_fresh(other, now)) continue;
    const std::vector<MemberId> missed_there = missed_by(other, now);
    if (missed_there.size() >= missed.size()) continue;
    const auto reached_there =
        std::ranges::find_if(missed, [&](MemberId id) { return !std::ranges::binary_search(missed_there, id); });
    if (reached_there != missed.end()) return {.state = Verdict::misses_node, .member = *reached_there};
  }
  return {Verdict::ready};
}

}  // namespace chainring::coordinator
