// What the router does about requests that it has sent, when links are full, nodes are busy or clients leave.
#include "base/text.h"
#include "tests/router/flow_rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using test::FlowRig;

TEST_CASE_METHOD(FlowRig, "RequestFlow: heavy writers take turns on a link, and others pass", "[link-line]") {
  constexpr size_t kWriters = 30;
  const std::string value(100'000, 'v');
  stop_reading(1);
  for (Slot slot = 0; slot < kWriters; ++slot) request(connect(), {"SET", test::key_in(slot), value});
  request(connect(), {"SET", test::key_in(100), "small"});
  request(connect(), {"SET", test::key_in(16000), value});
  CHECK(requests(2).size() == 1);
  CHECK(router->outstanding() < kWriters / 2);

  SECTION("the link moves") {
    go_on_reading(1);
    advance(10);
    auto arrived = requests(1);
    REQUIRE(arrived.size() == kWriters + 1);
    std::erase_if(arrived, [](const test::Arrived& one) { return one.args[2] == "small"; });
    for (Slot slot = 0; slot < kWriters; ++slot) CHECK(arrived[slot].args[1] == test::key_in(slot));
  }
  SECTION("the link stands still") {
    stay_busy(1, 600);
    CHECK(router->outstanding() == kWriters + 2);
  }
}

TEST_CASE_METHOD(FlowRig, "Patience: only requests at a busy node outlast the timeout", "[queue-is-no-failure]") {
  const ConnId queued = get(0, 1);
  request(queued, {"DBSIZE"});
  const ConnId elsewhere = get(16000, 1);
  stay_busy(1, 10'000);
  CHECK(read(queued).empty());
  CHECK(read(elsewhere) == test::kDown);
  advance(4000);
  CHECK(read(queued) == test::kDown + test::kDown);
}

TEST_CASE_METHOD(FlowRig, "Router: a read at a busy member is not repeated at another", "[queue-is-no-failure]") {
  publish(chain_table({1, 2, 3}, 2));
  get(0, 1);
  REQUIRE(requests(1).size() == 1);
  stay_busy(1, 1000);
  CHECK(requests(2).size() + requests(3).size() == 0);
}

TEST_CASE_METHOD(FlowRig, "AbandonedReads: the reads of a client that has timed out are skipped", "[abandoned-reads]") {
  stay_busy(1, 20);
  transport.end_input(get(0, 1));  // it only closes its sending side
  const ConnId impatient = get(1, 1);
  request(impatient, {"SET", test::key_in(2), "v"});
  stay_busy(1, 100);
  transport.end_input(impatient);
  advance(1);
  CHECK(abandoned == std::set{requests(1).at(1).header.id});

  publish(table({1, kNoMember}, 2));
  transport.disconnect(get(16000, 5));
  advance(1);
  CHECK(router->outstanding() == 3);
}

}  // namespace
}  // namespace chainring::router
