#include "coordinator/health/sick_hosts.h"

#include <algorithm>

#include "base/text.h"

namespace chainring::coordinator {
namespace {

using FaultKind = HostFault::Kind;

bool is_silence(FaultKind kind) { return kind == FaultKind::dead_link || kind == FaultKind::dead_to_router; }
bool is_slowness(FaultKind kind) { return kind == FaultKind::slow_host || kind == FaultKind::slow_link; }

std::string symptom_text(const HostFault::Key& key, const JudgedFault& fault) {
  const std::string node = concat("node ", fault.to_node, key.one == fault.to_node ? "" : concat(" on host ", key.one));
  const std::string link = concat("the link between nodes ", fault.from_node, " and ", fault.to_node);
  const Millis takes = fault.takes / kMicrosPerMilli, others_take = fault.others_take / kMicrosPerMilli + 1;
  switch (key.kind) {
    case FaultKind::dead_link:
      if (fault.drops_large_packets) return concat(link, " drops large packets");
      return concat("node ", fault.from_node, " and node ", fault.to_node, " cannot reach each other");
    case FaultKind::dead_to_router:
      return concat("node ", fault.to_node, " and a router cannot reach each other");
    case FaultKind::slow_host:
      return concat(node, " takes up to ", takes, " ms to answer, while other hosts take ", others_take, " ms");
    case FaultKind::flapping_host:
      return concat(node, " has lost its lease at least ", LinkBook::kFlapsFrom, " times within a minute");
    case FaultKind::slow_link:
      return concat(link, " takes up to ", takes, " ms, while others take ", others_take, " ms");
  }
  return {};
}

std::string remedy_text(FaultKind kind, const JudgedFault& fault) {
  const bool is_link = fault.from != fault.to;
  const std::string_view stays = is_link ? "both stay in their chains, because " : "it stays in its chains, because ";
  switch (fault.remedy) {
    case Remedy::excluded:
      return concat("the host of ", fault.excluded == fault.to ? fault.to_node : fault.from_node,
                    " is out of its chains ",
                    fault.is_over ? "for up to a minute, in case this recurs" : "while this lasts");
    case Remedy::pending:
      return concat(is_link ? "one end" : "it", " will be taken out of its chains if that lasts");
    case Remedy::needed:
      return concat(stays, "some slots would have ",
                    kind == FaultKind::dead_link ? "no copy" : "fewer than two copies");
    case Remedy::no_culprit:
      return concat(stays, "most hosts have dead links");
    case Remedy::unused:
      return "no chain depends on it";
    case Remedy::hot_slot:
      return concat(stays, "a hot slot overloads ", is_link ? "one of them" : "it");
    case Remedy::unsharded:
      return concat(stays, "the next node would get the same load");
    case Remedy::saturated:
      return concat(stays, "this began with a surge of traffic");
    case Remedy::starved:
      return concat(stays, "most hosts answer late");
  }
  return {};
}

}  // namespace

bool SickHosts::is_due(Micros now, bool plans) const {
  if (plans && (!faults_.empty() || links_.has_news())) return true;
  return now - judged_at_ >= leases_.lease_us() / (links_.has_news() ? 16 : 2);
}

bool SickHosts::is_forgotten(FaultKind kind, const JudgedFault& fault, Micros now) const {
  const bool is_link = fault.from != fault.to;
  for (const MemberId end : {fault.from, fault.to}) {
    if (witnesses_.host_of(end).empty()) return true;
    if (is_link && !links_.is_alive(end, now)) return true;  // [dead-end-no-evidence]
    const std::string host(witnesses_.host_of(end));
    if (kind == FaultKind::slow_link && faults_.contains({FaultKind::slow_host, host, host})) return true;
  }
  // Pings wait behind the large packets that are dropped, so such a host also seems slow.
  const auto explains_slowness = [&](const auto& one) {
    const JudgedFault& link = one.second;
    return link.drops_large_packets && !link.is_over &&
           witnesses_.host_of(link.excluded) == witnesses_.host_of(fault.to);
  };
  if (kind == FaultKind::slow_host && std::ranges::any_of(faults_, explains_slowness)) return true;
  return fault.is_over && (fault.excluded == kNoMember || now >= fault.held_until);
}

void SickHosts::update_faults(Micros now) {
  for (const auto& [key, seen] : links_.faults(now)) {
    JudgedFault& fault = faults_.try_emplace(key, JudgedFault{seen}).first->second;
    const Micros since = fault.is_over ? seen.since : std::min(fault.since, seen.since);
    const bool is_settled = fault.excluded != kNoMember && !fault.is_over && is_silence(key.kind);
    if (!is_settled) static_cast<HostFault&>(fault) = seen;
    fault.drops_large_packets |= seen.drops_large_packets;
    fault.since = since;
    fault.seen_at = now;
  }
  for (auto& [key, fault] : faults_) {
    // It takes less evidence to keep a link dead than to declare it so [no-blind-retry].
    if (key.kind == FaultKind::dead_link && fault.held_until != 0 && links_.is_silent(fault.from, fault.to)) {
      if (fault.is_over) fault.since = now;
      fault.seen_at = now;
    }
    fault.is_over = now - fault.seen_at > (is_slowness(key.kind) ? kMicrosPerSecond : 0);
  }
  std::erase_if(faults_, [&](const auto& one) { return is_forgotten(one.first.kind, one.second, now); });
  for (auto& [key, fault] : faults_) {
    fault.from_node = ring_.member(fault.from)->listed.name;
    const protocol::TableMember& to = ring_.member(fault.to)->listed;
    fault.to_node = to.name;
    fault.to_address = concat(to.host, ':', to.port);
  }
}

std::optional<Remedy> SickHosts::reason_to_wait(const HostFault::Key& key, const JudgedFault& fault, Micros now) const {
  if (key.kind == FaultKind::flapping_host && is_starved_) return Remedy::starved;
  if (fault.excluded != kNoMember) return std::nullopt;
  if (key.kind == FaultKind::dead_to_router && is_starved_) return Remedy::starved;
  Micros patience = fault.is_clear ? 0 : leases_.lease_us();
  if (!is_silence(key.kind)) {
    if (is_starved_) return Remedy::starved;
    if (excuses_.has_hot_slot(key.one, witnesses_) || excuses_.has_hot_slot(key.other, witnesses_))
      return ring_.has_home() ? Remedy::unsharded : Remedy::hot_slot;
    if (is_slowness(key.kind) && excuses_.is_saturated()) return Remedy::saturated;
    // A host without copies is about to return to its chains, which would be in vain.
    const bool is_out = !ring_.in_any_chain(fault.from) || !ring_.in_any_chain(fault.to);
    patience = is_out ? 0 : key.kind == FaultKind::slow_link ? kLinkNamedFor : kNamedFor;
  }
  return now - fault.since < patience ? std::optional(Remedy::pending) : std::nullopt;
}

// [second-copy]
HostEvidence::Grade SickHosts::grade_of(FaultKind kind, const JudgedFault& fault, Micros now) const {
  using enum HostEvidence::Grade;
  if (!is_silence(kind)) return slow;
  if (ring_.copies() <= 2) return long_dead;  // every exclusion leaves one copy
  // The host of a single router may be the sick one.
  if (fault.is_over || (kind == FaultKind::dead_to_router && !fault.is_clear)) return slow;
  return now - fault.since >= (is_starved_ ? kStarvedDoubtFor : kDoubtFor) ? long_dead : dead;
}

// Only some links of a host are known. So if all of those are dead, excluding their other ends would not help.
std::pair<MemberId, MemberId> SickHosts::ends_to_blame(const JudgedFault& fault, Micros now) const {
  if (fault.is_over) return {fault.excluded, fault.excluded};
  if (excluded_.contains(fault.from) || excluded_.contains(fault.to)) return {fault.from, fault.to};
  const bool is_from = links_.is_cut_off(fault.from, now);
  if (is_from == links_.is_cut_off(fault.to, now)) return {fault.from, fault.to};
  const MemberId culprit = is_from ? fault.from : fault.to;
  const bool has_last_copy = std::ranges::any_of(ring_.ranges(), [&](const protocol::TableRange& range) {
    return range.chain.size() == 1 && witnesses_.host_of(range.chain.front()) == witnesses_.host_of(culprit);
  });
  return has_last_copy ? std::pair(fault.from, fault.to) : std::pair(culprit, culprit);
}

SickHosts::HostIndexes SickHosts::list_hosts(HostEvidence& evidence) const {
  std::map<std::string_view, size_t> by_name;
  HostIndexes hosts;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    if (witnesses_.host_of(id).empty()) continue;
    const size_t host = hosts[id] = by_name.try_emplace(witnesses_.host_of(id), by_name.size()).first->second;
    evidence.hosts.resize(by_name.size());
    evidence.hosts[host].is_excluded |= excluded_.contains(id);
  }
  return hosts;
}

