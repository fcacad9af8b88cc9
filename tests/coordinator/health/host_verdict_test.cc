// Which hosts are excluded for a given set of bad links.

#include "coordinator/health/host_verdict.h"

#include <catch2/catch.hpp>

#include <rapidcheck.h>
#include <rapidcheck/catch.h>
#include <array>
#include <optional>

#include "coordinator/state/members.h"

namespace chainring::coordinator {
namespace {

using LinkGrade = HostEvidence::Grade;
using VerdictPrice = std::array<int64_t, 5>;  // dead links, slow links, hosts, new hosts, trust

size_t draw_below(size_t end) { return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange<size_t>(0, end)); }

HostEvidence draw_evidence() {
  HostEvidence evidence;
  const size_t hosts = 3 + draw_below(6);
  while (evidence.hosts.size() < hosts)
    evidence.hosts.push_back({draw_below(4) == 0, static_cast<int64_t>(draw_below(3))});
  for (size_t left = draw_below(10); left > 0; --left)
    evidence.links.push_back(
        {draw_below(hosts), draw_below(hosts), draw_below(2) == 0 ? LinkGrade::slow : LinkGrade::long_dead});
  for (size_t left = 1 + draw_below(4); left > 0; --left) {
    HostEvidence::Chain& chain = evidence.chains.emplace_back();
    for (size_t host = 0; host < hosts; ++host) {
      if (draw_below(3) == 0) continue;
      chain.hosts.push_back(host);
      if (draw_below(5) != 0) chain.copies.push_back(host);
    }
  }
  return evidence;
}

// Returns nullopt if a chain would have too few copies. Slow links count only beside two copies.
std::optional<VerdictPrice> price_of(const HostEvidence& evidence, const std::vector<bool>& out, int copies) {
  const auto stays = [&](size_t host) { return !out[host]; };
  for (const auto& chain : evidence.chains) {
    if (!std::ranges::all_of(chain.hosts, stays) && std::ranges::count_if(chain.copies, stays) < copies) return {};
  }
  VerdictPrice price{};
  for (const auto& link : evidence.links) {
    const bool is_used = std::ranges::any_of(evidence.chains, [&](const auto& chain) {
      return std::ranges::count(chain.hosts, link.one) > 0 && std::ranges::count(chain.hosts, link.other) > 0;
    });
    if (is_used && stays(link.one) && stays(link.other)) ++price[link.grade == LinkGrade::slow ? 1 : 0];
  }
  if (copies < 2) price[1] = 0;
  for (size_t host = 0; host < out.size(); ++host) {
    if (stays(host)) continue;
    ++price[2];
    price[3] += evidence.hosts[host].is_excluded ? 0 : 1;
    price[4] -= evidence.hosts[host].suspicion;
  }
  return price;
}

VerdictPrice lowest_price(const HostEvidence& evidence, int copies) {
  VerdictPrice lowest{INT64_MAX};
  std::vector<bool> out(evidence.hosts.size());
  for (size_t set = 0; set < size_t{1} << out.size(); ++set) {
    for (size_t host = 0; host < out.size(); ++host) out[host] = (set >> host & 1) != 0;
    lowest = std::min(lowest, price_of(evidence, out, copies).value_or(lowest));
  }
  return lowest;
}

TEST_CASE("judge_hosts: agrees with a trial of all sets of hosts, and keeps its verdict", "[fewest-hosts]") {
  rc::prop("for any evidence", [] {
    HostEvidence evidence = draw_evidence();
    const HostVerdict verdict = judge_hosts(evidence);
    const VerdictPrice with_two = lowest_price(evidence, 2), with_one = lowest_price(evidence, 1);
    const bool needs_one = with_one[0] < with_two[0];
    const std::optional<VerdictPrice> price = price_of(evidence, verdict.excluded, needs_one ? 1 : 2);
    RC_ASSERT(price.has_value());
    if (std::ranges::count(verdict.remedies, Remedy::no_culprit) > 0) {
      RC_ASSERT((*price)[3] == 0);
      return;
    }
    RC_ASSERT(*price == (needs_one ? with_one : with_two));
    for (size_t host = 0; host < evidence.hosts.size(); ++host)
      evidence.hosts[host].is_excluded = verdict.excluded[host];
    const bool is_stable = judge_hosts(evidence).excluded == verdict.excluded;
    RC_ASSERT(is_stable);
  });
}

TEST_CASE("judge_hosts: ends in the largest cluster, where the covers are too many to try", "[fewest-hosts]") {
  HostEvidence evidence;
  evidence.hosts.resize(kMembersMax);
  for (size_t slot = 0; slot < kSlotCount; ++slot) {
    const size_t first = slot * 4 % kMembersMax;
    const std::vector<size_t> hosts = {first, first + 1, first + 2, first + 3};
    evidence.chains.push_back({hosts, hosts});
  }
  for (size_t host = 0; host < kMembersMax; host += 2) evidence.links.push_back({host, host + 1, LinkGrade::dead});
  const HostVerdict verdict = judge_hosts(evidence);
  CHECK(std::ranges::count(verdict.remedies, Remedy::excluded) == std::ssize(evidence.links));
  CHECK(std::count(verdict.excluded.begin(), verdict.excluded.end(), true) == std::ssize(evidence.links));
}

}  // namespace
}  // namespace chainring::coordinator
