// Which keys are protected from eviction, and what the protection outlasts [protected-keys].
#include <functional>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/change/copying.h"
#include "engine/keyspace/undo.h"
#include "protocol/slot.h"
#include "tests/engine/eviction.h"
#include "tests/engine/rdb/slot_files.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// A head, and a member of its chain that applies its ops. All keys have the tag {t}.
struct ProtectingChain {
  std::string run(const std::vector<std::string_view>& args) {
    std::string reply = head.run(args);
    for (const Ops::OfSlot& of_slot : head.ops.slots()) REQUIRE(follower.apply(of_slot.slot, of_slot.bytes).ok());
    return reply;
  }
  void line(std::string_view text) { REQUIRE_FALSE(run(words(text)).starts_with('-')); }
  void script(std::string_view text) { REQUIRE_FALSE(run({"eval", text, "1", "{t}k"}).starts_with('-')); }
  // The number of protected keys, on which both agree.
  uint64_t count() {
    CHECK(follower.protected_keys().keys == head.database.protected_keys().keys);
    CHECK(follower.digest(slot) == head.database.digest(slot));
    return head.database.protected_keys().keys;
  }

  const Slot slot = protocol::slot_of("{t}");
  Session head;
  Database follower{DatabaseOptions{.hash_seed = 7}};
};

constexpr std::string_view kTakesHashLock =
    "if redis.call('exists', KEYS[1]) == 0 then redis.call('hincrby', KEYS[1], 'me', 1) "
    "redis.call('pexpire', KEYS[1], 30000) end";

// A cache with the locks of several libraries, which are its oldest keys.
struct CacheWithLocks : Session {
  static constexpr uint64_t kBytesMax = 256 << 10;

  explicit CacheWithLocks(EvictionPolicy policy) {
    database.set_eviction({.policy = policy, .protected_bytes_max = kBytesMax / kProtectedParts});
    for (int i = 0; i < 5; ++i) {
      Run({"set", locks.emplace_back(concat("shop:1:mutex:", i)), "1", "nx", "ex", "30"});
      Run({"set", locks.emplace_back(concat("shop:1:user:", i, ":busy")), std::string(32, 't'), "nx", "ex", "9000"});
      Run({"setnx", locks.emplace_back(concat("leader", i)), "me"});
      Run({"eval", kTakesHashLock, "1", locks.emplace_back(concat("order:", i))});
    }
    now += 1000;
  }
  // Adds values until the cache has turned over twice.
  void fill(const std::function<void(int)>& add) {
    Evictor evictor(*this);
    uint64_t evicted = 0;
    for (int i = 0; evicted < 2 * kBytesMax; ++i) {
      now += i % 16 == 0 ? 1 : 0;
      add(i);
      while (database.protected_keys().bytes > kBytesMax) {
        const uint64_t bytes = evictor.evict(1);
        if (bytes == 0) FAIL("nothing can be evicted");
        evicted += bytes;
      }
    }
  }
  void add(const std::string& key, size_t bytes) { Run({"set", key, std::string(bytes, 'v'), "nx", "ex", "60"}); }
  std::string random_word() {
    std::string word(8, ' ');
    for (char& letter : word) letter = static_cast<char>('a' + random.below(26));
    return word;
  }

  std::vector<std::string> locks;
};

}  // namespace