std::vector<HostEvidence::Chain> SickHosts::chains(const HostIndexes& hosts, Micros now) const {
  std::set<HostEvidence::Chain> chains;
  const auto add = [&](Slot, Slot, const protocol::TableRange& range, const IntendedRun& target) {
    HostEvidence::Chain chain;
    bool has_excluded = false;
    for (const auto* members : {&range.chain, &range.next_chain, &range.goal, &target.chain}) {
      for (const MemberId id : *members) {
        const auto host = hosts.find(id);
        if (host != hosts.end() && std::ranges::count(chain.hosts, host->second) == 0)
          chain.hosts.push_back(host->second);
        has_excluded |= excluded_.contains(id);
      }
    }
    for (const MemberId id : basis(range)) {
      if (!hosts.contains(id) || leases_.lapsed(id, now) || ring_.member(id)->draining) continue;
      if (range.next_epoch != 0 && excluded_.contains(id) && std::ranges::count(range.next_chain, id) == 0) continue;
      // A member in doubt is no reason to let a host back in, but no further host may go in reliance on it.
      const bool is_in_doubt = leases_.was_granted(id) && now - leases_.renewed_at(id) >= leases_.length();
      if (has_excluded || !is_in_doubt) chain.copies.push_back(hosts.at(id));
    }
    std::ranges::sort(chain.copies);
    std::ranges::sort(chain.hosts);
    if (!chain.copies.empty()) chains.insert(std::move(chain));
  };
  const std::vector<IntendedRun> no_target = {{0, kSlotCount - 1, {}}};
  for_each_part(ring_.ranges(), ring_.target().empty() ? no_target : ring_.target(), add);
  return {chains.begin(), chains.end()};
}

