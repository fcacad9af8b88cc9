#include "coordinator/ring/sick_hosts.h"

#include <algorithm>
#include <array>

#include "base/text.h"

namespace chainring::coordinator {
namespace {

// A slot that takes so much of each second would make its next head slow too.
constexpr Micros kOverloadingSlotTakes = kMicrosPerSecond / 4;

// REQUIRES: there is a time.
Micros middle_time(std::vector<Micros> times) {
  std::ranges::sort(times);
  return times[times.size() / 2];
}

}  // namespace

void SickHosts::begin() {
  hosts_.clear();
  excluded_.clear();
  overloaded_.clear();
}

void SickHosts::on_return(const Member& member, Micros now) {
  std::erase_if(returns_, [&](const auto& one) { return now - one.second >= kTroubleCountsFor; });
  returns_.emplace(member.listed.id, now);
  if (returns_.count(member.listed.id) < kFlapsFrom || slow_from_ == 0) return;
  const std::string host(book_.host_of(member.listed.id));
  const auto [sick, is_new] = hosts_.try_emplace(host, SickHost{SickHost::Symptom::flapping, member.listed.name});
  sick->second.until = std::max(sick->second.until, now + GrowingWaits::kFirst);
}

void SickHosts::on_load(MemberId member, const protocol::NodeLoad& load) {
  if (std::ranges::any_of(load.hot_slots, [](const auto& one) { return one.busy_us > kOverloadingSlotTakes; })) {
    overloaded_.insert(member);
  } else {
    overloaded_.erase(member);
  }
}

bool SickHosts::is_slow(Micros takes, Micros others_take) const {
  return slow_from_ != 0 && takes > slow_from_ && takes > kSlowFactor * others_take;
}

// Adds what the witness has measured of other hosts than that of `except`.
void SickHosts::add_other_times(MemberId witness, MemberId except, Figure figure, Micros now,
                                std::vector<Micros>& times) const {
  for (const protocol::WatchedMember& other : book_.reports().at(witness).watched) {
    if (book_.host_of(other.member) == book_.host_of(except) || leases_.lapsed(other.member, now)) continue;
    if (other.pings.*figure != 0) times.push_back(other.pings.*figure);
  }
}

// A slow witness finds everybody slow, so two have to agree.
std::optional<SickHost> SickHosts::slowness_of(const Member& member, Figure figure, Micros now) const {
  const MemberId id = member.listed.id;
  std::vector<Micros> times, others;
  for (const MemberId witness : book_.witnesses_of(id)) {
    const protocol::WatchedMember* const report = book_.report_on(id, witness);
    if (report == nullptr || report->pings.*figure <= slow_from_ || leases_.lapsed(witness, now)) continue;
    times.push_back(report->pings.*figure);
    add_other_times(witness, id, figure, now, others);
  }
  if (times.size() < 2 || others.empty()) return std::nullopt;
  std::ranges::sort(times);
  const SickHost sick{SickHost::Symptom::slow, member.listed.name, times[times.size() - 2], middle_time(others), now};
  return is_slow(sick.takes, sick.others_take) ? std::optional(sick) : std::nullopt;
}

// A host is slow when most seconds were bad. Once it is excluded, it is well only when no second was.
void SickHosts::find_slow_hosts(Micros now) {
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    const bool is_excluded = excluded_.contains(id);
    if (!member.placed || (leases_.lapsed(id, now) && !is_excluded)) continue;
    std::optional<SickHost> slow = slowness_of(member, &protocol::Lateness::usual, now);
    if (!slow && is_excluded) slow = slowness_of(member, &protocol::Lateness::worst, now);
    if (!slow) continue;
    SickHost& sick = hosts_.try_emplace(std::string(book_.host_of(id)), *slow).first->second;
    sick.takes = slow->takes;
    sick.others_take = slow->others_take;
    sick.until = std::max(sick.until, now + kMicrosPerSecond);
  }
}

