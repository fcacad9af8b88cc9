#include "coordinator/ring/spreading.h"

#include <algorithm>
#include <utility>

namespace chainring::coordinator {
namespace {

// Outside a growth, the home may exceed its share by this factor.
constexpr double kOutgrownBy = 1.25;
// Less than this fraction of the home gains too little memory to slow an application for it.
constexpr double kWorthSpreading = 1.0 / 8;

double sum_of_kinds(const Spreading::Kinds& kinds, uint32_t protocol::HomeCensus::Kind::* part) {
  double sum = 0;
  for (const protocol::HomeCensus::Kind& kind : kinds) sum += kind.*part;
  return std::min(1.0, sum / protocol::HomeCensus::kWhole);
}

// Of all running members together.
uint8_t traits_of_ring(const RingState& ring, const MemoryByMember& memory) {
  uint8_t traits = 0;
  for (const auto& [id, figures] : memory) {
    if (ring.member(id) != nullptr && ring.member(id)->is_there()) traits |= figures.traits;
  }
  return traits;
}

Spreading::All reason_to_spread_all(const RingState& ring, const TargetPlanner& targets) {
  if (!ring.has_home()) return Spreading::All::no;  // the operator asks for one
  if (!targets.weighs_home()) return Spreading::All::for_earlier_release;
  if (is_pure_cache(ring, targets.memory())) return Spreading::All::for_pure_cache;
  if (has_cluster_clients(traits_of_ring(ring, targets.memory()))) return Spreading::All::for_cluster_clients;
  return Spreading::All::no;
}

}  // namespace

bool spreads_by_itself(const RingState& ring, const MemoryByMember& memory) {
  return (traits_of_ring(ring, memory) & protocol::kSpreadsNothing) == 0;
}

std::optional<TargetEntry> target_with_same_head(const RingState& ring) {
  static_assert(protocol::kHomeSlot == 0, "it is in the first range and in the first run");
  const protocol::TableRange& range = ring.ranges().front();
  if (!ring.has_home() || ring.target().empty() || range.chain.empty() || range.next_epoch != 0) return std::nullopt;
  ring::Chain chain = ring.target().front().chain;
  const auto head = std::ranges::find(chain, range.chain.front());
  if (head == chain.begin() || head == chain.end()) return std::nullopt;
  std::ranges::rotate(chain, head);
  TargetEntry entry{ring.target_revision(), {{0, 0, std::move(chain)}}, ring.home_permille()};
  for (const IntendedRun& run : ring.target()) {
    if (run.last > 0) append_run(entry.runs, std::max<Slot>(run.first, 1), run.last, run.chain);
  }
  // The state would ignore a target with a member that it has forgotten.
  if (!ring.members().well_formed(entry.runs, false)) return std::nullopt;
  return entry;
}

double Spreading::bytes() const { return all != All::no ? 1 : sum_of_kinds(kinds, &protocol::HomeCensus::Kind::bytes); }
double Spreading::keys() const { return all != All::no ? 1 : sum_of_kinds(kinds, &protocol::HomeCensus::Kind::keys); }

RulesEntry Spreading::entry(const RingState& ring) const {
  RulesEntry entry{all != All::no ? RulesVerb::remove : RulesVerb::add, std::string(protocol::kHomeRule),
                   protocol::RulesPhase::prepare};
  if (all != All::no) return entry;
  entry.spread = protocol::spread_kinds(ring.rules());
  for (const protocol::HomeCensus::Kind& kind : kinds) entry.spread.push_back(kind.pattern);
  return entry;
}

Spreading Spreader::forecast(const RingState& ring, const TargetPlanner& targets, Micros now) const {
  return judge(ring, targets, true, now);
}

Spreading Spreader::judge(const RingState& ring, const TargetPlanner& targets, bool grows, Micros now) const {
  const std::optional<double> share = home_share(ring, targets.workers());
  if (!share || (!targets.weighs_home() && !(grows && ring.has_home()))) return {};
  const std::optional<HomeSizes> sizes = home_sizes(ring, targets.memory());
  if (!sizes) return {.lacks_figures = grows};
  Spreading found{.sizes = *sizes};
  const double most = *share * static_cast<double>(sizes->all) * (grows ? 1 : kOutgrownBy);
  const bool is_too_large = !sizes->is_negligible(sizes->home) && static_cast<double>(sizes->home) > most;
  if (!spreads_by_itself(ring, targets.memory())) {
    found.stays_too_large = is_too_large;
    return found;
  }
  if (grows || is_too_large) found.all = reason_to_spread_all(ring, targets);
  if (found.all != Spreading::All::no || !is_too_large) return found;
  if (now >= census_ends_at_ || era_ != ring.key_move().era) return {.lacks_figures = true};
  choose_kinds(ring, *share, found);
  return found;
}

// [spread-by-size]
void Spreader::choose_kinds(const RingState& ring, double share, Spreading& found) const {
  const double staying = share * static_cast<double>(found.sizes.all) / static_cast<double>(found.sizes.home);
  const std::vector<std::string> spread = protocol::spread_kinds(ring.rules());
  for (const protocol::HomeCensus::Kind& kind : census_.kinds) {
    const bool has_room = ring.rules().size() + found.kinds.size() < protocol::kPlacementRulesMax;
    if (1 - found.bytes() <= staying || !has_room) break;
    if (!kind.has_collections && std::ranges::count(spread, kind.pattern) == 0) found.kinds.push_back(kind);
  }
  if (found.bytes() < kWorthSpreading) found.kinds.clear();
  double left = 1 - found.bytes();
  found.stays_too_large = left > staying * kOutgrownBy;
  for (const protocol::HomeCensus::Kind& kind : census_.kinds) {
    if (!found.stays_too_large || left <= staying || !kind.has_collections) continue;
    found.suggested.push_back(kind);
    left -= sum_of_kinds({kind}, &protocol::HomeCensus::Kind::bytes);
  }
}

// Another leader's clock would have to show the same microsecond to reuse a number.
void Spreader::want_census(Micros now) {
  if (!wanted_census_) wanted_census_ = static_cast<uint64_t>(now);
}

std::optional<uint64_t> Spreader::census_wanted_of(const RingState& ring, MemberId member) const {
  if (!wanted_census_ || ring.is_moving_keys() || ring.ranges().empty()) return std::nullopt;
  const ring::Chain& chain = ring.range_of(protocol::kHomeSlot).chain;
  return !chain.empty() && chain.front() == member ? wanted_census_ : std::nullopt;
}

bool Spreader::on_census(const protocol::HomeCensus& census, Micros now) {
  if (census.number != wanted_census_) return false;
  wanted_census_.reset();
  census_ = census;
  census_.kinds.resize(std::min(census.kinds.size(), protocol::HomeCensus::kKindsMax));
  census_ends_at_ = now + kCensusLasts;
  if (refusal_.empty()) look_at_ = now;
  return true;
}

void Spreader::on_key_move_decided(std::string refusal, Micros now) {
  if (!finding_.moves_keys()) return;  // an operator has asked for that move
  refusal_ = std::move(refusal);
  look_at_ = refusal_.empty() ? now : now + kAgainAfter;
}

std::optional<RulesEntry> Spreader::plan(const RingState& ring, const TargetPlanner& targets, Micros now) {
  next_check_ = kNever;
  if (std::exchange(era_, ring.key_move().era) != era_) {
    wanted_census_.reset();
    census_ends_at_ = look_at_ = count_at_ = 0;
    announced_at_ = kNever;
    finding_ = {};
    refusal_.clear();
  }
  if (!ring.has_home() || ring.rules_change().since != 0 || ring.reshard().paused()) return std::nullopt;
  const bool grows = holds_slots(ring, targets.workers());
  if (now >= look_at_ || (grows && refusal_.empty())) {
    Spreading found = judge(ring, targets, grows, now);
    look_at_ = now + kLookEvery;
    const bool rests = found.lacks_figures && !grows && now < count_at_;
    if (found.lacks_figures && !rests) want_census(now);
    // What is too large stays on show while it is counted again.
    if (!found.lacks_figures || grows || !finding_.stays_too_large) finding_ = std::move(found);
    if (finding_.stays_too_large && now < census_ends_at_) count_at_ = census_ends_at_ + kAgainAfter;
    if (!finding_.lacks_figures && !finding_.moves_keys()) {
      announced_at_ = kNever;
      refusal_.clear();
      if (grows) settled_revision_ = ring.placement_revision();
    } else if (finding_.moves_keys() && (finding_.all != Spreading::All::no || now < census_ends_at_)) {
      announced_at_ = std::min(announced_at_, now);
      if (grows || now >= announced_at_ + kNotice) return finding_.entry(ring);
    }
  }
  if (grows || home_share(ring, targets.workers())) next_check_ = look_at_;
  return std::nullopt;
}

bool Spreader::holds_slots(const RingState& ring, const WorkerCounts& workers) const {
  const bool had_home = ring.has_home() || protocol::has_home_rule(ring.key_move().previous_rules);
  if (!had_home || (!ring.is_moving_keys() && settled_revision_ == ring.placement_revision())) return false;
  // No keys can move while slots are lost, and the operator's decision on those may never come.
  if (ring.has_lost_slots()) return false;
  return outgrows_one_chain(ring, workers);
}

}  // namespace chainring::coordinator
