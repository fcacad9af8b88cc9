// Transactions through the router: one request to one place.
#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/reply.h"
#include "protocol/wire/transaction.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using test::Arrived;
using test::key_in;
using test::Rig;

const std::string kLowKey = key_in(0);       // of the first half of the slots
const std::string kHighKey = key_in(16000);  // of the second
constexpr uint16_t kWriting = protocol::kRequestTransaction | protocol::kRequestWrite;

// Names of the queued commands and their keys.
std::vector<std::string> commands_of(const Arrived& arrived) {
  const auto transaction = protocol::parse_transaction(arrived.transaction, arrived.header.database());
  REQUIRE(transaction.ok());
  std::vector<std::string> commands;
  for (const auto& command : transaction->commands) commands.push_back(concat(command.args[0], ' ', command.args[1]));
  return commands;
}

ConnId queue(Rig& rig, std::vector<std::vector<std::string_view>> commands) {
  const ConnId client = rig.connect();
  rig.request(client, {"MULTI"});
  for (auto& command : commands) rig.request(client, std::move(command));
  rig.request(client, {"EXEC"});
  return client;
}

// Each script has run once and has used no other slot, so what its client sends behind it does not wait any more.
void run_before(Rig& rig, const std::vector<std::string>& scripts) {
  const ConnId client = rig.connect();
  for (const std::string& script : scripts) {
    rig.request(client, {"EVAL", script, "1", kHighKey});
    const auto arrived = rig.requests(2);
    REQUIRE(arrived.size() == 1);
    rig.reply(2, arrived[0].header.id, ":1\r\n");
  }
}

// Member 2 answers what comes to it again, and each script by `spans` that is no transaction over slots yet. Returns
// what ran: "EVAL" for scripts, and of other commands the argument at this index.
std::vector<std::string> run_again(Rig& rig, size_t argument) {
  std::vector<std::string> ran;
  for (int turn = 0; turn < 12; ++turn) {
    rig.advance(1);
    for (const Arrived& again : rig.requests(2)) {
      const bool spans = (again.header.flags & protocol::kRequestSpans) != 0;
      if (!spans && again.args.at(0) == "EVAL") {
        rig.reply(2, again.header.id, {}, 1, protocol::ReplyStatus::spans);
        continue;
      }
      ran.push_back(spans ? "EVAL" : again.args.at(argument));
      rig.reply(2, again.header.id, concat("+", ran.back(), "\r\n"));
    }
  }
  return ran;
}

}  // namespace

TEST_CASE("Router: a script over several slots is led by the head of the key that others name most",
          "[leader-at-shared-key]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const auto run = [&](const std::string& own, MemberId leader) {
    rig.request(rig.connect(), {"EVAL", "return 1", "2", own, kHighKey});
    const auto arrived = rig.requests(leader);
    REQUIRE(arrived.size() == 1);
    return arrived[0].header.slot;
  };
  CHECK(run(key_in(1), 1) == 1);
  CHECK(run(key_in(2), 2) == 16000);
  CHECK(run(key_in(3), 2) == 16000);
  CHECK(run(key_in(1), 2) == 16000);
  CHECK(run(key_in(1), 2) == 16000);
  CHECK(run(key_in(1), 1) == 1);  // both keys are about equally frequent, so the first one decides
}

TEST_CASE("Router.transaction: it is one request, and a write when one of its commands is") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = queue(rig, {{"GET", kHighKey}, {"SET", kHighKey, "v"}});
  const auto arrived = rig.requests(2);
  REQUIRE(arrived.size() == 1);
  CHECK(arrived[0].header.slot == 16000);
  CHECK(own_flags(arrived[0].header) == kWriting);
  CHECK(arrived[0].header.number == 1);
  CHECK(commands_of(arrived[0]) == std::vector<std::string>{"GET " + kHighKey, "SET " + kHighKey});
  rig.reply(2, arrived[0].header.id, "*2\r\n$-1\r\n+OK\r\n");
  CHECK(rig.read(client) == "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$-1\r\n+OK\r\n");

  queue(rig, {{"GET", kHighKey}});
  const auto reading = rig.requests(2);
  REQUIRE(reading.size() == 1);
  CHECK(own_flags(reading[0].header) == protocol::kRequestTransaction);
  CHECK(reading[0].header.number == 0);
}

