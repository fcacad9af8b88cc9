#include "coordinator/health/link_book.h"

#include <algorithm>
#include <set>

#include "coordinator/health/growing_waits.h"

namespace chainring::coordinator {
namespace {

constexpr Micros kDialledAfterLeases = 3;  // all others have dialled a member that has held so many leases
// After an absence, a member stays accused until the others have tried its address again.
constexpr Micros kRedialledWithin = 2 * kMicrosPerSecond;
// On a link that loses packets, TCP is silent for three seconds when it has to send a segment five times.
constexpr Micros kLossyLinkStallsFor = 3 * kMicrosPerSecond;

}  // namespace

void LinkBook::accuse(Accuser by, const std::vector<MemberId>& whom, Micros now) {
  if (whom.empty()) {
    accusations_.erase(by);
    return;
  }
  if (accusations_.size() >= kAccusersMax && !accusations_.contains(by)) return;
  const Accusation before = std::exchange(accusations_[by], {{}, now});
  const bool is_out = !by.is_router && leases_.is_excluded(static_cast<MemberId>(by.id), now);
  for (const MemberId id : whom) {
    if (!is_alive(id, now)) continue;
    // While a member is paused, its silence says nothing about the link.
    const bool goes_on = leases_.standing(id, now) != LeaseStanding::silent && before.since.contains(id) &&
                         now - before.said_at < leases_.lease_us();
    accusations_[by].since[id] = goes_on ? before.since.at(id) : now;
    has_news_ |= !is_out && !leases_.is_excluded(id, now);
  }
}

// A router on a sick host accuses the healthy nodes one by one. Its other missing links give it away sooner.
void LinkBook::on_router_report(Incarnation router, const std::vector<MemberId>& accused,
                                const std::vector<MemberId>& unlinked, Micros now) {
  const Accuser by{true, router};
  accuse(by, accused, now);
  note_isolation(router, unlinked, now);
  if (std::ranges::none_of(accused, [&](MemberId id) { return counts(by, id, now); })) return;
  for (const MemberId id : unlinked) {
    if (counts(by, id, now)) note_trouble(by, id, false, now);
  }
}

void LinkBook::note_isolation(Incarnation router, const std::vector<MemberId>& unlinked, Micros now) {
  std::set<std::string_view> hosts;
  for (const MemberId id : unlinked) {
    if (counts({true, router}, id, now) && !leases_.is_excluded(id, now)) hosts.insert(witnesses_.host_of(id));
  }
  if (hosts.size() < 2) {
    isolated_routers_.erase(router);
  } else if (isolated_routers_.size() < kAccusersMax) {
    isolated_routers_.try_emplace(router, Isolation{now, now}).first->second.said_at = now;
  }
}

bool LinkBook::is_router_cut_off(Incarnation router, Micros now) const {
  const auto isolation = isolated_routers_.find(router);
  return isolation != isolated_routers_.end() && now - isolation->second.since >= kDoubtFor;
}

void LinkBook::on_report(MemberId witness, const std::vector<MemberId>& accused, Micros now) {
  heard_at_[witness] = now;
  const Accuser by{false, witness};
  for (const protocol::WatchedMember& one : witnesses_.reports().at(witness).watched) {
    if (leases_.lapsed(one.member, now)) continue;
    const bool is_silent = one.contact != protocol::Contact::heard;
    if (is_silent || one.pings.worst > leases_.round_trip_max()) note_trouble(by, one.member, is_silent, now);
  }
  accuse(by, accused, now);
}

void LinkBook::on_return(MemberId member, Micros now) {
  std::erase_if(returns_, [&](const auto& one) { return now - one.second >= kTroubleCountsFor; });
  returns_.emplace(member, now);
  has_news_ = true;
}

bool LinkBook::is_silent(MemberId one, MemberId other) const {
  const auto misses = [this](MemberId from, MemberId to) {
    const auto accusation = accusations_.find({false, from});
    if (accusation != accusations_.end() && accusation->second.since.contains(to)) return true;
    const protocol::WatchedMember* const report = witnesses_.report_on(to, from);
    return report != nullptr && report->contact != protocol::Contact::heard;
  };
  return misses(one, other) || misses(other, one);
}

bool LinkBook::is_alive(MemberId member, Micros now) const {
  if (witnesses_.host_of(member).empty()) return false;
  return !leases_.lapsed(member, now) || (leases_.is_excluded(member, now) && heard_at_.contains(member));
}

bool LinkBook::is_cut_off(MemberId member, Micros now) const {
  std::vector<MemberId> living = witnesses_.witnesses_of(member);
  std::erase_if(living, [&](MemberId witness) { return !is_alive(witness, now); });
  return living.size() >= 2 && std::ranges::all_of(living, [&](MemberId one) { return is_silent(member, one); });
}

HostFault::Key LinkBook::key_of(HostFault::Kind kind, const HostFault& fault) const {
  const auto [one, other] = std::minmax({witnesses_.host_of(fault.from), witnesses_.host_of(fault.to)});
  return {kind, std::string(one), std::string(other)};
}

LinkBook::Place LinkBook::place_of(Accuser end) const {
  return end.is_router ? Place({}, end.id) : Place(witnesses_.host_of(static_cast<MemberId>(end.id)), 0);
}

void LinkBook::note_trouble(Accuser one, MemberId other, bool is_silent, Micros now) {
  const Place here = place_of(one), there = place_of({false, other});
  for (Trouble* const trouble : {&troubles_[{here, there}], &troubles_[{there, here}]}) {
    trouble->at = now;
    if (is_silent) trouble->silent_until = now + leases_.lease_us();
  }
}

LinkBook::Score LinkBook::score_of(Accuser end, Micros now) const {
  const Place place = place_of(end);
  Score score;
  for (auto at = troubles_.lower_bound({place, {}}); at != troubles_.end() && at->first.first == place; ++at) {
    const bool is_router = at->first.second.second != 0;
    if (now < at->second.silent_until) ++(is_router ? score.silent_routers : score.silent_hosts);
    if (!is_router) ++score.troubled_hosts;
  }
  return score;
}

int64_t LinkBook::suspicion_of(MemberId member, Micros now) const {
  constexpr size_t kBase = 1024;  // each count is one digit
  const Score score = score_of({false, member}, now);
  size_t suspicion = 0;
  for (const size_t count : {score.silent_hosts, score.troubled_hosts, score.silent_routers,
                             witnesses_.count_late(member, slow_from_ == 0 ? kNever : slow_from_)})
    suspicion = suspicion * kBase + std::min(count, kBase - 1);
  return static_cast<int64_t>(suspicion);
}

// The routers and hosts that miss the member's host. An excluded host is itself to blame for its links.
size_t LinkBook::count_accusers(MemberId member, Micros now) const {
  std::set<std::string_view> excluded;
  for (const Member& other : ring_.members()) {
    const MemberId id = other.listed.id;
    if (!leases_.is_excluded(id, now)) continue;
    const auto trouble = troubles_.find({place_of({false, member}), place_of({false, id})});
    if (trouble != troubles_.end() && now < trouble->second.silent_until) excluded.insert(witnesses_.host_of(id));
  }
  const Score score = score_of({false, member}, now);
  return score.silent_routers + score.silent_hosts - excluded.size();
}

bool LinkBook::drops_large_packets(MemberId from, MemberId to) const {
  const protocol::WatchedMember* const report = witnesses_.report_on(to, from);
  return report != nullptr && report->contact == protocol::Contact::stalled;
}

bool LinkBook::leaves_all_chains(MemberId member) const {
  const auto keeps_it = [&](const protocol::TableRange& range) {
    return std::ranges::count(range.next_epoch != 0 ? range.next_chain : range.chain, member) > 0;
  };
  return !ring_.in_any_chain(member) ||
         (is_being_left(ring_, member) && std::ranges::none_of(ring_.ranges(), keeps_it));
}

// Whether the last leader has probably excluded one end of this link. A new leader must not wait for writes to block
// on the link again [no-blind-retry]. If large packets are dropped, that leader may have failed to commit its plan.
bool LinkBook::is_inherited(Accuser by, MemberId whom, Micros now) const {
  const Micros led_for = now - began_at_;
  if (by.is_router || led_for >= kDialledAfterLeases * leases_.lease_us()) return false;
  const auto accuser = static_cast<MemberId>(by.id);
  const auto was_there = [&](MemberId id) {
    return is_alive(id, now) && ring_.member(id)->is_there() && leases_.held_for(id, now) >= led_for;
  };
  return was_there(accuser) && was_there(whom) &&
         (leaves_all_chains(accuser) != leaves_all_chains(whom) || drops_large_packets(accuser, whom));
}

// A member that has stopped renewing its lease is a case for the LapseJudge.
bool LinkBook::counts(Accuser by, MemberId whom, Micros now) const {
  const auto is_settled = [&](MemberId id) {
    const Micros held = leases_.held_for(id, now);
    return is_alive(id, now) && held >= kDialledAfterLeases * leases_.lease_us() &&
           held >= std::min(kRedialledWithin, now - began_at_);
  };
  const bool are_settled = is_settled(whom) && (by.is_router || is_settled(static_cast<MemberId>(by.id)));
  return leases_.standing(whom, now) != LeaseStanding::silent && (are_settled || is_inherited(by, whom, now));
}

// Whether a host other than the member's has had bad links to several hosts within kDoubtFor.
bool LinkBook::is_other_host_in_trouble(MemberId member, Micros now) const {
  std::string_view last;  // the troubles of a host are adjacent
  for (const auto& [link, trouble] : troubles_) {
    const std::string_view host = link.first.first;
    if (host.empty() || link.second.first.empty() || now - trouble.at >= kDoubtFor) continue;
    if (std::exchange(last, host) == host && host != witnesses_.host_of(member)) return true;
  }
  return false;
}

void LinkBook::add_dead_link(Accuser by, MemberId whom, Micros since, Micros now, Faults& faults) const {
  const Score of_accuser = score_of(by, now), of_accused = score_of({false, whom}, now);
  HostFault fault{whom, whom, since};
  if (by.is_router) {
    const size_t accusers = count_accusers(whom, now);
    if (of_accuser.troubled_hosts > accusers) return;  // the router itself is cut off
    // The leader does not know where a router runs, so it may be on that other host [cut-off-router-named].
    const bool is_alone = of_accused.silent_routers == 1 && of_accused.silent_hosts <= 1;
    fault.is_clear = !is_alone && of_accuser.troubled_hosts < accusers;
    if (is_alone && now - since < kLossyLinkStallsFor && is_other_host_in_trouble(whom, now)) return;
  } else {
    fault.from = static_cast<MemberId>(by.id);
    fault.is_clear = of_accuser != of_accused ||
                     (is_inherited(by, whom, now) && leaves_all_chains(fault.from) != leaves_all_chains(whom));
    fault.drops_large_packets = drops_large_packets(fault.from, whom);
  }
  const auto kind = by.is_router ? HostFault::Kind::dead_to_router : HostFault::Kind::dead_link;
  HostFault& known = faults.try_emplace(key_of(kind, fault), fault).first->second;
  known.is_clear |= fault.is_clear;
  known.drops_large_packets |= fault.drops_large_packets;
}

// Adds what the witness has measured of other hosts than that of `except`, and sorts the times.
void LinkBook::add_other_times(MemberId witness, MemberId except, Figure figure, Micros now,
                               std::vector<Micros>& times) const {
  for (const protocol::WatchedMember& other : witnesses_.reports().at(witness).watched) {
    if (witnesses_.host_of(other.member) == witnesses_.host_of(except) || leases_.lapsed(other.member, now)) continue;
    if (other.pings.*figure != 0) times.push_back(other.pings.*figure);
  }
  std::ranges::sort(times);
}

// A slow witness finds everybody slow, so two have to agree.
std::optional<HostFault> LinkBook::slowness_of(MemberId member, Figure figure, Micros now) const {
  std::vector<Micros> times, others;
  for (const MemberId witness : witnesses_.witnesses_of(member)) {
    const protocol::WatchedMember* const report = witnesses_.report_on(member, witness);
    if (report == nullptr || report->pings.*figure <= slow_from_ || leases_.lapsed(witness, now)) continue;
    times.push_back(report->pings.*figure);
    add_other_times(witness, member, figure, now, others);
  }
  if (times.size() < 2 || others.empty()) return std::nullopt;
  std::ranges::sort(times);
  const HostFault fault{member, member, now, times[times.size() - 2], others[others.size() / 2]};
  return fault.takes > kSlowFactor * fault.others_take ? std::optional(fault) : std::nullopt;
}

// A host is slow when most seconds were bad. Once it is excluded, it is well only when no second was.
void LinkBook::add_sick_hosts(Micros now, Faults& faults) const {
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (!member.placed || witnesses_.host_of(id).empty()) continue;
    if (returns_.count(id) >= kFlapsFrom && now - std::prev(returns_.upper_bound(id))->second < GrowingWaits::kFirst) {
      const HostFault fault{id, id, now};
      faults.emplace(key_of(HostFault::Kind::flapping_host, fault), fault);
    }
    if (!is_alive(id, now)) continue;
    std::optional<HostFault> slow = slowness_of(id, &protocol::Lateness::usual, now);
    if (!slow && leases_.is_excluded(id, now)) slow = slowness_of(id, &protocol::Lateness::worst, now);
    if (slow) faults.emplace(key_of(HostFault::Kind::slow_host, *slow), *slow);
  }
}

