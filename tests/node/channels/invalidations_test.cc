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

}  // namespace chainring::node