TEST_CASE("Router.transaction: locks alone go to the leader, and with other keys to the head of one of those") {
  Rig rig;
  rig.publish(rig.table({1}));
  queue(rig, {{"GET", "lock:a"}, {"DEL", "lock:b"}});
  const auto arrived = rig.requests(kNoMember);
  REQUIRE(arrived.size() == 1);
  CHECK(arrived[0].header.slot == protocol::kNoSlot);
  CHECK(own_flags(arrived[0].header) == kWriting);
  queue(rig, {{"GET", "lock:a"}, {"GET", kLowKey}});
  CHECK(rig.requests(kNoMember).empty());
  const auto led = rig.requests(1);
  REQUIRE(led.size() == 1);
  CHECK(led[0].header.slot == protocol::slot_of(kLowKey));
}

TEST_CASE("Router.transaction: over several slots it goes to the head of the first key's, alone of its client",
          "[transaction-order]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  rig.request(client, {"SET", kLowKey, "0"});
  rig.request(client, {"MULTI"});
  rig.request(client, {"MSET", kHighKey, "1", kLowKey, "2"});
  rig.request(client, {"EXEC"});
  rig.request(client, {"GET", kLowKey});
  const auto before = rig.requests(1);
  REQUIRE(before.size() == 1);
  CHECK(rig.requests(2).empty());

  rig.reply(1, before[0].header.id, "+OK\r\n");
  const auto exec = rig.requests(2);
  REQUIRE(exec.size() == 1);
  CHECK(exec[0].header.slot == 16000);
  CHECK(exec[0].header.number == 1);
  CHECK(own_flags(exec[0].header) == (kWriting | protocol::kRequestSpans | protocol::kRequestNoScripts));
  CHECK(rig.requests(1).empty());

  rig.reply(2, exec[0].header.id, "*1\r\n+OK\r\n");
  rig.advance(1);
  const auto behind = rig.requests(1);
  REQUIRE(behind.size() == 1);
  CHECK(behind[0].args == std::vector<std::string>{"GET", kLowKey});
  CHECK(rig.read(client) == "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
}

TEST_CASE("Router.transaction: its client waits for as long as home says that it is in line") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = queue(rig, {{"SET", kHighKey, "v"}, {"SET", kLowKey, "v"}});
  const auto exec = rig.requests(2);
  REQUIRE(exec.size() == 1);
  for (int word = 0; word < 3; ++word) {
    rig.advance(2000);
    rig.reply(2, exec[0].header.id, {}, 1, protocol::ReplyStatus::in_line);
  }
  CHECK(rig.read(client) == "+OK\r\n+QUEUED\r\n+QUEUED\r\n");
  SECTION("and gets the answer") {
    rig.reply(2, exec[0].header.id, "*2\r\n+OK\r\n+OK\r\n");
    CHECK(rig.read(client) == "*2\r\n+OK\r\n+OK\r\n");
  }
  SECTION("and no longer") {
    rig.advance(2900);
    CHECK(rig.read(client).empty());
    rig.advance(200);
    CHECK(rig.read(client) == test::kUnknown);
  }
}

TEST_CASE("Router.transaction: a command with keys in several slots is a transaction of its own") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  rig.request(client, {"RENAME", kHighKey, kLowKey});
  const auto arrived = rig.requests(2);
  REQUIRE(arrived.size() == 1);
  CHECK(own_flags(arrived[0].header) == (kWriting | protocol::kRequestSpans | protocol::kRequestSingle));
  CHECK(commands_of(arrived[0]) == std::vector<std::string>{"RENAME " + kHighKey});
  rig.reply(2, arrived[0].header.id, "+OK\r\n");
  CHECK(rig.read(client) == "+OK\r\n");
}

