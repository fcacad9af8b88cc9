#include "coordinator/health/load_excuses.h"

#include <algorithm>

namespace chainring::coordinator {
namespace {

// A slot that takes so much of each second would make its next head slow too.
constexpr Micros kOverloadingSlotTakes = kMicrosPerSecond / 4;
// A network that cannot carry so much in a second is at fault itself.
constexpr uint64_t kSurgeBytesMin = 1 << 20;
// So much in a second fills a link of 100 Mbit/s. A host that still delivers it is more likely overloaded than sick.
constexpr uint64_t kOverloadingBytes = 10 << 20;
// Pings show slowness after six seconds, and the figures of traffic are a second or two old.
constexpr Micros kTrafficComparedOver = 7 * kMicrosPerSecond;

}  // namespace

void LoadExcuses::on_load(MemberId member, const protocol::NodeLoad& load, bool heads_home, Micros now) {
  const auto overloads = [](const protocol::HotSlot& slot) { return slot.busy_us > kOverloadingSlotTakes; };
  // The time of a slot leaves out the network and the replication, which are most of the work for small writes.
  const bool is_busy_head = heads_home && load.writes > 0 && load.overload.seconds > 0;
  Load& last = loads_[member];
  last.at = now;
  last.bytes = load.bytes;
  const bool fills_link = load.bytes >= kOverloadingBytes && 2 * load.bytes > total_bytes();
  // The slow pings still count for some seconds after the load has ended.
  if (is_busy_head || fills_link || std::ranges::any_of(load.hot_slots, overloads)) last.hot_at = now;
  if (last.hot_at && now - *last.hot_at > kTrafficComparedOver) last.hot_at.reset();
}

uint64_t LoadExcuses::total_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [member, load] : loads_) bytes += load.bytes;
  return bytes;
}

// A fault of the network never raises the traffic. The nodes' figures leave out the values that a move carries, so a
// large move is a surge of its own.
void LoadExcuses::advance(bool is_slow, bool keys_move, Micros now) {
  if (keys_move && moving_bytes_ >= kSurgeBytesMin) move_counts_until_ = now + kTrafficComparedOver;
  std::erase_if(loads_, [&](const auto& one) { return now - one.second.at > kTrafficComparedOver; });
  std::erase_if(totals_, [&](const Sample& total) { return now - total.at > kTrafficComparedOver; });
  if (totals_.empty() || now - totals_.back().at >= kMicrosPerSecond / 2) totals_.push_back({now, total_bytes()});
  const bool knows_before = now - totals_.front().at > kTrafficComparedOver / 2;  // a new leader does not
  if (!std::exchange(was_slow_, is_slow) && is_slow && knows_before && !is_saturated()) {
    surge_began_at_ = now;
    surge_from_ = std::max(kSurgeBytesMin, 2 * totals_.front().bytes);
  }
  const bool surges = now < move_counts_until_ ||
                      std::ranges::any_of(totals_, [this](const Sample& total) { return total.bytes >= surge_from_; });
  if (!surges || now - surge_began_at_ > kTroubleCountsFor) surge_from_ = 0;
}

bool LoadExcuses::has_hot_slot(std::string_view host, const WitnessBook& book) const {
  return std::ranges::any_of(loads_,
                             [&](const auto& one) { return one.second.hot_at && book.host_of(one.first) == host; });
}

}  // namespace chainring::coordinator
