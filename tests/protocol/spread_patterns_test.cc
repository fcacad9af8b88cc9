#include "protocol/usage/spread_patterns.h"

#include "base/text.h"
#include "protocol/usage/key_kinds.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

struct Sample {
  struct Key {
    std::string name;
    uint64_t bytes;
    bool is_collection;
  };
  void add(std::string_view kind, std::string_view prefix, int count, uint64_t bytes, bool is_collection = false) {
    NamedCounts::Counts counts = {};
    counts[kMemoryBytes] = bytes * static_cast<uint64_t>(count);
    kinds.push_back(NamedCounts::of(kind, 0, counts));
    for (int i = 0; i < count; ++i) keys.push_back({concat(prefix, i), bytes, is_collection});
  }
  [[nodiscard]] std::vector<HomeCensus::Kind> largest() const {
    SpreadPatterns patterns(kinds);
    for (const Key& key : keys) patterns.add_key(key.name, key.bytes, key.is_collection);
    return patterns.largest_kinds();
  }

  CountList kinds;
  std::vector<Key> keys;
};

TEST_CASE("SpreadPatterns: the kinds come by size, and collections are marked", "[spread-by-size]") {
  Sample sample;
  sample.add("jobs:*", "jobs:", 100, 300, true);
  sample.add("cache:*", "cache:", 100, 600);
  sample.add("few:*", "few:", 3, 3000);
  sample.add("tiny:*", "tiny:", 100, 10);
  const auto kinds = sample.largest();
  REQUIRE(kinds.size() == 2);
  CHECK((kinds[0].pattern == "cache:#" && !kinds[0].has_collections));
  CHECK(kinds[0].bytes == HomeCensus::kWhole / 10 * 6);
  CHECK((kinds[1].pattern == "jobs:#" && kinds[1].has_collections));
}

TEST_CASE("SpreadPatterns: bare ids can be spread without the names beside them", "[spread-by-size]") {
  Sample sample;
  sample.add("*", "5e", 100, 100);
  sample.keys.push_back({"celery", 100, true});
  const auto kinds = sample.largest();
  REQUIRE(kinds.size() == 1);
  CHECK(kinds[0].pattern == "#");
}

TEST_CASE("SpreadPatterns: names that are words take a wider pattern, unless it has a collection", "[spread-by-size]") {
  Sample sample;
  sample.add("page:*", "page:title", 100, 100);
  SECTION("strings") { CHECK(sample.largest().at(0).pattern == "page:*"); }
  SECTION("a queue") {
    sample.keys.push_back({"page:wait", 100, true});
    CHECK(sample.largest().empty());
  }
}

}  // namespace
}  // namespace chainring::protocol