TEST_CASE("Router.transaction: WATCH over several slots asks the head of each, and EXEC takes all marks along",
          "[readers-vote]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  rig.request(client, {"WATCH", kHighKey, kLowKey});
  for (const MemberId member : {1U, 2U}) {
    const auto watch = rig.requests(member);
    REQUIRE(watch.size() == 1);
    rig.reply(member, watch[0].header.id, member == 1 ? "$1\r\na\r\n" : "$1\r\nb\r\n");
  }
  CHECK(rig.read(client) == "+OK\r\n");
  rig.request(client, {"MULTI"});
  rig.request(client, {"GET", kHighKey});
  rig.request(client, {"EXEC"});
  const auto exec = rig.requests(2);
  REQUIRE(exec.size() == 1);
  CHECK(own_flags(exec[0].header) ==
        (protocol::kRequestTransaction | protocol::kRequestSpans | protocol::kRequestNoScripts));
  CHECK(protocol::parse_transaction(exec[0].transaction, 0)->marks == std::vector<std::string>{"a", "b"});
}

TEST_CASE("Router.transaction: a script that uses keys of several slots begins again as a transaction over them") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  rig.request(client, {"EVAL", "return 1", "1", kHighKey});
  const auto first = rig.requests(2);
  REQUIRE(first.size() == 1);
  rig.reply(2, first[0].header.id, {}, 1, protocol::ReplyStatus::spans);
  rig.advance(1);
  const auto again = rig.requests(2);
  REQUIRE(again.size() == 1);
  CHECK(own_flags(again[0].header) == (kWriting | protocol::kRequestSpans | protocol::kRequestSingle));
  CHECK(again[0].header.number == 2);

  // The next time what its client has sent behind it has to wait.
  rig.reply(2, again[0].header.id, ":1\r\n");
  rig.request(client, {"EVAL", "return 1", "1", kHighKey});
  rig.request(client, {"GET", kHighKey});
  const auto next = rig.requests(2);
  REQUIRE(next.size() == 1);
  CHECK((next[0].header.flags & protocol::kRequestSpans) != 0);
}

TEST_CASE("Router.transaction: what a client has sent behind a script that begins again runs behind it",
          "[client-order]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  run_before(rig, {"return 1"});
  const ConnId client = rig.connect(), other = rig.connect();
  rig.request(client, {"EVAL", "return 1", "1", kHighKey});
  rig.request(client, {"APPEND", kHighKey, "a"});
  rig.request(client, {"APPEND", kHighKey, "b"});
  rig.request(other, {"APPEND", kHighKey, "c"});
  const auto first = rig.requests(2);
  REQUIRE(first.size() == 4);
  rig.reply(2, first[0].header.id, {}, 1, protocol::ReplyStatus::spans);
  for (size_t i = 1; i < first.size(); ++i) rig.bounce(2, first[i].header.id);
  std::vector<std::string> ran = run_again(rig, 2);
  std::erase(ran, "c");
  CHECK(ran == std::vector<std::string>{"EVAL", "a", "b"});
  CHECK(rig.read(client) == "+EVAL\r\n+a\r\n+b\r\n");
  CHECK(rig.read(other) == "+c\r\n");
}

TEST_CASE("Router.transaction: what a client has sent behind a script that may use any slot waits for it",
          "[client-order][transaction-order]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  const ConnId client = rig.connect();
  // It has not run yet; it names no key, and so may use others each time.
  for (const std::string keys : {"1", "0", "0"}) {
    rig.request(client, {"EVAL", "return 1", keys, kHighKey});
    rig.request(client, {"DECR", kLowKey});
    const MemberId runs = keys == "1" ? 2 : 1;
    const auto script = rig.requests(runs);
    REQUIRE(script.size() == 1);
    CHECK(script[0].args[0] == "EVAL");
    CHECK(rig.requests(1).empty());
    rig.reply(runs, script[0].header.id, ":1\r\n");
    rig.turn();
    const auto behind = rig.requests(1);
    REQUIRE(behind.size() == 1);
    rig.reply(1, behind[0].header.id, ":9\r\n");
    CHECK(rig.read(client) == ":1\r\n:9\r\n");
  }
  rig.request(client, {"EVAL", "return 1", "1", kHighKey});
  rig.request(client, {"DECR", kLowKey});
  CHECK(rig.requests(1).size() == 1);
}

