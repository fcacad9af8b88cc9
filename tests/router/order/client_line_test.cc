// The line of a client, alone and in a router.
#include "router/order/client_line.h"

#include <numeric>

#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

TEST_CASE("ClientLine: requests that return in any order run as they would one at a time", "[one-line]") {
  std::vector<uint64_t> returning(6);
  std::iota(returning.begin(), returning.end(), 0);
  const std::vector<uint64_t> one_at_a_time = returning;
  do {
    ClientLine line;
    std::vector<uint64_t> ran;
    for (const uint64_t position : returning) {
      const Needs needs = position % 3 == 2 ? Needs::round : Needs::earlier_answered;
      line.add({needs, {0, 0, 0, "PING", {{1, position}}, 0}});
      while (line.is_ready(ran.size(), true)) ran.push_back(line.take().position());
    }
    REQUIRE(ran == one_at_a_time);
    REQUIRE(line.bytes() == 0);
    REQUIRE_FALSE(line.has_returned(ran.size()));
  } while (std::ranges::next_permutation(returning).found);
}

TEST_CASE("ClientLine.must_return: it holds after the earliest request that has returned", "[one-line]") {
  ClientLine line;
  for (const uint64_t position : {5, 2}) line.add({Needs::earlier_answered, {0, 0, 0, "PING", {{1, position}}, 0}});
  CHECK_FALSE(line.must_return(1, 0));
  CHECK(line.must_return(3, 0));
  CHECK_FALSE(line.must_return(3, 3));
  CHECK(line.must_return(7, 3));
  CHECK(line.has_returned(7));
  CHECK_FALSE(line.must_return(9, 8));
}

// The router pipelines the script, because it has stayed in the slot of its key so far.
struct StrayingRig : test::Rig {
  StrayingRig() {
    publish(table({1, 2}));
    send(client, script);
    reply(1, only_request().header.id, ":0\r\n");
  }
  test::Arrived only_request() {
    advance(1);
    const auto arrived = requests(1);
    REQUIRE(arrived.size() == 1);
    return arrived[0];
  }
  void run_as_transaction() {
    const test::Arrived again = only_request();
    CHECK((again.header.flags & protocol::kRequestSpans) != 0);
    reply(1, again.header.id, ":1\r\n");
  }

  const ConnId client = connect();
  const std::string key = test::key_in(1);
  const std::string script = concat("EVAL return 1 ", key, "\r\n");
};

TEST_CASE_METHOD(StrayingRig, "Router: a split command stays after a script that leaves its slot", "[one-line]") {
  split_commands("del,mget");
  const std::string name = GENERATE("DEL", "MGET");
  send(client, concat(script, name, ' ', key, ' ', test::key_in(16000), "\r\n"));
  const auto sent = requests(1);
  REQUIRE(sent.size() == 2);
  reply(1, sent[0].header.id, {}, 1, protocol::ReplyStatus::spans);
  reply(1, sent[1].header.id, {}, 1, protocol::ReplyStatus::deferred);
  run_as_transaction();
  CHECK(only_request().args == std::vector{name, key});
}

TEST_CASE_METHOD(StrayingRig, "Router: a deferred DEL stays after the requests that have returned", "[one-line]") {
  send(client, concat(script, "INCR ", key, "\r\nINCR ", test::key_in(16000), "\r\nDEL ", key, "\r\n"));
  const auto sent = requests(1);
  REQUIRE(sent.size() == 2);
  reply(1, sent[0].header.id, {}, 1, protocol::ReplyStatus::spans);
  reply(1, sent[1].header.id, {}, 1, protocol::ReplyStatus::deferred);
  const test::Arrived spanning = only_request();
  reply(2, requests(2).at(0).header.id, ":1\r\n");
  advance(1);
  CHECK(requests(1).empty());
  reply(1, spanning.header.id, ":1\r\n");
  CHECK(only_request().args.at(0) == "INCR");
}

TEST_CASE_METHOD(StrayingRig, "Router: a write that may have run stays after a script that leaves its slot",
                 "[one-line]") {
  send(client, concat(script, "INCR ", key, "\r\n"));
  REQUIRE(requests(1).size() == 2);
  break_link(1);
  advance(200);
  reply(1, only_request().header.id, {}, 1, protocol::ReplyStatus::spans);
  const test::Arrived query = only_request();
  CHECK((query.header.flags & protocol::kOutcomeQuery) == protocol::kOutcomeQuery);
  reply(1, query.header.id, {}, 1, protocol::ReplyStatus::misplaced);
  run_as_transaction();
  CHECK(only_request().args.at(0) == "INCR");
}

TEST_CASE_METHOD(StrayingRig, "Router: a write stays after a script that names its key and a lock", "[one-line]") {
  send(client, concat("EVAL return 2 lock:a ", key, "\r\nINCR ", key, "\r\n"));
  CHECK(requests(1).empty());
  reply(kNoMember, requests(kNoMember).at(0).header.id, {}, 1, protocol::ReplyStatus::spans);
  run_as_transaction();
  CHECK(only_request().args.at(0) == "INCR");
}

}  // namespace
}  // namespace chainring::router
