#include "coordinator/group/ordered_restart.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("OrderedRestart: waits for the successors of both roles of a pair", "[pair-restarts-once]") {
  using enum peer::PeerRole;
  OrderedRestart order;
  order.begin({1, router, "r1", 10}, 0);
  order.also_await({1, node, "n1", 20});
  order.on_arrival({1, node, "n1", 20});
  CHECK(order.awaited(1) == "router r1");
  order.on_arrival({1, router, "r1", 11});
  CHECK(order.awaited(1) == "node n1");
  CHECK_FALSE(order.awaited(OrderedRestart::kKeptFor));
  order.on_arrival({1, node, "n1", 21});
  CHECK_FALSE(order.awaited(1));
}

}  // namespace chainring::coordinator
