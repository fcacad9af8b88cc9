// Writes to slots whose append-only logs are all behind. The test plays the coordinators, a router and the clients.
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

using protocol::LogState;

constexpr Micros kHeldFor = 2250 * kMicrosPerMilli;  // three quarters of request-timeout-ms
const std::string kMisconf = protocol::error_reply(protocol::errors::kLogsBehind);
const std::string kMisconfOfExec =
    protocol::error_reply(concat(protocol::errors::kExecAbort, protocol::errors::kLogsBehind));

// This node heads all slots alone, and has the key "a".
struct Braked : Part {
  Braked() : router(scene.router()) {
    scene.say(client, "SET a 1");
    note(LogState::behind);
  }
  void note(LogState state) {
    scene.edit_table = [state](protocol::TableMessage& table) { table.logs = {{kSelf, 0, state}}; };
    scene.table(1, {kSelf});
    scene.settle();
  }
  void exec_over_slots(uint64_t number, const std::vector<Words>& commands) {
    protocol::Request request;
    request.epoch = request.attempt = 1;
    request.id = request.number = number;
    request.slot = protocol::slot_of(commands.front()[1]);
    request.flags = protocol::kRequestWrite | protocol::kRequestTransaction | protocol::kRequestSpans |
                    protocol::kRequestHeadAnswers;
    scene.send(router, FrameType::request, request, work(commands));
    scene.settle();
  }
  // The router's replies, without those that only tell it to wait on.
  Said answers() {
    Said said = scene.replies(router);
    std::erase_if(said, [](const std::string& one) { return one.ends_with(" 8 1 "); });
    return said;
  }
  std::string ask(std::string_view lines) {
    const ConnId conn = scene.client();
    const std::string at_once = scene.say(conn, lines);
    scene.settle();
    return at_once + scene.net.take_output(conn);
  }

  ConnId router;
};

}  // namespace

TEST_CASE("RequestScheduler: without a log that keeps up, a write is held and then refused before it times out",
          "[log-brakes]") {
  Braked node;
  const std::string_view line = GENERATE("SET a 2", "DEL a", "EVAL \"return redis.call('del', KEYS[1])\" 1 a",
                                         "FLUSHALL", "BLPOP list 0", "MULTI\r\nINCR a\r\nEXEC");
  const bool is_exec = line.starts_with("MULTI");
  CHECK(node.scene.say(node.client, line) == (is_exec ? "+OK\r\n+QUEUED\r\n" : ""));
  node.scene.pass(kHeldFor - 1);
  CHECK(node.scene.net.take_output(node.client).empty());
  CHECK(node.ask("GET a") == "$1\r\n1\r\n");
  node.scene.pass(1);
  CHECK(node.scene.net.take_output(node.client) == (is_exec ? kMisconfOfExec : kMisconf));
  node.note(LogState::counts);
  CHECK(node.ask("GET a") == "$1\r\n1\r\n");
}

TEST_CASE("RequestScheduler: held writes go on in their order when a log counts again, or is switched off",
          "[log-brakes]") {
  Braked node;
  node.scene.ask(node.router, 1, {"APPEND", "a", "2"}, 1);
  node.scene.ask(node.router, 2, {"APPEND", "a", "3"}, 2);
  node.scene.ask_any(node.router, 3, {"GET", "a"});
  CHECK(node.answers() == Said{"3 0 1 $1\r\n1\r\n"});
  node.note(LogState::behind);
  CHECK(node.answers().empty());
  node.note(GENERATE(LogState::counts, LogState::off));
  CHECK(node.answers() == Said{"1 0 1 :2\r\n", "2 0 1 :3\r\n"});
}

TEST_CASE("RouterRequests: a router is told at once that its write waits for a log", "[log-brakes]") {
  Braked node;
  node.scene.ask(node.router, 1, {"INCR", "a"}, 1);
  node.exec_over_slots(2, {{"INCR", "b"}, {"INCR", "c"}});
  CHECK(node.scene.replies(node.router) == Said{"1 8 1 ", "2 8 1 "});
}