TEST_CASE("Router.transaction: a second script behind one that begins again may do the same") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  run_before(rig, {"return 1", "return 2"});
  const ConnId client = rig.connect();
  rig.request(client, {"EVAL", "return 1", "1", kHighKey});
  rig.request(client, {"EVAL", "return 2", "1", kHighKey});
  rig.request(client, {"GET", kHighKey});
  rig.request(client, {"SET", kHighKey, "late"});  // waits for the read before it
  const auto first = rig.requests(2);
  REQUIRE(first.size() >= 3);
  rig.reply(2, first[0].header.id, {}, 1, protocol::ReplyStatus::spans);
  for (size_t i = 1; i < first.size(); ++i) rig.bounce(2, first[i].header.id);
  const std::vector<std::string> ran = run_again(rig, 0);
  CHECK(ran == std::vector<std::string>{"EVAL", "EVAL", "GET", "SET"});
  CHECK(rig.read(client) == "+EVAL\r\n+EVAL\r\n+GET\r\n+SET\r\n");
}

TEST_CASE("Router.transaction: several scripts of one client that begin again do so one after the other",
          "[transaction-order]") {
  Rig rig;
  rig.publish(rig.table({1, 2}));
  run_before(rig, {"return 0", "return 1", "return 2"});
  const ConnId client = rig.connect();
  for (int i = 0; i < 3; ++i) rig.request(client, {"EVAL", concat("return ", i), "1", kHighKey});
  const auto first = rig.requests(2);
  REQUIRE(first.size() == 3);
  for (const auto& one : first) rig.reply(2, one.header.id, {}, 1, protocol::ReplyStatus::spans);
  rig.request(client, {"GET", kHighKey});
  for (int i = 0; i < 3; ++i) {
    rig.advance(1);
    const auto again = rig.requests(2);
    REQUIRE(again.size() == 1);
    CHECK((again[0].header.flags & protocol::kRequestSpans) != 0);
    rig.reply(2, again[0].header.id, concat(":", i, "\r\n"));
  }
  rig.advance(1);
  CHECK(rig.read(client) == ":0\r\n:1\r\n:2\r\n");
  CHECK(rig.requests(2).size() == 1);
}

TEST_CASE("Router.transaction: what is not about keys is refused when it is queued") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId other = queue(rig, {{"RING", "STATUS"}});
  CHECK(rig.read(other).find("-ERR 'ring|status' cannot be part of a transaction") != std::string::npos);
  CHECK(rig.requests(1).empty());
}