// A ping waits behind the records of its connection. So both hosts have to find the path between them slow.
void LinkBook::add_slow_links(Micros now, Faults& faults) const {
  const auto is_well = [&](MemberId id) {
    return is_alive(id, now) && !faults.contains(key_of(HostFault::Kind::slow_host, {id, id}));
  };
  std::set<std::pair<std::string_view, std::string_view>> late;
  std::vector<HostFault> slow;
  for (const auto& [from, report] : witnesses_.reports()) {
    for (const protocol::WatchedMember& to : report.watched) {
      if (to.pings.usual <= slow_from_ || !is_well(from) || !is_well(to.member)) continue;
      late.emplace(witnesses_.host_of(from), witnesses_.host_of(to.member));
      std::vector<Micros> others;
      add_other_times(from, to.member, &protocol::Lateness::usual, now, others);
      if (others.empty()) continue;
      const HostFault fault{from, to.member, now, to.pings.usual, others[(others.size() - 1) / 2]};
      if (fault.takes > kSlowFactor * fault.others_take) slow.push_back(fault);
    }
  }
  for (const HostFault& fault : slow) {
    if (late.contains({witnesses_.host_of(fault.to), witnesses_.host_of(fault.from)}))
      faults.emplace(key_of(HostFault::Kind::slow_link, fault), fault);
  }
}

