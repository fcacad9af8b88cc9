// For which entries a request on locks waits.
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct ManyClients : LockFixture {
  uint64_t send_as(session::ClientId who, std::string_view line, uint64_t number = 0) {
    client = who;
    const uint64_t id = submit(line, number);
    turn();
    return id;
  }
  // The reply after a round of read-index, without a commit.
  std::string early(session::ClientId who, std::string_view line, uint64_t number = 0) {
    const uint64_t id = send_as(who, line, number);
    REQUIRE(reply(id) == "none");
    confirm();
    return reply(id);
  }
  void commit_after(Millis took) {
    REQUIRE(in_flight);
    advance(took);
    commit();
    turn();
  }
};

}  // namespace

TEST_CASE_METHOD(ManyClients, "LockService: an entry waits a fraction of a commit for the clients of the last one",
                 "[gathered-entry]") {
  send_as(1, "SET lock:1 a");
  commit_after(40);
  send_as(1, "SET lock:1 b");
  const uint64_t queued = send_as(2, "SET lock:2 a");
  commit_after(GENERATE(40, 4000));  // one stalled sync does not prolong the wait
  CHECK_FALSE(in_flight);
  SECTION("they come back") {
    const uint64_t returned = send_as(1, "SET lock:1 c");
    commit();
    CHECK(reply(returned) == kOk);
  }
  SECTION("they stay away") {
    CHECK(service->next_tick() == now.mono + 10 * kMicrosPerMilli);
    pass(10);
  }
  CHECK(reply(queued) == kOk);
}

TEST_CASE_METHOD(ManyClients, "LockService: reads and failed polls of other locks pass the entry in flight",
                 "[early-answers]") {
  run("SET lock:held ann");
  send_as(1, "SET lock:new bob", 1);
  CHECK(early(2, "GET lock:held") == "$3\r\nann\r\n");
  CHECK(early(2, "SET lock:held cat NX", 2) == kNil);
  CHECK(early(2, "LOCK ACQUIRE lock:held cat TTL 5", 3) == kNil);
  CHECK(early(3, "GET lock:new") == "none");
  const uint64_t append = send_as(4, "APPEND lock:held e", 4);
  CHECK(early(5, "GET lock:held") == "none");
  CHECK(await(append) == ":4\r\n");
  run("DEL lock:held", 5);
  change_leader();
  CHECK(run("SET lock:held cat NX", 2) == kNil);  // a late copy of the poll
}

TEST_CASE_METHOD(ManyClients, "LockService: nothing passes an earlier request of its own client",
                 "[early-answers][client-order]") {
  if (GENERATE(false, true)) send_as(2, "SET lock:other me");
  send_as(1, "EVAL return(redis.call('SET','lock:b','me')) 1 lock:a");
  CHECK(early(1, "GET lock:b") == "none");
  CHECK(await(requests) == "$2\r\nme\r\n");
}

TEST_CASE_METHOD(ManyClients, "LockService: a copy of a request does not pass the entry that has its answer",
                 "[early-answers][run-once]") {
  run("SET lock:a ann");
  CHECK(early(1, "SET lock:a me NX GET", 2) == "$3\r\nann\r\n");
  run("SET lock:a bob");
  send_as(2, "SET lock:b me", 1);
  CHECK(early(1, "SET lock:a me NX GET", 2) == "none");
  CHECK(await(requests) == "$3\r\nann\r\n");
}

TEST_CASE_METHOD(ManyClients, "LockService: no early answer reveals an expiry", "[early-answers][lock-time]") {
  run("LOCK ACQUIRE lock:a ann TTL 100 SHARED");
  run("LOCK ACQUIRE lock:a bob TTL 9000 SHARED");
  send_as(1, "SET lock:b me");
  advance(100);
  CHECK(early(2, GENERATE("HLEN lock:a", "EVAL_RO return(redis.call('HLEN','lock:a')) 1 lock:c")) == "none");
  CHECK(await(requests) == ":1\r\n");
}

}  // namespace chainring::coordinator
