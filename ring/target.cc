// Computes the target table in four steps. Slots keep their members as far as allowed. Open places are filled by
// preference. Members out of their bounds give or take slots. At last the heads are balanced.
#include <algorithm>
#include <cmath>
#include <set>
#include <span>
#include <unordered_map>

#include "base/check.h"
#include "ring/arcs.h"
#include "ring/balance.h"
#include "ring/domains.h"
#include "ring/groups.h"
#include "ring/heads.h"
#include "ring/placement.h"

namespace chainring::ring {
namespace {

// The weights by which the slots other than the home are shared out. Each member of the home has its bytes already.
std::vector<Candidate> weighed_beside_home(std::span<const Candidate> members, uint32_t copies, const Places& chain,
                                           std::optional<double> home) {
  constexpr uint32_t kFineWeight = 100;
  std::vector<Candidate> weighed(members.begin(), members.end());
  if (home.value_or(0) == 0) return weighed;
  const uint32_t factor = std::max(1U, kFineWeight / std::ranges::max(members, {}, &Candidate::weight).weight);
  double sum = 0;
  for (Candidate& member : weighed) sum += member.weight *= factor;
  for (const uint32_t place : chain) {
    uint32_t& weight = weighed[place].weight;
    weight = static_cast<uint32_t>(std::max(1L, std::lround(weight - *home * sum / copies)));
  }
  return weighed;
}

// The assignment of places in chains. Members are indices into the candidates sorted by name, so that the order of the
// input does not matter. Chains are sorted until their heads are chosen.
class PlaceAssignment final : public Assignment {
 public:
  PlaceAssignment(std::span<const Candidate> members, uint32_t copies, std::vector<Places> in_force,
                  std::optional<double> home)
      : members_(members),
        copies_(copies),
        has_home_(home.has_value()),
        is_small_(is_small_cluster(members.size(), copies)),
        domains_(weighed_beside_home(members, copies, in_force.front(), home), copies),
        groups_(members),
        in_force_(std::move(in_force)),
        chains_(in_force_),
        loads_(members.size()) {
    for (Places& chain : chains_) std::sort(chain.begin(), chain.end());
    sorted_in_force_ = chains_;
  }

  std::vector<Places> build();

  [[nodiscard]] const Groups& groups() const override { return groups_; }
  [[nodiscard]] const std::vector<Share>& shares() const override { return domains_.shares(); }
  [[nodiscard]] const std::vector<uint32_t>& loads() const override { return loads_; }
  [[nodiscard]] bool joins_groups() const override { return is_small_; }
  [[nodiscard]] std::span<const uint32_t> holders(uint32_t slot) const override { return chains_[slot]; }
  [[nodiscard]] bool is_open(uint32_t slot) const override { return chains_[slot].size() < copies_; }
  [[nodiscard]] std::span<const uint32_t> takers(uint32_t slot) const override { return groups_.preference(slot); }
  [[nodiscard]] bool can_replace(uint32_t slot, uint32_t giver, uint32_t taker) const override;
  void replace(uint32_t slot, uint32_t giver, uint32_t taker) override;
  [[nodiscard]] bool alike(uint32_t slot, uint32_t other) const override {
    return chains_[slot] == chains_[other] && sorted_in_force_[slot] == sorted_in_force_[other];
  }
  [[nodiscard]] bool would_match(uint32_t slot, uint32_t giver, uint32_t taker, uint32_t neighbour) const override {
    return exchanged(slot, giver, taker) == chains_[neighbour];
  }
  [[nodiscard]] bool is_new(uint32_t slot, uint32_t giver) const override {
    return !is_in(sorted_in_force_[slot], giver);
  }

 private:
  [[nodiscard]] bool begin_in_arcs();
  void keep();
  void drop_disallowed_members(Places& chain);
  [[nodiscard]] static bool is_in(const Places& chain, uint32_t member) {
    return std::find(chain.begin(), chain.end(), member) != chain.end();
  }
  [[nodiscard]] Places exchanged(uint32_t slot, uint32_t giver, uint32_t taker) const;
  // The load above the fair share; negative below it.
  [[nodiscard]] int64_t surplus(uint32_t member) const {
    return int64_t{loads_[member]} - int64_t{shares()[member].fair_ceil};
  }

  std::span<const Candidate> members_;
  uint32_t copies_;
  bool has_home_;
  bool is_small_;
  Domains domains_;
  Groups groups_;
  std::vector<Places> in_force_;  // head first, without members that are gone
  std::vector<Places> sorted_in_force_;
  std::vector<Places> chains_;
  std::vector<uint32_t> loads_;  // by member: number of chains that contain it
};

std::vector<Places> PlaceAssignment::build() {
  if (!begin_in_arcs()) {
    keep();
    fill(*this);
  }
  const Places home = chains_.front();
  balance(*this);
  if (has_home_) chains_.front() = home;  // its members differ from their shares by one slot at most

  std::vector<bool> settled(kSlotCount);
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    settled[slot] = chains_[slot] == sorted_in_force_[slot];
    if (settled[slot]) chains_[slot] = in_force_[slot];
  }
  balance_heads(groups_, domains_.head_shares(), settled, is_small_, chains_);
  return std::move(chains_);
}

// Whether the cluster is new and small, and has its chains now.
bool PlaceAssignment::begin_in_arcs() {
  const auto is_open = [](const Places& chain) { return chain.empty(); };
  if (!is_small_ || !std::all_of(in_force_.begin(), in_force_.end(), is_open)) return false;
  std::vector<Places> arcs = chains_in_arcs(members_, shares(), copies_);
  if (!std::all_of(arcs.begin(), arcs.end(), [&](const Places& chain) { return domains_.allows(chain); })) return false;
  chains_ = std::move(arcs);
  for (const Places& chain : chains_) {
    for (const uint32_t member : chain) ++loads_[member];
  }
  return true;
}

void PlaceAssignment::keep() {
  for (const Places& chain : chains_) {
    for (const uint32_t member : chain) ++loads_[member];
  }
  // Neighbours with the same members drop the same ones, so that ranges stay long.
  Places before, kept;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    Places& chain = chains_[slot];
    if (slot == groups_.first_slot(groups_.of(slot))) before.clear();
    if (chain.size() <= copies_ && domains_.allows(chain)) continue;
    if (chain != before) {
      before = chain;
      drop_disallowed_members(chain);
      kept = chain;
      continue;
    }
    for (const uint32_t member : chain) loads_[member] -= is_in(kept, member) ? 0 : 1;
    chain = kept;
  }
}

