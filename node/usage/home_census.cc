#include "node/usage/home_census.h"

#include <utility>

#include "engine/keyspace/key_sample.h"
#include "engine/keyspace/key_store.h"

namespace chainring::node {

void HomeCensusTaker::follow(std::optional<uint64_t> wanted) {
  if (std::exchange(wanted_, wanted) == wanted) return;
  count_.reset();
  result_.reset();
}

bool HomeCensusTaker::work(const engine::KeyStore& store, const ring::Table& table, MemberId self, Micros now) {
  if (!wanted_ || result_ || now < work_at_) return false;
  work_at_ = now + kMicrosPerMilli;
  if (!count_) {
    const std::vector<protocol::SlotRange> home = {{protocol::kHomeSlot, protocol::kHomeSlot}};
    const std::vector<protocol::SlotRange> slots = table.placement().has_home() ? home : table.headed_by(self);
    const StripedWalk walk(slots, count_keys(store, slots, engine::Sampled::all_keys));
    count_ = Count{walk, walk};
  }
  Count& count = *count_;
  if (!count.patterns) {
    count.first.step(store, [&](const engine::Entry& entry, uint8_t) {
      count.kinds.add_key(protocol::hash_tag(entry.key()), {1, memory_usage_of(entry), 0});
    });
    if (count.first.has_sample()) count.patterns.emplace(count.kinds.list());
    return false;
  }
  protocol::SpreadPatterns& patterns = *count.patterns;
  count.second.step(store, [&](const engine::Entry& entry, uint8_t) {
    patterns.add_key(entry.key(), memory_usage_of(entry), entry.type() != engine::ValueType::string);
  });
  if (!count.second.has_sample()) return false;
  result_ = {*wanted_, patterns.largest_kinds()};
  count_.reset();
  return true;
}

}  // namespace chainring::node
