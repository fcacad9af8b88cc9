// The time of keys in a whole group: whichever clock is wrong, and whoever leads, nodes are told the same time
// [head-expires].

#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Millis kDay = 24 * 3600 * kMillisPerSecond;
constexpr Millis kLate = 50;                     // messages take so long at most
constexpr Micros kDelay = 80 * kMicrosPerMilli;  // longer than that, but too short to cause an election

struct Telling : Group {
  explicit Telling(const Options& options) : Group(options) {
    start_coordinators();
    for (const char* name : {"n1", "n2", "n3"}) node(name);
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return all_served(); }));
    pass(3 * kMicrosPerSecond);
    begun_ = told();
  }
  void replace_leader(size_t leading) {
    kill(leading);
    REQUIRE(has_leader());
    pass(3 * kMicrosPerSecond);
  }
  // Messages from the host and to it take so much longer.
  void delay(HostId slow, Micros from_it, Micros to_it) {
    world.extra_delay = [=](HostId from, HostId to, size_t) {
      return (from == slow ? from_it : 0) + (to == slow ? to_it : 0);
    };
  }
  // By how much what nodes are told is ahead of the time that it was in the beginning, carried on.
  [[nodiscard]] Millis ahead() { return told() - begun_; }

 private:
  [[nodiscard]] Millis told() { return running("n1").time(world.now()) - world.now() / kMicrosPerMilli; }
  Millis begun_ = 0;
};

}  // namespace

TEST_CASE("Clocks in a group: one that is a day ahead or behind changes no time of keys, whoever leads") {
  for (const Millis wrong : {kDay, -kDay}) {
    Telling group({});
    const size_t odd = group.leader_index();
    group.world.set_wall(group.host(odd), wrong);
    group.pass(100 * kMicrosPerSecond);
    CHECK(std::abs(group.ahead()) < kLate);
    const std::string status = group.ask("RING STATUS");
    CHECK(status.find(concat("PROBLEM: the clock of coordinator ", group.name_of(odd), " at ")) != std::string::npos);
    // The others go on with the time, and so does the odd one when it leads again.
    for (int i = 0; i < 4; ++i) {
      const size_t leading = group.leader_index();
      group.kill(leading);
      REQUIRE(group.has_leader());
      group.start(leading);
      group.pass(3 * kMicrosPerSecond);
      CHECK(std::abs(group.ahead()) < kLate);
    }
  }
}

TEST_CASE("Clocks in a group: nodes carry the time on while no coordinator runs", "[no-early-expiry]") {
  for (const size_t coordinators : {1, 3}) {
    const Millis jump = coordinators == 1 ? kDay : -kDay;  // three clocks that are ahead would count at once
    Telling group({.coordinators = coordinators});
    for (size_t i = 0; i < coordinators; ++i) group.kill(i);
    for (size_t i = 0; i < coordinators; ++i) group.world.set_wall(group.host(i), jump);
    group.pass(10 * kMicrosPerSecond);
    group.start_coordinators();
    REQUIRE(group.has_leader());
    group.pass(40 * kMicrosPerSecond);
    CHECK(std::abs(group.ahead()) < kLate);
    // Clocks that stay so are right.
    group.pass(30 * kMicrosPerSecond);
    CHECK(std::abs(group.ahead() - jump) < kLate);
  }
}

TEST_CASE("Clocks in a group: late messages of the leader do not set the next leader's time back",
          "[no-early-expiry]") {
  Telling group({});
  group.pass(10 * kMicrosPerSecond);
  const size_t leading = group.leader_index();
  SECTION("they wait in the followers' sockets") {
    for (const size_t next : {1, 2}) group.world.pause(group.host((leading + next) % 3), 4 * kMicrosPerSecond);
  }
  SECTION("the network delays them") { group.delay(group.host(leading), kDelay, 0); }
  group.pass(2 * kMicrosPerSecond);
  group.replace_leader(leading);
  CHECK_FALSE(group.warned("correct that clock"));
  CHECK(std::abs(group.ahead()) < kLate);
}

TEST_CASE("Clocks in a group: the next leader continues a time that was corrected") {
  const Millis jump = GENERATE(as<Millis>(), -kDay, -300, 300, kDay);
  Telling group({});
  for (size_t i = 0; i < 3; ++i) group.world.set_wall(group.host(i), jump);
  group.pass(70 * kMicrosPerSecond);
  const Millis corrected = group.ahead();
  REQUIRE(std::abs(corrected) > kLate);
  group.replace_leader(group.leader_index());
  CHECK(std::abs(group.ahead() - corrected) < kLate);
}

TEST_CASE("Clocks in a group: late heartbeats do not set a restarted coordinator's time back", "[no-early-expiry]") {
  Telling group({.coordinators = 1});
  group.kill(0);
  group.delay(group.host(0), 0, kDelay);
  group.pass(kMicrosPerSecond);
  group.start(0);
  REQUIRE(group.within(5 * kMicrosPerSecond, [&] { return group.all_served(); }));
  group.world.extra_delay = nullptr;
  group.pass(3 * kMicrosPerSecond);
  CHECK(std::abs(group.ahead()) < kLate);
}

}  // namespace chainring::coordinator