TEST_CASE("Router.transaction: it is sent again with its number when its node did not answer", "[run-once]") {
  Rig rig;
  rig.publish(rig.table({1}, 1));
  const ConnId client = queue(rig, {{"INCR", kLowKey}});
  REQUIRE(rig.requests(1).size() == 1);
  rig.break_link(1);
  rig.publish(rig.table({2}, 2));
  rig.advance(1000);
  const auto again = rig.requests(2);
  REQUIRE(again.size() == 1);
  CHECK(again[0].header.number == 1);
  CHECK(own_flags(again[0].header) == (kWriting | protocol::kRequestResent));
  CHECK(commands_of(again[0]) == std::vector<std::string>{"INCR " + kLowKey});
  rig.reply(2, again[0].header.id, "*1\r\n:1\r\n", 2);
  CHECK(rig.read(client) == "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
}

TEST_CASE("Router.transaction: it is not sent again to a slot that may have forgotten it",
          "[run-once][no-retry-after-loss]") {
  Rig rig;
  rig.publish(rig.table({1}, 1));
  const ConnId client = queue(rig, {{"INCR", kLowKey}, {"INCR", kHighKey}});
  REQUIRE(rig.requests(1).size() == 1);
  if (GENERATE(false, true)) {
    rig.accept_links(false);
    rig.break_link(1);
    rig.request(rig.connect(), {"SET", kLowKey, "unsent"});
    rig.accept_links(true);
  } else {
    rig.request(rig.connect(), {"GET", kLowKey});
  }
  protocol::TableMessage next = rig.chain_table({2, 1}, 2);
  next.ranges[0].chain = {2};
  SECTION("it has restarted empty") { next.last_loss = rig.next_version(); }
  SECTION("it has restarted empty, and the router sees each step") {
    protocol::TableMessage emptied = next;
    emptied.ranges[0] = {0, kSlotCount - 1, 1, {}, 2, {2}, {}};
    next.last_loss = emptied.last_loss = rig.next_version();
    rig.publish(emptied);
  }
  protocol::TableMember& old_head = *std::ranges::find(next.members, MemberId{1}, &protocol::TableMember::id);
  SECTION("another process has loaded it from a disk") { old_head.state = protocol::MemberState::gone; }
  SECTION("it has come back from a log while its head is absent") {
    protocol::TableMessage sealed = rig.table({1}, 1);
    sealed.ranges[0].next_epoch = 2;
    sealed.ranges[0].next_chain = {1};
    sealed.seals = {{.epoch = 1, .held = 2}};
    rig.publish(sealed);
    old_head.state = protocol::MemberState::absent;
  }
  rig.publish(next);
  rig.advance(100);
  CHECK(rig.read(client) == "+OK\r\n+QUEUED\r\n+QUEUED\r\n" + test::kUnknown);
  const auto sent = rig.requests(2);
  REQUIRE(sent.size() == 1);  // the request of the other client
  CHECK(sent[0].transaction.empty());
}

TEST_CASE("Router.transaction: a recovery of the coordinators that leaves its chain in place does not end it",
          "[no-retry-after-loss]") {
  Rig rig;
  rig.publish(rig.table({1}, 1));
  const ConnId client = queue(rig, {{"INCR", kLowKey}});
  REQUIRE(rig.requests(1).size() == 1);
  protocol::TableMessage next = rig.table({1}, 2);
  ++next.generation;
  next.last_loss = rig.next_version();
  rig.publish(next);
  rig.advance(100);
  CHECK(rig.read(client) == "+OK\r\n+QUEUED\r\n");
}

TEST_CASE("Router.transaction: a loss in another slot does not end it", "[no-retry-after-loss]") {
  Rig rig;
  rig.publish(rig.table({1, 2}, 1));
  const ConnId client = queue(rig, {{"INCR", kLowKey}});
  const auto sent = rig.requests(1);
  REQUIRE(sent.size() == 1);
  protocol::TableMessage next = rig.table({1, 3}, 1);
  next.ranges[1].epoch = 2;
  next.last_loss = rig.next_version();
  rig.publish(next);
  rig.reply(1, sent[0].header.id, "*1\r\n:1\r\n");
  CHECK(rig.read(client) == "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
}

TEST_CASE("Router.transaction: one that was out and is given up is of unknown outcome if it writes") {
  Rig rig;
  rig.publish(rig.table({1}));
  const bool writes = GENERATE(true, false);
  const ConnId client = queue(rig, {{writes ? "INCR" : "GET", kLowKey}});
  rig.break_link(1);
  rig.accept_links(false);
  rig.advance(60'000);
  CHECK(rig.read(client) == concat("+OK\r\n+QUEUED\r\n-",
                                   writes ? protocol::errors::kOutcomeUnknown : protocol::errors::kClusterDown,
                                   "\r\n"));
}

TEST_CASE("Router.transaction: WATCH asks the head of its slot, and its mark goes with EXEC") {
  Rig rig;
  rig.publish(rig.table({1}));
  const ConnId client = rig.connect();
  rig.request(client, {"WATCH", kLowKey});
  const auto watch = rig.requests(1);
  REQUIRE(watch.size() == 1);
  CHECK(watch[0].args == std::vector<std::string>{"WATCH", kLowKey});
  CHECK(watch[0].header.number == 0);
  rig.reply(1, watch[0].header.id, "$2\r\n\x01\x02\r\n");
  CHECK(rig.read(client) == "+OK\r\n");
  for (const auto& words : std::vector<std::vector<std::string_view>>{{"MULTI"}, {"GET", kLowKey}, {"EXEC"}}) {
    rig.request(client, words);
  }
  const auto exec = rig.requests(1);
  REQUIRE(exec.size() == 1);
  const auto transaction = protocol::parse_transaction(exec[0].transaction, 0);
  REQUIRE(transaction.ok());
  CHECK(transaction->marks == std::vector<std::string>{"\x01\x02"});
}

}  // namespace chainring::router
