// LOCK FLUSH: all locks go at once, in the order of its client's requests [client-order, short-turns, token-counter].

#include "tests/coordinator/requests/lock_service_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

TEST_CASE("LockSpace.flush: drops the locks of all databases, and tokens go on growing") {
  LockFixture f;
  f.run("SET lock:a me NX PX 1000");
  f.run("SET lock:b me");
  f.db = 3;
  f.run("LOCK ACQUIRE lock:c me TTL 1000");
  const uint64_t last = f.state.locks().last_token();
  CHECK(f.run("LOCK FLUSH") == ":3\r\n");
  CHECK(f.run("LOCK FLUSH") == ":0\r\n");
  CHECK(f.state.locks().count() == 0);
  CHECK(f.state.locks().earliest_deadline() == INT64_MAX);
  CHECK(f.run("LOCK ACQUIRE lock:c you TTL 1000").starts_with("*2"));
  CHECK(f.token("lock:c") == last + 1);
  f.now += 2000;
  CHECK(f.run("EXISTS lock:c") == ":0\r\n");
}

TEST_CASE("LockSpace.flush: a transaction that watches a lock notices it") {
  LockFixture f;
  f.run("SET lock:a me");
  protocol::ReplyValue mark;
  const std::string watched = f.run("WATCH lock:a");
  REQUIRE(protocol::parse_reply(watched, mark).state == protocol::ReplyExtent::State::ready);
  f.run("LOCK FLUSH");
  f.run("SET lock:a me");
  LockTransactionEntry entry;
  entry.time = f.now;
  entry.payload = transaction_payload({"DEL lock:a"}, {mark.text});
  CHECK(f.apply(encode_entry(entry)).lock->reply.resp == "*-1\r\n");
}

TEST_CASE("LockSpace.free_some: frees what was dropped bit by bit, and leaves the state as it is") {
  LockFixture f;
  f.founded(100'000);
  for (int i = 0; i < 5000; ++i) f.run(concat("SET lock:", i, " me PX 100000"));
  f.run("LOCK FLUSH");
  f.run("SET lock:new me");
  const std::string before = f.state.snapshot();
  CHECK(f.state.locks().has_dropped());
  size_t steps = 0;
  while (f.state.locks().free_some(1000)) ++steps;
  CHECK(steps >= 4);
  CHECK_FALSE(f.state.locks().has_dropped());
  CHECK(f.state.snapshot() == before);
}

TEST_CASE("LockService: LOCK FLUSH keeps its place among the requests of its client, and others do not wait",
          "[client-order]") {
  LockServiceFixture f;
  f.run("SET lock:a other");
  const uint64_t read = f.submit("GET lock:a"), refused = f.submit("SET lock:a me NX");
  const uint64_t flush = f.submit("LOCK FLUSH");
  const uint64_t granted = f.submit("SET lock:a me NX"), after = f.submit("GET lock:a");
  f.link = 6;
  const uint64_t elsewhere = f.submit("SET lock:b other");
  CHECK(f.log.size() == 2);  // the flush waits for the answers before it, and the other link does not
  f.confirm();
  f.commit();
  f.confirm();
  f.commit();
  CHECK(f.answers[read].second == "$5\r\nother\r\n");
  CHECK(f.answers[refused].second == "$-1\r\n");
  CHECK(f.answers[flush].second == ":2\r\n");
  CHECK(f.answers[granted].second == "+OK\r\n");
  CHECK(f.answers[after].second == "$2\r\nme\r\n");
  CHECK(f.answers[elsewhere].second == "+OK\r\n");
}

}  // namespace
}  // namespace chainring::coordinator
