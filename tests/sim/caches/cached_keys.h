// The keys that simulated clients cache. A few are written at any time, and then rest for many seconds. So no later
// write hides an invalidation that was lost.
//
// Thread-safety: plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "base/time.h"
#include "protocol/resp.h"
#include "tests/sim/caches/cache_book.h"

namespace chainring::sim {

struct CachedKeys {
  // Each of kMovingRules matches one of the first two. The last ones are Raft locks.
  static constexpr std::array<std::string_view, 3> kFamilies = {"price:", "cost:", "lock:price:"};
  static constexpr uint64_t kPerFamily = 64;
  static constexpr uint64_t kWrittenAtOnce = 4;  // of each family
  static constexpr Micros kNextKeyEvery = 300 * kMicrosPerMilli;

  bool has_locks = false;
  int database = 0;

  [[nodiscard]] size_t families() const { return kFamilies.size() - (has_locks ? 0 : 1); }
  [[nodiscard]] std::string_view draw_family(Random& random) const { return kFamilies[random.below(families())]; }
  // One that is being written, or one of the `resting` keys that were written last.
  [[nodiscard]] static std::string draw(std::string_view family, Micros now, Random& random, uint64_t resting = 0) {
    const auto first = static_cast<uint64_t>(now / kNextKeyEvery) + kPerFamily - resting;
    return concat(family, (first + random.below(resting + kWrittenAtOnce)) % kPerFamily);
  }
  [[nodiscard]] static bool is_lock(std::string_view key) { return key.starts_with(kFamilies.back()); }

  // The values in the reply to a read of one key or several. It is empty if the read or a part of it has failed.
  [[nodiscard]] static std::vector<CacheBook::Value> values_in(const protocol::ReplyValue& reply) {
    using Kind = protocol::ReplyValue::Kind;
    std::vector<CacheBook::Value> values;
    for (const protocol::ReplyValue& item : reply.kind == Kind::array ? reply.items : std::vector{reply}) {
      if (item.kind == Kind::error) return {};
      values.push_back(item.kind == Kind::bulk ? CacheBook::Value(item.text) : CacheBook::Value());
    }
    return values;
  }
};

}  // namespace chainring::sim
