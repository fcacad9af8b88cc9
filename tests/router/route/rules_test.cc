// Requests that are under way while the placement rules change [agreed-slot].
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/slot.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using protocol::ReplyStatus;
using test::Arrived;
using test::kUnknown;
using test::Rig;

const std::vector<std::string> kBull = {"bull:(*):**"};
const std::string kRuledKey = "bull:q:1";
const std::string kSecond = "bull:q:2";
const Slot kApart = protocol::slot_of(kRuledKey);  // without the rule
const Slot kTogether = protocol::slot_of("q");

struct ServedByRules {
  explicit ServedByRules(std::vector<std::string> rules = {}) {
    change(std::move(rules));
    client = rig.connect();
  }
  void change(std::vector<std::string> rules) {
    protocol::TableMessage table = rig.table({1});
    table.rules = std::move(rules);
    rig.publish(std::move(table));
  }
  void misplace(const Arrived& arrived) { rig.reply(1, arrived.header.id, {}, 1, ReplyStatus::misplaced); }

  Rig rig;
  ConnId client;
};

// "slot number last-argument" of each.
std::vector<std::string> told(const std::vector<Arrived>& arrived) {
  std::vector<std::string> said;
  for (const Arrived& one : arrived)
    said.push_back(concat(one.header.slot, ' ', one.header.number, ' ', one.args.back()));
  return said;
}

}  // namespace

TEST_CASE("Router: what was sent by older rules is placed anew, ahead of all that its client asks behind it",
          "[client-order]") {
  ServedByRules served;
  Rig& rig = served.rig;
  for (const std::string_view value : {"a", "b"}) rig.request(served.client, {"SET", kRuledKey, value});
  const auto before = rig.requests(1);
  REQUIRE(told(before) == std::vector{concat(kApart, " 1 a"), concat(kApart, " 2 b")});
  served.change(kBull);
  rig.request(served.client, {"SET", kRuledKey, "c"});
  served.misplace(before[0]);
  CHECK(rig.requests(1).empty());
  served.misplace(before[1]);
  rig.advance(5);
  const auto after = rig.requests(1);
  REQUIRE(told(after) == std::vector{concat(kTogether, " 1 a"), concat(kTogether, " 2 b"), concat(kTogether, " 3 c")});
  for (const Arrived& one : after) rig.reply(1, one.header.id, "+OK\r\n");
  CHECK(rig.read(served.client) == "+OK\r\n+OK\r\n+OK\r\n");
}

TEST_CASE("Router: what is bounced by newer rules waits for the table that tells them, within its time") {
  ServedByRules served;
  Rig& rig = served.rig;
  rig.request(served.client, {"SET", kRuledKey, "a"});
  served.misplace(rig.requests(1).at(0));
  rig.advance(1000);
  for (const Arrived& again : rig.requests(1)) CHECK(again.header.slot == kApart);
  rig.advance(1000);
  served.change(kBull);
  for (const Arrived& again : rig.requests(1)) {
    if (again.header.slot == kApart) served.misplace(again);  // it was out
  }
  rig.advance(900);
  CHECK(rig.read(served.client).empty());
  rig.advance(100);
  CHECK(rig.read(served.client) == kUnknown);
}

TEST_CASE("Router: a write that may have run is settled by its number before it is placed anew", "[run-once]") {
  ServedByRules served;
  Rig& rig = served.rig;
  rig.request(served.client, {"SET", kRuledKey, "a"});
  rig.request(served.client, {"SET", kRuledKey, "b"});
  CHECK(rig.requests(1).size() == 2);
  rig.break_link(1);
  served.change(kBull);
  rig.advance(100);
  const auto again = rig.requests(1);
  REQUIRE(told(again) == std::vector{concat(kApart, " 1 a")});
  CHECK((again[0].header.flags & protocol::kRequestResent) != 0);
  rig.reply(1, again[0].header.id, "+OK\r\n");  // it had
  const auto next = rig.requests(1);
  REQUIRE(told(next) == std::vector{concat(kApart, " 2 b")});
  served.misplace(next[0]);
  const auto anew = rig.requests(1);
  REQUIRE(told(anew) == std::vector{concat(kTogether, " 1 b")});
  CHECK((anew[0].header.flags & protocol::kRequestResent) == 0);
  rig.reply(1, anew[0].header.id, "+OK\r\n");
  CHECK(rig.read(served.client) == "+OK\r\n+OK\r\n");
}

