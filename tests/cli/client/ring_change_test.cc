#include "client/ring_change.h"

#include "client/ring_connection.h"
#include "supervisor/up/node_manager.h"
#include "tests/cli/program.h"

namespace chainring::cli {
namespace {

using Kind = client::RingChange::Kind;

client::StatusReport::Member member(const std::string& name, const std::string& state, int64_t slots,
                                    int64_t weight = 100) {
  client::StatusReport::Member made;
  made.name = name;
  made.state = state;
  made.slots = slots;
  made.weight = weight;
  made.lease_ms = state == "absent" ? 0 : 400;
  return made;
}

client::StatusReport ring_of(const std::vector<client::StatusReport::Member>& members) {
  client::StatusReport report;
  report.copies = 3;
  report.members = members;
  return report;
}

client::ReshardReport moving(const std::string& change) {
  client::ReshardReport report;
  report.state = "moving";
  report.change = change;
  return report;
}

}  // namespace

TEST_CASE("RingChange: its words are those of RING, its text is that of the reports") {
  CHECK(client::RingChange{Kind::add, "n4", 0}.words() == std::vector<std::string>{"ADD", "n4"});
  CHECK(client::RingChange{Kind::remove, "n1", 0}.text() == "remove n1");
  CHECK(client::RingChange{Kind::weight, "n2", 200}.words() == std::vector<std::string>{"WEIGHT", "n2", "200"});
  CHECK(client::RingChange{Kind::weight, "n2", 200}.text() == "weight n2 200");
  CHECK(client::RingChange{Kind::copies, "", 2}.words() == std::vector<std::string>{"COPIES", "2"});
  CHECK(client::RingChange{Kind::copies, "", 2}.text() == "copies 2");
}

TEST_CASE("is_in_effect: for each kind of change") {
  const client::StatusReport ring =
      ring_of({member("n1", "up", 16384), member("n2", "absent", 5, 200), member("n2", "gone", 0),
               member("n3", "joining", 0), member("n4", "joining", 7)});
  CHECK(client::is_in_effect({Kind::add, "n1", 0}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::add, "n2", 0}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::add, "n3", 0}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::add, "n9", 0}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::remove, "n1", 0}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::remove, "n2", 0}, ring));
  CHECK(client::is_in_effect({Kind::remove, "n3", 0}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::remove, "n4", 0}, ring));  // still holds something
  CHECK(client::is_in_effect({Kind::remove, "n9", 0}, ring));
  client::StatusReport::Member dead = member("n5", "absent", 0);
  CHECK_FALSE(client::is_in_effect({Kind::remove, "n5", 0}, ring_of({dead})));
  dead.placed = false;
  CHECK(client::is_in_effect({Kind::remove, "n5", 0}, ring_of({dead})));
  CHECK(client::is_in_effect({Kind::weight, "n2", 200}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::weight, "n1", 200}, ring));
  CHECK(client::is_in_effect({Kind::copies, "", 3}, ring));
  CHECK_FALSE(client::is_in_effect({Kind::copies, "", 2}, ring));
}

TEST_CASE("is_under_way: alone, among others, and while it is undone") {
  const client::RingChange add{Kind::add, "n4", 0};
  for (const char* change :
       {"add n4", "add n4, weight n1 200", "copies 2, add n4", "undo add n4", "undo copies 2, add n4"}) {
    INFO(change);
    CHECK(client::is_under_way(add, moving(change)));
  }
  for (const char* change : {"", "add n40", "add n5", "remove n4, copies 2", "undo add n5"}) {
    INFO(change);
    CHECK_FALSE(client::is_under_way(add, moving(change)));
  }
  client::ReshardReport idle = moving("add n4");
  idle.state = "idle";
  CHECK_FALSE(client::is_under_way(add, idle));
}

TEST_CASE("idle_node: one that waits, and not one that only came back") {
  CHECK(client::idle_node(ring_of({member("n1", "up", 9), member("n4", "joining", 0)}), {"n1", "n4"}) == "n4");
  CHECK(client::idle_node(ring_of({member("n4", "joining", 0)}), {"n1"}).empty());  // somebody else's
  CHECK(client::idle_node(ring_of({member("n4", "joining", 3)}), {"n4"}).empty());
  CHECK(client::idle_node(ring_of({member("n4", "absent", 3), member("n4", "joining", 0)}), {"n4"}).empty());
  CHECK(client::idle_node(ring_of({member("n4", "gone", 0), member("n4", "joining", 0)}), {"n4"}) == "n4");
  client::StatusReport lapsed = ring_of({member("n4", "joining", 0)});
  lapsed.members[0].lease_ms = 0;
  CHECK(client::idle_node(lapsed, {"n4"}).empty());
}

