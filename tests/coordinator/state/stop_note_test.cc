#include "coordinator/state/stop_note.h"

#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("StopNote: sealed slots are promised to an epoch that no barrier activates", "[sealed-epoch][held-epoch]") {
  RingFixture f(2);
  f.place({1, 2});
  f.ring.apply(StopEntry{});
  const Epoch last = f.intend({{0, kSlotCount - 1, {1, 2}}});
  f.ring.apply(SealEntry{last, 7, 0});
  CHECK(f.ring.range_of(0).epoch == last);
  CHECK(f.ring.range_of(0).next_epoch > last);
  CHECK(f.ring.stop().for_barrier(f.ring.ranges()).front().next_epoch == 0);
}

}  // namespace chainring::coordinator
