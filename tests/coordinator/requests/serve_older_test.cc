// An operator lets slots start from append-only logs that are not the latest ones, or gives these logs up.
#include "coordinator/requests/lost_slots.h"
#include "tests/coordinator/status/logs_as_told.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct LostLogs : LogsAsTold {
  using Words = std::vector<std::string_view>;

  Result<ServeOlderEntry> older(const Words& args) { return plan_serve_older(ring, leases, now, args, wait()); }
  Result<ServeEmptyEntry> empty(const Words& args) { return plan_serve_empty(ring, leases, now, args, wait()); }
  static std::string why_not(const auto& planned) { return std::string(planned.status().message()); }
  // The logs of the slots 0 to 9 were behind, and the other slots are served again.
  void get_stuck() {
    for (const MemberId id : {1, 2}) ring.apply(LogStateEntry{{id, 2, protocol::LogState::behind}});
    restart_all({log_of(1, 40), log_of(2, 45), log_of(3, 50), log_of(4, 50)});
    activate(load());
  }
};

TEST_CASE("plan_serve_older: an absent member is given up only by name, and one with a lease never", "[serve-older]") {
  LostLogs f;
  for (const MemberId id : {1, 2, 3}) f.restart(id, {f.log_of(id, 50)});
  CHECK_THAT(f.why_not(f.older({})), Catch::Contains("n4 (member 4 at host-n4:7401) is only absent"));
  CHECK_THAT(f.why_not(f.older({"GONE", "n4", "n1"})), Catch::Contains("n1 has a lease"));
  CHECK_THAT(f.why_not(f.older({"GONE", "n4", "n9"})), Catch::Contains("no node 'n9'"));
  CHECK_THAT(f.why_not(f.older({"GONE"})), Catch::Contains("must be followed"));
  CHECK_THAT(f.why_not(f.older({"0-9"})), Catch::Contains("only GONE"));
  const Result<ServeOlderEntry> planned = f.older({"gone", "n4"});
  REQUIRE(planned.ok());
  CHECK(planned->members == Chain{1, 2, 3, 4});
  CHECK(planned->gone == Chain{4});
  SECTION("the node has come back in time") {
    f.grant({4});
    CHECK_THAT(f.why_not(f.older({"GONE", "n4"})), Catch::Contains("n4 has a lease"));
  }
  SECTION("the slots start without it") {
    f.ring.apply(*planned);
    f.ring.apply(CrashSealEntry{});
    CHECK(f.load() != 0);
    CHECK_FALSE(f.start().is_older);
  }
}

TEST_CASE("plan_serve_older: a node whose next process has died too is awaited until it is named", "[serve-older]") {
  LostLogs f;
  f.restart_all({f.log_of(1, 50), f.log_of(2, 50), f.log_of(3, 50), f.log_of(4, 50)});
  f.kill(8);
  CHECK_THAT(f.why_not(f.older({})), Catch::Contains("n4 does not run") && Catch::EndsWith("add GONE n4"));
  SECTION("by serve-older") {
    const Result<ServeOlderEntry> planned = f.older({"GONE", "n4"});
    REQUIRE(planned.ok());
    f.ring.apply(*planned);
  }
  SECTION("by serve-empty, which empties nothing") {
    const Result<ServeEmptyEntry> planned = f.empty({"0-16383", "GONE", "n4"});
    REQUIRE(planned.ok());
    CHECK(planned->runs.empty());
    f.ring.apply(*planned);
  }
  CHECK(f.load() != 0);
}

TEST_CASE("plan_serve_older: concerns only the slots that stand still", "[serve-older]") {
  LostLogs f;
  f.get_stuck();
  const Result<ServeOlderEntry> planned = f.older({});
  REQUIRE(planned.ok());
  CHECK(planned->members == Chain{1, 2});
  CHECK(planned->gone.empty());
  f.ring.apply(*planned);
  f.activate(f.load());
  CHECK(f.ring.range_of(0).chain == Chain{6});
  CHECK_THAT(f.why_not(f.older({})), Catch::Contains("no slot waits"));
}

TEST_CASE("plan_serve_older: is refused where it would change nothing") {
  LostLogs f;
  SECTION("the logs count") {
    f.restart_all({f.log_of(1, 50), f.log_of(2, 50), f.log_of(3, 50), f.log_of(4, 50)});
    CHECK_THAT(f.why_not(f.older({})), Catch::Contains("about to be loaded"));
  }
  SECTION("there are no logs") {
    for (const MemberId id : {1, 2, 3, 4}) f.restart(id, {});
    CHECK_THAT(f.why_not(f.older({})), Catch::Contains("RING SERVE-EMPTY"));
  }
}

TEST_CASE("plan_serve_empty: slots with append-only logs are emptied only when no log counts", "[serve-older]") {
  LostLogs f;
  const auto lost = [&] { return lost_json(f.ring, f.leases, f.now, f.wait()); };
  SECTION("a log may count") {
    f.restart_all({f.log_of(1, 50), f.log_of(2, 50), f.log_of(3, 50), f.log_of(4, 50)});
    if (GENERATE(false, true)) f.kill(8);
    CHECK_THAT(f.why_not(f.empty({"0-16383"})), Catch::Contains("RING SERVE-OLDER"));
    CHECK_THAT(lost(), Catch::Contains(R"("lost":false,"saved":true,"members":[1,2],"logged":true})"));
  }
  SECTION("the other slots are in their first barrier") {
    for (const MemberId id : {1, 2}) f.restart(id, {});
    for (const MemberId id : {3, 4}) f.restart(id, {f.log_of(id, 50)});
    REQUIRE(f.load() != 0);
    const Result<ServeEmptyEntry> planned = f.empty({"0-16383"});
    REQUIRE(planned.ok());
    CHECK(slot_count(planned->runs) == 10);
  }
  SECTION("none counts") {
    f.get_stuck();
    CHECK_THAT(lost(), Catch::Contains(R"("lost":true,"members":[1,2],"logged":true}],"slots":10,"lost":10,)") &&
                           Catch::Contains(R"("log_wait":{"state":"stuck","slots":10,)"));
    const Result<ServeEmptyEntry> planned = f.empty({"0-9"});
    REQUIRE(planned.ok());
    CHECK(slot_count(planned->runs) == 10);
  }
}

}  // namespace
}  // namespace chainring::coordinator
