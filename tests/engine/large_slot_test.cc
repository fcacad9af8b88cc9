// One slot that has all keys.
#include <set>

#include "base/text.h"
#include "engine/generic/key_pages.h"
#include "engine/keyspace/key_sample.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

struct LargeSlot : Session {
  LargeSlot() {
    slot = 0;
    database.set_eviction({.policy = EvictionPolicy::allkeys_lru});
    for (int i = 0; i < 10'000; ++i) Run({"set", concat("key:", i), "a value that takes more than its bucket"});
  }
};

}  // namespace

TEST_CASE_METHOD(LargeSlot, "sample_keys: a sample comes from all over a large table", "[spread-sample]") {
  std::set<uint64_t> regions;
  std::set<const Entry*> entries;
  const std::vector<SampledKey> sample =
      sample_keys(database.store(), slots, Sampled::all_keys, 10'000, GENERATE(640U, 4800U), random);
  for (const SampledKey& key : sample) {
    regions.insert(database.hash_of(key.entry->key()) >> 60);
    entries.insert(key.entry);
  }
  CHECK(regions.size() == 16);
  CHECK(entries.size() == sample.size());
}

TEST_CASE_METHOD(LargeSlot, "Database.free_some: the freed part of a flushed table counts as free",
                 "[freed-in-steps]") {
  const uint64_t full = database.memory_bytes();
  Run({"flushall"});
  REQUIRE(database.free_some(8000));
  CHECK(database.memory_bytes() < full / 2);
  CHECK_FALSE(database.free_some(8000));
  CHECK(database.garbage_bytes() == 0);
}

TEST_CASE_METHOD(Session, "Database.free_some: the freed part of a large value counts as free", "[freed-in-steps]") {
  const std::string_view command = GENERATE("rpush", "sadd", "hset", "zadd", "xadd");
  CAPTURE(command);
  for (int i = 0; i < 10'000; ++i) {
    const std::string number = concat(i + 1);
    const std::string text = number + std::string(200, 'x');
    const std::string reply =
        command == "xadd" ? Run({command, "key", number, "field", text}) : Run({command, "key", number, text});
    REQUIRE_FALSE(reply.starts_with('-'));
  }
  const uint64_t full = database.memory_bytes();
  Run({"del", "key"});
  uint64_t before_last_step = full;
  while (database.free_some(400)) before_last_step = database.freeable_bytes();
  CHECK(before_last_step < full / 4);
  CHECK(database.garbage_bytes() == 0);
}

TEST_CASE_METHOD(LargeSlot, "Database.copy_usage: a moved key keeps its idle time", "[usage-travels]") {
  now += 50'000;
  database.note_time(now);
  std::string moved;
  database.copy_key(0, "key:1", 0, moved);
  database.copy_usage(0, "key:1", 0, moved);
  REQUIRE(database.apply(1, moved).ok());
  slot = 1;
  CHECK(Run({"object", "idletime", "key:1"}) == ":50\r\n");
}

TEST_CASE("UniqueNames: names are unique from the first move on", "[walks-repeat]") {
  constexpr std::string_view kFirst = "*1\r\n$1\r\na\r\n";
  const uint64_t era = GENERATE(0U, 1U);
  UniqueNames names(era);
  CHECK_FALSE(names.begins_again(era));
  CHECK(names.begins_again(era + 1) == (era == 0));
  CHECK(names.filter(kFirst) == kFirst);
  CHECK_FALSE(names.begins_again(era + 2));
  CHECK(names.filter("*2\r\n$1\r\na\r\n$1\r\nb\r\n") == "*1\r\n$1\r\nb\r\n");
}

}  // namespace chainring::engine
