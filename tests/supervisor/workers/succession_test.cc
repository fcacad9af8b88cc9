#include "supervisor/workers/succession.h"

#include "base/text.h"
#include "tests/support/fixtures.h"

namespace chainring::supervisor {
namespace {

struct SuccessionFixture {
  using Names = std::vector<std::string>;

  client::StatusReport::Member& list(const std::string& name, bool runs, bool placed) {
    std::erase_if(report.members, [&](const auto& member) { return member.name == name; });
    client::StatusReport::Member& member = report.members.emplace_back();
    member.name = name;
    member.state = runs ? client::NodeState::up : client::NodeState::absent;
    member.lease_ms = runs ? 400 : 0;
    member.renewed = runs;
    member.placed = placed;
    member.weight = 100;
    return member;
  }
  void give_slots(const Names& chain) { report.ranges = {{0, 16383, 1, chain, 0, {}}}; }
  [[nodiscard]] SuccessionStep step() const { return succession_step(members, report); }
  [[nodiscard]] std::string changes() const {
    Names texts;
    for (const client::RingChange& change : step().changes) texts.push_back(change.text());
    return join_with(", ", texts);
  }

  NodeMembers members;
  client::StatusReport report;
};

}  // namespace

TEST_CASE_METHOD(SuccessionFixture, "succession_step: a former member runs until it has no slots",
                 "[workers-take-over]") {
  members = node_members("n1", 2, 3);
  list("n1-1", true, true);
  list("n1-2", true, true);
  list("n1-3", false, true);
  give_slots({"n1-3"});
  CHECK(step().start == Names{"n1-3"});
  CHECK(changes() == "remove n1-3");

  members.started = {"n1-3"};
  list("n1-3", true, false);
  CHECK(step().stop.empty());
  give_slots({"n1-1"});
  CHECK(step().stop == Names{"n1-3"});
  CHECK_FALSE(step().is_complete);

  members.started.clear();
  list("n1-3", false, false);
  CHECK(step().is_complete);
}

TEST_CASE_METHOD(SuccessionFixture, "succession_step: new workers get the place and the weight of their node") {
  members = node_members("n1", 2, 0);
  list("n1", false, true).weight = 200;
  list("n1-1", true, false);
  CHECK(changes().empty());  // until all have registered
  CHECK_FALSE(step().is_complete);
  list("n1-2", true, false);
  CHECK(changes() == "weight n1-1 200, weight n1-2 200, add n1");
}

TEST_CASE_METHOD(SuccessionFixture, "succession_step: other nodes and idle nodes are left alone") {
  members = node_members("n1", 2, 2);
  list("n1-1", true, false);
  list("n1-2", true, false);
  list("n1-3", false, true);  // this node never had three workers
  give_slots({"n1-3"});
  CHECK(step().is_complete);

  list("n1", true, true);  // somebody else runs it
  give_slots({"n1"});
  CHECK(step().start.empty());
  CHECK(changes().empty());
  CHECK_FALSE(step().is_complete);
}

TEST_CASE_METHOD(SuccessionFixture, "is_left_over: only the files of unused names in this cluster are",
                 "[workers-take-over]") {
  members = node_members("n1", 1, 0);
  report.cluster_id = "ab";
  list("n1", true, true).id = 7;
  list("n1-2", false, false);
  server::NodeFile file{server::NodeFile::Kind::log, 1, "n1-2", "ab", ""};
  report.last_loss = {.slots = 1, .last_member = 6};
  REQUIRE(is_left_over(file, members, report));
  SECTION("a present worker") { file.member = "n1"; }
  SECTION("another cluster") { file.cluster = "cd"; }
  SECTION("a running process") { list("n1-2", true, false); }
  SECTION("a node of the ring") { list("n1-2", false, true); }
  SECTION("a member of a chain") { give_slots({"n1-2"}); }
  SECTION("a loss since the start") { report.last_loss = {.slots = 1, .last_member = 7}; }
  CHECK_FALSE(is_left_over(file, members, report));
}

TEST_CASE_METHOD(SuccessionFixture, "can_spare_files: only while all slots are served and safe",
                 "[workers-take-over]") {
  report.copies = 3;
  report.slots.served = 16384;
  list("n1", true, true).log = client::NodeLogState::counts;
  list("n2", true, true);
  give_slots({"n1", "n2"});
  REQUIRE(can_spare_files(report));
  SECTION("a slot is lost") { --report.slots.served; }
  SECTION("slots are sealed") { report.stop.state = client::StopState::saving; }
  SECTION("a copy is missing") { list("n3", false, true); }
  SECTION("no log counts") { list("n1", true, true).log = client::NodeLogState::behind; }
  SECTION("a new leader has not heard a member") { list("n2", true, true).renewed = false; }
  CHECK_FALSE(can_spare_files(report));
}

}  // namespace chainring::supervisor
