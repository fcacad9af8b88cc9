#include "coordinator/ring/memory_forecast.h"

#include <algorithm>
#include <cmath>

#include "protocol/near_limit.h"
#include "protocol/placement_rules.h"
#include "ring/table.h"

namespace chainring::coordinator {
namespace {

// No real figure is larger, and the sum over all members cannot overflow.
constexpr uint64_t kForecastBytesMax = uint64_t{1} << 50;

struct KeyBytes {
  double all = 0;
  double evictable = 0;
  double kept = 0;

  void add(const KeyBytes& more) {
    all += more.all;
    evictable += more.evictable;
    kept += more.kept;
  }
  [[nodiscard]] KeyBytes times(double factor) const { return {all * factor, evictable * factor, kept * factor}; }
  // Removes as much of the slot as there is, and returns that.
  KeyBytes take(const protocol::SlotBytes& slot) {
    const KeyBytes part{std::min(all, static_cast<double>(slot.all)),
                        std::min(evictable, static_cast<double>(slot.evictable)),
                        std::min(kept, static_cast<double>(slot.kept))};
    add({-part.all, -part.evictable, -part.kept});
    return part;
  }
};

struct MemoryAccount {
  MemberMemory now;
  std::map<Slot, KeyBytes> large;
  KeyBytes ordinary;        // of all other slots
  uint32_t slots = 0;       // the ordinary ones that it holds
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

const std::vector<MemberId>& holders_of_slot(const Ranges& ranges, Slot slot) {
  return std::ranges::lower_bound(ranges, slot, {}, &protocol::TableRange::last)->chain;
}

// The slots that a member of their chain reports as large. Other copies may be incomplete.
using LargeSlotSizes = std::map<Slot, protocol::SlotBytes>;
LargeSlotSizes large_slot_sizes(const Ranges& ranges, const MemoryByMember& memory) {
  LargeSlotSizes sizes;
  if (ranges.empty()) return sizes;
  for (const auto& [id, figures] : memory) {
    for (const protocol::SlotBytes& one : figures.largest) {
      if (ring::contains(holders_of_slot(ranges, one.slot), id) && one.all >= sizes[one.slot].all)
        sizes[one.slot] = one;
    }
  }
  return sizes;
}

MemoryAccounts open_accounts(const Ranges& ranges, const MemoryByMember& memory, const LargeSlotSizes& large) {
  MemoryAccounts accounts;
  for (const auto& [id, figures] : memory) {
    MemoryAccount& account = accounts[id];
    account.now = figures;
    account.is_learner = figures.has_kept_copies;
    account.ordinary = {static_cast<double>(figures.stored), static_cast<double>(figures.evictable),
                        static_cast<double>(figures.kept)};
    for (const protocol::SlotBytes& one : figures.largest) account.large[one.slot] = account.ordinary.take(one);
  }
  for (const protocol::TableRange& range : ranges) {
    for (const MemberId id : range.chain) {
      if (memory.contains(id)) accounts[id].slots += slot_count(range);
    }
    for (const MemberId id : range.goal) {
      if (memory.contains(id) && !ring::contains(range.chain, id)) accounts[id].is_learner = true;
    }
  }
  for (const auto& [slot, size] : large) {
    for (const MemberId id : holders_of_slot(ranges, slot)) {
      if (!memory.contains(id)) continue;
      MemoryAccount& account = accounts[id];
      --account.slots;
      if (!account.large.contains(slot)) account.large[slot] = account.ordinary.take(size);
    }
  }
  return accounts;
}

// The size of so many ordinary slots of these members. Learners count only if there are no others.
KeyBytes size_at(const MemoryAccounts& accounts, const std::vector<MemberId>& holders, uint32_t slots) {
  for (const bool of_learners : {false, true}) {
    KeyBytes sum;
    uint32_t held = 0;
    for (const MemberId id : holders) {
      const auto found = accounts.find(id);
      if (found == accounts.end() || found->second.is_learner != of_learners) continue;
      sum.add(found->second.ordinary);
      held += found->second.slots;
    }
    if (held > 0) return {sum.all * slots / held, sum.evictable * slots / held, sum.kept * slots / held};
  }
  return {};
}

// The greatest size of a large slot at these members of its chain.
KeyBytes large_size_at(const MemoryAccounts& accounts, const std::vector<MemberId>& holders, Slot slot) {
  KeyBytes most;
  for (const MemberId id : holders) {
    const auto found = accounts.find(id);
    if (found != accounts.end() && found->second.large.at(slot).all > most.all) most = found->second.large.at(slot);
  }
  return most;
}

// Slots with the same present and future chain.
struct ForecastPart {
  KeyBytes size;
  std::vector<std::pair<MemoryAccount*, KeyBytes>> copies;  // at the members of the future chain
};

std::vector<ForecastPart> charge_copies(const Ranges& ranges, const std::vector<IntendedRun>& target,
                                        const LargeSlotSizes& large, MemoryAccounts& accounts) {
  std::vector<ForecastPart> parts;
  for_each_part(ranges, target, [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
    const auto size_with = [&](const std::vector<MemberId>& holders) {
      KeyBytes size;
      uint32_t ordinary = last - first + 1u;
      for (auto at = large.lower_bound(first); at != large.end() && at->first <= last; ++at, --ordinary)
        size.add(large_size_at(accounts, holders, at->first));
      size.add(size_at(accounts, holders, ordinary));
      return size;
    };
    ForecastPart& part = parts.emplace_back();
    part.size = size_with(range.chain);
    for (const MemberId id : run.chain) {
      const auto found = accounts.find(id);
      if (found == accounts.end()) continue;
      MemoryAccount& account = found->second;
      const bool knows_best = ring::contains(range.chain, id) && !account.is_learner;
      const KeyBytes size = knows_best ? size_with({id}) : part.size;
      account.needed.add(size);
      part.copies.emplace_back(&account, size);
    }
  });
  return parts;
}

MemoryForecast settle_accounts(const Ranges& ranges, const std::vector<IntendedRun>& target,
                               const LargeSlotSizes& large, MemoryAccounts& accounts) {
  double data = 0, evicted = 0;
  // An evicted key leaves all members of its chain, so the one with the greatest need decides [heads-evict].
  for (const ForecastPart& part : charge_copies(ranges, target, large, accounts)) {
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

}  // namespace

MemberMemory memory_of(const protocol::NodeLoad& load) {
  protocol::StoredBytes stored = load.stored;
  const uint64_t all = std::min(stored.all, kForecastBytesMax);
  std::erase_if(stored.largest, [](const protocol::SlotBytes& one) { return one.slot >= kSlotCount; });
  stored.largest.resize(std::min(stored.largest.size(), protocol::kLargestSlotsMax));
  return {all,
          std::min(stored.evictable, all),
          load.memory_max,
          std::min(stored.usable, load.memory_max),
          load.evicts,
          std::min(stored.kept, kForecastBytesMax),
          stored.kept_max,
          std::move(stored.largest),
          stored.has_kept_copies,
          std::max(load.held_keys, load.keys),
          load.traits};
}

// The last writes that a member has accepted may have taken it a little beyond its limit, and so does a copy of them.
bool MemoryForecast::fits_when_filled(MemberId id) const {
  constexpr uint64_t kImprecisionParts = 128;
  const auto found = members.find(id);
  if (found == members.end()) return false;
  const Member& member = found->second;
  // A node tolerates this much, and `maxmemory auto` differs by less on equal hosts.
  const uint64_t ceiling = member.now.max + member.now.max / protocol::kNearLimitParts;
  const uint64_t bytes = std::max(member.after(), member.kept);
  return bytes <= ceiling && std::ranges::any_of(members, [&](const auto& entry) {
           const MemberMemory& other = entry.second.now;
           if (entry.first == id || other.max == 0 || other.max > ceiling) return false;
           const bool is_as_full = other.stored > other.max - other.max / kImprecisionParts;
           return bytes <= member.now.max || (is_as_full && bytes <= other.stored + other.stored / kImprecisionParts);
         });
}

std::vector<double> bytes_by_slot(const Ranges& ranges, const MemoryByMember& memory) {
  const LargeSlotSizes large = large_slot_sizes(ranges, memory);
  const MemoryAccounts accounts = open_accounts(ranges, memory, large);
  std::vector<double> bytes;
  for (const protocol::TableRange& range : ranges) bytes.resize(range.last + 1u, size_at(accounts, range.chain, 1).all);
  for (const auto& [slot, size] : large) bytes[slot] = large_size_at(accounts, holders_of_slot(ranges, slot), slot).all;
  return bytes;
}

MemoryForecast forecast_memory(const Ranges& ranges, const std::vector<IntendedRun>& target,
                               const MemoryByMember& memory) {
  const LargeSlotSizes large = large_slot_sizes(ranges, memory);
  MemoryAccounts accounts = open_accounts(ranges, memory, large);
  return settle_accounts(ranges, target, large, accounts);
}

MemoryForecast forecast_spread_memory(const Ranges& ranges, const std::vector<IntendedRun>& target,
                                      const MemoryByMember& memory, double fraction) {
  const LargeSlotSizes large = large_slot_sizes(ranges, memory);
  MemoryAccounts accounts = open_accounts(ranges, memory, large);
  if (large.contains(protocol::kHomeSlot)) {
    const KeyBytes home = large_size_at(accounts, holders_of_slot(ranges, protocol::kHomeSlot), protocol::kHomeSlot);
    for (auto& [id, account] : accounts) {
      account.ordinary.add(home.times(fraction * account.slots / kSlotCount));
      const auto own = account.large.find(protocol::kHomeSlot);
      if (own != account.large.end()) own->second = own->second.times(1 - fraction);
    }
  }
  return settle_accounts(ranges, target, large, accounts);
}

}  // namespace chainring::coordinator
