// Blocking commands through the router: keys in several slots, fail-over, and clients that go [waiters-queue,
// waiter-retries, waiter-turn].
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/text.h"
#include "protocol/reply.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using test::Arrived;
using test::key_in;
using test::Rig;
using Args = std::vector<std::string>;

const std::string kFirstHalfKey = key_in(0);       // of the first half of the slots
const std::string kSecondHalfKey = key_in(16000);  // of the second
constexpr std::string_view kNothing = "*-1\r\n";

struct BlockingScene {
  BlockingScene() {
    rig.publish(rig.table({1, 2}));
    client = rig.connect();
  }
  // The only request that has come to the member since the last call. It is answered.
  Arrived answer(MemberId member, std::string_view reply, Epoch epoch = 1) {
    auto arrived = rig.requests(member);
    REQUIRE(arrived.size() == 1);
    rig.reply(member, arrived[0].header.id, reply, epoch);
    return arrived[0];
  }
  void block(std::vector<std::string_view> command) { rig.request(client, std::move(command)); }

  Rig rig;
  ConnId client = kNoConn;
};

}  // namespace

TEST_CASE("Router: a blocking command asks the heads of its keys in their order, and waits at all of them") {
  BlockingScene served;
  served.block({"BLPOP", kSecondHalfKey, kFirstHalfKey, "0"});
  CHECK(served.rig.requests(1).empty());
  const Arrived first = served.answer(2, kNothing);
  CHECK(first.args == Args{"BLPOP", kSecondHalfKey, "0"});
  CHECK((first.header.flags & protocol::kRequestWaits) != 0);
  const Arrived second = served.answer(1, kNothing);
  CHECK(second.args == Args{"BLPOP", kFirstHalfKey, "0"});
  CHECK(first.header.client != second.header.client);
  CHECK(served.rig.read(served.client).empty());
  served.rig.advance(10'000);
  CHECK(served.rig.requests(1).empty());

  served.rig.call(1, second);
  served.answer(2, kNothing);
  const std::string reply = concat("*2\r\n$", kFirstHalfKey.size(), "\r\n", kFirstHalfKey, "\r\n$1\r\nx\r\n");
  served.answer(1, reply);
  CHECK(served.rig.read(served.client) == reply);
  // The head that has served it knows; the other is told.
  CHECK(served.rig.stopped(1).empty());
  CHECK(served.rig.stopped(2) == std::vector<uint64_t>{first.header.client});
  served.rig.call(1, second);  // too late
  CHECK(served.rig.stopped(1) == std::vector<uint64_t>{second.header.client});
}

TEST_CASE("Router: who waits asks the new head after a change, and again when a link broke") {
  BlockingScene served;
  served.block({"BLPOP", kFirstHalfKey, "0"});
  served.answer(1, kNothing);
  served.rig.publish(served.rig.table({2, 2}, 2));
  served.answer(2, kNothing, 2);
  served.rig.break_link(2);
  served.rig.advance(1000);
  served.answer(2, kNothing, 2);
  served.rig.advance(1000);
  CHECK(served.rig.requests(2).empty());
}

TEST_CASE("Router: what was taken for a client that has gone is given back", "[waiter-retries]") {
  const auto pair_of = [](std::string_view key, std::string_view value) {
    return concat("*2\r\n$", key.size(), "\r\n", key, "\r\n", value);
  };
  struct Example {
    std::vector<std::string_view> command;
    std::string reply;
    Args back;
  };
  const std::vector<Example> examples = {
      {{"BLPOP", kFirstHalfKey, "0"}, pair_of(kFirstHalfKey, "$1\r\nx\r\n"), {"LPUSH", kFirstHalfKey, "x"}},
      {{"BRPOP", kFirstHalfKey, "0"}, pair_of(kFirstHalfKey, "$1\r\nx\r\n"), {"RPUSH", kFirstHalfKey, "x"}},
      {{"BLMPOP", "0", "1", kFirstHalfKey, "LEFT", "COUNT", "2"},
       pair_of(kFirstHalfKey, "*2\r\n$1\r\nx\r\n$1\r\ny\r\n"),
       {"LPUSH", kFirstHalfKey, "y", "x"}},
      {{"BZPOPMIN", kFirstHalfKey, "0"},
       concat("*3\r\n$", kFirstHalfKey.size(), "\r\n", kFirstHalfKey, "\r\n$1\r\nm\r\n$1\r\n5\r\n"),
       {"ZADD", kFirstHalfKey, "5", "m"}},
      {{"BZMPOP", "0", "1", kFirstHalfKey, "MIN"},
       pair_of(kFirstHalfKey, "*1\r\n*2\r\n$1\r\nm\r\n$1\r\n5\r\n"),
       {"ZADD", kFirstHalfKey, "5", "m"}},
  };
  for (const Example& example : examples) {
    BlockingScene served;
    served.block(example.command);
    served.rig.transport.disconnect(served.client);
    served.rig.turn();
    served.answer(1, example.reply);
    CHECK(served.answer(1, ":1\r\n").args == example.back);
  }
}

TEST_CASE("Router: an element between two slots is moved by a transaction, for which its client waits at the source") {
  BlockingScene served;
  served.block({"BLMOVE", kSecondHalfKey, kFirstHalfKey, "LEFT", "RIGHT", "0"});
  const Arrived look = served.answer(2, "$-1\r\n");
  CHECK(look.args == Args{"LINDEX", kSecondHalfKey, "0"});
  served.rig.call(2, look);
  served.answer(2, "$1\r\nx\r\n");
  CHECK((served.answer(2, "$-1\r\n").header.flags & protocol::kRequestSpans) != 0);  // somebody else was faster
  served.rig.call(2, served.answer(2, "$-1\r\n"));
  served.answer(2, "$1\r\ny\r\n");
  CHECK(served.rig.stopped(2).empty());  // it keeps its turn until it has the element
  CHECK((served.answer(2, "$1\r\ny\r\n").header.flags & protocol::kRequestSpans) != 0);
  CHECK(served.rig.read(served.client) == "$1\r\ny\r\n");
  CHECK(served.rig.stopped(2) == std::vector<uint64_t>{look.header.client});
}

TEST_CASE("Router: XREAD gives the entries of all streams that have some, wherever they are") {
  BlockingScene served;
  served.block({"XREAD", "BLOCK", "0", "STREAMS", kSecondHalfKey, kFirstHalfKey, "0", "0"});
  served.answer(2, "*1\r\n*2\r\n$1\r\na\r\n*0\r\n");
  served.answer(1, "*1\r\n*2\r\n$1\r\nb\r\n*0\r\n");
  CHECK(served.rig.read(served.client) == "*2\r\n*2\r\n$1\r\na\r\n*0\r\n*2\r\n$1\r\nb\r\n*0\r\n");
}

}  // namespace chainring::router
