// The transactions over several slots that one connection sends without waiting, and what a router learns of scripts.
#include <string>
#include <vector>

#include "base/text.h"
#include "router/order/rounds.h"
#include "router/script/spanning_scripts.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// Member 1 heads the low slots, and member 2 the high ones.
struct RoundRig : test::Rig {
  RoundRig() { publish(table({1, 2})); }

  // A transaction that this slot should lead.
  static std::string rename_in(Slot slot) {
    return concat("RENAME ", test::key_in(slot), ' ', test::key_in(slot + 1), "\r\n");
  }
  static std::string get_in(Slot slot) { return concat("GET ", test::key_in(slot), "\r\n"); }
  static bool spans(const test::Arrived& arrived) { return (arrived.header.flags & protocol::kRequestSpans) != 0; }

  const ConnId client = connect();
};

}  // namespace

TEST_CASE_METHOD(RoundRig, "Rounds: a command takes part only between two transactions", "[transaction-order]") {
  send(client, rename_in(10) + get_in(16000) + rename_in(16010) + get_in(16020) + "PUBLISH a b\r\n");
  const auto round = requests(1);
  REQUIRE(round.size() == 3);
  for (size_t index = 0; index < round.size(); ++index) {
    CHECK(requests(2).empty());
    CHECK(spans(round[index]));
    CHECK(round[index].header.slot == 10);
    CHECK(round[index].header.number == index + 1);
    CHECK(round[index].header.client != 0);
    reply(1, round[index].header.id, concat(':', index, "\r\n"));
  }
  const auto behind = requests(2);
  REQUIRE(behind.size() == 1);
  CHECK_FALSE(spans(behind[0]));
  reply(2, behind[0].header.id, ":3\r\n");
  CHECK(read(client) == ":0\r\n:1\r\n:2\r\n:3\r\n");
}

TEST_CASE_METHOD(RoundRig, "Rounds: a long run of ordinary commands ends a round") {
  std::string pipeline = rename_in(10);
  for (size_t count = 0; count <= Rounds::kOrdinaryInRowMax; ++count) pipeline += get_in(16000);
  send(client, pipeline + rename_in(20));
  const auto first = requests(1);
  REQUIRE(first.size() == 1);
  reply(1, first[0].header.id, "+OK\r\n");
  CHECK(requests(2).size() == Rounds::kOrdinaryInRowMax + 1);
  CHECK(requests(1).empty());
}

TEST_CASE_METHOD(RoundRig, "Rounds: only a few carry requests that another slot should lead") {
  for (size_t round = 0; round <= Rounds::kVisitorsMax; ++round) {
    send(connect(), rename_in(static_cast<Slot>(10 * round)) + rename_in(16000));
    CHECK(requests(1).size() == (round < Rounds::kVisitorsMax ? 2 : 1));
  }
}

TEST_CASE_METHOD(RoundRig, "Rounds: a request does not fail because of the slot of another", "[group-apart]") {
  send(client, rename_in(10) + rename_in(16000) + rename_in(16010));
  const auto round = requests(1);
  REQUIRE(round.size() == 3);
  const std::string busy = "-BUSY a script is running\r\n";
  SECTION("that is down") {
    for (const test::Arrived& one : round) bounce(1, one.header.id);
    accept_links(false);
    break_link(1);
    advance(3100);
    CHECK(read(client) == test::kDown);
    CHECK(requests(2).size() == 2);
  }
  SECTION("that is busy") {
    for (const test::Arrived& one : round) reply(1, one.header.id, busy);
    CHECK(read(client) == busy);
    CHECK(requests(2).size() == 2);
  }
  SECTION("but it is not sent again after an unknown outcome") {
    advance(3100);
    CHECK(read(client) == test::kUnknown + test::kUnknown + test::kUnknown);
    CHECK(requests(2).empty());
  }
  SECTION("or after a later one has run") {
    for (const test::Arrived& one : round) reply(1, one.header.id, &one == &round.back() ? "+OK\r\n" : busy);
    CHECK(read(client) == busy + busy + "+OK\r\n");
    CHECK(requests(2).empty());
  }
}

