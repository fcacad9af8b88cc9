// What eviction removes, and what it keeps.
#include <array>
#include <cmath>
#include <set>
#include <string>

#include "engine/eviction/eviction.h"
#include "protocol/slot.h"
#include "tests/engine/eviction.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// A cache of a fixed number of keys, filled on demand.
class SmallCache {
 public:
  SmallCache(EvictionPolicy policy, size_t capacity) : capacity_(capacity) {
    session.database.set_eviction({policy, 5});
  }
  // Reads the key, and stores it when it is missing. Returns whether it was there.
  bool use(uint64_t number) {
    const std::string key = std::to_string(number);
    ++session.now;
    if (session.Run({"get", key}) != "$-1\r\n") return true;
    session.Run({"set", key, "v"});
    if (++size_ <= capacity_) return false;
    evictor_.evict(1);
    --size_;
    return false;
  }
  Session session;

 private:
  Evictor evictor_{session};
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

TEST_CASE("Database.evict: removes keys by ops, and tells their bytes") {
  Session session;
  for (int i = 0; i < 1000; ++i) session.Run({"set", std::to_string(i), "value"});
  Evictor evictor(session);
  CHECK(evictor.evict(10) == 0);  // noeviction
  session.database.set_eviction({EvictionPolicy::allkeys_random, 5});
  const uint64_t before = session.database.memory_bytes();
  const uint64_t freed = evictor.evict(50);
  CHECK(freed == 50 * 16);
  CHECK(before - session.database.memory_bytes() >= freed);
  const Ops& ops = evictor.ops;
  size_t drops = 0;
  for (const auto& of_slot : ops.slots()) {
    for_each_op(of_slot.bytes, [&](const Op& op, std::string_view) { drops += op.code == OpCode::drop; });
  }
  CHECK(session.database.statistics().evicted == drops);
  CHECK(session.database.counts(kAllSlots, 0).keys == 1000 - drops);
  evictor.evict(SIZE_MAX);
  CHECK(session.database.counts(kAllSlots, 0).keys == 0);
}

TEST_CASE(
    "Database.evict: volatile policies spare keys without a deadline, and volatile-ttl begins with the earliest") {
  Session session;
  for (int i = 0; i < 50; ++i) session.Run({"set", "{t}stays" + std::to_string(i), "v"});
  for (int i = 0; i < 50; ++i) session.Run({"set", "{t}goes" + std::to_string(i), "v", "px", std::to_string(1000 + i)});
  session.database.set_eviction({EvictionPolicy::volatile_ttl, 5});
  Evictor evictor(session);
  evictor.evict(1);
  CHECK(op_lines(evictor.ops.slots()[0].bytes) == "0 del {t}goes0\n");
  session.database.set_eviction({GENERATE(EvictionPolicy::volatile_lru, EvictionPolicy::volatile_lfu,
                                          EvictionPolicy::volatile_random, EvictionPolicy::volatile_ttl)});
  evictor.evict(SIZE_MAX);
  CHECK_FALSE(session.database.has_evictable_keys());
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
    Evictor(session).evict(30);
    int kept = 0;
    for (int i = 0; i < 100; ++i) kept += session.Run({"exists", "new" + std::to_string(i)}) == ":1\r\n";
    CHECK(kept == 100);
  }
}

TEST_CASE("Database.note_uses: reads at other members keep a key") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_lru, 64});
  for (int i = 0; i < 64; ++i) session.Run({"set", "{t}" + std::to_string(i), "v"});
  const Slot slot = protocol::slot_of("{t}");
  const std::array keys = {KeyPlace{session.database.hash_of("{t}5"), slot}, KeyPlace{12345, slot}, KeyPlace{1, 0}};
  session.database.note_time(session.now += 10);
  session.database.note_uses(keys);
  Evictor(session).evict(63);
  CHECK(session.Line("exists {t}5") == ":1\r\n");
}

TEST_CASE("Database.evict: a key that is used after it was sampled is spared") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_lru, 5});
  session.Line("set k v");
  const Victims victims = session.database.find_victims(kAllSlots, 0, session.random);
  ++session.now;
  session.Line("get k");
  Ops ops;
  CHECK(session.database.evict(victims.keys.at(0), ops) == 0);
  CHECK(ops.empty());
}

TEST_CASE("Database.find_victims: it finds a few large values among many small keys of one slot", "[cold-first]") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_lru, 5});
  const std::string large(500'000, 'x');
  for (int i = 0; i < 20'000; ++i) {
    ++session.now;
    session.Run({"set", "{t}" + std::to_string(i), i % 2000 == 0 ? std::string_view(large) : "v"});
  }
  for (int i = 0; i < 5; ++i) {
    Ops ops;
    const Victims victims = session.database.find_victims(kAllSlots, large.size(), session.random);
    CHECK(session.database.evict(victims.keys.back(), ops) > large.size());
  }
}

TEST_CASE("Database.find_victims: a sample for few bytes does not miss the large values", "[cold-first]") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_lru, 5});
  const std::string large(100'000, 'x');
  for (int i = 0; i < 3000; ++i) {
    ++session.now;
    session.Run({"set", "k" + std::to_string(i), i % 50 == 0 ? std::string_view(large) : "v"});
  }
  session.now += 3000;
  for (int i = 0; i < 200; ++i) {
    const Victims victims = session.database.find_victims(kAllSlots, 0, session.random);
    REQUIRE(victims.among_bytes > large.size());
  }
}

TEST_CASE("Database: a key of 16 bytes with a value of 32 takes less than 76 bytes, and a TTL less than 12 more") {
  const auto bytes_per_key = [](int keys, bool expire) {
    Session session;
    const std::string value(32, 'v');
    for (int i = 0; i < keys; ++i) {
      const std::string key = "{t}key" + std::to_string(1'000'000'000 + i);
      expire ? session.Run({"set", key, value, "px", std::to_string(1 + i * 7919 % 9973)})
             : session.Run({"set", key, value});
    }
    return static_cast<double>(session.database.memory_bytes()) / keys;
  };
  const int keys = GENERATE(300, 5000, 7000, 12'000);
  CHECK(bytes_per_key(keys, false) < 76);
  CHECK(bytes_per_key(keys, true) - bytes_per_key(keys, false) < 12);
}

}  // namespace
}  // namespace chainring::engine
