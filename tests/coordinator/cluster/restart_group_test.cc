// A whole group whose processes are restarted, some of them with other settings.
#include "tests/coordinator/cluster/group.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct Restarting : Group {
  explicit Restarting(const char* lease_ms = "450")
      : Group({.settings = {{Setting::initial_nodes, "2"}, {Setting::lease_ms, lease_ms}}}) {
    start_coordinators();
    for (const char* name : {"n1", "n2"}) node(name);
    const bool served = has_leader() && within(5 * kMicrosPerSecond, [&] { return all_served(); });
    ASSERT(served, "nothing goes wrong");
  }
  void restart_coordinators() {
    for (size_t i = 0; i < 3; ++i) kill(i);
    start_coordinators();
    ASSERT(has_leader(), "nothing goes wrong");
  }
  // Whether all slots are served again in time, and the new process has a lease.
  bool restart_nodes(std::initializer_list<const char*> names) {
    for (const char* name : names) kill_node(name);
    for (const char* name : names) node(name);
    return within(10 * kMicrosPerSecond, [&] {
      return std::ranges::all_of(names, [&](const char* name) { return running(name).grants() > 0; }) && all_served();
    });
  }
  [[nodiscard]] Micros longest_lease() { return leader()->state().ring().longest_lease(); }
  [[nodiscard]] bool is_paused() {
    return leader()->state().shared_settings().pause_left(leader()->state().locks().time()) > 0;
  }
};

}  // namespace

TEST_CASE("Group: a leader with a shorter lease-ms waits for the leases of the leader before it", "[longest-lease]") {
  Restarting group("2500");
  REQUIRE(group.longest_lease() == 2520 * kMicrosPerMilli);
  const HostId frozen = group.node_host("n1");
  for (size_t i = 0; i < 3; ++i) {
    group.world.cut(frozen, group.host(i), true);
    group.world.cut(group.host(i), frozen, true);
  }
  const auto has_lease = [&] { return group.running("n1").has_lease(group.world.local_now(frozen).mono); };
  group.configure(Setting::lease_ms, "450");
  group.restart_coordinators();
  REQUIRE(has_lease());

  // The second change of leader comes before the long lease has expired, too.
  if (GENERATE(false, true)) group.restart_coordinators();
  REQUIRE(has_lease());
  REQUIRE(group.within(10 * kMicrosPerSecond, [&] { return group.chain_of(0) == std::vector<std::string>{"n2"}; }));
  CHECK_FALSE(has_lease());

  // From then on, fail-overs are as quick as the new setting allows.
  CHECK(group.longest_lease() == 470 * kMicrosPerMilli);
}

TEST_CASE("Group: a longer lease is replicated before it is granted", "[longest-lease]") {
  Restarting group;
  group.configure(Setting::lease_ms, "2500");
  for (size_t i = 0; i < 3; ++i) group.kill(i);
  group.start_coordinators();
  const HostId host = group.node_host("n1");
  REQUIRE(group.within(5 * kMicrosPerSecond, [&] {
    return group.running("n1").has_lease(group.world.local_now(host).mono + kMicrosPerSecond);
  }));
  CHECK(group.longest_lease() == 2520 * kMicrosPerMilli);

  State restored;
  REQUIRE(restored.restore(group.leader()->state().snapshot()).ok());
  CHECK(restored.ring().longest_lease() == group.longest_lease());
}

TEST_CASE("Group: CLIENT PAUSE ends when the whole cluster is restarted", "[pause-ends-at-restart]") {
  Restarting group;
  REQUIRE(group.ask("CLIENT PAUSE 600000 WRITE") == "+OK\r\n");
  SECTION("a restart of the coordinators and of one node leaves it") {
    group.restart_coordinators();
    REQUIRE(group.restart_nodes({"n2"}));
    group.pass(kMicrosPerSecond);
    CHECK(group.is_paused());
  }
  SECTION("a restart of all nodes ends it, and a later pause stays") {
    if (GENERATE(false, true)) REQUIRE(group.ask("RING SHUTDOWN") == "+OK\r\n");
    REQUIRE(group.restart_nodes({"n1", "n2"}));
    CHECK_FALSE(group.is_paused());
    REQUIRE(group.ask("CLIENT PAUSE 600000 WRITE") == "+OK\r\n");
    group.pass(kMicrosPerSecond);
    CHECK(group.is_paused());
  }
}

TEST_CASE("Group: no cluster is bootstrapped with an ambiguous list", "[typed-lists]") {
  Group group({.settings = {{Setting::lock_prefixes, "a: b:"}}});
  group.start_coordinators();
  group.pass(5 * kMicrosPerSecond);
  const std::vector<std::string> errors = group.errors();
  REQUIRE_FALSE(errors.empty());
  CHECK_THAT(errors.front(), Catch::Contains("write 'a:,b:'"));
}

TEST_CASE("Group: an existing cluster starts with ambiguous lists, and keeps its own", "[stored-lists-stay]") {
  Restarting group;
  group.configure(Setting::lock_prefixes, "a: b:");
  group.configure(Setting::placement_rules, "'a:(*)");
  group.restart_coordinators();
  REQUIRE(group.restart_nodes({"n1"}));
  CHECK(group.leader()->state().ring().lock_prefixes() == std::vector<std::string>{"lock:", "redlock:"});
}

TEST_CASE("Group: a coordinator that is started with other lock-prefixes says which ones count") {
  Restarting group;
  group.configure(Setting::lock_prefixes, "job:");
  group.restart_coordinators();
  CHECK(group.warned("was bootstrapped with: 'lock:,redlock:' is used, and 'job:' is ignored"));
}

}  // namespace chainring::coordinator