TEST_CASE_METHOD(ProtectingChain, "protected keys: SET NX and SETNX protect the key that they create",
                 "[protected-keys]") {
  const std::string_view acquire =
      GENERATE("set {t}k me nx", "set {t}k me nx px 500", "setnx {t}k me", "msetex 1 {t}k me nx px 500");
  line("set {t}k data");
  line(acquire);
  CHECK(count() == 0);
  line("del {t}k");
  line(acquire);
  CHECK(count() == 1);
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: HSETEX NX protects the key that it creates", "[protected-keys]") {
  line("hsetex {t}other fnx fields 1 me 1");
  CHECK(count() == 0);
  line("hsetex {t}k nx px 500 fields 1 me 1");
  CHECK(count() == 1);
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: a script protects a key that it found absent and then creates",
                 "[protected-keys]") {
  script(GENERATE(as<std::string_view>(), kTakesHashLock,
                  "if not redis.call('get', KEYS[1]) then redis.call('set', KEYS[1], 'me', 'px', 500) end",
                  "if not redis.call('hget', KEYS[1], 'mode') then redis.call('hset', KEYS[1], 'mode', 'read') end",
                  "redis.call('set', KEYS[1], 'me', 'nx')"));
  CHECK(count() == 1);
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: other ways to create a key do not protect it", "[protected-keys]") {
  SECTION("a miss and a write in two commands") {
    line("get {t}k");
    line("set {t}k v");
  }
  SECTION("a miss and a write in two scripts") {
    script("redis.call('exists', KEYS[1])");
    script("redis.call('set', KEYS[1], 'v')");
  }
  SECTION("a script that missed another key") { script("redis.call('get', '{t}x') redis.call('incr', KEYS[1])"); }
  SECTION("SET NX with a TTL in the past") { line("set {t}k v nx pxat 5"); }
  CHECK(count() == 0);
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: the protection lasts through renewals and changes",
                 "[protected-keys]") {
  line("set {t}k me nx");
  const std::string long_text(5000, 'x');
  for (const std::string& change : std::vector<std::string>{
           "pexpire {t}k 500", "set {t}k me xx px 900", "persist {t}k", "getex {t}k px 700", "set {t}k 1", "incr {t}k",
           "append {t}k " + long_text, "setrange {t}k 3 y", "rename {t}k {t}other", "move {t}other 1", "swapdb 0 1"}) {
    CAPTURE(change.substr(0, 30));
    line(change);
    CHECK(count() == 1);
  }
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: the protection and its bytes go with the key", "[protected-keys]") {
  script(kTakesHashLock);
  const uint64_t bytes = head.database.protected_keys().bytes;
  for (int i = 0; i < 300; ++i) line(concat("hset {t}k reader", i, " 1"));
  CHECK(head.database.protected_keys().bytes > bytes + 3000);
  CHECK(head.database.protected_keys().expiring == 1);
  const std::string_view end = GENERATE("del {t}k", "flushdb", "flushall", "get {t}k");
  if (end.starts_with("get")) head.now += 30'001;
  line(end);
  line("set {t}k data");
  CHECK(count() == 0);
  CHECK(head.database.protected_keys().bytes == 0);
  CHECK(head.database.protected_keys().expiring == 0);
}

TEST_CASE("protected keys: a rollback restores which keys are protected", "[protected-keys]") {
  Session session;
  session.Line("set {t}held me nx px 500");
  session.Line("set {t}data v");
  const Slot slot = protocol::slot_of("{t}");
  const uint64_t digest = session.database.digest(slot), bytes = session.database.protected_keys().bytes;
  const std::string_view first =
      GENERATE("del {t}held {t}data", "flushall", "append {t}held more", "set {t}held other", "rename {t}held {t}data",
               "rename {t}data {t}held", "copy {t}data {t}held replace");
  CAPTURE(first);
  Undo undo;
  session.database.record(&undo);
  session.Line(first);
  for (const std::string_view key : {"{t}data", "{t}new"}) session.Run({"setnx", key, "me"});
  session.Line("set {t}held data");
  session.database.record(nullptr);
  session.database.roll_back(undo);
  CHECK(session.database.digest(slot) == digest);
  CHECK(session.database.protected_keys().keys == 1);
  CHECK(session.database.protected_keys().bytes == bytes);
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: a learner gets the protection with the slot", "[protected-keys]") {
  script(kTakesHashLock);
  line("setnx {t}string 0123456789");
  line("set {t}data v");
  Database learner{DatabaseOptions{.hash_seed = 7}};
  CopyCursor cursor;
  cursor.piece_bytes = GENERATE(size_t{3}, kCopyPieceBytes);
  while (!cursor.at_end()) {
    std::string ops;
    static_cast<void>(head.database.copy_out(slot, cursor, 1, ops));
    REQUIRE(learner.apply(slot, ops).ok());
  }
  CHECK(learner.protected_keys().keys == 2);
  CHECK(learner.digest(slot) == head.database.digest(slot));
}

TEST_CASE_METHOD(ProtectingChain, "protected keys: a saved file keeps the protection of each key", "[protected-keys]") {
  for (int i = 0; i < 20; ++i) {
    run({"eval", kTakesHashLock, "1", concat("{t}hash-lock", i)});
    line(concat("hpexpire {t}hash-lock", i, " 9000 fields 1 me"));
    line(concat("setnx {t}lock", i, " me"));
    line(concat("hset {t}hash", i, " f v"));
    line(concat("set {t}string", i, " v"));
  }
  Database loaded{DatabaseOptions{.hash_seed = 7}};
  const std::string file = saved_slots(head.database, {&slot, 1});
  REQUIRE(load_slots(loaded, source_of(file)).ok());
  CHECK(loaded.protected_keys().keys == 40);
  CHECK(loaded.digest(slot) == head.database.digest(slot));
}

TEST_CASE("protected keys: a file that knows no protection loads as ordinary keys", "[protected-keys]") {
  Database loaded{DatabaseOptions{.hash_seed = 7}};
  const std::string file = as_slot_file(protocol::slot_of("k"), std::string_view("\0\1k\2me", 6));
  REQUIRE(load_slots(loaded, source_of(file)).ok());
  CHECK(loaded.counts().keys == 1);
  CHECK(loaded.protected_keys().keys == 0);
}

