// What eviction removes, and what it keeps.
#include <array>
#include <cmath>
#include <set>
#include <string>

#include "engine/eviction/eviction.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

constexpr uint64_t kPlenty = uint64_t{1} << 40;

// A cache of a fixed number of keys, filled on demand.
class SmallCache {
 public:
  SmallCache(EvictionPolicy policy, size_t capacity) : capacity_(capacity) {
    session.database.set_eviction({policy, 5});
  }
  // Reads the key, and stores it when it is missing. Returns whether it was there.
  bool use(uint64_t number) {
    const std::string key = std::to_string(number);
    if (session.Run({"get", key}) != "$-1\r\n") return true;
    session.Run({"set", key, "v"});
    if (++size_ <= capacity_) return false;
    Ops ops;
    session.database.evict(kAllSlots, 1, 1, session.random, ops);
    --size_;
    return false;
  }
  Session session;

 private:
  size_t capacity_;
  size_t size_ = 0;
};

TEST_CASE("eviction policies: have Redis' names") {
  for (const std::string_view name : {"noeviction", "allkeys-lru", "volatile-lru", "allkeys-lfu", "volatile-lfu",
                                      "allkeys-random", "volatile-random", "volatile-ttl"}) {
    REQUIRE(parse_policy(name));
    CHECK(policy_name(*parse_policy(name)) == name);
  }
  CHECK_FALSE(parse_policy("allkeys"));
}

TEST_CASE("Database.evict: removes keys by ops until enough memory is given up") {
  Session session;
  for (int i = 0; i < 1000; ++i) session.Run({"set", std::to_string(i), "value"});
  Ops ops;
  CHECK(session.database.evict(kAllSlots, kPlenty, 10, session.random, ops) == 0);  // noeviction
  session.database.set_eviction({EvictionPolicy::allkeys_random, 5});
  const uint64_t before = session.database.memory_bytes();
  const uint64_t freed = session.database.evict(kAllSlots, 1000, SIZE_MAX, session.random, ops);
  CHECK(freed >= 1000);
  CHECK(freed < 1100);
  CHECK(before - session.database.memory_bytes() >= freed);
  size_t drops = 0;
  for (const auto& of_slot : ops.slots()) {
    for_each_op(of_slot.bytes, [&](const Op& op, std::string_view) { drops += op.code == OpCode::drop; });
  }
  CHECK(session.database.statistics().evicted == drops);
  CHECK(session.database.counts(kAllSlots, 0).keys == 1000 - drops);
  ops.clear();
  session.database.evict(kAllSlots, kPlenty, SIZE_MAX, session.random, ops);
  CHECK(session.database.counts(kAllSlots, 0).keys == 0);
}

TEST_CASE(
    "Database.evict: volatile policies spare keys without a deadline, and volatile-ttl begins with the earliest") {
  Session session;
  for (int i = 0; i < 50; ++i) session.Run({"set", "{t}stays" + std::to_string(i), "v"});
  for (int i = 0; i < 50; ++i) session.Run({"set", "{t}goes" + std::to_string(i), "v", "px", std::to_string(1000 + i)});
  session.database.set_eviction({EvictionPolicy::volatile_ttl, 5});
  Ops ops;
  session.database.evict(kAllSlots, 1, 1, session.random, ops);
  CHECK(op_lines(ops.slots()[0].bytes) == "0 del {t}goes0\n");
  session.database.set_eviction({GENERATE(EvictionPolicy::volatile_lru, EvictionPolicy::volatile_lfu,
                                          EvictionPolicy::volatile_random, EvictionPolicy::volatile_ttl)});
  session.database.evict(kAllSlots, kPlenty, SIZE_MAX, session.random, ops);
  CHECK(session.database.counts(kAllSlots, 0).keys == 50);
  CHECK(session.Line("exists {t}stays7") == ":1\r\n");
}

TEST_CASE("Database.evict: keys that are used often stay, also through a scan over many others") {
  for (const EvictionPolicy policy : {EvictionPolicy::allkeys_lru, EvictionPolicy::allkeys_lfu}) {
    SmallCache cache(policy, 1000);
    for (int round = 0; round < 20; ++round) {
      for (uint64_t i = 0; i < 300; ++i) cache.use(i);
    }
    for (uint64_t i = 0; i < 3000; ++i) {
      cache.use(10'000 + i);
      if (i % 3 == 0) cache.use(i / 3 % 300);
    }
    int kept = 0;
    for (uint64_t i = 0; i < 300; ++i) kept += cache.session.Run({"exists", std::to_string(i)}) == ":1\r\n";
    INFO(policy_name(policy));
    CHECK(kept > 290);
  }
}

TEST_CASE("Database.evict: LRU follows a working set that moves") {
  SmallCache cache(EvictionPolicy::allkeys_lru, 1000);
  constexpr uint64_t kWorkingSet = 750;
  uint64_t missed = 0;
  for (uint64_t move = 0; move < 3; ++move) {
    missed = 0;
    for (uint64_t i = 0; i < 10 * kWorkingSet; ++i) {
      missed += !cache.use(move * kWorkingSet + cache.session.random.below(kWorkingSet));
    }
  }
  CHECK(missed < kWorkingSet * 3 / 2);  // each key has to be missed once
}

TEST_CASE("Database.evict: a change of the policy begins with those that have been idle for long") {
  Session session;
  for (int i = 0; i < 100; ++i) session.Run({"set", "old" + std::to_string(i), "v"});
  session.now += 10'000;
  for (int i = 0; i < 100; ++i) session.Run({"set", "new" + std::to_string(i), "v"});
  for (const EvictionPolicy policy : {EvictionPolicy::allkeys_lru, EvictionPolicy::allkeys_lfu}) {
    session.database.set_eviction({policy, 20});
    Ops ops;
    session.database.evict(kAllSlots, kPlenty, 30, session.random, ops);
    int kept = 0;
    for (int i = 0; i < 100; ++i) kept += session.Run({"exists", "new" + std::to_string(i)}) == ":1\r\n";
    CHECK(kept == 100);
  }
}

TEST_CASE("Database.note_uses: reads at other members keep a key") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_lru, 64});
  for (int i = 0; i < 64; ++i) session.Run({"set", "{t}" + std::to_string(i), "v"});
  const std::array hashes = {session.database.hash_of("{t}5"), uint64_t{12345}};
  for (int i = 0; i < 50; ++i) session.database.note_uses(protocol::slot_of("{t}"), hashes);
  Ops ops;
  session.database.evict(kAllSlots, kPlenty, 60, session.random, ops);
  CHECK(session.Line("exists {t}5") == ":1\r\n");
}

}  // namespace
}  // namespace chainring::engine
