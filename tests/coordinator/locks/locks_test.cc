// Locks: tokens, owners, times, limits [lock-time, token-counter, deterministic-apply].

#include <set>

#include "engine/generic/cursor.h"
#include "tests/coordinator/locks/lock_fixture.h"
#include "tests/support/number.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

std::string time_entry(Millis time) {
  LockBatchEntry entry;
  entry.time = time;
  return encode_entry(entry);
}

TEST_CASE("Locks.token: each grant takes the next one, renewal and re-entry keep theirs",
          "[one-owner][token-counter]") {
  LockFixture f;
  f.run("SET lock:a me NX PX 1000");
  const uint64_t first = f.token("lock:a");
  REQUIRE(first == (uint64_t{1} << kTokenGenerationShift) + 1);
  f.run("PEXPIRE lock:a 5000");
  f.run("SET lock:a me PX 9000");
  f.run("LOCK RENEW lock:a me TTL 100");
  REQUIRE(f.run("LOCK ACQUIRE lock:a me TTL 100") == concat("*2\r\n:", first, "\r\n:100\r\n"));
  REQUIRE(f.token("lock:a") == first);
  f.run("SET lock:a you");  // another owner
  REQUIRE(f.token("lock:a") == first + 1);
  f.run("DEL lock:a");
  f.run("SET lock:a you NX");
  REQUIRE(f.token("lock:a") == first + 2);
  f.advance(10);
  f.run("PEXPIRE lock:a 5");
  f.advance(5);
  f.run("SET lock:a you NX");
  REQUIRE(f.token("lock:a") == first + 3);
}