TEST_CASE("ChangeWatch: a change ends when it was seen and is seen no more, or is in effect") {
  using Verdict = client::ChangeWatch::Verdict;
  const auto no = [] { return false; };
  const auto yes = [] { return true; };
  const client::RingChange add{Kind::add, "n4", 0};
  client::ChangeWatch watch(add, 0);
  CHECK(watch.evaluate(client::ReshardReport{}, 1, no) == Verdict::goes_on);  // not begun yet
  CHECK(watch.evaluate(moving("add n4"), 2, no) == Verdict::goes_on);
  CHECK(watch.evaluate(moving("add n5"), 3, no) == Verdict::ended);
  CHECK(watch.evaluate(client::ReshardReport{}, 3, no) == Verdict::ended);

  client::ChangeWatch quick(add, 0);
  CHECK(quick.evaluate(client::ReshardReport{}, 1, yes) == Verdict::ended);

  client::ChangeWatch never(add, 0);
  CHECK(never.evaluate(client::ReshardReport{}, 4 * kMicrosPerSecond, no) == Verdict::goes_on);
  CHECK(never.evaluate(client::ReshardReport{}, 6 * kMicrosPerSecond, no) == Verdict::unseen);
}

TEST_CASE("removal_step: a node is stopped when it is out of the ring, and stays when its removal was taken back") {
  client::StatusReport ring = ring_of({member("n1", "leaving", 5), member("n2", "up", 9)});
  ring.reshard = moving("remove n1");
  CHECK(supervisor::removal_step(ring, "n1") == supervisor::RemovalStep::wait);
  ring.members[0] = member("n1", "joining", 0);  // drained, and the coordinators have not finished
  CHECK(supervisor::removal_step(ring, "n1") == supervisor::RemovalStep::wait);
  ring.reshard = client::ReshardReport{};
  CHECK(supervisor::removal_step(ring, "n1") == supervisor::RemovalStep::stop);
  CHECK(supervisor::removal_step(ring, "n2") == supervisor::RemovalStep::stay);
  ring.reshard = moving("add n5");
  CHECK(supervisor::removal_step(ring, "n1") == supervisor::RemovalStep::stop);
  ring.reshard = moving("add n1");
  CHECK(supervisor::removal_step(ring, "n1") == supervisor::RemovalStep::stay);
}

TEST_CASE("leader_in: what a coordinator says that does not lead") {
  const client::RedisEndpoint asked{"h", 1, "secret"};
  const auto leader = client::leader_in("NOTLEADER this coordinator does not lead; ask 10.0.0.2:7302", asked);
  REQUIRE(leader.has_value());
  CHECK(leader->host == "10.0.0.2");
  CHECK(leader->port == 7302);
  CHECK(leader->password == "secret");
  for (const std::string_view other :
       {"NOTLEADER the coordinators have no leader at the moment; try again", "ERR no such: 7302", "NOTLEADER ask :1",
        "NOTLEADER ask h:0", "NOTLEADER ask h:70000", "NOTLEADER ask h:", ""}) {
    INFO(other);
    CHECK_FALSE(client::leader_in(other, asked).has_value());
  }
}

TEST_CASE("explained: a missing leader is no missing slot, and addresses are asked for when nobody answers there") {
  for (const char* error : {"CLUSTERDOWN the slot is not served at the moment and the command was not executed",
                            "NOTLEADER the coordinators have no leader at the moment; try again",
                            "TRYAGAIN the coordinators have no leader within reach; the command was not executed"}) {
    INFO(error);
    const std::string text = client::explain_error(client::error_of_reply(error));
    CHECK(text.starts_with("no leading coordinator is reachable"));
    CHECK(text.find("--host") == std::string::npos);
    CHECK(text.find("recover") == std::string::npos);
  }
  CHECK(client::explain_error(Status(ErrorCode::invalid_argument, "ERR n9 is not in the ring")) ==
        "n9 is not in the ring");
  const std::string unreachable =
      client::explain_error(Status(ErrorCode::unavailable, "cannot connect to h:1: refused"));
  CHECK(unreachable.starts_with("cannot connect to h:1: refused\ngive a router or a coordinator"));
}

}  // namespace chainring::cli
