// Whole groups that add a coordinator with an empty disk again, without an operator.

#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

#include "raft/configuration.h"

namespace chainring::coordinator {
namespace {

struct Readmitting : Group {
  static constexpr Micros kLongEnough = 3 * kReadmitAfter;

  explicit Readmitting(size_t count = 3, uint64_t seed = 1, const std::string& readmits = "yes")
      : Group({.coordinators = count, .seed = seed, .settings = {{Setting::readmit_coordinator, readmits}}}) {
    start_coordinators();
    REQUIRE(has_leader());
    REQUIRE(ask("SET lock:before held").starts_with("+OK"));
  }
  void lose_disk(size_t i) {
    kill(i);
    replace_disk(i);
    start(i);
  }
  bool votes(size_t i) {
    return leader() != nullptr && raft::is_voter(leader()->replica()->configuration(), coordinator(i)->disk_id());
  }
  bool is_readmitted(size_t i) {
    return within(kLongEnough, [&] { return votes(i); });
  }
};

TEST_CASE("Readmission: a coordinator with an empty disk votes again, at its old or at a new address",
          "[readmit-one]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 7));
  CAPTURE(seed);
  Readmitting group(3, seed);
  const size_t lost = seed % 3;
  group.kill(lost);
  group.replace_disk(lost);
  if (seed > 3) group.move(lost);
  group.start(lost);
  group.pass(kReadmitAfter - kMicrosPerSecond);
  REQUIRE_FALSE(group.votes(lost));
  CHECK_THAT(group.ask("RING STATUS"), Catch::Contains("has not been silent for 5 s yet"));
  REQUIRE(group.is_readmitted(lost));
  REQUIRE(group.within(kMicrosPerSecond, [&] { return group.voters() == "c1 c2 c3"; }));
  group.kill((lost + 1) % 3);
  REQUIRE(group.has_leader());
  CHECK(group.ask("GET lock:before") == "$4\r\nheld\r\n");
}

TEST_CASE("Readmission: it is off by default") {
  Readmitting group(3, 1, "no");
  group.lose_disk(1);
  CHECK_FALSE(group.is_readmitted(1));
}

TEST_CASE("Readmission: of two coordinators with empty disks, an operator has to add the first", "[readmit-one]") {
  Readmitting group(5);
  group.lose_disk(1);
  group.lose_disk(2);
  REQUIRE_FALSE(group.within(Readmitting::kLongEnough, [&] { return group.votes(1) || group.votes(2); }));
  CHECK_THAT(group.ask("RING STATUS"), Catch::Contains("not readmitted, because coordinator c3 does not answer"));
  REQUIRE(group.ask(group.add_command(1)) == "+OK\r\n");
  CHECK(group.is_readmitted(2));
}

TEST_CASE("Readmission: a coordinator that an operator has removed stays outside", "[readmit-one]") {
  Readmitting group;
  group.lose_disk(1);
  REQUIRE(group.ask(group.remove_command(1)) == "+OK\r\n");
  CHECK_FALSE(group.is_readmitted(1));
  CHECK(group.voters() == "c1 c3");
}

TEST_CASE("Readmission: a directory that was put back stays outside", "[readmit-one]") {
  Readmitting group;
  const size_t lost = GENERATE(0, 1, 2);
  group.lose_disk(lost);
  REQUIRE(group.is_readmitted(lost));
  // This directory was not among the founders, so only its log shows that it is not empty.
  group.kill(lost);
  testing::SimDisk earlier = group.take_disk(lost);
  group.start(lost);
  REQUIRE(group.is_readmitted(lost));
  group.pass(kMicrosPerSecond);
  group.kill(lost);
  group.disk(lost) = std::move(earlier);
  group.start(lost);
  CHECK_FALSE(group.is_readmitted(lost));
  CHECK_THAT(group.ask("RING STATUS"), Catch::Contains("its directory is not empty"));
}

TEST_CASE("Readmission: two empty coordinators of three bootstrap nothing, and are not readmitted",
          "[readmit-one][cluster-identity]") {
  Readmitting group;
  const size_t kept = group.leader_index(), one = (kept + 1) % 3, other = (kept + 2) % 3;
  const bool is_down_at_first = GENERATE(false, true);
  if (is_down_at_first) group.kill(kept);
  group.lose_disk(one);
  group.lose_disk(other);
  group.pass(kReadmitAfter);
  if (is_down_at_first) group.start(kept);
  CHECK_FALSE(group.within(Readmitting::kLongEnough, [&] { return group.leader() != nullptr; }));
  for (const size_t empty : {one, other}) CHECK(group.coordinator(empty)->replica()->configuration().voters.empty());
}

TEST_CASE("Readmission: it goes on when the leader dies, or when the new disk is lost too", "[readmit-one]") {
  const bool leader_dies = GENERATE(false, true);
  Readmitting group(5);
  const size_t leading = group.leader_index(), lost = (leading + 1) % 5;
  group.lose_disk(lost);
  REQUIRE(group.within(Readmitting::kLongEnough,
                       [&] { return group.leader()->state().ring().coordinators().coordinators.size() == 6; }));
  if (leader_dies) {
    group.kill(leading);
  } else {
    group.lose_disk(lost);
  }
  REQUIRE(group.is_readmitted(lost));
  CHECK(group.within(kMicrosPerSecond, [&] { return group.voters() == "c1 c2 c3 c4 c5"; }));
}

}  // namespace
}  // namespace chainring::coordinator
