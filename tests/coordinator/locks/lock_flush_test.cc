// LOCK FLUSH: all locks go at once, in the order of its client's requests [client-order, short-turns, token-counter].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

TEST_CASE("LockSpace.flush: drops the locks of all databases, and tokens go on growing") {
  LockFixture f;
  f.run("SET lock:a me NX PX 1000");
  f.run("SET lock:b me");
  f.db = 3;
  f.run("LOCK ACQUIRE lock:c me TTL 1000");
  const uint64_t last = f.locks().last_token();
  CHECK(f.run("LOCK FLUSH") == ":3\r\n");
  CHECK(f.run("LOCK FLUSH") == ":0\r\n");
  CHECK(f.locks().count() == 0);
  CHECK(f.locks().earliest_deadline() == INT64_MAX);
  CHECK(f.run("LOCK ACQUIRE lock:c you TTL 1000").starts_with("*2"));
  CHECK(f.token("lock:c") == last + 1);
  f.advance(2000);
  CHECK(f.run("EXISTS lock:c") == ":0\r\n");
}

TEST_CASE("LockSpace.flush: a transaction that watches a lock notices it") {
  LockFixture f;
  f.run("SET lock:a me");
  const std::string mark = f.watch("lock:a");
  f.run("LOCK FLUSH");
  f.run("SET lock:a me");
  CHECK(f.exec({"DEL lock:a"}, {mark}) == "*-1\r\n");
}

TEST_CASE("LockSpace.free_some: frees what was dropped bit by bit, and leaves the state as it is") {
  LockFixture f;
  f.limit_locks(100'000);
  for (int i = 0; i < 5000; ++i) f.submit(concat("SET lock:", i, " me PX 100000"));
  f.run("LOCK FLUSH");
  f.run("SET lock:new me");
  const std::string before = f.state.snapshot();
  CHECK(f.locks().has_garbage());
  size_t steps = 0;
  for (; f.locks().has_garbage() && steps < 10'000; ++steps) f.state.locks().free_some(1000);
  CHECK(steps >= 4);
  CHECK_FALSE(f.locks().has_garbage());
  CHECK(f.state.snapshot() == before);
}

TEST_CASE("LockService: LOCK FLUSH keeps its place among the requests of its client", "[client-order]") {
  LockFixture f;
  f.run("SET lock:a other");
  const uint64_t read = f.submit("GET lock:a"), refused = f.submit("SET lock:a me NX");
  const uint64_t flush = f.submit("LOCK FLUSH");
  const uint64_t taken = f.submit("SET lock:a me NX"), after = f.submit("GET lock:a");
  f.settle();
  CHECK(f.reply(read) == "$5\r\nother\r\n");
  CHECK(f.reply(refused) == "$-1\r\n");
  CHECK(f.reply(flush) == ":1\r\n");
  CHECK(f.reply(taken) == "+OK\r\n");
  CHECK(f.reply(after) == "$2\r\nme\r\n");
}

}  // namespace
}  // namespace chainring::coordinator