// Also notes in each fault what is done about it.
std::set<MemberId> SickHosts::members_to_exclude(Micros now) {
  is_starved_ = witnesses_.most_hosts_are_late(leases_.round_trip_max());
  HostEvidence evidence;
  const HostIndexes hosts = list_hosts(evidence);
  std::vector<JudgedFault*> judged;
  for (auto& [key, fault] : faults_) {
    if (const std::optional<Remedy> reason = reason_to_wait(key, fault, now)) {
      fault.remedy = *reason;
      fault.excluded = kNoMember;
      continue;
    }
    const auto [one, other] = ends_to_blame(fault, now);
    evidence.links.push_back({hosts.at(one), hosts.at(other), grade_of(key.kind, fault, now)});
    judged.push_back(&fault);
    // If their links do not tell the ends apart, one without copies goes, or else the accused.
    for (const MemberId end : {one, other}) {
      int64_t& suspicion = evidence.hosts[hosts.at(end)].suspicion;
      suspicion = std::max(suspicion, 4 * links_.suspicion_of(end, now) + (links_.leaves_all_chains(end) ? 2 : 0) +
                                          (end == other ? 1 : 0));
    }
  }
  if (judged.empty()) return {};
  evidence.chains = chains(hosts, now);
  const HostVerdict verdict = judge_hosts(evidence);
  std::set<MemberId> excluded;
  for (const auto& [id, host] : hosts) {
    if (verdict.excluded[host]) excluded.insert(id);
  }
  for (size_t link = 0; link < judged.size(); ++link) {
    JudgedFault& fault = *judged[link];
    fault.remedy = verdict.remedies[link];
    fault.excluded = fault.remedy != Remedy::excluded ? kNoMember : excluded.contains(fault.to) ? fault.to : fault.from;
  }
  return excluded;
}

// The wait of a host grows once for each exclusion, however many faults it has.
void SickHosts::begin_waits(Micros now) {
  std::map<std::string_view, Micros> ends;
  for (auto& [key, fault] : faults_) {
    if (fault.excluded == kNoMember || fault.held_until != 0) continue;
    const auto [end, is_new] = ends.try_emplace(witnesses_.host_of(fault.excluded), now);
    if (is_new && !excluded_.contains(fault.excluded)) end->second = waits_.begin(end->first, now);
    fault.held_until = end->second;
  }
}

bool SickHosts::judge(Micros now) {
  judged_at_ = now;
  update_faults(now);
  const bool is_slow = std::ranges::any_of(faults_, [](const auto& one) { return is_slowness(one.first.kind); });
  excuses_.advance(is_slow, ring_.is_moving_keys(), now);
  const std::set<MemberId> excluded = faults_.empty() ? std::set<MemberId>() : members_to_exclude(now);
  std::erase_if(faults_, [](const auto& one) { return one.second.is_over && one.second.excluded == kNoMember; });
  begin_waits(now);
  for (const MemberId id : excluded_) leases_.exclude(id, now);
  for (const MemberId id : excluded) leases_.exclude(id, kNever);
  return std::exchange(excluded_, excluded) != excluded;
}

bool SickHosts::is_out_for_dead_link(std::string_view address) const {
  const auto is_out = [&](const auto& one) {
    const Member* const member = ring_.member(one.second.excluded);
    const bool is_silent = one.first.kind == FaultKind::dead_link || one.first.kind == FaultKind::dead_to_router;
    return is_silent && !one.second.is_over && member != nullptr && member->listed.host == address &&
           links_.leaves_all_chains(member->listed.id);
  };
  // In a cluster on one machine, the healthy nodes have the same address.
  const auto stays = [&](const Member& member) {
    return member.listed.host == address && member.is_there() && !excluded_.contains(member.listed.id);
  };
  return std::ranges::any_of(faults_, is_out) && std::ranges::none_of(ring_.members(), stays);
}

std::string sickness_text(const HostFault::Key& key, const JudgedFault& fault) {
  return concat(symptom_text(key, fault), "; ", remedy_text(key.kind, fault));
}

bool is_worth_naming(const HostFault::Key& key, const JudgedFault& fault) {
  return !is_silence(key.kind) || fault.remedy == Remedy::excluded || fault.seen_at - fault.since >= kDoubtFor;
}

}  // namespace chainring::coordinator
