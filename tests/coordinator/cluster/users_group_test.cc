// Changes of users in a whole group of coordinators: who is waited for, and when a change is refused.
#include "tests/coordinator/cluster/direct_client.h"
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using Catch::StartsWith;

struct GroupWithUsers : Group {
  GroupWithUsers() : Group({.settings = {{Setting::initial_nodes, "2"}}}) {
    start_coordinators();
    for (const char* name : {"n1", "n2"}) node(name);
    const bool served = has_leader() && within(2 * kMicrosPerSecond, [&] { return all_served(); });
    ASSERT(served, "nothing goes wrong");
  }
  DirectClient& client_of(size_t i) { return DirectClient::connect(world, coordinator(i)->port()); }
  size_t follower() { return (leader_index() + 1) % 3; }
};

}  // namespace

TEST_CASE("Group: there are no users without a peer secret", "[secret-first]") {
  GroupWithUsers group;
  DirectClient& admin = group.client_of(group.leader_index());
  const std::string_view remove_secret[] = {"CONFIG", "SET", "peer-secret", "", "peer-secret-previous", "secret"};
  REQUIRE(admin.ask(group.world, remove_secret) == "+OK\r\n");
  CHECK_THAT(admin.ask(group.world, "ACL SETUSER app on"), StartsWith("-ERR users need a peer secret"));
}

TEST_CASE("Group: a cluster with users cannot lose its peer secret", "[secret-first]") {
  GroupWithUsers group;
  DirectClient& admin = group.client_of(group.leader_index());
  REQUIRE(admin.ask(group.world, "ACL SETUSER app on") == "+OK\r\n");
  const std::string_view remove_secret[] = {"CONFIG", "SET", "peer-secret", "", "peer-secret-previous", "secret"};
  CHECK_THAT(admin.ask(group.world, remove_secret), Catch::Contains("a cluster with users needs a peer secret"));
  for (size_t i = 0; i < 3; ++i) group.kill(i);
  group.configure(Setting::peer_secret, "");
  group.start_coordinators();
  group.pass(5 * kMicrosPerSecond);
  CHECK(group.leader() == nullptr);
  CHECK_THAT(group.errors().at(0), Catch::Contains("peer-secret: is missing"));
}

TEST_CASE("Group: the first user is refused while a node or coordinator is unreachable", "[admin-needs-contact]") {
  GroupWithUsers group;
  DirectClient& admin = group.client_of(group.leader_index());
  const bool has_users = GENERATE(false, true);
  if (has_users) REQUIRE(admin.ask(group.world, "ACL SETUSER first on") == "+OK\r\n");
  SECTION("a node") { group.kill_node("n2"); }
  SECTION("a coordinator") { group.kill(group.follower()); }
  group.pass(kMicrosPerSecond);
  CHECK_THAT(admin.ask(group.world, "ACL SETUSER app on"), StartsWith(has_users ? "+OK" : "-TRYAGAIN the first user"));
}

TEST_CASE("Group: changes that come together are worked out one after the other", "[shared-users]") {
  GroupWithUsers group;
  DirectClient &one = group.client_of(group.leader_index()), &other = group.client_of(group.leader_index());
  for (DirectClient* const client : {&one, &other}) REQUIRE(client->ask(group.world, "PING") == "+PONG\r\n");
  one.send("ACL SETUSER app ~a");
  other.send("ACL SETUSER app ~b");
  group.pass(kMicrosPerSecond);
  CHECK_THAT(group.leader()->state().user_list().lines.at(0), Catch::Contains("~a") && Catch::Contains("~b"));
}

TEST_CASE("Group: after the OK to a revocation, a coordinator that is cut off begins no command by it",
          "[ok-means-everywhere]") {
  GroupWithUsers group;
  const size_t follower = group.follower();
  DirectClient &admin = group.client_of(group.leader_index()), &app = group.client_of(follower);
  REQUIRE(admin.ask(group.world, "ACL SETUSER app on >pw +config") == "+OK\r\n");
  REQUIRE(app.ask(group.world, "AUTH app pw") == "+OK\r\n");
  group.pass(kMicrosPerSecond);
  REQUIRE_THAT(app.ask(group.world, "CONFIG GET timeout"), StartsWith("*2"));
  for (size_t i = 0; i < 3; ++i) {
    group.world.cut(group.host(i), group.host(follower), true);
    group.world.cut(group.host(follower), group.host(i), true);
  }
  REQUIRE(admin.ask(group.world, "ACL SETUSER app -config") == "+OK\r\n");
  REQUIRE(app.ask(group.world, "CONFIG GET timeout") == "no reply");
  group.pass(10 * kMicrosPerSecond);
  CHECK_THAT(app.received(), StartsWith("-CLUSTERDOWN"));
}

}  // namespace chainring::coordinator
