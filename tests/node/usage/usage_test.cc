// The prediction of hit ratios and the counts of `chainring top`, with a real database and without a node.
#include "node/usage/usage.h"
#include "engine/keyspace/key_store.h"

#include "base/text.h"
#include "engine/value.h"
#include "protocol/usage/usage_replies.h"

#include <catch2/catch.hpp>
#include "protocol/slot.h"

namespace chainring::node {
namespace {

using Kind = protocol::FollowedUse::Kind;
constexpr engine::EvictionSettings kLru{engine::EvictionPolicy::allkeys_lru};
constexpr size_t kHalf = 1, kTwice = 5;
static_assert(protocol::kCurveSizes[kHalf] == 50 && protocol::kCurveSizes[kTwice] == 200);

struct ObservedCache {
  explicit ObservedCache(uint64_t bytes_max = 0) : target(bytes_max) {
    database.set_eviction(kLru);
    usage.set_headed({{0, kSlotCount - 1}});
  }

  std::string run(const std::vector<std::string_view>& args) {
    engine::ExecContext context;
    context.now = ++now;
    context.random = &random;
    context.slot = slot;
    std::string reply;
    protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
    engine::Ops ops;
    database.execute(*protocol::find_command(args), args, context, writer, ops);
    const std::array slots = {protocol::SlotRange{0, 0}};
    database.expire(slots, now, SIZE_MAX, ops);
    while (target != 0 && database.settled_bytes() > target) {
      database.fit_history(slots);
      for (const engine::Victim& victim : database.find_victims(slots, 1, random).keys) database.evict(victim, ops);
    }
    return reply;
  }