TEST_CASE_METHOD(RoundRig, "Rounds: a pipeline for a slot that is down times out as a whole", "[bounded-wait]") {
  accept_links(false);
  break_link(1);
  send(client, rename_in(10) + rename_in(20) + get_in(30) + rename_in(40));
  const std::string four_errors = test::kDown + test::kDown + test::kDown + test::kDown;
  SECTION("and a request for a slot that is up still runs") {
    send(client, rename_in(16000));
    advance(3100);
    CHECK(read(client) == four_errors);
    CHECK(requests(2).size() == 1);
  }
  SECTION("and a later request still waits for its slot") {
    advance(2000);
    send(client, rename_in(50));
    CHECK(read(client).empty());
    advance(1100);
    CHECK(read(client) == four_errors);
    accept_links(true);
    advance(1000);
    CHECK(requests(1).size() == 1);
  }
}

TEST_CASE_METHOD(RoundRig, "Rounds: a request that was queued behind slow ones waits for a failover",
                 "[only-a-pause]") {
  send(client, rename_in(10));
  const auto first = requests(1);
  send(client, get_in(20) + rename_in(16000));
  accept_links(false);
  break_link(2);
  advance(2000);
  reply(1, first.at(0).header.id, "+OK\r\n");
  const auto second = requests(1);
  REQUIRE(second.size() == 1);
  advance(2000);
  reply(1, second[0].header.id, ":1\r\n");
  CHECK(read(client) == "+OK\r\n:1\r\n");
  accept_links(true);
  advance(1000);
  CHECK(requests(2).size() == 1);
}

TEST_CASE_METHOD(RoundRig, "Router: split-commands decides which commands are transactions", "[split-commands]") {
  const auto is_atomic = [this](std::string_view name) {
    request(connect(), {name, test::key_in(1), test::key_in(2), test::key_in(3), test::key_in(4)});
    return spans(requests(1).at(0));
  };
  CHECK(is_atomic("MSET"));
  CHECK(is_atomic("DEL"));
  split_commands("MSET,mget");
  CHECK_FALSE(is_atomic("MSET"));
  CHECK(is_atomic("DEL"));
  request(client, {"CONFIG", "SET", "split-commands", "rename"});
  CHECK_THAT(read(client), Catch::Contains("expected some of del"));
}

TEST_CASE("SpanningScripts: what it learns follows the keys, and fades", "[script-habits]") {
  using Way = SpanningScripts::Way;
  SpanningScripts scripts;
  // Returns how many of the runs were sent in that way.
  const auto count = [&](Way wanted, int runs, Place place, bool spans) {
    int found = 0;
    for (int run = 0; run < runs; ++run) {
      const Way way = scripts.take_way("f", place);
      found += way == wanted ? 1 : 0;
      if (way == Way::trial || (way == Way::pipelined && spans))
        scripts.note_run(protocol::command(protocol::CommandId::fcall), "f", place, spans);
    }
    return found;
  };
  SECTION("a slot whose runs span slows no other") {
    CHECK(count(Way::pipelined, 100, 1, false) == 99);
    CHECK(count(Way::spanning, 1000, 2, true) > 980);
    CHECK(count(Way::pipelined, 100, 1, false) == 100);
    CHECK(count(Way::pipelined, 100, 3, false) == 99);
    CHECK(count(Way::pipelined, 1000, 2, false) > 850);
  }
  SECTION("one unusual run is soon forgotten") {
    count(Way::trial, 1, 1, true);
    CHECK(count(Way::pipelined, 100, 1, false) > 90);
  }
  SECTION("a script that spans from every slot is seldom tried") {
    int trials = 0;
    for (Place place = 0; place < 1000; ++place) trials += count(Way::trial, 1, place, true);
    CHECK(trials < 20);
  }
}

TEST_CASE_METHOD(RoundRig, "Router: new placement rules end what it has learned of a script", "[script-habits]") {
  request(client, {"EVAL", "return 1", "1", test::key_in(1)});
  reply(1, requests(1).at(0).header.id, {}, 1, protocol::ReplyStatus::spans);
  advance(1);
  reply(1, requests(1).at(0).header.id, ":1\r\n");
  const bool changes = GENERATE(true, false);
  protocol::TableMessage next = table({1, 2});
  if (changes) next.rules = {"jobs:(*):**"};
  publish(next);
  request(client, {"EVAL", "return 1", "1", test::key_in(1)});
  CHECK(spans(requests(1).at(0)) == !changes);
}

}  // namespace chainring::router