TEST_CASE("Router: a resent write only asks for its outcome, and keeps its place if the rules change back",
          "[rerouted-in-order]") {
  ServedByRules served;
  Rig& rig = served.rig;
  for (const std::string_view value : {"a", "b"}) rig.request(served.client, {"SET", kRuledKey, value});
  CHECK(rig.requests(1).size() == 2);
  rig.break_link(1);
  served.change(kBull);
  rig.advance(100);
  served.misplace(rig.requests(1).at(0));
  rig.advance(100);
  const auto apart = rig.requests(1);
  REQUIRE(told(apart) == std::vector{concat(kTogether, " 1 a"), concat(kApart, " 2 b")});
  CHECK((apart[1].header.flags & protocol::kOutcomeQuery) == protocol::kOutcomeQuery);

  served.change({});
  served.misplace(apart[1]);
  rig.advance(5);
  CHECK(rig.requests(1).empty());
  served.misplace(apart[0]);
  for (const std::string_view expected : {" 3 a", " 4 b"}) {
    rig.advance(5);
    const auto next = rig.requests(1);
    REQUIRE(told(next) == std::vector{concat(kApart, expected)});
    rig.reply(1, next[0].header.id, "+OK\r\n");
  }
  CHECK(rig.read(served.client) == "+OK\r\n+OK\r\n");
}

TEST_CASE("Router: a misplaced write stays at the router while an earlier one asks for its outcome",
          "[rerouted-in-order]") {
  ServedByRules served;
  Rig& rig = served.rig;
  for (const std::string_view value : {"a", "b"}) rig.request(served.client, {"SET", kRuledKey, value});
  CHECK(rig.requests(1).size() == 2);
  rig.break_link(1);
  rig.request(served.client, {"SET", kRuledKey, "c"});
  served.change(kBull);
  rig.advance(100);
  rig.reply(1, rig.requests(1).at(0).header.id, "+OK\r\n");
  const auto asked = rig.requests(1);
  REQUIRE(told(asked) == std::vector{concat(kApart, " 2 b")});
  rig.reply(1, asked[0].header.id, "+OK\r\n");
  rig.advance(5);
  CHECK(told(rig.requests(1)) == std::vector{concat(kTogether, " 1 c")});
}

TEST_CASE("Router: a request whose keys new rules take apart becomes a transaction, and none overtakes it",
          "[rerouted-in-order]") {
  ServedByRules served(kBull);
  Rig& rig = served.rig;
  const bool is_multi = GENERATE(false, true);
  if (is_multi) rig.request(served.client, {"MULTI"});
  rig.request(served.client, {"RENAME", kRuledKey, kSecond});
  if (is_multi) rig.request(served.client, {"EXEC"});
  rig.request(served.client, {"SET", kRuledKey, "later"});
  const auto before = rig.requests(1);
  REQUIRE(before.size() == 2);
  served.change({});
  for (const Arrived& one : before) served.misplace(one);
  rig.advance(5);
  const auto alone = rig.requests(1);
  REQUIRE(alone.size() == 1);
  CHECK((alone[0].header.flags & protocol::kRequestSpans) != 0);
  rig.reply(1, alone[0].header.id, is_multi ? "*1\r\n+OK\r\n" : "+OK\r\n");
  CHECK(told(rig.requests(1)) == std::vector{concat(kApart, " 2 later")});
}

TEST_CASE("Router: a misplaced request does not wait for another client's request in its old slot",
          "[clients-wait-apart]") {
  ServedByRules served(kBull);
  Rig& rig = served.rig;
  const bool spans = GENERATE(false, true);
  rig.request(rig.connect(), {spans ? "RENAME" : "SET", "q", "other"});
  rig.request(served.client, {"SET", kRuledKey, "a"});
  const auto before = rig.requests(1);
  REQUIRE(before.size() == 2);
  REQUIRE(((before[0].header.flags & protocol::kRequestSpans) != 0) == spans);
  REQUIRE(before[0].header.slot == kTogether);
  served.change({});
  served.misplace(before[1]);
  rig.advance(5);
  CHECK(told(rig.requests(1)) == std::vector{concat(kApart, " 1 a")});
}

TEST_CASE("Router: a write that has waited for its client's read does not wait for another client's transaction",
          "[clients-wait-apart]") {
  ServedByRules served(kBull);
  Rig& rig = served.rig;
  rig.request(rig.connect(), {"RENAME", "q", "other"});
  REQUIRE(rig.requests(1).at(0).header.slot == kTogether);  // It gets no reply.
  rig.request(served.client, {"GET", kRuledKey});
  rig.request(served.client, {"SET", kRuledKey, "a"});
  const auto reads = rig.requests(1);
  REQUIRE(reads.size() == 1);
  rig.reply(1, reads[0].header.id, "$-1\r\n");
  CHECK(told(rig.requests(1)) == std::vector{concat(kTogether, " 2 a")});
}

TEST_CASE("Router: a parked slot goes on when its head has taken a transaction", "[clients-wait-apart]") {
  ServedByRules served(kBull);
  Rig& rig = served.rig;
  rig.request(rig.connect(), {"RENAME", "q", "other"});
  rig.request(served.client, {"SET", kRuledKey, "a"});
  REQUIRE(rig.requests(1).size() == 2);
  rig.break_link(1);
  rig.advance(100);
  const auto probes = rig.requests(1);
  REQUIRE(probes.size() == 1);
  rig.reply(1, probes[0].header.id, {}, 1, ReplyStatus::in_line);
  CHECK(told(rig.requests(1)) == std::vector{concat(kTogether, " 2 a")});
}

