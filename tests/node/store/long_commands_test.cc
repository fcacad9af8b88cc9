// Commands that take longer than a turn: their node serves all other slots meanwhile, and nothing else touches theirs
// [long-command, abort-undoes]. LCS of two long strings is such a command.
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node::test;

namespace {

constexpr size_t kLength = 3000;
const std::string kLcs = concat(":", kLength, "\r\n");
const std::vector<std::string_view> kLong = {"LCS", "{t}a", "{t}b", "LEN"};

// A node with two long strings in the slot of {t}.
struct LongScene : Scene {
  explicit LongScene(const std::vector<MemberId>& chain = {kSelf}, Micros lease_length = 100 * kSecond) {
    serve(chain, lease_length);
    client_one = client();
    for (const std::string_view key : {"{t}a", "{t}b"}) {
      CHECK(say(client_one, concat("SET ", key, " ", std::string(kLength, 'x'))) == "+OK\r\n");
    }
  }
  [[nodiscard]] bool busy() const { return node.store().busy.contains(slot); }
  void finish() {
    for (int turns = 0; turns < 10'000 && busy(); ++turns) turn();
    CHECK_FALSE(busy());
    turn();
  }
  const Slot slot = protocol::slot_of("{t}");
  ConnId client_one = kNoConn;
};

}  // namespace

TEST_CASE("Long commands: the node answers all other slots meanwhile, and its heartbeats go on", "[long-command]") {
  LongScene scene;
  const ConnId router = scene.router();
  scene.ask(router, 1, kLong);
  REQUIRE(scene.busy());
  CHECK(scene.node.next_wake() <= scene.now.mono);
  scene.ask(router, 2, {"SET", "elsewhere", "1"}, 1);
  CHECK(scene.replies(router) == Said{"2 0 1 +OK\r\n"});
  scene.frames(scene.coordinator);
  scene.advance(100'000);
  REQUIRE(scene.busy());
  CHECK_FALSE(scene.frames(scene.coordinator).empty());
  scene.finish();
  CHECK(scene.replies(router) == Said{"1 0 1 " + kLcs});
  CHECK(scene.node.next_wake() > scene.now.mono);  // it is idle again
}

TEST_CASE("Long commands: requests for the slot wait for it, in their order", "[long-command][client-order]") {
  LongScene scene;
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  scene.ask(router, 1, kLong);
  scene.ask(router, 2, {"APPEND", "{t}c", "1"}, 1);
  scene.ask(router, 3, {"APPEND", "{t}c", "2"}, 2);
  scene.ask(router, 4, {"GET", "{t}c"});
  scene.ask_any(router, 5, {"GET", "{t}c"});  // the router will ask again
  CHECK(scene.say(client, "STRLEN {t}a").empty());
  REQUIRE(scene.busy());
  CHECK(scene.replies(router) == Said{"5 5 1 "});
  scene.finish();
  CHECK(scene.replies(router) == Said{"1 0 1 " + kLcs, "2 0 1 :1\r\n", "3 0 1 :2\r\n", "4 0 1 $2\r\n12\r\n"});
  CHECK(scene.net.take_output(client) == kLcs);
}

TEST_CASE("Long commands: a read of a whole value is suspended when the value is large", "[long-command]") {
  LongScene scene;
  const ConnId client = scene.client();
  scene.say(client, "HSET {t}h f v");
  CHECK(scene.say(client, "HVALS {t}h") == "*1\r\n$1\r\nv\r\n");
  for (int request = 0; request < 200; ++request) {
    std::string line = "HSET {t}h";
    for (int field = 0; field < 100; ++field) append_text(line, ' ', 100 * request + field, " v");
    REQUIRE(scene.say(client, line) == ":100\r\n");
  }
  CHECK(scene.say(client, "HVALS {t}h").empty());
  REQUIRE(scene.busy());
  scene.finish();
  CHECK(scene.net.take_output(client).starts_with("*20001\r\n"));
}

TEST_CASE("Long commands: each script of a pipeline runs in the slot of its own key") {
  LongScene scene;
  const ConnId client = scene.client();
  std::string pipeline;
  for (const std::string_view key : {"a", "b", "b", "a"}) {
    protocol::append_request(pipeline,
                             std::vector<std::string_view>{"EVAL", "return redis.call('INCR', KEYS[1])", "1", key});
  }
  protocol::append_request(pipeline, std::vector<std::string_view>{"EVAL", "return ARGV[1]", "0", "a"});
  protocol::append_request(pipeline, std::vector<std::string_view>{"EVAL", "return 1", "1"});
  protocol::append_request(pipeline, std::vector<std::string_view>{"GET", "b"});
  scene.net.receive(client, pipeline);
  scene.turn();
  CHECK(scene.net.take_output(client) ==
        ":1\r\n:1\r\n:2\r\n:2\r\n$1\r\na\r\n-ERR Number of keys can't be greater than number of args\r\n$1\r\n2\r\n");
}

TEST_CASE("Long commands: routers are told that a request is under way, so their clients wait on") {
  LongScene scene;
  const ConnId router = scene.router();
  scene.ask(router, 1, kLong);
  scene.ask(router, 2, {"GET", "{t}c"});
  REQUIRE(scene.busy());
  for (int tick = 0; tick < 5; ++tick) {
    scene.advance(1'100'000);
    scene.lease();
    REQUIRE(scene.busy());
    CHECK(scene.replies(router) == Said{"1 8 1 ", "2 8 1 "});
  }
  scene.finish();
  CHECK(scene.replies(router) == Said{"1 0 1 " + kLcs, "2 0 1 $-1\r\n"});
}

TEST_CASE("Long commands: several slots take turns, and each client's next request waits for its own") {
  LongScene scene;
  const ConnId client = scene.client();
  const ConnId other = scene.client();
  const std::string text(kLength, 'y');
  scene.say(client, concat("MSET {u}a ", text, " {u}b ", text));
  scene.net.take_output(client);
  scene.net.receive(client, "LCS {t}a {t}b LEN\r\nSET {v}a 1\r\n");
  scene.net.receive(other, "LCS {u}a {u}b LEN\r\n");
  scene.turn();
  REQUIRE(scene.busy());
  REQUIRE(scene.node.store().busy.contains(protocol::slot_of("{u}")));
  CHECK(scene.say(scene.client_one, "EXISTS {v}a") == ":0\r\n");
  scene.settle();
  CHECK(scene.net.take_output(client) == kLcs + "+OK\r\n");
  CHECK(scene.net.take_output(other) == kLcs);
}

TEST_CASE("Long commands: a write that comes again meanwhile runs once, and is answered where it came last",
          "[run-once]") {
  LongScene scene;
  const ConnId router = scene.router();
  protocol::TransactionHead head;
  head.commands = 2;
  std::string command = encode(head);
  protocol::append_request(command, std::vector<std::string_view>{"APPEND", "{t}c", "1"});
  protocol::append_request(command, kLong);
  protocol::Request request;
  request.epoch = 1;
  request.slot = scene.slot;
  request.number = 1;
  request.attempt = 1;
  request.flags = protocol::kRequestWrite | protocol::kRequestTransaction;
  request.id = 1;
  scene.send(router, protocol::FrameType::request, request, command);
  REQUIRE(scene.busy());
  const ConnId again = scene.router();
  request.id = 7;
  scene.send(again, protocol::FrameType::request, request, command);
  scene.finish();
  CHECK(scene.replies(again) == Said{"7 0 1 *2\r\n:1\r\n" + kLcs});
  CHECK(scene.say(scene.client_one, "GET {t}c") == "$1\r\n1\r\n");
}

TEST_CASE("Long commands: when the table takes the slot, what was begun is undone and may run elsewhere",
          "[abort-undoes]") {
  LongScene scene;
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  CHECK(scene.say(client, "MULTI") == "+OK\r\n");
  scene.say(client, "INCR {t}c");
  scene.say(client, "DEL {t}a");
  scene.say(client, "SET {t}a 5");
  scene.say(client, "LCS {t}b {t}b LEN");
  CHECK(scene.say(client, "EXEC").empty());
  REQUIRE(scene.busy());
  scene.ask(router, 1, {"GET", "{t}c"});
  const Sequence before = scene.node.store().chains().applied(scene.slot);
  SECTION("it stays after a change of the chain: the transaction runs from its beginning") {
    scene.table(1, {kSelf}, 2, {kSelf});
    CHECK_FALSE(scene.busy());
    CHECK(scene.replies(router) == Said{"1 1 1 "});
    CHECK(scene.node.store().chains().applied(scene.slot) == before);
    CHECK(scene.say(scene.client_one, "PING") == "+PONG\r\n");
    scene.table(2, {kSelf});
    scene.turn();
    scene.finish();
    CHECK(scene.net.take_output(client) == "*4\r\n:1\r\n:1\r\n+OK\r\n" + kLcs);
    CHECK(scene.node.store().chains().applied(scene.slot) == before + 1);
  }
  SECTION("another node has it now") {
    scene.table(1, {kSelf}, 2, {kOther});
    scene.table(2, {kOther});
    CHECK(scene.net.take_output(client).starts_with("-MOVED "));
  }
}

TEST_CASE("Long commands: without a lease nothing is suspended, and what was begun runs anew under the next",
          "[abort-undoes]") {
  LongScene scene({kSelf}, 200'000);
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  CHECK(scene.say(client, "LCS {t}a {t}b LEN").empty());
  REQUIRE(scene.busy());
  scene.ask(router, 1, {"GET", "{t}c"});
  scene.advance(201'000);
  CHECK_FALSE(scene.busy());
  CHECK(scene.replies(router) == Said{"1 1 1 "});
  scene.lease();
  scene.finish();
  CHECK(scene.net.take_output(client) == kLcs);
}

TEST_CASE("Long commands: a member gives up a read when a record comes, and the head is asked", "[long-command]") {
  Middle middle;
  Scene& scene = middle.scene;
  const ConnId router = scene.router();
  const std::string text(kLength, 'x');
  const Slot slot = protocol::slot_of("{t}");
  middle.replicate(1, "{t}a", text);
  middle.replicate(2, "{t}b", text);
  scene.acknowledge(middle.successor, slot, 2);
  scene.ask_any(router, 1, kLong);
  REQUIRE(scene.node.store().busy.contains(slot));
  SECTION("none comes") {
    scene.settle();
    CHECK(scene.replies(router) == Said{"1 0 1 " + kLcs});
  }
  SECTION("one comes") {
    middle.replicate(3, "{t}a", "short");
    CHECK_FALSE(scene.node.store().busy.contains(slot));
    CHECK(scene.replies(router) == Said{"1 5 1 "});
    CHECK(scene.node.store().chains().applied(slot) == 3);
  }
}

TEST_CASE("Long commands: expiry and commands for all slots keep off the slot", "[long-command]") {
  LongScene scene;
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  scene.say(scene.client_one, "SET {t}c 1 PX 200");
  scene.say(scene.client_one, "SET {u}c 1 PX 200");
  scene.ask(router, 1, kLong);
  scene.ask_slots(router, {"DBSIZE"});
  const auto answers = scene.slots_answers(router);
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].body == ":1\r\n");
  CHECK(answers[0].slots == std::vector<protocol::SlotRange>{{0, static_cast<Slot>(scene.slot - 1)},
                                                             {static_cast<Slot>(scene.slot + 1), 16383}});
  CHECK(scene.say(client, "DBSIZE").empty());
  scene.advance(300'000);
  REQUIRE(scene.busy());
  CHECK(scene.node.store().database()->statistics().expired == 1);
  scene.finish();
  scene.advance(100'000);
  CHECK(scene.node.store().database()->statistics().expired == 2);
  CHECK(scene.net.take_output(client) == ":2\r\n");  // expiry has run before the waiting command
}
