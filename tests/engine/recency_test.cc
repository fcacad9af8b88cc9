// How the LRU policies learn which keys to keep.
#include "engine/eviction/recency.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

constexpr uint64_t kKeys = 1000;

void pass(Recency& recency, uint64_t uses) {
  for (uint64_t i = 0; i < uses; ++i) recency.tick(kKeys);
}

TEST_CASE("Recency.rank: a key that was used once goes before those that are used again") {
  Recency recency;
  const uint16_t new_key = recency.after_first_use({}, kKeys);
  pass(recency, 500);
  const uint16_t used_again = recency.after_use(new_key, kKeys);
  pass(recency, 500);
  const uint16_t used_once = recency.after_first_use({}, kKeys);
  CHECK(recency.rank(used_again) > recency.rank(used_once));
  CHECK(recency.rank(recency.after_use(used_once, kKeys)) == recency.rank(used_once));  // at once: the same use
  pass(recency, 20 * kKeys);
  CHECK(recency.rank(used_again) < recency.rank(recency.after_first_use({}, kKeys)));
}

TEST_CASE("Recency.rank: a key that comes back is known") {
  Recency recency;
  const uint16_t evicted = recency.after_first_use({}, kKeys);
  pass(recency, 2 * kKeys);
  CHECK(recency.rank(recency.after_first_use(evicted, kKeys)) > recency.rank(recency.after_first_use({}, kKeys)));
}

TEST_CASE("Recency.rank: it is that of plain LRU while keys come back that LRU would have kept") {
  Recency recency;
  const auto prefers_frequent_key = [&] {
    uint16_t frequent = recency.after_first_use({}, kKeys);
    for (int i = 0; i < 10; ++i) {
      pass(recency, 100);
      frequent = recency.after_use(frequent, kKeys);
    }
    pass(recency, 2 * kKeys);
    return recency.rank(frequent) > recency.rank(recency.after_first_use({}, kKeys));
  };
  CHECK(prefers_frequent_key());
  for (int i = 0; i < 100; ++i) {
    const uint16_t evicted = recency.after_first_use({}, kKeys);
    pass(recency, kKeys / 4);
    static_cast<void>(recency.after_first_use(evicted, kKeys));
  }
  CHECK_FALSE(prefers_frequent_key());
  for (int i = 0; i < 100; ++i) {  // what LRU would have given up is used
    const uint16_t kept = recency.after_first_use({}, kKeys);
    pass(recency, 3 * kKeys);
    static_cast<void>(recency.after_use(kept, kKeys));
  }
  CHECK(prefers_frequent_key());
}

}  // namespace
}  // namespace chainring::engine