TEST_CASE("Router: after a bounce, only its own client waits for a transaction in flight",
          "[clients-wait-apart][client-order]") {
  ServedByRules served(kBull);
  Rig& rig = served.rig;
  const ConnId moving = rig.connect();
  std::string two_renames;
  for (const char* const target : {"first", "second"})
    protocol::append_request(two_renames, std::vector<std::string_view>{"RENAME", "q", target});
  rig.send(moving, two_renames);
  rig.request(served.client, {"SET", kRuledKey, "a"});
  const auto sent = rig.requests(1);
  REQUIRE(sent.size() == 3);
  for (const size_t index : {1U, 2U}) rig.reply(1, sent[index].header.id, {}, 1, ReplyStatus::bounced);
  rig.advance(20);
  const auto probes = rig.requests(1);
  REQUIRE(told(probes) == std::vector{concat(kTogether, " 4 a")});
  rig.reply(1, probes[0].header.id, "+OK\r\n");
  rig.request(served.client, {"SET", kRuledKey, "b"});
  rig.advance(5);
  const auto later = rig.requests(1);
  REQUIRE(told(later) == std::vector{concat(kTogether, " 5 b")});
  rig.reply(1, later[0].header.id, "+OK\r\n");
  rig.reply(1, sent[0].header.id, {}, 1, ReplyStatus::bounced);
  const auto again = rig.requests(1);
  REQUIRE(again.size() == 2);
  for (const size_t index : {0U, 1U}) CHECK(again[index].transaction == sent[index].transaction);
}

TEST_CASE("Router: a request whose keys have parted does not wait for the transactions of its former slot",
          "[rerouted-in-order][clients-wait-apart]") {
  ServedByRules served(kBull);
  Rig& rig = served.rig;
  rig.request(rig.connect(), {"RENAME", kRuledKey, "elsewhere"});
  REQUIRE(rig.requests(1).at(0).header.slot == kTogether);  // It gets no reply.
  const bool is_multi = GENERATE(false, true);
  if (is_multi) rig.request(served.client, {"MULTI"});
  rig.request(served.client, {"RENAME", kRuledKey, kSecond});
  if (is_multi) rig.request(served.client, {"EXEC"});
  const Arrived together = rig.requests(1).at(0);
  served.change({});
  served.misplace(together);
  rig.advance(5);
  const auto again = rig.requests(1);
  REQUIRE(again.size() == 1);
  CHECK(again[0].header.slot == kApart);
  CHECK((again[0].header.flags & protocol::kRequestSpans) != 0);
}

TEST_CASE("Router: a deferred write stays after an earlier request when the rules change there and back",
          "[rerouted-in-order]") {
  ServedByRules served;
  Rig& rig = served.rig;
  rig.request(served.client, {"GET", kRuledKey});
  rig.request(served.client, {"SET", "other", "a"});
  rig.request(served.client, {"GETDEL", kRuledKey});  // it waits for the SET [signals-wait]
  const auto before = rig.requests(1);
  REQUIRE(before.size() == 2);
  served.change(kBull);
  served.misplace(before[0]);
  const Arrived moved = rig.requests(1).at(0);
  REQUIRE(moved.header.slot == kTogether);

  served.change({});
  rig.reply(1, before[1].header.id, "+OK\r\n");
  rig.advance(5);
  CHECK(rig.requests(1).empty());
  served.misplace(moved);
  for (const std::string_view command : {"GET", "GETDEL"}) {
    rig.advance(5);
    const auto next = rig.requests(1);
    REQUIRE(next.size() == 1);
    CHECK(next[0].args[0] == command);
    CHECK(next[0].header.slot == kApart);
    rig.reply(1, next[0].header.id, "$1\r\nv\r\n");
  }
  CHECK(rig.read(served.client) == "$1\r\nv\r\n+OK\r\n$1\r\nv\r\n");
}

TEST_CASE("Router: the legs of a split command find their keys under new rules") {
  ServedByRules served;
  Rig& rig = served.rig;
  rig.split_commands("mget");
  rig.request(served.client, {"MGET", kRuledKey, kSecond});
  const auto legs = rig.requests(1);
  REQUIRE(legs.size() == 2);
  served.change(kBull);
  for (const Arrived& leg : legs) served.misplace(leg);
  const auto anew = rig.requests(1);
  REQUIRE(told(anew).size() == 2);
  for (const Arrived& leg : anew) {
    CHECK(leg.header.slot == kTogether);
    rig.reply(1, leg.header.id, leg.args.back() == kRuledKey ? "*1\r\n$1\r\na\r\n" : "*1\r\n$1\r\nb\r\n");
  }
  CHECK(rig.read(served.client) == "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
}

}  // namespace chainring::router