// Keeps the members with the smallest surplus. The allowed sets of members form a matroid, so this greedy choice keeps
// as many members as possible.
void PlaceAssignment::drop_disallowed_members(Places& chain) {
  Places by_surplus = chain;
  std::stable_sort(by_surplus.begin(), by_surplus.end(),
                   [&](uint32_t a, uint32_t b) { return surplus(a) < surplus(b); });
  Places kept;
  for (const uint32_t member : by_surplus) {
    kept.push_back(member);
    if (kept.size() <= copies_ && domains_.allows(kept)) continue;
    kept.pop_back();
    --loads_[member];
  }
  std::erase_if(chain, [&](uint32_t member) { return !is_in(kept, member); });
}

Places PlaceAssignment::exchanged(uint32_t slot, uint32_t giver, uint32_t taker) const {
  Places chain = chains_[slot];
  std::erase(chain, giver);
  chain.insert(std::lower_bound(chain.begin(), chain.end(), taker), taker);
  return chain;
}

bool PlaceAssignment::can_replace(uint32_t slot, uint32_t giver, uint32_t taker) const {
  const Places& chain = chains_[slot];
  if (giver == kNobody ? chain.size() >= copies_ : !is_in(chain, giver)) return false;
  return !is_in(chain, taker) && domains_.allows(exchanged(slot, giver, taker));
}

void PlaceAssignment::replace(uint32_t slot, uint32_t giver, uint32_t taker) {
  chains_[slot] = exchanged(slot, giver, taker);
  if (giver != kNobody) --loads_[giver];
  ++loads_[taker];
}

std::vector<Candidate> sorted_by_name(std::span<const Candidate> candidates) {
  std::vector<Candidate> members(candidates.begin(), candidates.end());
  std::sort(members.begin(), members.end(), [](const Candidate& a, const Candidate& b) { return a.name < b.name; });
  for (size_t i = 1; i < members.size(); ++i) {
    ASSERT(members[i - 1].name != members[i].name, "names of candidates are distinct");
  }
  return members;
}

// The chains in force as indices, without the members that are gone.
std::vector<Places> remaining(std::span<const Candidate> members, std::span<const Chain> in_force) {
  std::unordered_map<MemberId, uint32_t> index;
  for (uint32_t i = 0; i < members.size(); ++i) {
    const bool distinct = index.emplace(members[i].id, i).second;
    ASSERT(distinct, "ids of candidates are distinct");
  }
  std::vector<Places> places(kSlotCount);
  for (size_t slot = 0; slot < in_force.size(); ++slot) {
    for (const MemberId id : in_force[slot]) {
      if (const auto found = index.find(id); found != index.end()) places[slot].push_back(found->second);
    }
  }
  return places;
}

}  // namespace

uint32_t chain_length(std::span<const Candidate> candidates, uint32_t copies) {
  std::set<std::pair<std::string_view, std::string_view>> nodes;
  for (const Candidate& candidate : candidates) nodes.emplace(candidate.host, candidate.node_name());
  return std::min(copies, static_cast<uint32_t>(nodes.size()));
}

std::vector<Chain> target_table(std::span<const Candidate> candidates, uint32_t copies, std::span<const Chain> in_force,
                                std::optional<double> home) {
  ASSERT(copies >= 1, "a chain has at least one member");
  ASSERT(in_force.empty() || in_force.size() == kSlotCount, "a table has a chain for each slot");
  std::vector<Chain> target(kSlotCount);
  if (candidates.empty()) return target;

  const std::vector<Candidate> members = sorted_by_name(candidates);
  const uint32_t length = chain_length(members, copies);
  std::vector<Places> kept = remaining(members, in_force);
  // The chain of the home follows the real weights. The reduced ones could demand another member in every chain.
  const bool weighs_home = home.value_or(0) > 0;
  if (weighs_home && (kept.front().size() != length || !Domains(members, length).allows(kept.front())))
    kept.front() = PlaceAssignment(members, length, kept, 0.0).build().front();
  const Places home_chain = kept.front();
  std::vector<Places> chains = PlaceAssignment(members, length, std::move(kept), home).build();
  if (weighs_home) chains.front() = home_chain;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    for (const uint32_t place : chains[slot]) target[slot].push_back(members[place].id);
  }
  return target;
}

std::vector<Move> plan(std::span<const Chain> in_force, std::span<const Chain> target) {
  ASSERT(in_force.size() == kSlotCount && target.size() == kSlotCount, "a table has a chain for each slot");
  std::vector<Move> moves;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (in_force[slot] != target[slot]) moves.push_back({static_cast<Slot>(slot), in_force[slot], target[slot]});
  }
  return moves;
}

}  // namespace chainring::ring
