// The reports that an operator sees before a decision that cannot be undone.
#include "client/lost_report.h"
#include "client/recovery_report.h"
#include "tests/support/fixtures.h"

namespace chainring::client {
namespace {

LostReport lost_example() {
  const Result<LostReport> report = parse_lost(
      R"({"chains":[{"first":0,"last":9,"epoch":3,"lost":true,"members":[1]},)"
      R"({"first":10,"last":10,"epoch":4,"lost":false,"members":[1,2]},)"
      R"({"first":20,"last":20,"epoch":4,"lost":false,"members":[2,3]},)"
      R"({"first":30,"last":39,"epoch":4,"lost":false,"members":[2]}],"slots":22,"lost":10,)"
      R"("members":[{"id":1,"name":"n1","host":"h","port":7401,"state":"gone","slots":11,"lapsed_ms":90000},)"
      R"({"id":2,"name":"n2","host":"h","port":7402,"state":"absent","slots":12,"lapsed_ms":94000},)"
      R"({"id":3,"name":"n3","host":"h","port":7403,"state":"absent","slots":1,"lapsed_ms":1000}]})");
  REQUIRE(report.ok());
  return *report;
}

}  // namespace

TEST_CASE("slots_to_empty: slots that may come back from logs are not counted as emptied") {
  LostReport report = lost_example();
  report.chains[0].logged = report.chains[1].logged = report.chains[1].saved = report.chains[3].saved = true;
  const SlotsToEmpty given = slots_to_empty(report, {"n2"});
  CHECK(given.in_logs == 1);
  CHECK(given.saved == 10);
  CHECK(given.emptied() == 10);
  CHECK(logged_slots(report) == 11);
}

TEST_CASE("awaited_nodes: absent nodes of slots with logs, and gone ones that the leader waits for") {
  LostReport report = lost_example();
  report.chains[1].logged = true;
  CHECK(awaited_nodes(report, {}) == std::vector<std::string>{"n2"});
  report.log_wait.emplace().awaited = {"n1"};
  CHECK(awaited_nodes(report, {}) == std::vector<std::string>{"n1", "n2"});
  CHECK(awaited_nodes(report, {"n2", "n1"}).empty());
}

TEST_CASE("slots_to_empty: slots of which everybody is gone, or absent and named, as runs") {
  const LostReport report = lost_example();
  CHECK(slots_to_empty(report, {}).slots == std::vector<std::string>{"0-9"});
  CHECK(slots_to_empty(report, {}).count == 10);
  CHECK(slots_to_empty(report, {"n2"}).slots == std::vector<std::string>{"0-10", "30-39"});
  CHECK(slots_to_empty(report, {"n3"}).count == 10);
  CHECK(slots_to_empty(report, {"n2", "n3"}).slots == std::vector<std::string>{"0-10", "20", "30-39"});
  CHECK(slots_to_empty(report, {"n2", "n3"}).count == 22);
  CHECK(slots_to_empty(LostReport(), {"n2"}).slots.empty());
}

TEST_CASE("is_declared_gone: the name of a node covers its workers", "[name-covers-workers]") {
  using Names = std::vector<std::string>;
  LostReport report = lost_example();
  report.members[1].name = "n2-1";
  report.members[2].name = "n2-2";
  report.chains[2].logged = true;
  report.may_have_kept = Names{"n2-3", "n4-1"};
  CHECK(first_unknown_name({"n2"}, report) == "n2");
  CHECK(gone_advice(report, {"n2-1", "n2-2"}).ends_with("add --gone n2-1 --gone n2-2"));
  report.with_workers = Names{"n2", "n4"};
  CHECK(first_unknown_name({"n2", "n2-1"}, report).empty());
  CHECK(slots_to_empty(report, {"n2"}).count == 22);
  CHECK(awaited_nodes(report, {"n2"}).empty());
  CHECK(gone_holders({"n2", "n4"}, report) == Names{"n2"});
  CHECK(gone_advice(report, {"n2-1", "n1", "n2-2", "n4-1"}).ends_with("add --gone n2 --gone n1 --gone n4-1"));
}

TEST_CASE("first_unknown_name: the name that no node of the report has") {
  const LostReport report = lost_example();
  CHECK(first_unknown_name({}, report).empty());
  CHECK(first_unknown_name({"n2", "n3"}, report).empty());
  CHECK(first_unknown_name({"n2", "n33"}, report) == "n33");
}

TEST_CASE("to_text: who held what nobody serves, and who of them may come back") {
  const std::string text = to_text(lost_example());
  CHECK(contains(text, "22 slots cannot be served"));
  CHECK(contains(text, "n1    h:7401   11     gone for good"));
  CHECK(contains(text, "absent for 94 s; if its process is alive"));
}

TEST_CASE(
    "to_text: a recovery says what it begins with, who was not asked, what is not covered, and that locks are lost") {
  const Result<RecoveryReport> report =
      parse_recovery(R"({"cluster_id":"c1","generation":2,"version":14,"lease_ms":450,)"
                     R"("stated":[{"name":"n1","version":14,"slots":100},{"name":"n4","version":0,"slots":0}],)"
                     R"("silent":[{"name":"n2","version":0,"slots":16384}],)"
                     R"("uncovered":[{"first":100,"last":16383}],"uncovered_slots":16284})");
  REQUIRE(report.ok());
  CHECK(report->lease_ms == 450);
  const std::string text = to_text(*report);
  CHECK(contains(text, "cluster c1: generation 2 starts from version 14 of the cluster map"));
  CHECK(contains(text, "n4    none  0"));
  CHECK(contains(text, "NOT ASKED: n2, which holds 16384 slots"));
  CHECK(contains(text, "NOT COVERED: 16284 slots, which none of these nodes holds: 100-16383\n"));
  CHECK(contains(text, "LOST: all locks"));
  CHECK_FALSE(parse_recovery("[]").ok());
}

}  // namespace chainring::client
