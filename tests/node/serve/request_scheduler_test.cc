// Requests that wait at a node, from routers and from direct clients.
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

// This node heads all slots alone. The test takes the locks of transactions by itself.
struct Locked {
  Locked() {
    scene.serve({kSelf});
    client = scene.client();
    other = scene.client();
    scene.say(client, "SET a 1\r\nSET b 1");
  }
  // The transactions with these numbers, and no others, have voted yes in the key's slot.
  void record(std::string_view key, std::initializer_list<uint64_t> numbers) {
    std::vector<TransactionLocks::Recorded> locks;
    for (const uint64_t number : numbers) locks.push_back({{1, 9, number}, {engine::hash_key(key, kHashSeed)}});
    const_cast<Store&>(scene.node.store()).locks().set_recorded(protocol::slot_of(key), std::move(locks));
    scene.settle();
  }
  ConnId send_set(size_t bytes) {
    const ConnId conn = scene.client();
    scene.net.receive(conn, concat("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$", bytes, "\r\n", std::string(bytes, 'x'), "\r\n"));
    scene.turn();
    return conn;
  }
  std::string output(ConnId conn) { return scene.net.take_output(conn); }

  Scene scene;
  ConnId client, other;
};

}  // namespace

TEST_CASE("RequestScheduler: a read of all slots waits for the locks that were recorded when it came, and no others",
          "[prepared-hidden]") {
  Locked node;
  const ConnId router = node.scene.router();
  node.record("a", {1});
  CHECK(node.scene.say(node.client, GENERATE(as<std::string>(), "KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY")).empty());
  node.scene.ask_slots(router, {"DBSIZE"});
  node.record("b", {2});
  CHECK(node.output(node.client).empty());
  CHECK(node.scene.slots_answers(router).empty());
  SECTION("and is answered while the slot is locked again") {
    node.record("a", {3});
    CHECK(node.output(node.client).find_first_of("*:$") == 0);
    CHECK(node.scene.slots_answers(router).at(0).body == ":2\r\n");
  }
  SECTION("and is given up when they stay") {
    node.scene.pass(4 * kSecond);
    CHECK(node.output(node.client).starts_with("-TRYAGAIN "));
    CHECK(node.scene.slots_answers(router).at(0).slots.empty());
  }
}

TEST_CASE("RequestScheduler: a direct client's FLUSHALL waits for locked keys, one slot after the other",
          "[key-isolation]") {
  Locked node;
  node.record("a", {1});
  CHECK(node.scene.say(node.client, "FLUSHALL\r\nPING").empty());
  node.scene.settle();
  CHECK(node.output(node.client).empty());
  CHECK(node.scene.say(node.other, "GET b") == "$-1\r\n");
  CHECK(node.scene.node.store().database()->counts(protocol::kAllSlots, 0).keys == 1);
  CHECK_THAT(node.scene.say(node.other, "CLIENT LIST"), Catch::Contains(" held=execution,keys\n"));
  SECTION("and not for slots that are locked behind it") {
    node.record("b", {2});
    node.record("a", {});
    CHECK(node.output(node.client) == "+OK\r\n+PONG\r\n");
    CHECK(node.scene.say(node.other, "GET a") == "$-1\r\n");
  }
  SECTION("and does not claim to have done nothing when they stay locked") {
    node.scene.pass(4 * kSecond);
    CHECK(node.output(node.client) == concat("-", protocol::errors::kOutcomeUnknown, "\r\n+PONG\r\n"));
  }
}

TEST_CASE("RequestScheduler: requests of both sources run in the order of arrival, but for senders that are gone",
          "[key-queue]") {
  Locked node;
  const ConnId router = node.scene.router();
  const ConnId gone = node.scene.client();
  node.record("a", {1});
  node.scene.say(node.client, "APPEND a 2");
  node.scene.say(gone, "APPEND a x");
  node.scene.ask(router, 1, {"APPEND", "a", "3"}, 1);
  node.scene.say(node.other, "APPEND a 4");
  node.scene.net.disconnect(gone);
  node.record("a", {});
  CHECK(node.scene.say(node.client, "GET a") == ":2\r\n$4\r\n1234\r\n");
}

TEST_CASE("RequestScheduler: what is parked has a limit, beside which a larger request can wait",
          "[memory-backpressure]") {
  Locked node;
  node.record("a", {1});
  const ConnId large = node.send_set(ParkedRequests::kBytesMax + 1);
  const ConnId first = node.send_set(ParkedRequests::kBytesMax / 2);
  CHECK(node.output(node.send_set(ParkedRequests::kBytesMax / 2)).starts_with("-TRYAGAIN "));
  CHECK(node.output(first).empty());
  node.scene.net.disconnect(first);
  const ConnId next = node.send_set(ParkedRequests::kBytesMax / 2);
  node.record("a", {});
  CHECK(node.output(large) == "+OK\r\n");
  CHECK(node.output(next) == "+OK\r\n");
}

TEST_CASE("RequestScheduler: in a pipeline each has the slot and hash of its own key") {
  Locked node;
  node.record("a", {1});
  const std::vector<std::vector<std::string_view>> commands = {
      {"SET", "", "e"}, {"ECHO", "a"}, {"INCR", "b"}, {"INCR", "b"}, {"MGET", "b"}, {"SET", "{a}c", "c"}, {"GET", "a"}};
  std::string bytes;
  for (const auto& command : commands) protocol::append_request(bytes, command);
  CHECK(node.scene.say(node.client, bytes) == "+OK\r\n$1\r\na\r\n:2\r\n:3\r\n*1\r\n$1\r\n3\r\n+OK\r\n");
  CHECK(node.scene.say(node.other, "GET \"\"\r\nGET {a}c") == "$1\r\ne\r\n$1\r\nc\r\n");
  node.record("a", {});
  CHECK(node.output(node.client) == "$1\r\n1\r\n");
}

}  // namespace chainring::node::test
