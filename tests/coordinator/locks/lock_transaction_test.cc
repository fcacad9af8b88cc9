// WATCH and EXEC on the lock keyspace.
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/wire/transaction.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr std::string_view kNull = "*-1\r\n";

std::string refusal(const std::vector<std::string_view>& lines) {
  const std::string bytes = transaction_payload(lines);
  const auto transaction = protocol::parse_transaction(bytes, 0);
  REQUIRE(transaction.ok());
  return refuse_lock_transaction(*transaction);
}

}  // namespace

TEST_CASE("Lock transactions: a transaction is one entry, with a reply for each command") {
  LockFixture f;
  CHECK(f.exec({"SET lock:a me NX PX 1000", "SET lock:a you NX", "GET lock:a", "PTTL lock:a", "INCR lock:a"}) ==
        "*5\r\n+OK\r\n$-1\r\n$2\r\nme\r\n:1000\r\n-ERR value is not an integer or out of range\r\n");
  CHECK(f.token("lock:a") == f.locks().last_token());
}

TEST_CASE("Lock transactions: absolute deadlines count from the wall clock of the leader", "[lock-time]") {
  LockFixture f;
  f.exec({"SET lock:a me PXAT 1700000006000", "SET lock:b me", "PEXPIREAT lock:b 1700000007000"});
  CHECK(f.run("PTTL lock:a") == ":5000\r\n");
  CHECK(f.run("PTTL lock:b") == ":6000\r\n");
}

TEST_CASE("Lock transactions: a transaction that is sent again does not run again", "[run-once]") {
  LockFixture f;
  for (int copy = 0; copy < 2; ++copy) {
    CHECK(f.await(f.submit_transaction({"INCR lock:n", "INCR lock:n"}, {}, 1)) == "*2\r\n:1\r\n:2\r\n");
  }
  CHECK(f.run("GET lock:n") == "$1\r\n2\r\n");
}

TEST_CASE("Lock transactions: EXEC runs when no watched lock has changed") {
  LockFixture f;
  f.run("SET lock:a me");
  const std::string mark = f.watch("lock:a lock:free");
  f.run("SET lock:other me");
  f.run("SET lock:a you NX");
  CHECK(f.exec({"DEL lock:a", "SET lock:free me"}, {mark}) == "*2\r\n:1\r\n+OK\r\n");
}

TEST_CASE("Lock transactions: a change of a watched lock makes EXEC null, and it does nothing") {
  LockFixture f;
  f.run("SET lock:a me PX 1000");
  const std::string mark = f.watch("lock:a lock:free");
  const std::string_view change = GENERATE("DEL lock:a", "SET lock:a me", "PEXPIRE lock:a 5000", "SET lock:free x",
                                           "LOCK RELEASE lock:a me", "expiry", "exec", "ABA");
  INFO(change);
  if (change == "expiry") {
    f.advance(1000);
  } else if (change == "exec") {
    f.exec({"SET lock:free me"});
  } else if (change == "ABA") {
    f.run("SET lock:free me");
    f.run("DEL lock:free");
  } else {
    f.run(change);
  }
  CHECK(f.exec({"SET lock:q 1"}, {mark}) == kNull);
  CHECK(f.run("GET lock:q") == "$-1\r\n");
}

TEST_CASE("Lock transactions: a mark is as good after a snapshot, and a malformed one aborts") {
  LockFixture f;
  f.run("SET lock:a me");
  const std::string kept = f.watch("lock:a lock:free"), lost = f.watch("lock:gone");
  f.run("SET lock:gone me");
  f.run("DEL lock:gone");
  f.restore(f.state.snapshot());
  CHECK(f.exec({"GET lock:a"}, {lost}) == kNull);
  CHECK(f.exec({"GET lock:a"}, {"?"}) == kNull);
  CHECK(f.exec({"GET lock:a"}, {kept}) == "*1\r\n$2\r\nme\r\n");
}