TEST_CASE("protected keys: no policy evicts them while they fit their share", "[protected-keys]") {
  const EvictionPolicy policy =
      GENERATE(EvictionPolicy::allkeys_lru, EvictionPolicy::allkeys_lfu, EvictionPolicy::allkeys_random,
               EvictionPolicy::volatile_lru, EvictionPolicy::volatile_lfu, EvictionPolicy::volatile_random,
               EvictionPolicy::volatile_ttl);
  CAPTURE(policy_name(policy));
  Session session;
  EvictionSettings settings{policy};
  session.database.set_eviction(settings);
  for (int i = 0; i < 200; ++i) session.Line(concat("set held", i, " me nx px 50000"));
  session.now += 10'000;  // the locks are the oldest keys, and expire first
  for (int i = 0; i < 1000; ++i) session.Line(concat("set data", i, " v px 90000"));
  settings.protected_bytes_max = session.database.protected_keys().bytes;
  session.database.set_eviction(settings);
  Evictor(session).evict(SIZE_MAX);
  CHECK(session.database.counts().keys == 200);
  CHECK(session.database.protected_keys().keys == 200);
  CHECK_FALSE(session.database.has_evictable_keys());

  // Beyond their share they are evicted, until the rest fits.
  settings.protected_bytes_max /= 2;
  session.database.set_eviction(settings);
  CHECK(session.database.has_evictable_keys());
  Evictor(session).evict(SIZE_MAX);
  CHECK(session.database.protected_keys().bytes <= settings.protected_bytes_max);
  CHECK(session.database.protected_keys().keys > 80);
}

TEST_CASE("protected keys: locks outlast the values of a cache that is filled with SET NX", "[locks-outlast-values]") {
  CacheWithLocks cache(GENERATE(EvictionPolicy::allkeys_lru, EvictionPolicy::volatile_ttl));
  SECTION("large values that replace leases, with names like those of locks") {
    cache.fill([&](int i) {
      const std::string key = concat("shop:1:mutex:", 100 + i);
      cache.add(key, 1);
      cache.Run({"set", key, std::string(1500, 'v'), "ifeq", "v", "ex", "60"});
    });
    CHECK(cache.database.spares_small_protected_keys());
  }
  SECTION("values that are no larger than locks") {
    cache.fill([&](int i) { cache.add(concat("shop:1:user:", i), cache.random.below(40)); });
    CHECK_FALSE(cache.database.spares_small_protected_keys());
  }
  SECTION("small values with words for ids") {
    cache.fill([&](int) { cache.add("shop:1:seen:" + cache.random_word(), 1); });
  }
  SECTION("somewhat larger values with random names") {
    cache.fill([&](int) { cache.add(cache.random_word(), 300); });
  }
  SECTION("values of all sizes") {
    cache.fill([&](int i) { cache.add(concat("page", i), size_t{1} << cache.random.below(12)); });
  }
  for (const std::string& lock : cache.locks) CHECK(cache.Run({"exists", lock}) == ":1\r\n");
}

TEST_CASE("protected keys: beyond their share, they never stop eviction", "[locks-outlast-values]") {
  CacheWithLocks cache(EvictionPolicy::volatile_lru);
  SECTION("no two names are alike") {
    cache.fill([&](int) { cache.add(cache.random_word(), 30); });
  }
  SECTION("the policy spares all but the locks") {
    cache.Run({"setnx", "page", std::string(CacheWithLocks::kBytesMax, 'v')});
    CHECK(Evictor(cache).evict(1) > 0);
  }
}

TEST_CASE("protected keys: a victim is spared when a lock has taken its name", "[protected-keys]") {
  Session session;
  session.database.set_eviction({EvictionPolicy::allkeys_random});
  session.Line("set k data");
  const Victims victims = session.database.find_victims(kAllSlots, 0, session.random);
  REQUIRE_FALSE(victims.keys.empty());
  session.Line("del k");
  session.Line("setnx k me");
  Ops ops;
  CHECK(session.database.evict(victims.keys[0], ops) == 0);
}

TEST_CASE("SET NX: a refusal is counted when the key holds the same token, as with Redlock on one cluster") {
  Session session;
  for (const std::string_view line : {"set k 0123456789abcdef nx px 500", "set k fedcba9876543210 nx px 500",
                                      "set c 1 nx px 500", "set c 1 nx px 500"}) {
    session.Line(line);
  }
  CHECK(session.database.statistics().repeated_acquires == 0);
  CHECK(session.Line("set k 0123456789abcdef nx px 500") == "$-1\r\n");
  CHECK(session.database.statistics().repeated_acquires == 1);
}

}  // namespace chainring::engine
