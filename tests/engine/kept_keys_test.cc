// The keys that evict-only keeps: their counts, and the victims beside them [kept-keys].
#include "base/text.h"
#include "engine/keyspace/key_store.h"
#include "protocol/slot.h"
#include "tests/engine/eviction.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

struct KeepingSession : Session {
  KeepingSession() { database.set_eviction({EvictionPolicy::allkeys_lru}); }
  void evict_only(std::string_view text) { store.set_eviction_scope(EvictionScope::of(text)); }
  void finish_counting() { store.kept_keys()->work(SIZE_MAX); }
  void fill(std::string_view prefix, int keys, std::string_view options = "") {
    for (int i = 0; i < keys; ++i) Line(concat("set ", prefix, i, " value", options));
  }
  KeyStore& store = database.store();
};

std::vector<uint64_t> figures_of_kept(const KeptSums& sums) {
  return {sums.keys, sums.expiring, sums.bytes, sums.saved_bytes, sums.protected_keys.keys, sums.protected_keys.bytes};
}

}  // namespace

TEST_CASE_METHOD(KeepingSession, "KeptKeys: every policy evicts all named keys and no others", "[kept-keys]") {
  database.set_eviction({static_cast<EvictionPolicy>(GENERATE(range(1, 8)))});
  for (db = 0; db < 3; ++db) {
    for (const char* prefix : {"job:", "job:{t}", "cache:", "cache:{t}"}) fill(prefix, 50, " ex 100");
  }
  evict_only("db=1,prefix=cache:");
  Evictor(*this).evict(100);  // nothing is counted yet
  finish_counting();
  Evictor(*this).evict(1000);
  CHECK(store.keys() == 200);
  CHECK(store.kept().keys == 200);
  CHECK_FALSE(database.has_evictable_keys());
  CHECK(database.expire(kAllSlots, now + 100'000, 1000, ops) == 200);
  CHECK(store.kept().bytes == 0);
}

TEST_CASE_METHOD(KeepingSession, "KeptKeys: an evicted cache leaves no empty tables beside them", "[kept-fits]") {
  evict_only("prefix=cache:");
  db = static_cast<uint8_t>(GENERATE(0, 1));
  fill("cache:", 2000, GENERATE("", " ex 100"));
  for (Slot one = 0; one < kSlotCount; ++one) store.swap_databases(one, 2, 3);
  Evictor(*this).evict(2000);
  CHECK(database.settled_bytes() < 1000);
}

TEST_CASE_METHOD(KeepingSession, "KeptKeys: a victim that has become kept stays", "[kept-keys]") {
  fill("job:", 10);
  const Victims victims = database.find_victims(kAllSlots, 0, random);
  evict_only("db=1");
  CHECK(database.evict(victims.keys.at(0), ops) == 0);
}

TEST_CASE_METHOD(KeepingSession, "KeptKeys: one evictable key is found among very many kept ones", "[kept-keys]") {
  evict_only("prefix=cache:");
  fill("cache:{t}", 1);
  fill("job:{t}", 100'000);
  finish_counting();
  for (int i = 0; i < 20; ++i) {
    REQUIRE(Evictor(*this).evict(1) > 0);
    fill(concat("cache:{t}", i), 1);
  }
}

TEST_CASE_METHOD(KeepingSession, "KeptKeys: they do not use up the protection of locks", "[kept-keys]") {
  database.set_eviction({.policy = EvictionPolicy::allkeys_lru, .protected_bytes_max = 1000});
  fill("job:", 500, " nx ex 10");
  fill("cache:lock", 5, " nx ex 10");
  evict_only("prefix=cache:");
  CHECK(Evictor(*this).evict(1) == 0);
  finish_counting();
  CHECK(Evictor(*this).evict(1) == 0);
  CHECK(database.protected_keys().keys == 5);
}

TEST_CASE_METHOD(KeepingSession, "KeptKeys: the sums follow changes and rollbacks during a count", "[kept-keys]") {
  const Slot only = protocol::slot_of("{t}");
  slots = {{only, only}};
  const auto key = [&] { return concat(random.below(4) == 0 ? "c" : "k", "{t}", random.below(150)); };
  const auto change = [&] {
    db = static_cast<uint8_t>(random.below(3));
    const std::string lines[] = {concat("set ", key(), " v nx ex 99"),
                                 concat("set ", key(), " ", random.next()),
                                 concat("append ", key(), " some-more-text"),
                                 concat("rpush ", key(), " an-element"),
                                 concat("del ", key(), " ", key()),
                                 concat("rename ", key(), " ", key()),
                                 concat("move ", key(), " ", random.below(3)),
                                 concat("expire ", key(), " 99")};
    Line(lines[random.below(std::size(lines))]);
    if (random.below(200) == 0) store.swap_databases(only, db, static_cast<uint8_t>((db + 1) % 3));
    if (random.below(500) == 0) store.clear(only, db);
    if (random.below(8) == 0) store.kept_keys()->work(1);
  };
  for (int round = 0; round < 100; ++round) {
    evict_only(round % 2 == 0 ? "db=1,prefix=c" : "prefix=c");
    Undo undo;
    database.record(round % 3 == 0 ? &undo : nullptr);
    for (int i = 0; i < 200; ++i) change();
    database.record(nullptr);
    database.roll_back(undo);
    finish_counting();
    KeptKeys fresh(store, store.kept_keys()->scope());
    fresh.work(SIZE_MAX);
    REQUIRE(figures_of_kept(store.kept()) == figures_of_kept(fresh.all()));
    REQUIRE(store.kept_keys()->keys_of(only) == fresh.all().keys);
  }
  database.clear_slot(only);
  CHECK(figures_of_kept(store.kept()) == figures_of_kept({}));
}

}  // namespace chainring::engine
