#include "coordinator/ring/memory_forecast.h"

#include <algorithm>
#include <cmath>

#include "ring/table.h"

namespace chainring::coordinator {
namespace {

// No real figure is larger, and the sum over all members cannot overflow.
constexpr uint64_t kForecastBytesMax = uint64_t{1} << 50;

struct KeyBytes {
  double all = 0;
  double evictable = 0;
  double kept = 0;
};

struct MemoryAccount {
  MemberMemory now;
  uint32_t slots = 0;
  bool is_learner = false;  // its figures include copies of slots that it does not hold yet
  KeyBytes needed;
  double evicted = 0;

  // A member that is too full already is not blamed on the change.
  [[nodiscard]] double excess() const {
    return now.max == 0 ? 0 : std::max(0.0, needed.all - static_cast<double>(std::max(now.usable, now.stored)));
  }
  // Neither eviction nor compression makes room for kept keys [kept-forecast].
  [[nodiscard]] double kept_excess() const {
    return now.max == 0 ? 0 : needed.kept - static_cast<double>(std::max(now.kept_max, now.kept));
  }
  [[nodiscard]] double fraction_to_evict() const {
    return now.evicts && needed.evictable > 0 ? std::min(1.0, excess() / needed.evictable) : 0;
  }
};
using MemoryAccounts = std::map<MemberId, MemoryAccount>;

uint64_t whole_bytes(double bytes) {
  return static_cast<uint64_t>(std::llround(std::clamp(bytes, 0.0, static_cast<double>(kForecastBytesMax))));
}

MemoryAccounts open_accounts(const Ranges& ranges, const MemoryByMember& memory) {
  MemoryAccounts accounts;
  for (const auto& [id, figures] : memory) accounts[id].now = figures;
  for (const protocol::TableRange& range : ranges) {
    for (const MemberId id : range.chain) {
      if (memory.contains(id)) accounts[id].slots += slot_count(range);
    }
    for (const MemberId id : range.goal) {
      if (memory.contains(id) && !ring::contains(range.chain, id)) accounts[id].is_learner = true;
    }
  }
  return accounts;
}

// The size of so many average slots of these members. Learners count only if there are no others.
KeyBytes size_at(const MemoryAccounts& accounts, const std::vector<MemberId>& holders, uint32_t slots) {
  for (const bool of_learners : {false, true}) {
    KeyBytes sum;
    uint32_t held = 0;
    for (const MemberId id : holders) {
      const auto found = accounts.find(id);
      if (found == accounts.end() || found->second.is_learner != of_learners) continue;
      sum.all += static_cast<double>(found->second.now.stored);
      sum.evictable += static_cast<double>(found->second.now.evictable);
      sum.kept += static_cast<double>(found->second.now.kept);
      held += found->second.slots;
    }
    if (held > 0) return {sum.all * slots / held, sum.evictable * slots / held, sum.kept * slots / held};
  }
  return {};
}

// Slots with the same present and future chain.
struct ForecastPart {
  KeyBytes size;
  std::vector<std::pair<MemoryAccount*, KeyBytes>> copies;  // at the members of the future chain
};

std::vector<ForecastPart> charge_copies(const Ranges& ranges, const std::vector<IntendedRun>& target,
                                        MemoryAccounts& accounts) {
  std::vector<ForecastPart> parts;
  for_each_part(ranges, target, [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
    const uint32_t slots = last - first + 1u;
    ForecastPart& part = parts.emplace_back();
    part.size = size_at(accounts, range.chain, slots);
    for (const MemberId id : run.chain) {
      const auto found = accounts.find(id);
      if (found == accounts.end()) continue;
      MemoryAccount& account = found->second;
      const bool knows_best = ring::contains(range.chain, id) && !account.is_learner;
      const KeyBytes size = knows_best ? size_at(accounts, {id}, slots) : part.size;
      account.needed.all += size.all;
      account.needed.evictable += size.evictable;
      account.needed.kept += size.kept;
      part.copies.emplace_back(&account, size);
    }
  });
  return parts;
}

}  // namespace

MemberMemory memory_of(const protocol::NodeLoad& load) {
  protocol::StoredBytes stored = load.stored;
  if (stored.all == 0 && stored.usable == 0) {  // as it is before kGroupsVersion
    stored = {load.memory, load.evicts ? load.memory : 0, load.memory_max};
  }
  const uint64_t all = std::min(stored.all, kForecastBytesMax);
  return {
      all,         std::min(stored.evictable, all),          load.memory_max, std::min(stored.usable, load.memory_max),
      load.evicts, std::min(stored.kept, kForecastBytesMax), stored.kept_max};
}

MemoryForecast forecast_memory(const Ranges& ranges, const std::vector<IntendedRun>& target,
                               const MemoryByMember& memory) {
  MemoryAccounts accounts = open_accounts(ranges, memory);
  double data = 0, evicted = 0;
  // An evicted key leaves all members of its chain, so the one with the greatest need decides [heads-evict].
  for (const ForecastPart& part : charge_copies(ranges, target, accounts)) {
    double fraction = 0;
    for (const auto& [account, size] : part.copies) fraction = std::max(fraction, account->fraction_to_evict());
    for (const auto& [account, size] : part.copies) account->evicted += fraction * size.evictable;
    data += part.size.all;
    evicted += fraction * part.size.evictable;
  }
  MemoryForecast forecast;
  forecast.data = whole_bytes(data);
  forecast.evicted = whole_bytes(evicted);
  for (const auto& [id, account] : accounts) {
    const MemoryForecast::Member member{
        account.now, whole_bytes(account.needed.all), whole_bytes(account.evicted),
        whole_bytes(std::max(account.excess() - account.evicted, account.kept_excess())),
        whole_bytes(account.needed.kept)};
    forecast.lacking += member.lacking;
    forecast.fill = std::max(forecast.fill, member.fill());
    forecast.members.emplace(id, member);
  }
  return forecast;
}

}  // namespace chainring::coordinator
