#include "server/parent/inner_router.h"

#include <catch2/catch.hpp>

#include "base/settings/router_memory.h"
#include "server/host/open_files.h"

namespace chainring::server {
namespace {

struct SettingsOfPair {
  Settings node{kNodeRole}, router{kRouterRole};

  void set(Setting id, std::string_view of_node, std::string_view of_router) {
    REQUIRE(node.set(id, of_node).ok());
    REQUIRE(router.set(id, of_router).ok());
  }
};

TEST_CASE("fit_pair: the roles divide one limit, and the node keeps its capacity", "[inside-has-budget]") {
  const SystemMemory memory{int64_t{4} << 30, true};
  for (const char* maxmemory : {"auto", "50%", "64mb", "0"}) {
    SettingsOfPair pair;
    pair.set(Setting::maxmemory, maxmemory, maxmemory);
    pair.node.set_system_memory(memory);
    const Settings alone = pair.node;
    fit_pair(pair.node, pair.router, memory);
    pair.set(Setting::memory_share, "100", "100");
    const MemoryBudget &node = pair.node.memory_budget(), &router = pair.router.memory_budget();
    CHECK(pair.node.data_capacity() == alone.data_capacity());
    CHECK(node.one_client() < alone.memory_budget().clients);
    CHECK(router.one_client() == inner_router_budget(memory.bytes / 100 * kRoutersShare).clients);
    CHECK(router.free_pages == MemoryBudget::kUnlimited);
  }
  CHECK(inner_router_budget(memory.bytes / 100 * kRoutersShare).clients > memory.bytes / 20);
  CHECK(inner_router_share(memory.bytes, 28, 4) == 4);
  CHECK(inner_router_share(memory.bytes, 60, 100) == 40);
}

TEST_CASE("fit_pair: the roles divide stop-within, unless a parent has done so", "[stop-in-time]") {
  for (const auto& [of_node, of_router] : {std::pair{"30", "30"}, {"30", "0"}, {"24", "6"}}) {
    SettingsOfPair pair;
    pair.set(Setting::stop_within, of_node, of_router);
    fit_pair(pair.node, pair.router, {});
    CHECK(pair.node.number(Setting::stop_within) == 24);
    CHECK(pair.router.number(Setting::stop_within) == 6);
  }
}

TEST_CASE("why_roles_stay_apart: names what one process cannot have twice", "[inside-one-tls]") {
  SettingsOfPair pair;
  pair.set(Setting::maxclients, "1", "2");
  CHECK(why_roles_stay_apart(pair.node, pair.router).empty());
  pair.set(Setting::tls_auth_clients, "yes", "no");
  CHECK(why_roles_stay_apart(pair.node, pair.router).ends_with("tls-auth-clients"));
  pair.set(Setting::workers, "1", "2");
  CHECK(why_roles_stay_apart(pair.node, pair.router).ends_with("workers"));
}

TEST_CASE("fit_clients: the clients of both roles fit the open files", "[inside-has-budget]") {
  struct : Log {
    void write(LogLevel /*level*/, std::string_view /*text*/) override {}
  } log;
  SettingsOfPair pair;
  REQUIRE(fit_clients(pair.node, &pair.router, 20128, log).ok());
  CHECK(pair.node.number(Setting::maxclients) + pair.router.number(Setting::maxclients) == 20000);
  REQUIRE(fit_clients(pair.node, &pair.router, 1128, log).ok());
  CHECK(pair.node.number(Setting::maxclients) == 250);
  CHECK(pair.router.number(Setting::maxclients) == 750);
  CHECK(!pair.router.set(Setting::maxclients, "751").ok());
  CHECK(!fit_clients(pair.node, &pair.router, 81, log).ok());
}

}  // namespace
}  // namespace chainring::server