bool SickHosts::leaves_two_copies(std::string_view host, Micros now) const {
  std::set<MemberId> others;
  for (const Member& member : ring_.members()) {
    const MemberId id = member.listed.id;
    const bool stays = !member.draining && !leases_.lapsed(id, now) && !leases_.is_excluded(id, now);
    if (stays && book_.host_of(id) != host) others.insert(id);
  }
  return std::ranges::all_of(ring_.ranges(), [&](const protocol::TableRange& range) {
    return std::ranges::count_if(range.chain, [&](MemberId id) { return others.contains(id); }) >= 2;
  });
}

SickHost::Measure SickHosts::measure_for(std::string_view host, const SickHost& sick, Micros now) const {
  using enum SickHost::Measure;
  if (!leaves_two_copies(host, now)) return needed;
  if (sick.measure == excluded) return excluded;
  if (std::ranges::any_of(hosts_, [](const auto& one) { return one.second.measure == excluded; })) {
    return second;
  }
  if (std::ranges::any_of(overloaded_, [&](MemberId id) { return book_.host_of(id) == host; })) return overloaded;
  // While slots lack copies, the host is probably about to return to their chains, which would be in vain.
  const bool is_repairing = std::ranges::any_of(
      ring_.ranges(), [&](const protocol::TableRange& range) { return protocol::lacks_copies(range, ring_.copies()); });
  return is_repairing || now - sick.since >= kNamedFor ? excluded : named;
}

bool SickHosts::judge(Micros now) {
  judged_at_ = now;
  find_slow_hosts(now);
  std::erase_if(hosts_, [&](const auto& one) { return now >= one.second.until; });
  for (auto& [host, sick] : hosts_) {
    const SickHost::Measure before = std::exchange(sick.measure, measure_for(host, sick, now));
    if (sick.measure == SickHost::Measure::excluded && before != sick.measure) sick.until = waits_.begin(host, now);
  }
  return update_exclusions(now);
}

bool SickHosts::update_exclusions(Micros now) {
  if (hosts_.empty() && excluded_.empty()) return false;
  std::set<MemberId> excluded;
  for (const Member& member : ring_.members()) {
    const auto sick = hosts_.find(book_.host_of(member.listed.id));
    if (sick != hosts_.end() && sick->second.measure == SickHost::Measure::excluded) excluded.insert(member.listed.id);
  }
  for (const MemberId id : excluded_) leases_.exclude(id, now);
  for (const MemberId id : excluded) leases_.exclude(id, kNever);
  return std::exchange(excluded_, excluded) != excluded;
}

std::vector<SlowLink> SickHosts::slow_links(Micros now) const {
  std::vector<SlowLink> links;
  std::set<std::pair<std::string_view, std::string_view>> pairs;
  const auto is_well = [&](MemberId id) { return !leases_.lapsed(id, now) && !hosts_.contains(book_.host_of(id)); };
  for (const auto& [from, report] : book_.reports()) {
    for (const protocol::WatchedMember& to : report.watched) {
      if (to.pings.usual <= slow_from_ || !is_well(from) || !is_well(to.member)) continue;
      std::vector<Micros> others;
      add_other_times(from, to.member, &protocol::Lateness::usual, now, others);
      if (others.empty() || !is_slow(to.pings.usual, middle_time(others))) continue;
      if (pairs.insert(std::minmax({book_.host_of(from), book_.host_of(to.member)})).second) {
        links.push_back({from, to.member, to.pings.usual, middle_time(others)});
      }
    }
  }
  return links;
}

std::string sickness_text(std::string_view host, const SickHost& sick) {
  constexpr std::array<std::string_view, 5> kMeasures = {
      "it will be taken out of its chains if that lasts", "it is out of its chains until it is well",
      "it stays in its chains, because some slots would have fewer than two copies",
      "it stays in its chains, because another host is out already",
      "it stays in its chains, because a hot slot overloads it"};
  const std::string symptom =
      sick.symptom == SickHost::Symptom::flapping
          ? concat("has lost its lease at least ", SickHosts::kFlapsFrom, " times within a minute")
          : concat("takes up to ", sick.takes / kMicrosPerMilli, " ms to answer, while other hosts take ",
                   sick.others_take / kMicrosPerMilli + 1, " ms");
  return concat("node ", sick.node, host == sick.node ? "" : concat(" on host ", host), ' ', symptom, "; ",
                kMeasures.at(static_cast<size_t>(sick.measure)));
}

}  // namespace chainring::coordinator
