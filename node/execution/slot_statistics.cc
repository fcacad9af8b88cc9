#include "node/execution/slot_statistics.h"

#include <utility>

namespace chainring::node {
namespace {

constexpr size_t kKeptNotesMax = 65'536;  // room that is kept from turn to turn

}  // namespace

void SlotStatistics::begin_turn(Micros worked) {
  constexpr unsigned kFraction = 20;  // bits of the price that are behind the point
  const uint64_t length = worked > 0 ? static_cast<uint64_t>(worked) : 0;
  busy_us_ += length;
  const bool priced = !std::exchange(mixed_, false) && work_ > 0;
  const uint64_t price = priced ? (std::min<uint64_t>(length, kMicrosPerSecond) * 1000 << kFraction) / work_ : 0;
  for (const Noted& noted : noted_) {
    const uint64_t nanos = noted.work * price >> kFraction;
    Use& use = uses_[noted.slot];
    if (!is_sampled_[noted.slot]) {
      is_sampled_[noted.slot] = true;
      sampled_.push_back({noted.slot, 0, use.cpu_ns, use.bytes_in + use.bytes_out});
    }
    use.cpu_ns += nanos;
    use.bytes_in += noted.bytes_in;
    use.bytes_out += noted.bytes_out;
    by_command_[static_cast<size_t>(noted.command)] += nanos;
  }
  work_ = 0;
  noted_.clear();
  if (noted_.capacity() > kKeptNotesMax) noted_ = {};
}

protocol::NodeLoad SlotStatistics::sample(Micros now, const Keys& keys) {
  protocol::NodeLoad rates;
  const auto passed = static_cast<uint64_t>(std::max<Micros>(now - std::exchange(sampled_at_, now), 1));
  const auto per_second = [passed](uint64_t count) { return (count * kMicrosPerSecond + passed / 2) / passed; };
  uint64_t requests = 0, writes = 0;
  for (size_t i = 0; i < requests_.size(); ++i) {
    const auto id = static_cast<protocol::CommandId>(i);
    if (id == protocol::CommandId::exec || protocol::may_write(protocol::command(id))) writes += requests_[i];
    requests += std::exchange(requests_[i], 0);
  }
  rates.requests = per_second(requests);
  rates.writes = per_second(writes);
  rates.busy_us = per_second(std::exchange(busy_us_, 0));
  const Keys earlier = std::exchange(sampled_keys_, keys);
  const auto growth = [&](uint64_t from, uint64_t to) { return per_second(to - std::min(from, to)); };  // RESETSTAT
  rates.hits = growth(earlier.hits, keys.hits);
  rates.misses = growth(earlier.misses, keys.misses);
  rates.evictions = growth(earlier.evictions, keys.evictions);
  for (Sampled& before : sampled_) {
    const Slot slot = before.slot;
    const uint64_t used = uses_[slot].cpu_ns - std::exchange(before.cpu_ns, uses_[slot].cpu_ns);
    const uint64_t bytes = uses_[slot].bytes_in + uses_[slot].bytes_out;
    rates.bytes += bytes - std::exchange(before.bytes, bytes);
    // Half of it is from earlier, so that a moment's pause does not hide a slot.
    before.us_per_second = static_cast<uint32_t>((before.us_per_second + per_second(used) / 1000) / 2);
    if (before.us_per_second > 0) rates.hot_slots.push_back({slot, before.us_per_second});
    is_sampled_[slot] = before.us_per_second > 0;
  }
  rates.bytes = per_second(rates.bytes);
  std::erase_if(sampled_, [](const Sampled& one) { return one.us_per_second == 0; });
  const size_t shown = std::min(kHottestMax, rates.hot_slots.size());
  std::partial_sort(rates.hot_slots.begin(), rates.hot_slots.begin() + static_cast<ptrdiff_t>(shown),
                    rates.hot_slots.end(), [](const auto& a, const auto& b) { return a.busy_us > b.busy_us; });
  rates.hot_slots.resize(shown);
  return rates;
}

protocol::HotSlot SlotStatistics::hottest() const {
  const auto most = std::ranges::max_element(sampled_, {}, &Sampled::us_per_second);
  return most == sampled_.end() ? protocol::HotSlot() : protocol::HotSlot{most->slot, most->us_per_second};
}

}  // namespace chainring::node
