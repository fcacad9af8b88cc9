// A name belongs to one process: newcomers with the name of a node, a router or a coordinator that is running
// [new-incarnation].

#include <algorithm>

#include "raft/raft.h"
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Micros kNamesLease = 450 * kMicrosPerMilli;

struct ServingNodes : Group {
  ServingNodes() : Group(Options{}) {
    start_coordinators();
    for (const char* name : {"n1", "n2", "n3"}) node(name);
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return all_served(); }));
    // Whoever ends says why.
    world.on_end = [this](HostId host) { ends.emplace_back(world.process(host)->outcome().message()); };
  }
  std::vector<std::string> ends;
};

TEST_CASE("Group: copies of all nodes are refused, and the nodes notice nothing", "[new-incarnation]") {
  ServingNodes group;
  group.pass(kMicrosPerSecond);
  const TableVersion before = group.leader()->state().ring().version();
  std::vector<FakeNode*> seconds;
  for (const char* name : {"n1", "n2", "n3"}) seconds.push_back(&group.second_node(name));
  const auto all_refused = [&] {
    return std::all_of(seconds.begin(), seconds.end(), [](FakeNode* node) { return node->name_holder().has_value(); });
  };
  group.pass(kNamesLease);
  CHECK_FALSE(all_refused());
  REQUIRE(group.within(kNamesLease, all_refused));
  CHECK(seconds[0]->name_holder() == Address{"127.0.0.1", 7401});
  group.pass(2 * kMicrosPerSecond);
  CHECK(group.leader()->state().ring().version() == before);
  CHECK(group.all_served());
}

TEST_CASE("Group: a node that was killed and is started elsewhere gets its name by itself") {
  ServingNodes group;
  group.kill_node("n2");
  FakeNode& next = group.second_node("n2");
  REQUIRE(group.within(2 * kMicrosPerSecond, [&] { return next.self() != kNoMember && next.grants() > 0; }));
  CHECK_FALSE(next.name_holder().has_value());
}

TEST_CASE("Group: of two new nodes with one name the first one has it") {
  ServingNodes group;
  FakeNode& first = group.second_node("n4");
  FakeNode& second = group.second_node("n4");
  REQUIRE(group.within(3 * kMicrosPerSecond, [&] { return first.name_holder() || second.name_holder(); }));
  group.pass(2 * kMicrosPerSecond);
  FakeNode& holder = first.name_holder() ? second : first;
  CHECK_FALSE(holder.name_holder().has_value());
  CHECK(holder.self() != kNoMember);
}

TEST_CASE("Group: a second router of a name is refused while the first one lives, and has the name after it") {
  ServingNodes group;
  FakeRouter& first = group.router();
  REQUIRE(group.within(kMicrosPerSecond, [&] { return first.table().version != 0; }));
  FakeRouter& second = group.second_router();
  REQUIRE(group.within(2 * kNamesLease, [&] { return second.name_holder().has_value(); }));
  CHECK(second.name_holder() == Address{"127.0.0.1", 7379});
  CHECK(second.table().version == 0);
  CHECK_FALSE(first.name_holder().has_value());
  group.world.kill(group.router_host());  // and the second one asks again, which a real router does not
  REQUIRE(group.within(kMicrosPerSecond, [&] { return second.table().version != 0; }));
}

TEST_CASE("Group: a second coordinator of a name ends, with an empty directory or a copy") {
  ServingNodes group;
  const size_t copied = group.leader_index();
  const raft::Term term = group.leader()->replica()->term();
  testing::SimDisk disk;
  SECTION("an empty one") {}
  SECTION("a copy") { disk = group.disk(copied); }
  const HostId second = group.second_coordinator(copied, disk);
  group.world.start(second);
  REQUIRE(group.within(3 * kMicrosPerSecond, [&] { return !group.world.running(second); }));
  REQUIRE(group.ends.size() == 1);
  CHECK(group.ends[0].find(concat("belongs to the coordinator at 127.0.0.1:", 7301 + copied)) != std::string::npos);
  group.pass(kMicrosPerSecond);
  REQUIRE(group.leader() != nullptr);
  CHECK(group.leader()->replica()->term() == term);
  CHECK(group.voters() == "c1 c2 c3");
  CHECK(group.all_served());
}

TEST_CASE("Group: a coordinator that was killed and is started again is heard at once") {
  ServingNodes group;
  const size_t follower = (group.leader_index() + 1) % 3;
  group.kill(follower);
  group.start(follower);
  const auto caught_up = [&] {
    return group.leader() != nullptr &&
           group.leader()->replica()->core()->has_caught_up(group.coordinator(follower)->disk_id());
  };
  REQUIRE(group.within(kMicrosPerSecond, caught_up));
  CHECK(group.ends.empty());
}

}  // namespace
}  // namespace chainring::coordinator
