// What DBSIZE, KEYS, RANDOMKEY and SCAN tell of keys whose writes may yet be lost: nothing [reply-waits].
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node::test;

namespace {

struct Read {
  std::string request;
  std::string reply;  // while "a" is the only key
};
const Read kReads[] = {{"DBSIZE", ":1\r\n"},
                       {"KEYS *", "*1\r\n$1\r\na\r\n"},
                       {"RANDOMKEY", "$1\r\na\r\n"},
                       {"SCAN 0", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n"}};

// The head of two, in which a write of "a" is not committed.
struct Uncommitted {
  explicit Uncommitted(Micros lease_length = 100 * kSecond) {
    scene.serve({kSelf, kOther}, lease_length);
    successor = scene.successor();
    CHECK(scene.say(scene.client(), "SET a 1").empty());
  }
  // The head stops, its successor goes on alone.
  void lose_the_head(Micros lease_is_over_after) {
    scene.table(1, {kSelf, kOther}, 2, {kOther});
    scene.advance(lease_is_over_after);
    scene.lease();
    scene.table(2, {kOther});
  }
  Scene scene;
  ConnId successor;
};

}  // namespace

TEST_CASE("Node clients: SCAN, KEYS, DBSIZE and RANDOMKEY wait for what is uncommitted where they look",
          "[no-dirty-reply]") {
  Uncommitted one;
  Scene& scene = one.scene;
  const Read& read = kReads[GENERATE(range(0, 4))];
  const ConnId client = scene.client();
  CHECK(scene.say(client, read.request + "\r\nPING").empty());
  CHECK(scene.say(scene.client(), "SET a 2").empty());  // what comes behind it is not waited for
  scene.acknowledge(one.successor, protocol::slot_of("a"), 1);
  CHECK(scene.net.take_output(client) == read.reply + "+PONG\r\n");
}

TEST_CASE("Node clients: a SCAN waits for no slot that it has not come to") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId client = scene.client();
  const auto [first, second] = std::pair("b", "a");
  REQUIRE(protocol::slot_of(first) < protocol::slot_of(second));
  scene.say(client, concat("SET ", first, " 1"));
  scene.acknowledge(successor, protocol::slot_of(first), 1);
  REQUIRE(scene.net.take_output(client) == "+OK\r\n");
  CHECK(scene.say(scene.client(), concat("SET ", second, " 1")).empty());
  CHECK(scene.say(client, "SCAN 0 COUNT 1").ends_with("*1\r\n$1\r\nb\r\n"));
  CHECK(scene.say(client, "SCAN 0 COUNT 2").empty());
}

TEST_CASE("Node clients: a cluster-wide read is answered only when what it tells of has outlived the head",
          "[reply-waits]") {
  Uncommitted one(50 * kMicrosPerMilli);
  const ConnId client = one.scene.client();
  CHECK(one.scene.say(client, "KEYS *").empty());
  SECTION("which has stopped under its lease") {
    one.lose_the_head(0);
    CHECK(one.scene.net.take_output(client) == "*1\r\n$1\r\na\r\n");
  }
  SECTION("whose lease had run out") {
    one.lose_the_head(60 * kMicrosPerMilli);
    CHECK(one.scene.net.take_output(client).starts_with("-TRYAGAIN "));
  }
}

TEST_CASE("Node: a router is told nothing of slots that were lost on the way, and asks again",
          "[reply-waits][slot-coverage]") {
  Uncommitted one(50 * kMicrosPerMilli);
  Scene& scene = one.scene;
  const ConnId router = scene.router();
  scene.ask_slots(router, {"KEYS", "*"});
  CHECK(scene.slots_answers(router).empty());
  SECTION("they were not: it is told when all is committed") {
    scene.acknowledge(one.successor, protocol::slot_of("a"), 1);
    const auto answers = scene.slots_answers(router);
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].slots == std::vector<protocol::SlotRange>{{0, kSlotCount - 1}});
    CHECK(answers[0].body == "*1\r\n$1\r\na\r\n");
  }
  SECTION("they were") {
    one.lose_the_head(60 * kMicrosPerMilli);
    const auto answers = scene.slots_answers(router);
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].slots.empty());
    CHECK(answers[0].body.empty());
  }
}

TEST_CASE("Node: a router that names a slot twice is not answered, and harms nobody") {
  Uncommitted one;
  const Slot slot = protocol::slot_of("a");
  const ConnId router = one.scene.router();
  one.scene.ask_slots(router, {"DBSIZE"}, {{0, slot}, {slot, slot}});
  one.scene.acknowledge(one.successor, slot, 1);
  CHECK(one.scene.slots_answers(router).empty());
}
