#include "coordinator/ring/suspect_tracker.h"

#include <algorithm>
#include <set>

#include "ring/table.h"

namespace chainring::coordinator {
namespace {

using Accuser = SuspectTracker::Accuser;

constexpr Micros kSettledAfterPatience = 3;  // a member counts after it has held leases for so many patiences
// After so many times its last exclusion without a new one, a member starts from kFirstWait again.
constexpr Micros kForgivenAfterWaits = 10;

// Whether there are slots that both hold or are about to hold. Only then can one owe the other an acknowledgement.
bool share_a_chain(const RingState& ring, MemberId a, MemberId b) {
  return std::any_of(ring.ranges().begin(), ring.ranges().end(), [&](const protocol::TableRange& range) {
    const auto has = [&](MemberId id) { return ring::names(range, id) || ring::contains(range.goal, id); };
    return has(a) && has(b);
  });
}

}  // namespace

void SuspectTracker::begin() {
  accusations_.clear();
  waits_.clear();
}

bool SuspectTracker::accused(Accuser by, std::vector<MemberId> whom, Micros now) {
  if (whom.empty()) {
    accusations_.erase(by);
    return false;
  }
  if (accusations_.size() >= kAccusersMax && !accusations_.contains(by)) return false;
  accusations_[by] = {std::move(whom), now};
  return true;
}

// The accused links between members that have held leases for long enough to be dialled by all others.
std::vector<SuspectTracker::Link> SuspectTracker::links(const RingState& ring, const LeaseBook& leases, Micros now) {
  std::erase_if(accusations_, [&](const auto& entry) { return now - entry.second.said_at >= patience_us_; });
  const auto counts = [&](MemberId id) {
    return leases.held_for(id, now) >= kSettledAfterPatience * patience_us_ && !leases.is_excluded(id, now);
  };
  std::vector<Link> links;
  for (const auto& [by, accusation] : accusations_) {
    const auto accuser = static_cast<MemberId>(by.id);
    if (!by.is_router && !counts(accuser)) continue;
    for (const MemberId whom : accusation.whom) {
      if (!counts(whom)) continue;
      if (by.is_router ? ring.in_any_chain(whom) : share_a_chain(ring, accuser, whom)) links.push_back({by, whom});
    }
  }
  return links;
}

// Whether a member that was set aside is still in a chain that others can serve.
bool SuspectTracker::one_is_being_excluded(const RingState& ring, const LeaseBook& leases, Micros now) {
  const auto is_aside = [&](MemberId id) { return leases.is_excluded(id, now); };
  return std::any_of(ring.ranges().begin(), ring.ranges().end(), [&](const protocol::TableRange& range) {
    return std::any_of(range.chain.begin(), range.chain.end(), is_aside) &&
           !std::all_of(range.chain.begin(), range.chain.end(), is_aside);
  });
}

// Of each accused link, the end with more accused links is taken as guilty. Returns the guilty member with the most
// links.
std::optional<SuspectTracker::Blame> SuspectTracker::most_accused(const std::vector<Link>& accused) {
  // By end: the other ends of its accused links.
  std::map<Accuser, std::set<Accuser>> others;
  for (const Link& link : accused) {
    others[link.by].insert(end_of(link));
    others[end_of(link)].insert(link.by);
  }
  std::optional<Blame> found;
  for (const Link& link : accused) {
    const Accuser whom = end_of(link);
    const Accuser to_blame = others[link.by].size() > others[whom].size() ? link.by : whom;
    if (to_blame.is_router) continue;  // the router itself is cut off
    if (found && others[to_blame].size() <= others[found->end].size()) continue;
    found = Blame{to_blame, to_blame == whom ? link.by : whom};
  }
  return found;
}

// Whether every member accuses others and no single end explains all accusations. Then no member is at fault.
bool SuspectTracker::no_member_explains(const RingState& ring, const LeaseBook& leases, Micros now,
                                        const std::vector<Link>& accused, Accuser end) {
  const bool explains_all = std::all_of(accused.begin(), accused.end(),
                                        [&](const Link& link) { return link.by == end || end_of(link) == end; });
  if (explains_all) return false;
  return std::all_of(ring.members().begin(), ring.members().end(), [&](const Member& member) {
    const MemberId id = member.listed.id;
    if (member.gone() || leases.lapsed(id, now) || !ring.in_any_chain(id)) return true;
    return std::any_of(accused.begin(), accused.end(), [&](const Link& link) { return link.by == Accuser{false, id}; });
  });
}

std::optional<SuspectTracker::Exclusion> SuspectTracker::decide(const RingState& ring, const LeaseBook& leases,
                                                                Micros now) {
  if (accusations_.empty() || one_is_being_excluded(ring, leases, now)) return std::nullopt;
  const std::vector<Link> accused = links(ring, leases, now);
  const std::optional<Blame> blame = most_accused(accused);
  if (!blame || no_member_explains(ring, leases, now, accused, blame->end)) return std::nullopt;
  const auto member = static_cast<MemberId>(blame->end.id);
  return Exclusion{member, blame->other, now + wait_for(ring.member(member)->listed.name, now)};
}

Micros SuspectTracker::wait_for(const std::string& name, Micros now) {
  Wait& wait = waits_[name];
  const bool again = wait.length != 0 && now - wait.ends < kForgivenAfterWaits * wait.length;
  wait.length = again ? std::min(2 * wait.length, kWaitMax) : kFirstWait;
  wait.ends = now + wait.length;
  return wait.length;
}

}  // namespace chainring::coordinator
