// What a head reports to the processes whose clients cache keys.
#include "node/channels/invalidations.h"

#include <catch2/catch.hpp>

namespace chainring::node {

TEST_CASE("Invalidations.take: a key that two clients have changed names neither", "[own-changes-silent]") {
  Invalidations invalidations;
  const uint64_t second = GENERATE(7, 8);
  invalidations.changed({0, 1}, "k", 0, {1, 7}, {1});
  invalidations.changed({0, 2}, "k", 0, {1, second}, {1});
  invalidations.release([](Invalidations::Record) { return false; });
  const auto keys = invalidations.take().at(1).keys;
  REQUIRE(keys.size() == 1);
  CHECK(keys[0].by == (second == 7 ? 7 : 0));
}

TEST_CASE("Invalidations.read: only the process with the most keys has to forget them", "[state-has-room]") {
  constexpr size_t kBytesMax = 100'000;
  Invalidations invalidations;
  const uint64_t only = 5;
  invalidations.read(0, {&only, 1}, 1, kBytesMax);
  for (uint64_t hash = 0; hash < kBytesMax; ++hash) {
    invalidations.read(0, {&hash, 1}, 2, kBytesMax);
    REQUIRE(invalidations.bytes() <= kBytesMax);
  }
  const auto told = invalidations.take();
  CHECK(told.size() == 1);
  CHECK(told.at(2).all);
  invalidations.changed({0, 1}, "k", only, {}, {});
  CHECK(invalidations.take().at(1).keys.size() == 1);
}

TEST_CASE("Invalidations.changed_all: a flush drops all keys of the slot's readers at once", "[state-in-steps]") {
  Invalidations invalidations;
  const uint64_t hash = 5;
  for (const Slot slot : {Slot{0}, Slot{1}}) invalidations.read(slot, {&hash, 1}, 1, SIZE_MAX);
  invalidations.read(1, {&hash, 1}, 2, SIZE_MAX);
  invalidations.changed_all({0, 1}, {});
  CHECK(invalidations.take().at(1).all);
  invalidations.changed({1, 1}, "k", hash, {}, {});
  const auto told = invalidations.take();
  CHECK(told.size() == 1);
  CHECK(told.at(2).keys.size() == 1);
  CHECK_FALSE(invalidations.any());
}

}  // namespace chainring::node
