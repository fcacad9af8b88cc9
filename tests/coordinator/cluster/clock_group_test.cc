// The time of keys in a whole group: whichever clock is wrong, and whoever leads, nodes are told the same time
// [head-expires].

#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Millis kDay = 24 * 3600 * kMillisPerSecond;
constexpr Millis kLate = 50;  // messages take so long at most

struct Telling : Group {
  explicit Telling(const Options& options) : Group(options) {
    start_coordinators();
    for (const char* name : {"n1", "n2", "n3"}) node(name);
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return all_served(); }));
    pass(3 * kMicrosPerSecond);
    begun_ = told();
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
    Telling group({.coordinators = coordinators});
    for (size_t i = 0; i < coordinators; ++i) group.kill(i);
    for (size_t i = 0; i < coordinators; ++i) group.world.set_wall(group.host(i), kDay);
    group.pass(10 * kMicrosPerSecond);
    group.start_coordinators();
    REQUIRE(group.has_leader());
    group.pass(40 * kMicrosPerSecond);
    CHECK(std::abs(group.ahead()) < kLate);
    // Clocks that stay so are right.
    group.pass(30 * kMicrosPerSecond);
    CHECK(std::abs(group.ahead() - kDay) < kLate);
  }
}

}  // namespace chainring::coordinator
