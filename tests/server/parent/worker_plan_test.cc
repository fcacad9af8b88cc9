#include "server/parent/worker_plan.h"

#include "tests/support/fixtures.h"

namespace chainring::server {

TEST_CASE("plan_workers: nodes count ports up, and routers share theirs") {
  for (const Role role : {kNodeRole, kRouterRole}) {
    Settings settings(role);
    REQUIRE(settings.set(Setting::name, "a").ok());
    REQUIRE(settings.set(Setting::port, "7000").ok());
    REQUIRE(settings.set(Setting::logfile, "/nowhere/x.log").ok());
    const auto workers = plan_workers(settings, 3);
    REQUIRE(workers.ok());
    CHECK(workers->at(2).port == (role == kNodeRole ? 7002 : 7000));
    CHECK(workers->at(2).settings ==
          SettingValues{{"name", "a-3"}, {"workers", "3"}, {"http-port", "8002"}, {"logfile", "/nowhere/x.a-3.log"}});
    CHECK(plan_workers(settings, 1)->at(0).name == "a");

    REQUIRE(settings.set(Setting::http_port, "6998").ok());
    CHECK(contains(plan_workers(settings, 3).status().message(), "overlap with those for port"));
    REQUIRE(settings.set(Setting::name, std::string(63, 'a')).ok());
    CHECK(contains(plan_workers(settings, 2).status().message(), "at most 64 characters"));
  }
}

TEST_CASE("worker_announce_port: the announced ports keep their distances") {
  Settings settings(kNodeRole);
  REQUIRE(settings.set(Setting::name, "a").ok());
  CHECK(worker_announce_port(settings, 7402) == 0);
  REQUIRE(settings.set(Setting::announce_port, "65534").ok());
  CHECK(worker_announce_port(settings, 7402) == 65535);
  CHECK(worker_announce_port(settings, 0) == 0);
  CHECK(plan_workers(settings, 2).ok());
  CHECK(contains(plan_workers(settings, 3).status().message(), "would announce ports above 65535"));
}

}  // namespace chainring::server