LinkBook::Faults LinkBook::faults(Micros now) {
  has_news_ = false;
  std::erase_if(accusations_, [&](const auto& one) { return now - one.second.said_at >= leases_.lease_us(); });
  std::erase_if(troubles_, [&](const auto& one) { return now - one.second.at >= kTroubleCountsFor; });
  std::erase_if(isolated_routers_, [&](const auto& one) { return now - one.second.said_at >= kTroubleCountsFor; });
  std::erase_if(heard_at_, [&](const auto& one) { return now - one.second >= leases_.length() + kDoubtFor; });
  std::vector<std::tuple<Micros, Accuser, MemberId>> accused;
  for (const auto& [by, accusation] : accusations_) {
    for (const auto& [whom, since] : accusation.since) {
      if (!counts(by, whom, now)) continue;
      note_trouble(by, whom, true, now);
      accused.emplace_back(since, by, whom);
    }
  }
  std::ranges::sort(accused);  // the oldest accusation stands for its pair of hosts
  Faults faults;
  for (const auto& [since, by, whom] : accused) add_dead_link(by, whom, since, now, faults);
  if (slow_from_ == 0) return faults;
  add_sick_hosts(now, faults);
  add_slow_links(now, faults);
  return faults;
}

}  // namespace chainring::coordinator
