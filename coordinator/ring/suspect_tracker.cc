#include "coordinator/ring/suspect_tracker.h"

#include <algorithm>

#include "ring/table.h"

namespace chainring::coordinator {
namespace {

using Accuser = SuspectTracker::Accuser;

constexpr Micros kSettledAfterPatience = 3;  // a member counts after it has held leases for so many patiences

// Whether there are slots that both hold or are about to hold. Only then can one owe the other an acknowledgement.
bool share_a_chain(const RingState& ring, MemberId a, MemberId b) {
  return std::any_of(ring.ranges().begin(), ring.ranges().end(), [&](const protocol::TableRange& range) {
    const auto has = [&](MemberId id) { return ring::names(range, id) || ring::contains(range.goal, id); };
    return has(a) && has(b);
  });
}

// [second-copy]
bool is_second_copy(const RingState& ring, MemberId member) {
  return ring.copies() > 2 && std::ranges::any_of(ring.ranges(), [&](const protocol::TableRange& range) {
           return range.chain.size() == 2 && ring::contains(range.chain, member);
         });
}

}  // namespace

void SuspectTracker::begin() { accusations_.clear(); }

bool SuspectTracker::accused(Accuser by, const std::vector<MemberId>& whom, Micros now) {
  if (whom.empty()) {
    accusations_.erase(by);
    return false;
  }
  if (accusations_.size() >= kAccusersMax && !accusations_.contains(by)) return false;
  const Accusation before = std::exchange(accusations_[by], {{}, now});
  for (const MemberId id : whom) {
    const bool goes_on = before.since.contains(id) && now - before.said_at < patience_us_;
    accusations_[by].since[id] = goes_on ? before.since.at(id) : now;
  }
  return true;
}

void SuspectTracker::on_report(MemberId witness, const protocol::WitnessReport& report, const LeaseBook& leases,
                               Micros now) {
  for (const protocol::WatchedMember& one : report.watched) {
    const bool is_silent = one.contact != protocol::Contact::heard;
    if ((is_silent || one.pings.worst > patience_us_ / 3) && !leases.lapsed(one.member, now)) {
      note_trouble({false, witness}, {false, one.member}, is_silent, now);
    }
  }
}

SuspectTracker::Place SuspectTracker::place_of(Accuser end) const {
  return end.is_router ? Place({}, end.id) : Place(book_.host_of(static_cast<MemberId>(end.id)), 0);
}

void SuspectTracker::note_trouble(Accuser one, Accuser other, bool is_silent, Micros now) {
  if (now - troubles_swept_at_ >= kTroubleCountsFor) {
    troubles_swept_at_ = now;
    std::erase_if(troubles_, [&](const auto& link) { return now - link.second.at >= kTroubleCountsFor; });
  }
  for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
    Trouble& trouble = troubles_[{place_of(from), place_of(to)}];
    trouble.at = now;
    if (is_silent) trouble.silent_until = now + patience_us_;
  }
}

SuspectTracker::Score SuspectTracker::score_of(Accuser end, Micros now) const {
  const Place place = place_of(end);
  Score score;
  for (auto at = troubles_.lower_bound({place, {}}); at != troubles_.end() && at->first.first == place; ++at) {
    const bool is_router = at->first.second.second != 0;
    if (now < at->second.silent_until) ++(is_router ? score.silent_routers : score.silent_hosts);
    if (!is_router && now - at->second.at < kTroubleCountsFor) ++score.troubled_hosts;
  }
  return score;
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
    for (const auto& [whom, since] : accusation.since) {
      // A member that has stopped renewing its lease is a case for the LapseJudge.
      if (!counts(whom) || now - leases.renewed_at(whom) > patience_us_ * 2 / 3) continue;
      if (by.is_router ? ring.in_any_chain(whom) : share_a_chain(ring, accuser, whom))
        links.push_back({by, whom, since});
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

// Of each accused link, the end with the worse score is taken as guilty. Returns the guilty member with the worst one.
std::optional<SuspectTracker::Blame> SuspectTracker::most_accused(const std::vector<Link>& accused, Micros now) const {
  std::optional<Blame> found;
  for (const Link& link : accused) {
    const Score of_accuser = score_of(link.by, now), of_accused = score_of(end_of(link), now);
    const auto order = link.by.is_router
                           ? of_accuser.troubled_hosts <=> of_accused.silent_hosts + of_accused.silent_routers
                           : of_accuser <=> of_accused;
    Blame blame{end_of(link), link.by, link.since, std::is_eq(order)};
    if (std::is_gt(order)) std::swap(blame.end, blame.other);
    if (blame.end.is_router) continue;  // the router itself is cut off
    if (!found || score_of(blame.end, now) > score_of(found->end, now)) found = blame;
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
  for (const Link& link : accused) note_trouble(link.by, end_of(link), true, now);
  const std::optional<Blame> blame = most_accused(accused, now);
  if (!blame || no_member_explains(ring, leases, now, accused, blame->end)) return std::nullopt;
  const auto member = static_cast<MemberId>(blame->end.id);
  const bool leaves_one_copy = is_second_copy(ring, member);
  if (leaves_one_copy && blame->is_tie && blame->other.is_router) return std::nullopt;  // its host may be the sick one
  const Micros patience = leaves_one_copy ? kDoubtFor : blame->is_tie ? patience_us_ : 0;
  if (now - blame->since < patience) return std::nullopt;
  return Exclusion{member, blame->other, waits_.begin(ring.member(member)->listed.name, now)};
}

}  // namespace chainring::coordinator
