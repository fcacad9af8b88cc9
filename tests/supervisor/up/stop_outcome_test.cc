#include "supervisor/up/stop_outcome.h"

#include "base/text.h"
#include "tests/support/fixtures.h"

namespace chainring::supervisor {
namespace {

client::StatusReport two_chains() {
  client::StatusReport report;
  report.ranges = {{0, 99, 1, {"n1", "n2"}, 0, {}}, {100, 16383, 1, {"n2", "n3"}, 0, {}}};
  return report;
}

}  // namespace

TEST_CASE("judge_stop: slots are lost when they are not saved and all their nodes have failed", "[loss-is-reported]") {
  StopFacts facts{.before = two_chains(), .failed_nodes = {{"n1", "died"}, {"n3", "died"}}};
  CHECK(judge_stop(facts).ok());
  facts.failed_nodes = {{"n1", "died"}, {"n2", "died"}};
  CHECK(contains(judge_stop(facts).message(), "up to 100 of 16384 slots"));
  SECTION("unless the coordinators have confirmed the shutdown") { facts.confirmed = true; }
  SECTION("unless the nodes had saved them before") { facts.after.emplace(two_chains()).stop.saved = 16384; }
  SECTION("unless the operator wants it") { facts.before->settings = {{"save-on-stop", "no"}}; }
  CHECK(judge_stop(facts).ok());
}

TEST_CASE("judge_stop: CONFIG SET save-on-stop overrides the option", "[loss-is-reported]") {
  StopFacts facts{.save_on_stop = false, .refusal = "n1 is absent", .after = two_chains()};
  CHECK(judge_stop(facts).ok());
  facts.after->settings = {{"save-on-stop", "yes"}};
  CHECK_FALSE(judge_stop(facts).ok());
}

TEST_CASE("judge_stop: nodes with append-only logs save in any case, and what they have not saved is not called lost",
          "[loss-is-reported]") {
  StopFacts facts{.save_on_stop = false, .appendonly = true, .failed_nodes = {{"n1", "died"}, {"n2", "died"}}};
  SECTION("without a coordinator") {}
  SECTION("with one") { facts.before = two_chains(); }
  SECTION("after CONFIG SET") {
    facts.appendonly = false;
    facts.before.emplace(two_chains()).settings = {{"appendonly", "yes"}};
  }
  CHECK(is_meant_to_keep(facts));
  const Status outcome = judge_stop(facts);
  CHECK(contains(outcome.message(), "the next start loads them from the append-only logs"));
  CHECK_FALSE(contains(outcome.message(), "LOST"));
}

TEST_CASE("judge_stop: without a coordinator, any failed node may have lost keys", "[loss-is-reported]") {
  StopFacts facts;
  CHECK(judge_stop(facts).ok());
  facts.failed_nodes = {{"n1", "died"}};
  CHECK(contains(judge_stop(facts).message(), "keys may be LOST"));
  facts.may_hold_data = false;
  CHECK(judge_stop(facts).ok());
}

TEST_CASE("judge_stop: without a coordinator, the nodes' table shows that other copies are saved",
          "[loss-is-reported]") {
  protocol::TableMessage table;
  table.version = 7;
  for (const MemberId id : {1U, 2U, 3U}) {
    protocol::TableMember& member = table.members.emplace_back();
    member.id = id;
    member.name = concat('n', id);
    member.incarnation = 100 + id;
  }
  table.ranges = {{0, 99, 1, {1, 2}, 0, {}, {}}, {100, 16383, 1, {2, 3}, 0, {}, {}}};
  StopFacts facts{.failed_nodes = {{"n1", "died"}}};
  facts.statements = {{0, "n2", 102, 0, 0, table}, {0, "n3", 103, 0, 0, table}};
  CHECK(judge_stop(facts).ok());
  SECTION("the other copy fails to save") { facts.failed_nodes["n2"] = "died"; }
  SECTION("the other node was restarted, and is empty") { facts.statements[0] = {0, "n2", 202, 0, 0, {}}; }
  SECTION("a newer table has moved slots to the dead node") {
    facts.statements[1].table.version = 8;
    facts.statements[1].table.ranges[1].chain = {1};
  }
  CHECK(contains(judge_stop(facts).message(), "keys may be LOST"));
}

TEST_CASE("can_be_rescued: not when dead nodes explain the refusal, unless a disk is full too") {
  client::StatusReport report = two_chains();
  CHECK(can_be_rescued(report, {"n2"}));
  CHECK_FALSE(can_be_rescued(report, {"n3"}));
  report.problems = {{"disk_without_room", "", ""}};
  CHECK(can_be_rescued(report, {"n3"}));
}

TEST_CASE("judge_stop: the exit of a node stands for its workers", "[loss-is-reported]") {
  client::StatusReport report;
  report.ranges = {{0, 99, 1, {"n1-1", "n1-2"}, 0, {}}, {100, 16383, 1, {"n1-2", "n2-1"}, 0, {}}};
  CHECK(contains(judge_stop({.before = report, .failed_nodes = {{"n1", "died"}}}).message(), "up to 100 of"));
  CHECK(can_be_rescued(report, {"n1"}));
}

}  // namespace chainring::supervisor