TEST_CASE("RequestScheduler: a write that has run gets its own reply again, although the logs are behind",
          "[log-brakes][run-once]") {
  Braked node;
  node.note(LogState::counts);
  node.scene.ask(node.router, 1, {"INCR", "a"}, 1);
  CHECK(node.answers() == Said{"1 0 1 :2\r\n"});
  node.note(LogState::behind);
  node.scene.ask(node.router, 2, {"INCR", "a"}, 2);
  node.scene.ask(node.router, 3, {"INCR", "a"}, 1);
  node.scene.ask(node.router, 4, {"GET", "a"});
  node.scene.pass(kHeldFor);
  CHECK(node.answers() == Said{"2 0 1 " + kMisconf, "3 0 1 :2\r\n", "4 0 1 $1\r\n2\r\n"});
}

TEST_CASE("RequestScheduler: what changes no key is served while the logs are behind", "[log-brakes]") {
  Braked node;
  CHECK(node.ask("PUBLISH news x") == ":0\r\n");
  CHECK(node.ask("EVAL_RO \"return 1\" 1 a") == ":1\r\n");
  CHECK(node.ask("EVAL \"#!lua flags=no-writes\\nreturn 1\" 1 a") == ":1\r\n");
  CHECK(node.ask("MULTI\r\nSTRLEN a\r\nEXEC") == "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
  CHECK(node.ask("DBSIZE") == ":1\r\n");
  node.exec_over_slots(1, {{"STRLEN", "a"}, {"STRLEN", "b"}});
  CHECK(node.answers() == Said{"1 0 1 *2\r\n:1\r\n:0\r\n"});
}

TEST_CASE("Participant: expiry and decided transactions go on while the logs are behind", "[log-brakes]") {
  Braked node;
  node.home_epoch = 2;  // Another node decides the transaction.
  node.note(LogState::counts);
  CHECK(node.ask("SET b 1 PX 100") == "+OK\r\n");
  CHECK(node.vote(1, {"INCR", "a"}) == ":2\r\nyes");
  node.note(LogState::behind);
  CHECK(node.end(1, "a", true) == "finished");
  CHECK(node.ask("GET a") == "$1\r\n2\r\n");
  node.scene.pass(kSecond);
  CHECK(node.scene.node.store().database()->counts().keys == 1);
}

TEST_CASE("TransactionLeader: a transaction waits for a log without its locks", "[log-brakes]") {
  Braked node;
  node.exec_over_slots(1, {{"INCR", "a"}, {"INCR", "b"}});
  node.scene.pass(kSecond);
  CHECK(node.answers().empty());
  CHECK(node.ask("GET a") == "$1\r\n1\r\n");
  SECTION("and runs when one counts") {
    node.note(LogState::counts);
    CHECK(node.answers() == Said{"1 0 1 *2\r\n:2\r\n:1\r\n"});
  }
  SECTION("and is refused before it times out") {
    node.scene.pass(kHeldFor - kSecond + kSecond / 10);
    CHECK(node.answers() == Said{"1 0 1 " + kMisconfOfExec});
    node.note(LogState::counts);
    CHECK(node.ask("GET a") == "$1\r\n1\r\n");
  }
}

TEST_CASE("TransactionLeader: the logs of another slot's chain hold a transaction back only if all are behind",
          "[log-brakes]") {
  const LogState third = GENERATE(LogState::behind, LogState::counts);
  Scene scene;
  const Slot other = protocol::slot_of("a");  // it is the higher one
  scene.edit_table = [&](protocol::TableMessage& table) {
    table.logs = {{kOther, 1, LogState::behind}, {kThird, 1, third}};
    table.ranges[0].last = other - 1;
    table.ranges.push_back({other, kSlotCount - 1, 1, {kOther, kThird}, 0, {}, {}});
  };
  scene.serve({kSelf});
  const ConnId head = scene.predecessor();
  const ConnId router = scene.router();
  protocol::Request request;
  request.epoch = request.id = request.number = request.attempt = 1;
  request.slot = protocol::slot_of("b");
  request.flags = protocol::kRequestWrite | protocol::kRequestTransaction | protocol::kRequestSpans;
  scene.send(router, FrameType::request, request, work({{"INCR", "b"}, {"INCR", "a"}}));
  scene.settle();
  const bool is_asked_to_vote = std::ranges::count(scene.frames(head), FrameType::prepare, &Frame::type) > 0;
  CHECK(is_asked_to_vote == (third == LogState::counts));
}

}  // namespace chainring::node::test
