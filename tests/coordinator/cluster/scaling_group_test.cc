// Scaling without a command in a whole group, whose leader changes [join-together, removal-stands, count-removes].
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// Five nodes with `join yes` run, and n0 to n2 are in the ring. Fake nodes copy no slots, so only places change.
struct ScalingGroup : Group {
  ScalingGroup() : Group({.settings = {{Setting::node_count_file, "/count"}}}) {
    start_coordinators();
    for (size_t i = 0; i < 3; ++i) set_count(i, "3");
    for (const char* name : {"n0", "n1", "n2"}) node(name).joins = true;
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return all_served(); }));
    for (const char* name : {"n3", "n4"}) node(name).joins = true;
    REQUIRE(stays("n0 n1 n2"));
  }

  void set_count(size_t i, std::string text) {
    coordinator(i)->on_count_file(std::move(text), world.local_now(host(i)).mono);
  }
  std::string placed() {
    if (leader() == nullptr) return "";
    std::set<std::string> names;
    for (const Member& member : leader()->state().ring().members()) {
      if (member.placed) names.insert(member.listed.name);
    }
    std::string text;
    for (const std::string& name : names) append_text(text, text.empty() ? "" : " ", name);
    return text;
  }
  bool becomes(std::string_view names) {
    return within(10 * kMicrosPerSecond, [&] { return placed() == names; });
  }
  bool stays(std::string_view names) {
    return becomes(names) && !within(2 * Scaler::kGatherFor, [&] { return placed() != names; });
  }
};

}  // namespace

TEST_CASE("Group: each leader scales by its own count, and all slots keep their copies", "[count-removes]") {
  ScalingGroup group;
  const size_t first = group.leader_index();
  group.set_count(first, "5");
  REQUIRE(group.becomes("n0 n1 n2 n3 n4"));
  CHECK(group.leader()->state().ring().reshard().change().text == "add n3, add n4");

  group.kill(first);
  CHECK(group.stays("n0 n1 n2"));
  CHECK(group.all_served());
  CHECK(group.chain_of(0).size() == 3);
  CHECK_THAT(group.ask("RING ADD n3"), Catch::StartsWith("-ERR node 'n3' is beyond the wanted count of 3"));
  group.set_count(group.leader_index(), "5");
  CHECK(group.becomes("n0 n1 n2 n3 n4"));
}

TEST_CASE("Group: a new leader does not add a node that an operator has removed", "[removal-stands]") {
  ScalingGroup group;
  for (size_t i = 0; i < 3; ++i) group.set_count(i, "5");
  REQUIRE(group.becomes("n0 n1 n2 n3 n4"));
  REQUIRE(group.ask("RING REMOVE n3") == "+OK\r\n");
  group.kill(group.leader_index());
  group.kill_node("n3");
  group.node("n3").joins = true;
  CHECK(group.stays("n0 n1 n2 n4"));
  CHECK_THAT(group.ask("RING STATUS"), Catch::Contains("n3 stays outside the ring despite join yes"));
}

TEST_CASE("Group: an unusable count file is logged once") {
  ScalingGroup group;
  static_cast<void>(group.warnings());
  for (int reading = 0; reading < 3; ++reading) group.set_count(group.leader_index(), "three");
  CHECK(group.warnings() ==
        std::vector<std::string>{"the count file /count does not hold a number from 0 to 4096, so no "
                                 "node joins or leaves by itself"});
}

}  // namespace chainring::coordinator
