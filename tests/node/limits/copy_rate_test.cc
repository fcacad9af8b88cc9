#include "node/limits/copy_rate.h"

#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

TEST_CASE("CopyRate: over a second as much as the rate says, in portions of a tenth at most") {
  constexpr uint64_t kRate = 10'000'000;
  CopyRate rate;
  Micros now = 5 * kMicrosPerSecond;
  CHECK(rate.allowed(kRate, now) == kRate / 10);
  rate.consume(kRate / 10);
  uint64_t sent = 0;
  const Micros end = now + kMicrosPerSecond;
  for (Micros next = rate.next(now); next <= end; next = rate.next(now)) {
    REQUIRE(next > now);
    now = next;
    const uint64_t allowed = rate.allowed(kRate, now);
    REQUIRE(allowed > 0);
    sent += 100'000;  // more than is allowed is waited for afterwards
    rate.consume(100'000);
  }
  CHECK(sent >= kRate * 9 / 10);
  CHECK(sent <= kRate * 11 / 10);
}

TEST_CASE("CopyRate: 0 is without limit, and no debt is left from then") {
  CopyRate rate;
  CHECK(rate.allowed(0, kMicrosPerSecond) == UINT64_MAX);
  rate.consume(1'000'000);
  CHECK(rate.next(kMicrosPerSecond) == kMicrosPerSecond);
  CHECK(rate.allowed(1'000, 2 * kMicrosPerSecond) > 0);
}

TEST_CASE("Node: copies slots to learners as fast as copy-rate says, and no faster") {
  constexpr size_t kRate = 1'000'000;
  test::Scene scene;
  scene.serve({test::kSelf});
  const ConnId client = scene.client();
  REQUIRE(scene.say(client, concat("CONFIG SET copy-rate ", kRate)) == "+OK\r\n");
  const std::string value(2 * kRate, 'x');
  std::string request;
  const std::string_view words[] = {"SET", "a", value};
  protocol::append_request(request, words);
  scene.net.receive(client, request);
  scene.turn();
  REQUIRE(scene.net.take_output(client) == "+OK\r\n");

  scene.goal = {test::kSelf, test::kOther};
  scene.table(1, {test::kSelf});
  const ConnId learner = scene.successor();
  const Slot slot = protocol::slot_of("a");
  scene.send(learner, protocol::FrameType::learn, protocol::Learn{{{slot, slot, 1, 1}}});
  const Micros end = scene.now.mono + kMicrosPerSecond;
  size_t copied = scene.net.take_output(learner).size();
  while (scene.node.next_wake() <= end) {
    scene.now.mono = std::max(scene.now.mono, scene.node.next_wake());
    scene.turn();
    copied += scene.net.take_output(learner).size();
  }
  CHECK(copied > kRate * 9 / 10);
  CHECK(copied < kRate * 12 / 10);
}

}  // namespace
}  // namespace chainring::node
