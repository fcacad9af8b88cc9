#include "node/serve/parked_requests.h"

#include <array>

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

TEST_CASE("ParkedRequests: a request that gets other slots while it waits leaves no bytes behind") {
  const std::array<protocol::SlotRange, 3> headed = {{{0, 9}, {20, 29}, {40, 49}}};
  Request request;
  request.slots = std::span(headed).first(1);
  ParkedRequests parked;
  parked.add(request, {session::HoldReason::slot}).request.slots = headed;
  CHECK(parked.bytes() > 0);
  CHECK_FALSE(parked.take_turns([](Parked& /*first*/) { return true; }));
  CHECK(parked.empty());
  CHECK(parked.bytes() == 0);
}

}  // namespace
}  // namespace chainring::node
