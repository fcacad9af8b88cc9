// What all processes share, in a whole group: its commands are answered when everybody knows [shared-scripts,
// shared-settings].
#include <algorithm>

#include "base/settings/eviction_scope.h"
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct Sharing : Group {
  Sharing() : Group({.settings = {{Setting::initial_nodes, "2"}}}) {
    start_coordinators();
    for (const char* name : {"n1", "n2"}) node(name);
    const bool served = has_leader() && within(2 * kMicrosPerSecond, [&] { return all_served(); });
    ASSERT(served, "nothing goes wrong");
  }
  [[nodiscard]] bool answered(size_t call) { return router().calls(call).reply.has_value(); }
  std::vector<protocol::SharedSetting> told(const std::string& name) { return running(name).shared().settings; }
};

const std::vector<protocol::SharedSetting> kOneByte = {{"maxmemory", "1"}};

}  // namespace

TEST_CASE("Group: a cut number that has risen is passed on to all nodes, and to those that come later", "[one-cut]") {
  using Cuts = std::vector<protocol::Cut>;
  Sharing group;
  CHECK(group.running("n2").cuts.empty());
  for (const protocol::Cut number : Cuts{7, 7, 6, 8}) group.running("n1").say_cut(number);
  group.pass(100 * kMicrosPerMilli);
  CHECK(group.running("n2").cuts == Cuts{7, 8});
  const FakeNode& later = group.node("n3");
  group.pass(kMicrosPerSecond);
  CHECK(later.cuts == Cuts{8});
}

TEST_CASE("Group: nodes get what their values of evict-only have in common, also while one is down", "[kept-agreed]") {
  Sharing group;
  const auto agreed = [&] {
    group.pass(kMicrosPerSecond);
    const std::vector<protocol::SharedSetting> told = group.told("n1");
    return told.empty() || told[0].name != kEvictOnlyOfNodes ? "" : told[0].value;
  };
  group.running("n2").evict_only = "db=1,db=2";
  CHECK(agreed() == "db=1,db=2");
  group.running("n1").evict_only = "db=2,db=3";
  CHECK(agreed() == "db=2");
  group.kill_node("n2");
  group.kill(group.leader_index());
  REQUIRE(group.has_leader());
  CHECK(agreed() == "db=2");
  group.node("n2");
  group.pass(kMicrosPerSecond);
  CHECK(agreed() == "db=2,db=3");
  group.running("n1").evict_only = "";
  CHECK(agreed().empty());
}

TEST_CASE("Group: CONFIG SET appendfsync always is answered when all logs that count are complete", "[always-agreed]") {
  using protocol::LogState;
  Sharing group;
  REQUIRE(group.ask("CONFIG SET appendfsync always") == "+OK\r\n");  // there are no logs
  group.router().patience = 60 * kMicrosPerSecond;
  const size_t call = group.router().call("CONFIG SET appendonly yes");
  for (const LogState state : {LogState::off, LogState::starting, LogState::counts}) {
    group.running("n1").log_report = {1, LogState::complete};
    group.running("n2").log_report = {static_cast<uint32_t>(state), state};
    group.pass(kMicrosPerSecond);
    CHECK_FALSE(group.answered(call));
  }
  const bool has_log = GENERATE(true, false);
  if (!has_log) group.running("n1").log_report = {2, LogState::behind};
  group.pass(kMicrosPerSecond);
  group.running("n2").log_report = {3, has_log ? LogState::complete : LogState::behind};
  REQUIRE(group.within(kMicrosPerSecond, [&] { return group.answered(call); }));
  CHECK(
      group.ask("CONFIG SET appendfsync always").starts_with(has_log ? "+OK" : "-ERR appendfsync is always now, but"));
}

TEST_CASE("Group: CONFIG SET is OK when all nodes with a lease and all routers that are heard know",
          "[shared-settings]") {
  Sharing group;
  REQUIRE(group.ask("CONFIG SET maxmemory 1b") == "+OK\r\n");
  group.router().patience = 5 * kMicrosPerSecond;  // it has learned who leads
  CHECK(group.told("n1") == kOneByte);
  CHECK(group.told("n2") == kOneByte);
  SECTION("a node") {
    group.running("n2").unaware = true;
    const size_t call = group.router().call("CONFIG SET maxmemory default");
    group.pass(300 * kMicrosPerMilli);
    CHECK(group.told("n2").empty());
    CHECK_FALSE(group.answered(call));
    // By then it has no lease that is older than the change, and heard of that before each later one.
    CHECK(group.within(300 * kMicrosPerMilli, [&] { return group.answered(call); }));
  }
  SECTION("a router") {
    FakeRouter& other = group.second_router();
    other.unaware = true;
    group.pass(kMicrosPerSecond);
    const size_t call = group.router().call("CONFIG SET maxmemory 2");
    group.pass(2 * kMicrosPerSecond);
    CHECK_FALSE(group.answered(call));
    SECTION("that says so at last") { other.unaware = false; }
    CHECK(group.within(kMicrosPerSecond, [&] { return group.answered(call); }));
  }
}

TEST_CASE("Group: what was set for all outlives the leader and every node, and CLIENT PAUSE ends in time",
          "[shared-settings]") {
  Sharing group;
  REQUIRE(group.ask("CONFIG SET maxmemory 1") == "+OK\r\n");
  REQUIRE(group.ask("CLIENT PAUSE 5000 WRITE") == "+OK\r\n");
  REQUIRE(group.ask("CLIENT PAUSE soon") == "-ERR timeout is not an integer or out of range\r\n");
  CHECK(group.running("n1").shared().pause_ms > 4000);
  group.kill(group.leader_index());
  REQUIRE(group.has_leader());
  group.kill_node("n2");
  group.pass(kMicrosPerSecond);
  const FakeNode& next = group.node("n2");
  REQUIRE(group.within(2 * kMicrosPerSecond, [&] { return next.grants() > 0; }));
  CHECK(next.shared().settings == kOneByte);
  CHECK(next.shared().pause_ms > 0);
  CHECK(next.shared().pause_ms < 4500);
  group.pass(5 * kMicrosPerSecond);
  REQUIRE(group.ask("CONFIG SET maxmemory default") == "+OK\r\n");
  CHECK(next.shared().settings.empty());
  CHECK(next.shared().pause_ms == 0);
}

TEST_CASE("Group: a crash that one node reports reaches all, outlives the leader, and is removed in time",
          "[crash-once]") {
  Sharing group;
  group.running("n1").forward({7, "node n3", "get", 0xa, 5000});
  const FakeNode& other = group.running("n2");
  REQUIRE(group.within(kMicrosPerSecond, [&] { return other.shared().crashes.size() == 1; }));
  group.kill(group.leader_index());
  REQUIRE(group.has_leader());
  CHECK_THAT(group.ask("RING STATUS"), Catch::Contains("crashed node n3 (command get, digest 000000000000000a)"));
  group.pass(kMicrosPerSecond);
  CHECK(other.shared().crashes.size() == 1);
  CHECK(group.within(5 * kMicrosPerSecond, [&] { return other.shared().crashes.empty(); }));
}

}  // namespace chainring::coordinator