  // A client stores what it has missed. Low numbers are read more often.
  protocol::CurveCounts replay(std::string_view ttl, uint32_t percent_deleted) {
    SeededRandom keys(7);
    const std::string value(300, 'v');
    for (int i = 0; i < 150'000; ++i) {
      const std::string key = concat("key:", keys.below(keys.below(30'000) + 1));
      if (keys.percent(percent_deleted)) {
        run({"DEL", key});
      } else if (run({"GET", key}) == "$-1\r\n") {
        run({"SET", key, value, "PX", ttl});
      }
    }
    return usage.curve().report(now + 1000);
  }

  protocol::TopReport top_after(Micros time) {
    for (const Micros end = mono + time; usage.next_work() <= end;) usage.work(mono = usage.next_work());
    return usage.top(0, mono);
  }

  uint64_t target;
  Slot slot = 0;
  Millis now = 1'000'000;
  Micros mono = 0;
  SeededRandom random{3};
  engine::Database database{{.hash_seed = 5}};
  SlotStatistics statistics;
  Usage usage{database, statistics, [this] { return CurveFeed::Room{target, 0, 0, kLru}; }};
};

double hit_ratio(const protocol::CurveCounts& counts, int64_t more = 0) {
  return static_cast<double>(static_cast<int64_t>(counts.hits) + more) / static_cast<double>(counts.reads);
}

protocol::NamedCounts::Counts counts_of(const protocol::CountList& list, std::string_view name) {
  const auto found = std::ranges::find(list, name, &protocol::NamedCounts::name);
  REQUIRE(found != list.end());
  return found->counts;
}

}  // namespace

TEST_CASE("Usage: predicts the hit ratios of real caches of half and twice the size", "[hit-curve]") {
  const auto [ttl, deleted] = GENERATE(table<const char*, uint32_t>({{"9999999", 0}, {"9999999", 60}, {"20000", 0}}));
  CAPTURE(ttl, deleted);
  const protocol::CurveCounts counts = ObservedCache(2'400'000).replay(ttl, deleted);
  CHECK(counts.simulated < counts.reads / 2);
  CHECK(hit_ratio(counts, counts.more_hits.at(kHalf)) ==
        Approx(hit_ratio(ObservedCache(1'200'000).replay(ttl, deleted))).margin(0.02));
  CHECK(hit_ratio(counts, counts.more_hits.at(kTwice)) ==
        Approx(hit_ratio(ObservedCache(4'800'000).replay(ttl, deleted))).margin(0.02));
}

TEST_CASE("Usage: the prediction gives all further memory to the cache, and none to kept keys", "[kept-keys]") {
  const auto replay = [](uint64_t target) {
    ObservedCache cache(target);
    engine::KeyStore& store = cache.database.store();
    store.set_eviction_scope(EvictionScope::of("db=0"));
    for (int i = 0; store.kept().bytes < 2'000'000; ++i)
      store.set(store.key_in(0, concat("job:", i), 1), "waits", engine::kNoDeadline);
    return cache.replay("9999999", 0);
  };
  const protocol::CurveCounts counts = replay(3'000'000);
  CHECK(hit_ratio(counts, counts.more_hits.at(kTwice)) == Approx(hit_ratio(replay(6'000'000))).margin(0.02));
}

TEST_CASE("HitCurve: a miss at another member counts before the write that followed it", "[hit-curve]") {
  HitCurve curve;
  curve.fit(UINT32_MAX, {100'000}, kLru);
  for (Millis now = 0; now < 600; ++now) {  // two rounds over three times as many keys as fit today
    const uint64_t hash = SeededRandom(static_cast<uint64_t>(now % 300)).next();
    curve.add({hash, now, engine::kNoDeadline, 1000, 0, 0, Kind::write});
    curve.add_late({hash, now + 1, 0, 0, 0, 0, Kind::miss});
  }
  CHECK(curve.report(5000, 0, 600).more_hits.back() > 250);
}

TEST_CASE("HitCurve: follows fewer keys when the models get too many", "[usage-bounded]") {
  HitCurve curve;
  curve.fit(UINT32_MAX, {1e12}, kLru);
  SeededRandom hashes(1);
  for (Millis now = 0; now < 1'000'000; ++now)
    curve.add({hashes.next(), now, engine::kNoDeadline, 50, 0, 0, Kind::write});
  CHECK(curve.modelled_keys() <= HitCurve::kModelledKeysMax);
  CHECK(curve.modelled_keys() > HitCurve::kModelledKeysMax / 2);
}

TEST_CASE("MiniatureCache: refuses keys when the policy may evict none") {
  MiniatureCache model;
  model.set_limit(1000, {engine::EvictionPolicy::volatile_lru});
  SeededRandom hashes(1);
  for (Millis now = 0; now < 100; ++now) model.apply({hashes.next(), now, engine::kNoDeadline, 100, 0, 0, Kind::write});
  CHECK(model.size() == 10);
}

TEST_CASE("sum_of_reports: fills in for a node without a sample, and lists a key once", "[key-counts-once]") {
  std::array<protocol::TopReport, 3> reports;
  reports[0].keys = reports[0].keys_sampled = reports[2].keys = 10;
  reports[0].kind_contents = reports[0].largest_keys = {protocol::NamedCounts::of("a:", 0, {10, 500})};
  reports[1] = reports[0];
  const protocol::TopReport sum = protocol::sum_of_reports(reports);
  CHECK(counts_of(sum.kind_contents, "a:") == protocol::NamedCounts::Counts{30, 1500});
  CHECK(sum.largest_keys.size() == 1);
}

TEST_CASE("HeavyNames: finds a late heavy name among ten million others", "[usage-bounded]") {
  protocol::HeavyNames names;
  for (uint32_t i = 0; i < 10'000'000; ++i) {
    names.add({reinterpret_cast<const char*>(&i), sizeof i}, 0, {1, 100});
    if (i >= 5'000'000 && i % 100'000 == 0) names.add("few but large", 0, {1, 1'000'000});
    if (i >= 5'000'000 && i % 100 == 0) names.add("frequent", 0, {1, 1});
  }
  CHECK(names.heaviest(SIZE_MAX).size() <= protocol::HeavyNames::kNamesMax);
  CHECK(counts_of(names.heaviest(1), "few but large")[1] == 50'000'000);
  CHECK(counts_of(names.heaviest(1), "frequent")[0] > 49'900);
}

TEST_CASE("Usage: a census in stripes is a fair sample at first, and exact at its end", "[key-counts-once]") {
  ObservedCache cache;
  for (int i = 0; i < 600'000; ++i) cache.run({"SET", concat(i % 10 == 0 ? "rare:" : "usual:", i), "v"});
  CHECK(cache.top_after(0).keys_sampled == 0);
  const protocol::TopReport early = cache.top_after(150 * kMicrosPerMilli);
  CHECK(early.keys_sampled < 100'000);
  CHECK(counts_of(early.kind_contents, "rare:*")[protocol::kKeys] == Approx(60'000).epsilon(0.05));
  CHECK(counts_of(cache.top_after(kMicrosPerSecond).kind_contents, "rare:*")[protocol::kKeys] == 60'000);

  cache.usage.set_headed({{1, kSlotCount - 1}});
  CHECK(cache.top_after(kMicrosPerSecond).largest_keys.empty());
}

TEST_CASE("Usage: counts the commands of scripts, and stops when nobody asks") {
  ObservedCache cache;
  CHECK(cache.usage.next_work() == kNever);
  cache.top_after(0);
  cache.slot = protocol::slot_of("a:1");
  CHECK(cache.run({"EVAL", "redis.call('get', KEYS[1]) return redis.call('set', KEYS[1], 1)", "1", "a:1"}) ==
        "+OK\r\n");
  cache.run({"MGET", "a:1", "a:2"});
  const protocol::TopReport report = cache.top_after(kMicrosPerSecond);
  CHECK(counts_of(report.hot_keys, "a:1")[protocol::kRequests] == 3);
  CHECK(counts_of(report.kind_reads, "a:*") == protocol::NamedCounts::Counts{1, 2, 0});
  CHECK(report.commands.size() == 4);
  cache.usage.work(cache.mono + Usage::kTopPeriod);
  CHECK(cache.usage.next_work() == kNever);
}

}  // namespace chainring::node