TEST_CASE("Locks.token: who holds a lock is known behind a snapshot, too", "[token-counter]") {
  LockFixture f, restored;
  const std::string owner = GENERATE(std::string("me"), std::string("007"), std::string("7"), std::string(5'000, 'o'));
  f.run(concat("SET lock:a ", owner));
  restored.restore(f.state.snapshot());
  restored.index = f.index;
  const uint64_t token = f.token("lock:a");
  for (LockFixture* each : {&f, &restored}) {
    each->run(concat("SET lock:a ", owner, " PX 1000"));
    CHECK(each->token("lock:a") == token);
    each->run("APPEND lock:a x");
    CHECK(each->token("lock:a") == token + 1);
    each->run(concat("SETRANGE lock:a ", owner.size(), " y"));  // as long as before
    CHECK(each->token("lock:a") == token + 2);
  }
  CHECK(restored.state.snapshot() == f.state.snapshot());
}

TEST_CASE("Locks.read: a lock whose time is changed counts as used") {
  LockFixture f;
  f.run("SET lock:a me");
  f.advance(10'000);
  REQUIRE(f.run("OBJECT IDLETIME lock:a") == ":10\r\n");
  f.run("PEXPIRE lock:a 60000");
  REQUIRE(f.run("OBJECT IDLETIME lock:a") == ":0\r\n");
}

TEST_CASE("Locks.token: one counter for all locks and databases, below 2^53") {
  LockFixture f;
  uint64_t last = 0;
  for (int i = 0; i < 100; ++i) {
    f.db = static_cast<uint8_t>(i % 16);
    f.run(concat("LOCK ACQUIRE lock:", i % 7, " owner", i, " TTL 1000"));
    f.run(concat("SET redlock:", i, " x"));
    REQUIRE(f.locks().last_token() > last);
    last = f.locks().last_token();
  }
  REQUIRE(last < uint64_t{1} << 53);
}

TEST_CASE("Locks.token: several keys of one command are granted in a fixed order") {
  LockFixture f, g;
  for (LockFixture* each : {&f, &g}) {
    each->run("MSET {lock:t}c 1 lock:a 2 lock:b 3");
    each->run("RENAME {lock:t}c {lock:t}d");
    each->run("COPY lock:a lock:a DB 4");
  }
  REQUIRE(f.state.snapshot() == g.state.snapshot());
  REQUIRE(f.locks().find(0, "{lock:t}c") == nullptr);
  REQUIRE(f.locks().find(0, "{lock:t}d") != nullptr);
  REQUIRE(f.locks().is_held_by(4, "lock:a", "2"));
  std::set<uint64_t> tokens;
  for (const char* key : {"lock:a", "lock:b", "{lock:t}d"}) tokens.insert(f.token(key));
  tokens.insert(f.locks().find(4, "lock:a")->token);
  REQUIRE(tokens.size() == 4);
}

TEST_CASE("Locks.advance: time never goes back, and what has expired by it is gone", "[lock-time]") {
  LockFixture f;
  f.run("SET lock:a me PX 100");
  f.apply(time_entry(f.time() + 99));
  REQUIRE(f.locks().count() == 1);
  f.apply(time_entry(f.time() - 500));
  REQUIRE(f.locks().time() == f.time() + 99);
  f.apply(time_entry(f.time() + 100));
  REQUIRE(f.locks().count() == 0);
}

TEST_CASE("Locks.run: no more locks than the limit, and those that are held stay") {
  LockFixture f;
  f.limit_locks(2);
  REQUIRE(f.run("MSET lock:a 1 lock:b 2") == "+OK\r\n");
  REQUIRE(f.run("SET lock:c 3").starts_with("-OOM"));
  REQUIRE(f.run("LOCK ACQUIRE lock:c me TTL 10").starts_with("-OOM"));
  REQUIRE(f.run("MSET lock:b 9 lock:c 3").starts_with("-OOM"));
  REQUIRE(f.run("GET lock:b") == "$1\r\n2\r\n");
  REQUIRE(f.run("SET lock:a 4") == "+OK\r\n");
  REQUIRE(f.run("DEL lock:b") == ":1\r\n");
  REQUIRE(f.run("SET lock:c 3") == "+OK\r\n");
}

TEST_CASE("Locks.run: a copy in another database is one lock more") {
  LockFixture f;
  f.limit_locks(3);
  REQUIRE(f.run("MSET lock:{t}a 1 lock:{t}b 2") == "+OK\r\n");
  REQUIRE(f.run("COPY lock:{t}a lock:{t}a DB 1") == ":1\r\n");
  REQUIRE(f.run("COPY lock:{t}a lock:{t}a DB 2").starts_with("-OOM"));
  REQUIRE(f.run("COPY lock:{t}a lock:{t}b db 3 REPLACE").starts_with("-OOM"));
  REQUIRE(f.run("COPY lock:{t}b lock:{t}a REPLACE DB 1") == ":1\r\n");
  REQUIRE(f.run("COPY lock:{t}a lock:{t}b REPLACE") == ":1\r\n");
  REQUIRE(f.locks().count() == 3);
}

TEST_CASE("Locks.run: a lock holds little") {
  LockFixture f;
  const std::string big(kLockValueBytesMax + 1, 'x');
  REQUIRE(f.run("SET lock:a " + big).starts_with("-ERR a lock may hold"));
  REQUIRE(f.run("SET lock:a " + big.substr(1)) == "+OK\r\n");
  REQUIRE(f.run("APPEND lock:a x").starts_with("-ERR a lock may hold"));
  REQUIRE(f.run("SETRANGE lock:b 500000000 x").starts_with("-ERR a lock may hold"));
  REQUIRE(f.run("SETRANGE lock:b 18446744073709551615 x").starts_with("-ERR"));
  REQUIRE(f.run("SET lock:" + std::string(kLockKeyBytesMax, 'k') + " v").starts_with("-ERR a lock key"));
}

TEST_CASE("Locks.read: MGET is refused when its reply would be too long") {
  LockFixture f;
  f.run("SET lock:a " + std::string(kLockValueBytesMax, 'x'));
  std::string line = "MGET";
  for (size_t i = 0; i < kLockReplyBytesMax / kLockValueBytesMax - 1; ++i) line += " lock:a";
  const std::string reply = f.run(line);
  REQUIRE_THAT(reply.substr(0, 100), Catch::StartsWith("*1023\r\n$65536\r\n"));
  REQUIRE(reply.size() <= kLockReplyBytesMax);
  REQUIRE(f.run(line + " lock:a") == protocol::error_reply(protocol::errors::kReplyTooLong));
}

TEST_CASE("Locks.read: KEYS and LOCK LIST are refused when their reply would be too long") {
  LockFixture f;
  constexpr size_t kLocks = kLockReplyBytesMax / kLockKeyBytesMax + 1;
  f.limit_locks(kLocks);
  std::string key = "lock:" + std::string(kLockKeyBytesMax - 10, 'k');
  for (size_t i = 0; i < kLocks; ++i) f.run(concat("SET ", key, 10'000 + i, " x"));
  const std::string refused = protocol::error_reply(protocol::errors::kReplyTooLong);
  REQUIRE(f.run("KEYS lock:*") == refused);
  REQUIRE(f.run("LOCK LIST") == refused);
  REQUIRE(f.run("KEYS lock:*10100") == concat("*1\r\n$4096\r\n", key, "10100\r\n"));
}

// Locks whose time is over, so many that no entry removes them all, and one of those that go last.
void let_very_many_expire(LockFixture& f, std::string_view last) {
  f.limit_locks(100'000);
  f.run(concat("SET ", last, " me PX 149"));
  for (size_t i = 0; i < 3 * kExpiredPerEntryMax; ++i) f.submit(concat("SET lock:", i, " x PX ", 100 + i % 50));
  f.settle();
  f.advance(500);
}

TEST_CASE("Locks.run: what is granted while expired locks are left is held for all of its time", "[lock-time]") {
  LockFixture f;
  let_very_many_expire(f, "lock:last");
  const bool native = GENERATE(false, true);
  CHECK(f.run(native ? "LOCK ACQUIRE lock:new me TTL 1000" : "SET lock:new me NX PX 1000").front() != '-');
  CHECK(f.locks().earliest_deadline() < f.time());
  const Lock* lock = f.locks().find(0, "lock:new");
  REQUIRE(lock != nullptr);
  CHECK(f.locks().deadline(0, "lock:new") == f.time() + 1000);
  CHECK(lock->granted_at == f.time());
}

TEST_CASE("Locks.run: what has expired is gone for who names it, although it is not removed yet",
          "[lock-time][token-counter]") {
  LockFixture f;
  let_very_many_expire(f, "lock:last");
  const uint64_t token = f.token("lock:last");
  const std::string_view line =
      GENERATE("LOCK ACQUIRE lock:last me TTL 1000", "PSETEX lock:last 1000 me", "SET lock:last me NX PX 1000");
  CAPTURE(line);
  f.apply(time_entry(f.time()));
  REQUIRE(f.locks().find(0, "lock:last") != nullptr);
  LockFixture restored;  // one that begins with a snapshot from in between
  restored.advance(500);
  restored.restore(f.state.snapshot());
  restored.index = f.index;
  const std::string reply = f.run(line);
  CHECK(f.locks().earliest_deadline() < f.time());
  CHECK(f.token("lock:last") > token);
  CHECK(f.locks().deadline(0, "lock:last") == f.time() + 1000);
  CHECK(restored.run(line) == reply);
  CHECK(restored.state.snapshot() == f.state.snapshot());
}

TEST_CASE("Locks.write: a lock takes no more of a snapshot than is counted of it") {
  LockFixture f;
  const size_t without = f.state.snapshot().size();
  const uint64_t counted_without = f.state.snapshot_bytes();
  f.address = std::string(64, 'a');  // the longest that a coordinator takes
  f.run(concat("SET lock:", std::string(1000, 'k'), " ", std::string(kLockValueBytesMax, 'o'), " PX 1000"));
  CHECK(f.state.snapshot().size() - without <= f.state.snapshot_bytes() - counted_without);
}

TEST_CASE("Locks.read: SCAN meets every lock that is held during the whole walk, once") {
  LockFixture f;
  std::set<std::string> stay;
  for (int i = 0; i < 300; ++i) {
    f.run(concat("SET lock:", i, " x"));
    if (i % 3 != 0) stay.insert(concat("lock:", i));
  }
  f.db = 1;
  f.run("SET lock:elsewhere x");
  f.db = 0;
  std::multiset<std::string> seen;
  std::string cursor = std::to_string(engine::kLockCursorsBegin);  // as a router begins
  for (int turn = 0;; ++turn) {
    const std::string reply = f.run(concat("SCAN ", cursor, " COUNT 20"));
    protocol::ReplyValue value;
    REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
    cursor = test::through_double(value.items.at(0).text);
    for (const protocol::ReplyValue& key : value.items.at(1).items) seen.insert(key.text);
    if (turn < 100) {  // others come and go, some change their owner
      f.run(concat("DEL lock:", turn * 3));
      f.run(concat("SET lock:new", turn, " x"));
      f.run(concat("SET lock:", turn * 3 + 1, " other"));
    }
    if (cursor == "0") break;
    REQUIRE(std::stoull(cursor) > engine::kLockCursorsBegin);
  }
  for (const std::string& key : stay) REQUIRE(seen.count(key) == 1);
  REQUIRE(seen.count("lock:elsewhere") == 0);
}

TEST_CASE("Locks.run: the limit counts what the requests before have added and freed in the same batch") {
  LockFixture f;
  f.limit_locks(2);
  f.submit("MSET lock:a 1 lock:b 2");
  const uint64_t third = f.submit("LOCK ACQUIRE lock:c me TTL 100");
  CHECK(f.await(third).starts_with("-OOM"));
  f.submit("DEL lock:a");
  const uint64_t fits = f.submit("SET lock:c 3"), more = f.submit("SET lock:d 4");
  CHECK(f.await(fits) == kOk);
  CHECK(f.reply(more).starts_with("-OOM"));
}

TEST_CASE("Locks.count_without_ttl: counts the locks that never expire") {
  LockFixture f;
  for (const char* line :
       {"SET lock:a me", "SET lock:b me PX 100", "HSET lock:h field 1", "LOCK ACQUIRE lock:s me TTL 100 SHARED"}) {
    f.run(line);
  }
  CHECK(f.locks().count_without_ttl() == 2);
  f.run("PERSIST lock:b");
  CHECK(f.locks().count_without_ttl() == 3);
}

}  // namespace
}  // namespace chainring::coordinator
