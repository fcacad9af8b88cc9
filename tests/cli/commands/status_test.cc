#include <algorithm>
#include <fstream>
#include <sstream>

#include "client/status_report.h"
#include "coordinator/report/json.h"
#include "tests/support/fixtures.h"
#include "tests/support/source_path.h"

namespace chainring::cli {
namespace {

std::string testdata(const std::string& name) {
  std::ifstream file(testing::source_path("tests/cli/testdata/") + name);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

client::StatusReport example() {
  const Result<client::StatusReport> report = client::parse_status(testdata("status.json"));
  REQUIRE(report.ok());
  return *report;
}

}  // namespace

TEST_CASE("parse_status: every field of docs/status.md arrives") {
  const client::StatusReport report = example();
  CHECK(report.cluster_id == "5f3c9a1b00e4d2aa");
  CHECK(report.generation == 1);
  CHECK(report.version == 12);
  CHECK(report.leader == "c1");
  CHECK(report.term == 3);
  CHECK(report.copies == 3);
  REQUIRE(report.coordinators.size() == 3);
  CHECK(report.coordinators[1].port == 7302);
  CHECK(report.coordinators[1].applied == 344);
  CHECK(report.coordinators[2].state == coordinator::CoordinatorState::unreachable);
  CHECK(report.coordinators[2].last_heard_ms == 98000);
  REQUIRE(report.members.size() == 3);
  CHECK(report.members[2].id == 3);
  CHECK(report.members[2].incarnation == "0123456789abcdef");
  CHECK(report.members[2].lease_ms == 448);
  CHECK(report.members[2].head_slots == 8191);
  CHECK(report.members[2].weight == 200);
  CHECK(report.members[2].zone == "west");
  REQUIRE(report.routers.size() == 1);
  CHECK(report.routers[0].version == 12);
  REQUIRE(report.ranges.size() == 4);
  CHECK(report.ranges[1].next_epoch == 9);
  CHECK(report.ranges[1].next_chain == std::vector<std::string>{"n3", "n1", "n2"});
  CHECK(report.slots.assigned == 16384);
  CHECK(report.slots.served == 16368);
  CHECK(report.slots.changing == 16);
  CHECK(report.slots.lost == 1);
  CHECK(report.slots.standing == 3);
  CHECK(report.slots.short_of == 16384);
  CHECK(report.locks.count == 2);
  CHECK(report.locks.token == 17);
  CHECK(report.reshard.change == "add n3");
  CHECK(report.reshard.slots_left == 4096);
  REQUIRE(report.members[0].load);
  CHECK_FALSE(report.members[1].load);
  CHECK(report.members[0].load->keys == 70000);
  CHECK(report.members[0].load->memory_max == 42000000);
  REQUIRE(report.settings.size() == 1);
  CHECK(report.settings[0].value == "1073741824");
  CHECK(report.pause_ms == 5000);
  REQUIRE(report.problems.size() == 2);
  CHECK(report.problems[1].next == "start it again");
}

TEST_CASE("parse_status: reads back what a coordinator writes") {
  client::StatusReport report = example();
  report.coordinators[1].clock_ahead_ms = -7;
  report.last_loss = {9, 100, 3};
  report.reshard.last = {"add n4", 8000, std::nullopt, 812};
  const std::string json = coordinator::json_of(report);
  const Result<client::StatusReport> read = client::parse_status(json);
  REQUIRE(read.ok());
  CHECK(coordinator::json_of(*read) == json);
}

TEST_CASE("parse_status: other versions' answers are read as far as they go, other answers are refused") {
  const Result<client::StatusReport> sparse = client::parse_status(
      R"({"leader":null,"members":[7,{"name":"n1","lease_ms":"soon","new":1}],"slots":[],"extra":{}})");
  REQUIRE(sparse.ok());
  CHECK(sparse->leader.empty());
  REQUIRE(sparse->members.size() == 1);
  CHECK(sparse->members[0].name == "n1");
  CHECK(sparse->members[0].lease_ms == 0);
  for (const std::string_view bad : {"", "[]", "{", "-ERR unknown command", "{\"a\":1}x"}) {
    INFO(bad);
    CHECK(client::parse_status(bad).status().code() == ErrorCode::corrupt);
  }
}

TEST_CASE("to_text: a node that waits for unserved slots has no number of keys yet") {
  client::StatusReport report = example();
  report.members[0].head_slots = 0;
  CHECK(to_text(report).find(" 70000 ") == std::string::npos);
  report.slots.served = report.slots.assigned;
  CHECK(to_text(report).find(" 70000 ") != std::string::npos);
}

TEST_CASE("to_text: the tables are those of testdata/status.txt") {
  CHECK(to_text(example()) == testdata("status.txt"));
}

TEST_CASE("to_text: an empty cluster is a table too") {
  const std::string text = to_text(client::StatusReport{});
  CHECK(contains(text, "leader NONE"));
  CHECK(contains(text, "slots: 0 of 16384 served"));
  CHECK_FALSE(contains(text, "LOST"));
  CHECK(contains(text, "reshard: idle"));
  CHECK_FALSE(contains(text, "changing:"));
}

TEST_CASE("to_text: locks without a TTL and protected keys have a line each when there are some") {
  const auto report = client::parse_status(R"({"locks":{"count":5,"token":17,"without_ttl":2,"protected_keys":30}})");
  REQUIRE(report.ok());
  CHECK(contains(to_text(*report), "locks: 5 held, last token 17\nlocks without a TTL: 2\nprotected keys: 30\n"));
}

TEST_CASE("to_text: every state of a member but up is explained") {
  client::StatusReport report;
  for (const char* state : {"up", "joining", "absent", "leaving", "gone"}) {
    client::StatusReport::Member member;
    member.name = std::string("the-") + state;
    member.state = coordinator::parse_state<client::NodeState>(state);
    member.placed = false;
    report.members.push_back(member);
  }
  report.members.push_back(report.members[1]);
  report.members.back().name = "the-receiving";
  report.members.back().slots = 7;
  report.members.push_back(report.members[1]);
  report.members.back().name = "the-placed";
  report.members.back().placed = true;
  const std::string text = to_text(report);
  CHECK_FALSE(contains(text, "the-up has"));
  CHECK(contains(text,
                 "\n  the-joining has registered and is not in the ring; `chainring reshard add` gives it slots\n"));
  CHECK(contains(text, "\n  the-receiving is receiving slots\n"));
  CHECK(contains(text, "\n  the-placed has a place in the ring, and waits for its slots\n"));
  CHECK(contains(text, "\n  the-absent has lost its lease; it is not in the ring"));
  CHECK(contains(text, "\n  the-leaving is handing over its slots"));
  CHECK(contains(text, "\n  the-gone will not come back"));
}

TEST_CASE("to_text: a node hands nothing over after a rollback has ended for lack of memory", "[cancel-ends]") {
  client::StatusReport report;
  client::StatusReport::Member& member = report.members.emplace_back();
  member.name = "n4";
  member.state = client::NodeState::leaving;
  member.placed = false;
  member.slots = 7;
  report.problems.push_back({"copies_without_room", "n1 is full", "raise maxmemory"});
  report.reshard.state = client::ReshardState::idle;
  CHECK(contains(to_text(report), "n4 keeps its slots until other nodes have free memory"));
  report.reshard.state = client::ReshardState::moving;
  CHECK(contains(to_text(report), "n4 is handing over"));
}

TEST_CASE("to_text: members are sorted by name, and workers by number") {
  client::StatusReport report;
  for (const char* name : {"n2-1", "n1-10", "n1-2", "n1"}) report.members.emplace_back().name = name;
  const std::string text = to_text(report);
  CHECK(text.find("\nn1 ") < text.find("\nn1-2 "));
  CHECK(text.find("\nn1-2 ") < text.find("\nn1-10 "));
  CHECK(text.find("\nn1-10 ") < text.find("\nn2-1 "));
}

TEST_CASE("to_text: of very many moves some are shown and the rest counted") {
  client::StatusReport report;
  for (int i = 0; i < 100; ++i) report.ranges.push_back({i, i, 1, {"n1"}, 2, {"n2"}});
  const std::string text = to_text(report);
  CHECK(contains(text, "slots 19-19"));
  CHECK_FALSE(contains(text, "slots 20-20"));
  CHECK(contains(text, "and 80 more ranges"));
}

TEST_CASE("startup_wait_reason: leader, then nodes, then slots, then nothing") {
  client::StatusReport report = example();
  report.slots.lost = 0;
  CHECK(client::startup_wait_reason(report, 3).what == "2 of 3 nodes are up");
  report.members[1].state = client::NodeState::up;
  CHECK(client::startup_wait_reason(report, 3).what == "16368 of 16384 slots are served");
  report.slots.served = 16384;
  CHECK(client::startup_wait_reason(report, 3).what.empty());
  report.leader.clear();
  CHECK(client::startup_wait_reason(report, 3).what == "the coordinators are electing a leader");
  CHECK_FALSE(client::startup_wait_reason(report, 3).has_no_limit);
}

TEST_CASE("startup_wait_reason: slots that are lost are named once all nodes are there") {
  client::StatusReport report = example();  // n2 is absent and could bring back what it held
  CHECK(client::startup_wait_reason(report, 3).what == "2 of 3 nodes are up");
  report.members[1].state = client::NodeState::joining;
  CHECK(client::startup_wait_reason(report, 3).has_no_limit);
  CHECK(contains(client::startup_wait_reason(report, 3).what, "every copy of 1 slot is lost"));
}

TEST_CASE("startup_wait_reason: when no log counts, the cluster stays up for chainring serve-older") {
  client::StatusReport report = example();
  report.slots.lost = 0;
  report.members[1].state = client::NodeState::joining;
  report.stop.state = client::StopState::waiting;
  coordinator::LogWaitReport& wait = report.log_wait.emplace();
  wait.state = client::LogWaitState::stuck;
  wait.text = "no log counts";
  wait.next = "chainring serve-older helps";
  const client::WaitReason reason = client::startup_wait_reason(report, 3);
  CHECK(reason.what == "no log counts. Next: chainring serve-older helps");
  CHECK(reason.has_no_limit);
}

TEST_CASE("to_text: what a process calls itself cannot forge a row, or move the cursor") {
  client::StatusReport report = example();
  const std::string honest = to_text(report);
  report.members[0].zone = "west\nn9    10.0.0.9:7401  up";
  report.members[1].host = "\x1b[2J";
  report.reshard.trouble = "waiting for\r\n";
  const std::string text = to_text(report);
  CHECK(std::count(text.begin(), text.end(), '\n') == std::count(honest.begin(), honest.end(), '\n'));
  CHECK(contains(text, "west\\nn9"));
  CHECK(contains(text, "\\x1b[2J:"));
}

}  // namespace chainring::cli
