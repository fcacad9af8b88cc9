#include "cli/commands/restart_progress.h"

#include <catch2/catch.hpp>

namespace chainring::cli {
namespace {

std::vector<RunningService> services_in(std::string_view json) { return running_services(*client::parse_status(json)); }

std::string titles_of(const std::vector<RunningService>& services) {
  std::string titles;
  for (const RunningService& service : services) titles += service.title + ";";
  return titles;
}

TEST_CASE("not_restarted: a service is back when it runs, and none of its old processes does") {
  const std::vector<RunningService> before = services_in(R"({
    "coordinators": [{"name": "c1", "incarnation": "1"}, {"name": "c2", "incarnation": "2"}, {"name": "c3"}],
    "members": [{"name": "n1", "incarnation": "3", "renewed": true, "lease_ms": 9},
                {"name": "n2", "incarnation": "4", "renewed": true, "lease_ms": 9},
                {"name": "n3", "incarnation": "5", "renewed": true, "lease_ms": 0}],
    "routers": [{"name": "r1.1", "worker_of": "r1", "incarnation": "6"},
                {"name": "r1.2", "worker_of": "r1", "incarnation": "7"}]})");
  CHECK(titles_of(before) == "coordinator c1;coordinator c2;node n1;node n2;router r1;");

  // n1 has workers now. The new leader only assumes that the old processes have leases.
  const std::vector<RunningService> now = services_in(R"({
    "coordinators": [{"name": "c1", "incarnation": "a"}, {"name": "c2", "incarnation": "2"}],
    "members": [{"name": "n1", "incarnation": "3", "lease_ms": 9}, {"name": "n2", "incarnation": "4", "lease_ms": 9},
                {"name": "n1.1", "worker_of": "n1", "incarnation": "b", "renewed": true, "lease_ms": 9}],
    "routers": [{"name": "r1.1", "worker_of": "r1", "incarnation": "c"},
                {"name": "r1.2", "worker_of": "r1", "incarnation": "7"}]})");
  CHECK(titles_of(not_restarted(before, now)) == "coordinator c2;node n2;router r1;");
}

TEST_CASE("rolling_order: a host's router comes before its node, and the leader comes last") {
  CHECK(titles_of(rolling_order(*client::parse_status(R"({"leader": "c1",
    "coordinators": [{"name": "c1", "host": "a", "incarnation": "1"}, {"name": "c2", "host": "b", "incarnation": "2"}],
    "members": [{"name": "n1", "host": "a", "incarnation": "3", "renewed": true, "lease_ms": 9}],
    "routers": [{"name": "r1", "host": "a", "incarnation": "4"}]})"))) ==
        "coordinator c2;router r1;node n1;coordinator c1;");
}

TEST_CASE("why_not_back: tells a dead process, an old one and another wire version apart") {
  const auto why = [](const Result<ProcessInfo>& answer, int64_t leader_wire_version = 30) {
    return why_not_back({"node n1", "h", 1}, answer, "old", leader_wire_version);
  };
  CHECK(why(Status(ErrorCode::unavailable, "refused")) == "node n1 at h:1 has not come back: refused");
  CHECK_THAT(why(ProcessInfo{"old", "29"}), Catch::Contains("has not exited"));
  CHECK_THAT(why(ProcessInfo{"new", "29"}), Catch::Contains("has wire version 29, but the leader has 30"));
  CHECK_THAT(why(ProcessInfo{"new", ""}), Catch::Contains("has an earlier wire version"));
  CHECK_THAT(why(ProcessInfo{"new", "30"}), Catch::Contains("has not joined"));
  CHECK_THAT(why(ProcessInfo{"new", "29"}, -1),
             Catch::Contains("wire version 29, but the coordinators have no leader"));
}

}  // namespace
}  // namespace chainring::cli
