#include "coordinator/health/host_verdict.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace chainring::coordinator {
namespace {

using BadLink = HostEvidence::BadLink;
using ChainsByHost = std::vector<std::vector<const HostEvidence::Chain*>>;

bool is_dead_link(const BadLink& link) { return link.grade != HostEvidence::Grade::slow; }

// Less is better, and earlier fields count first. Every decision about a further host can only raise it.
struct CoverCost {
  size_t dead_links = 0, slow_links = 0;  // that remain
  size_t hosts = 0, new_hosts = 0;
  int64_t trust = 0;
  friend auto operator<=>(const CoverCost&, const CoverCost&) = default;
};

struct HostCover {
  std::vector<bool> excluded;
  CoverCost cost;
};

// Branch and bound. The recursion is as deep as there are hosts with bad links.
class CoverSearch {
 public:
  // Each chain of an excluded host has to keep `copies_min` copies.
  CoverSearch(const HostEvidence& evidence, const ChainsByHost& chains, const std::vector<BadLink>& links,
              ptrdiff_t copies_min)
      : hosts_(evidence.hosts),
        chains_(chains),
        copies_min_(copies_min),
        links_(hosts_.size()),
        excluded_(hosts_.size()),
        kept_(hosts_.size()) {
    for (const BadLink& link : links) {
      links_[link.one].push_back(link);
      if (link.other != link.one) links_[link.other].push_back({link.other, link.one, link.grade});
    }
    for (size_t host = 0; host < hosts_.size(); ++host) {
      if (!links_[host].empty()) order_.push_back(host);
    }
    std::ranges::stable_sort(order_, std::greater(), [this](size_t host) {
      return std::tuple(std::ranges::any_of(links_[host], is_dead_link), links_[host].size(), hosts_[host].is_excluded,
                        hosts_[host].suspicion);
    });
  }

  HostCover among_excluded() { return search(false); }
  HostCover among_all() {
    const HostCover present = among_excluded(), found = search(true);
    return found.cost < present.cost ? found : present;
  }

 private:
  HostCover search(bool takes_new_hosts) {
    takes_new_hosts_ = takes_new_hosts;
    best_.reset();
    steps_ = 0;
    decide(0, {});
    return *best_;
  }

  [[nodiscard]] bool leaves_enough_copies(size_t host) const {
    const auto stays = [&](size_t holder) { return holder != host && !excluded_[holder]; };
    return std::ranges::all_of(chains_[host], [&](const HostEvidence::Chain* chain) {
      return std::ranges::count_if(chain->copies, stays) >= copies_min_;
    });
  }

  void decide(size_t position, CoverCost cost) {
    if (best_ && (cost >= best_->cost || steps_ > kCoverStepsMax)) return;
    if (position == order_.size()) {
      best_ = {excluded_, cost};
      return;
    }
    const size_t host = order_[position];
    if (best_) steps_ += 1 + links_[host].size() + chains_[host].size();
    const bool helps = std::ranges::any_of(links_[host], [&](const BadLink& link) { return !excluded_[link.other]; });
    if (helps && (takes_new_hosts_ || hosts_[host].is_excluded) && leaves_enough_copies(host)) {
      CoverCost without = cost;
      ++without.hosts;
      if (!hosts_[host].is_excluded) ++without.new_hosts;
      without.trust -= hosts_[host].suspicion;
      excluded_[host] = true;
      decide(position + 1, without);
      excluded_[host] = false;
    }
    kept_[host] = true;
    for (const BadLink& link : links_[host]) {
      if (kept_[link.other]) ++(is_dead_link(link) ? cost.dead_links : cost.slow_links);
    }
    decide(position + 1, cost);
    kept_[host] = false;
  }

  const std::vector<HostEvidence::Host>& hosts_;
  const ChainsByHost& chains_;
  const ptrdiff_t copies_min_;
  std::vector<std::vector<BadLink>> links_;  // by their end `one`
  std::vector<size_t> order_;                // the likeliest culprit comes first
  std::vector<bool> excluded_, kept_;        // an undecided host is neither
  bool takes_new_hosts_ = false;
  size_t steps_ = 0;
  std::optional<HostCover> best_;
};

// Why a cover that costs second copies must not be applied [second-copy].
std::optional<Remedy> objection_to(const HostCover& cover, const HostEvidence& evidence, const ChainsByHost& chains) {
  const auto hosts = std::ranges::count_if(chains, [](const auto& of_host) { return !of_host.empty(); });
  if (2 * cover.cost.new_hosts > static_cast<size_t>(hosts)) return Remedy::no_culprit;
  std::vector<HostEvidence::Grade> worst(evidence.hosts.size());  // of the links that no exclusion covers yet
  for (const BadLink& link : evidence.links) {
    if (evidence.hosts[link.one].is_excluded || evidence.hosts[link.other].is_excluded) continue;
    for (const size_t end : {link.one, link.other}) worst[end] = std::max(worst[end], link.grade);
  }
  for (size_t host = 0; host < worst.size(); ++host) {
    if (cover.excluded[host] && worst[host] == HostEvidence::Grade::dead) return Remedy::pending;
  }
  return std::nullopt;
}

}  // namespace

HostVerdict judge_hosts(const HostEvidence& evidence) {
  ChainsByHost chains(evidence.hosts.size());
  for (const HostEvidence::Chain& chain : evidence.chains) {
    for (const size_t host : chain.hosts) chains[host].push_back(&chain);
  }
  const auto is_used = [&](const BadLink& link) {
    return std::ranges::any_of(chains[link.one], [&](const HostEvidence::Chain* chain) {
      return std::ranges::count(chain->hosts, link.other) > 0;
    });
  };
  std::vector<BadLink> links;
  std::ranges::copy_if(evidence.links, std::back_inserter(links), is_used);

  HostCover cover = CoverSearch(evidence, chains, links, 2).among_all();
  std::optional<Remedy> objection;
  if (cover.cost.dead_links > 0) {  // one copy that takes writes is better than two that take none
    std::erase_if(links, [](const BadLink& link) { return !is_dead_link(link); });
    CoverSearch search(evidence, chains, links, 1);
    if (const HostCover deeper = search.among_all(); deeper.cost.dead_links < cover.cost.dead_links) {
      objection = objection_to(deeper, evidence, chains);
      cover = objection ? search.among_excluded() : deeper;
    }
  }

  HostVerdict verdict{std::move(cover.excluded), {}};
  for (const BadLink& link : evidence.links) {
    verdict.remedies.push_back(verdict.excluded[link.one] || verdict.excluded[link.other] ? Remedy::excluded
                               : !is_used(link)                                           ? Remedy::unused
                               : is_dead_link(link) ? objection.value_or(Remedy::needed)
                                                    : Remedy::needed);
  }
  return verdict;
}

}  // namespace chainring::coordinator