TEST_CASE("Lock transactions: a watched lock that has expired has changed, although it is not removed yet") {
  LockFixture f;
  f.limit_locks(100'000);
  f.run("SET lock:last me PX 149");
  for (size_t i = 0; i < 3 * kExpiredPerEntryMax; ++i) f.submit(concat("SET lock:", i, " x PX ", 100 + i % 50));
  const std::string mark = f.watch("lock:last");
  f.advance(500);
  CHECK(f.exec({"SET lock:q 1"}, {mark}) == kNull);
  CHECK(f.locks().find(0, "lock:last") != nullptr);
  CHECK(f.locks().find(0, "lock:q") == nullptr);
}

TEST_CASE("Lock transactions: one that writes is rolled back if its replies are too long", "[reply-fits]") {
  LockFixture f;
  const std::string value(kLockValueBytesMax, 'x');
  f.run("SET lock:a " + value);
  std::vector<std::string_view> lines(1'000, "GET lock:a");
  const std::string reply = f.exec(lines);
  const std::string refused = protocol::error_reply(protocol::errors::kRepliesTooLong);
  CHECK(reply.starts_with(concat("*1000\r\n$65536\r\n", value, "\r\n$65536\r\n")));
  CHECK(reply.ends_with(refused));
  CHECK(reply.size() <= kLockTransactionReplyBytesMax + lines.size() * refused.size());
  lines.front() = "INCR lock:n";
  lines.back() = "DEL lock:a";
  CHECK(f.exec(lines) == protocol::error_reply(protocol::errors::kReplyTooLong));
  CHECK(f.run("EXISTS lock:a") == ":1\r\n");
  CHECK(f.run("EXISTS lock:n") == ":0\r\n");
}

TEST_CASE("Lock transactions: an MGET of a transaction that would tell too much is not executed") {
  LockFixture f;
  f.run("SET lock:a " + std::string(kLockValueBytesMax, 'x'));
  std::string line = "MGET";
  for (size_t i = 0; i < kLockTransactionReplyBytesMax / kLockValueBytesMax; ++i) line += " lock:a";
  CHECK(f.exec({line, "DEL lock:a"}) == protocol::error_reply(protocol::errors::kReplyTooLong));
  CHECK(f.exec({line, "EXISTS lock:a"}) ==
        concat("*2\r\n", protocol::error_reply(protocol::errors::kReplyTooLong), ":1\r\n"));
}

TEST_CASE("refuse_lock_transaction: only commands that name their keys, messages and guards") {
  CHECK(refusal({"SET lock:a 1", "GET lock:b", "PUBLISH channel text", "LOCK GUARD lock:a me"}).empty());
  for (const std::string_view line :
       {"LOCK GUARD lock:a me TOKEN 0", "LOCK ACQUIRE lock:a me TTL 1000", "DBSIZE", "FLUSHALL", "LCS lock:a lock:b"}) {
    INFO(line);
    CHECK(refusal({"SET lock:a 1", line}).starts_with("ERR "));
  }
}

TEST_CASE("Lock transactions: a key that is no lock, or a limit, refuses all commands") {
  LockFixture f;
  f.limit_locks(1);
  CHECK(f.exec({"SET lock:a 1", "GET cache"}).starts_with("-ERR 'cache' is not a lock key"));
  CHECK(f.exec({"SET lock:a 1", "SET lock:b 1"}).starts_with("-OOM"));
  CHECK(f.locks().count() == 0);
}

TEST_CASE("Lock transactions: WATCH of a lock that has just expired does not make EXEC null") {
  LockFixture f;
  f.run("SET lock:a me PX 100");
  f.advance(100);
  CHECK(f.exec({"SET lock:a you"}, {f.watch("lock:a")}) == "*1\r\n+OK\r\n");
}

TEST_CASE("Lock transactions: the writes behind a guard happen only while its grant stands", "[lock-guard]") {
  LockFixture f;
  const bool shared = GENERATE(false, true);
  const std::string acquire = concat("LOCK ACQUIRE lock:a me TTL 100", shared ? " SHARED" : "");
  const std::string with_token = concat("LOCK GUARD lock:a me TOKEN ", kTokenBase + 1);
  f.submit(acquire);  // in the same batch
  CHECK(f.exec({with_token, "INCR lock:n"}) == "*2\r\n+OK\r\n:1\r\n");
  f.run("LOCK RENEW lock:a me TTL 100");
  CHECK(f.exec({with_token, "INCR lock:n"}) == "*2\r\n+OK\r\n:2\r\n");
  CHECK(f.exec({"INCR lock:n", "LOCK GUARD lock:a you"}) ==
        concat("-FENCED the lock 'lock:a' is held by ", shared ? "others" : "'me'", "; nothing was executed\r\n"));
  f.advance(100);
  CHECK(f.exec({"LOCK GUARD lock:a me", "INCR lock:n"}).starts_with("-FENCED the lock 'lock:a' is free"));
  f.run(acquire);
  CHECK(f.exec({with_token, "INCR lock:n"}).starts_with("-FENCED the lock 'lock:a' is held with the token"));
  CHECK(f.exec({"LOCK GUARD lock:a me", "INCR lock:n"}) == "*2\r\n+OK\r\n:3\r\n");
}

}  // namespace chainring::coordinator
