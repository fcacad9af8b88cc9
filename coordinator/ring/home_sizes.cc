#include "coordinator/ring/home_sizes.h"

#include <algorithm>
#include <cmath>

#include "ring/table.h"

namespace chainring::coordinator {

bool HomeSizes::is_negligible(uint64_t bytes) const {
  constexpr uint64_t kBytesMin = uint64_t{4} << 20, kCapacityParts = 16;
  return bytes < (capacity == 0 ? kBytesMin : std::min(kBytesMin, capacity / kCapacityParts));
}

uint16_t HomeSizes::permille_after(double fraction) const {
  if (all == 0 || is_negligible(all)) return 0;
  return static_cast<uint16_t>(
      std::lround(1000 * (1 - fraction) * static_cast<double>(home) / static_cast<double>(all)));
}

std::optional<HomeSizes> home_sizes(const RingState& ring, const MemoryByMember& memory) {
  std::optional<HomeSizes> sizes;
  for (const MemberId id : ring.range_of(protocol::kHomeSlot).chain) {
    const auto found = memory.find(id);
    if (found == memory.end() || !ring.member(id)->is_there()) continue;
    const MemberMemory& member = found->second;
    if (!sizes) sizes.emplace();
    const auto listed = std::ranges::find(member.largest, protocol::kHomeSlot, &protocol::SlotBytes::slot);
    // The list of large slots may be a second old.
    const uint64_t unlisted = ring.is_unsharded() ? member.stored : 0;
    sizes->home = std::max(sizes->home, listed != member.largest.end() ? listed->all : unlisted);
    if (member.max != 0) sizes->capacity = std::min(sizes->capacity == 0 ? member.max : sizes->capacity, member.max);
  }
  if (!sizes) return sizes;
  const std::vector<IntendedRun> all_slots = {{0, kSlotCount - 1, {}}};
  if (!ring.is_unsharded()) sizes->all = forecast_memory(ring.ranges(), all_slots, memory).data;
  sizes->all = std::max(sizes->all, sizes->home);
  if (!ring.has_home()) sizes->home = sizes->all;
  return sizes;
}

// With an even load, a member of the home would hold the fraction `even` of all data. The home gets less, so that it
// can grow. A member outside the home takes only one copy of each spread key, so a few such members need most keys.
std::optional<double> home_share(const RingState& ring, const WorkerCounts& workers) {
  constexpr double kOfEvenLoad = 0.8, kOfRest = 1.5;
  std::vector<ring::Candidate> running = placed_candidates(ring, workers);
  std::erase_if(running, [&](const ring::Candidate& one) { return !ring.member(one.id)->is_there(); });
  const uint32_t length = ring::chain_length(running, ring.copies());
  if (running.size() <= length) return std::nullopt;
  double weights = 0, home_weights = 0, at_home = 0;
  for (const ring::Candidate& one : running) {
    weights += one.weight;
    if (!ring::contains(ring.range_of(protocol::kHomeSlot).chain, one.id)) continue;
    home_weights += one.weight;
    ++at_home;
  }
  const double most = length / (length + 1.0);
  const double even =
      at_home == 0 ? length / static_cast<double>(running.size()) : length * home_weights / at_home / weights;
  return std::min(kOfEvenLoad * std::min(even, most), kOfRest * (1 - std::min(even, most)));
}

bool outgrows_one_chain(const RingState& ring, const WorkerCounts& workers) {
  const RingChange& change = ring.reshard().change();
  const auto is_added = [&](const RingChange::Undo& before) {
    const Member* const member = ring.members().newest(before.name);
    return !before.placed && member != nullptr && member->placed;
  };
  if (ring.copies() >= change.undo_copies && std::ranges::none_of(change.undo, is_added)) return false;
  return !ring.ranges().empty() && home_share(ring, workers).has_value();
}

bool is_pure_cache(const RingState& ring, const MemoryByMember& memory) {
  const auto has_log = [&](const protocol::TableRange& range) { return ring.stop().append_logs.any_of(range.chain); };
  if (ring.copies() != 1 || std::ranges::any_of(ring.ranges(), has_log)) return false;
  // A node that is away has not heard of a new policy, so only the running ones count.
  size_t running = 0;
  for (const auto& [id, figures] : memory) {
    const Member* const member = ring.member(id);
    if (member == nullptr || !member->is_there() || !member->placed) continue;
    if ((figures.traits & protocol::kMayEvictAll) == 0) return false;
    ++running;
  }
  return running > 0;
}

}  // namespace chainring::coordinator
