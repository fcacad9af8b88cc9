// Notices that a node has exited, in a whole group [early-failover].
#include <algorithm>

#include "peer/exit_notifier.h"
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Micros kLongLease = 60 * kMicrosPerSecond;
constexpr Micros kAtOnce = 100 * kMicrosPerMilli;

// Three coordinators, and three nodes that serve under long leases.
struct LongLeases : Group {
  LongLeases() : Group({.settings = {{Setting::lease_ms, concat(kLongLease / kMicrosPerMilli)}}}) {
    start_coordinators();
    for (const char* name : {"n1", "n2", "n3"}) node(name);
    router();
    REQUIRE(within(5 * kMicrosPerSecond, [&] { return all_served(); }));
    pass(kMicrosPerSecond);
  }

  Incarnation kill_and_name(const std::string& name) {
    const Incarnation incarnation = running(name).incarnation();
    kill_node(name);
    return incarnation;
  }
  // A parent that knows only this coordinator tells it of an exit.
  void tell(size_t i, Incarnation exited, std::string_view secret = "secret") {
    Settings settings(kNodeRole);
    REQUIRE(settings.set(Setting::coordinators, concat("127.0.0.1:", coordinator(i)->port())).ok());
    REQUIRE(settings.set(Setting::peer_secret, secret).ok());
    const auto make = [settings](Transport& transport, Random& random, Log&) {
      return std::make_unique<peer::ExitNotifier>(settings, transport, random);
    };
    const HostId parent = world.add_host("parent", next_parent_port++, make, 0);
    world.start(parent);
    static_cast<peer::ExitNotifier*>(world.process(parent))->tell(exited, world.local_now(parent).mono);
  }
  [[nodiscard]] bool in_chain(const std::string& name) { return std::ranges::count(chain_of(0), name) == 1; }
  [[nodiscard]] bool replaces(const std::string& name, Micros time = kAtOnce) {
    return within(time, [&] { return leader() != nullptr && !in_chain(name) && all_served(); });
  }

  uint16_t next_parent_port = 7701;
};

}  // namespace

TEST_CASE("Group: a node whose parent tells any coordinator of its exit is replaced at once", "[early-failover]") {
  LongLeases group;
  const Incarnation exited = group.kill_and_name("n1");
  REQUIRE_FALSE(group.replaces("n1", kMicrosPerSecond));  // its closed link proves nothing
  group.tell((group.leader_index() + GENERATE(0U, 1U)) % 3, exited);
  CHECK(group.replaces("n1"));
  CHECK(std::ranges::count(group.router().heard, FrameType::exited) == 1);
}

TEST_CASE("Group: a node that has exited counts as up until its channel leases are over",
          "[early-failover][subscribe-confirmed]") {
  LongLeases group;
  const MemberId member = group.running("n1").self();
  const Incarnation exited = group.kill_and_name("n1");
  const Micros exited_at = group.world.local_now(group.host(group.leader_index())).mono;
  group.tell(group.leader_index(), exited);
  REQUIRE(group.replaces("n1"));
  CHECK(group.leader()->leases().ends(member) > exited_at + protocol::kChannelLease);
}

TEST_CASE("Group: a notice that is late or repeated does not concern the next process of that name",
          "[early-failover]") {
  LongLeases group;
  const Incarnation exited = group.kill_and_name("n1");
  group.tell(group.leader_index(), exited);
  REQUIRE(group.replaces("n1"));
  const FakeNode& next = group.node("n1");
  REQUIRE(group.within(kMicrosPerSecond, [&] { return next.grants() > 0; }));  // the name is free at once
  for (size_t i = 0; i < 3; ++i) group.tell(i, exited);
  group.tell(group.leader_index(), 12345);  // no member ever had this incarnation
  group.pass(kMicrosPerSecond);
  CHECK(group.leader()->state().ring().member(next.self())->is_there());
  CHECK(group.in_chain("n2"));
  CHECK(group.in_chain("n3"));
}

TEST_CASE("Group: a stranger, a router or another node cannot declare a node dead", "[early-failover][peers-only]") {
  LongLeases group;
  const Incarnation alive = group.running("n1").incarnation();
  SECTION("without the peer secret") { group.tell(group.leader_index(), alive, "another secret"); }
  SECTION("a router") { group.router().say_exited(alive); }
  SECTION("another node") { group.running("n2").say_exited(alive); }
  CHECK_FALSE(group.replaces("n1", kMicrosPerSecond));
}

TEST_CASE("Group: a heartbeat that comes after the notice renews no lease", "[early-failover]") {
  LongLeases group;
  FakeNode& dying = group.running("n1");
  dying.say_exited(dying.incarnation());  // the fake goes on sending heartbeats
  group.pass(kAtOnce + kAtOnce);
  const uint64_t grants = dying.grants();
  group.pass(kMicrosPerSecond);
  CHECK(dying.grants() == grants);
  CHECK_FALSE(group.in_chain("n1"));
}

TEST_CASE("Group: a new leader does not wait for the lease of a node that has exited", "[early-failover]") {
  LongLeases group;
  const size_t old = group.leader_index();
  group.kill(old);
  group.tell((old + 1) % 3, group.kill_and_name("n1"));
  CHECK(group.replaces("n1", 3 * kMicrosPerSecond));
  CHECK(group.in_chain("n2"));
}

TEST_CASE("Group: routers hear of the request that crashed a node before they hear of its exit",
          "[early-failover][crash-once]") {
  LongLeases group;
  group.router().heard.clear();
  FakeNode& dying = group.running("n1");
  dying.forward({7, "node n1", "get", 0xa, 5000});
  dying.say_exited(dying.incarnation());
  group.pass(kMicrosPerSecond);
  std::vector<FrameType> heard = group.router().heard;
  heard.erase(std::unique(heard.begin(), heard.end()), heard.end());
  REQUIRE(heard.size() >= 3);
  CHECK(heard[0] == FrameType::shared);
  CHECK(heard[1] == FrameType::exited);
  CHECK(std::ranges::count(heard, FrameType::table) > 0);
}

TEST_CASE("ExitList.add: forgets the oldest incarnation when it is full") {
  ExitList exits;
  for (Incarnation one = 1; one <= ExitList::kIncarnationsMax + 1; ++one) exits.add(one);
  CHECK_FALSE(exits.contains(1));
  CHECK_FALSE(exits.add(2));
  CHECK(exits.contains(ExitList::kIncarnationsMax + 1));
}

}  // namespace chainring::coordinator
