// Requests at the leader, with a log that commits when the test says so [one-entry, run-once, lock-time, free-poll].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

TEST_CASE("LockService: the requests of a turn are one entry, and are answered when it is committed", "[one-entry]") {
  LockFixture f;
  const uint64_t set = f.submit("SET lock:a me NX PX 1000", 1), refused = f.submit("SET lock:a you NX PX 1000", 2),
                 acquire = f.submit("LOCK ACQUIRE lock:b me TTL 500"), read = f.submit("GET lock:a"),
                 script = f.submit("EVAL return(redis.call('incr',KEYS[1])) 1 lock:n"),
                 exec = f.submit_transaction({"INCR lock:n", "DEL lock:a"});
  f.turn();
  f.confirm();
  REQUIRE(f.log.size() == 1);
  REQUIRE(f.answers.empty());
  REQUIRE(f.locks().count() == 0);
  f.commit();
  CHECK(f.reply(set) == kOk);
  CHECK(f.reply(refused) == kNil);
  CHECK(f.reply(acquire) == granted(2, 500));
  CHECK(f.reply(read) == "$2\r\nme\r\n");
  CHECK(f.reply(script) == ":1\r\n");
  CHECK(f.reply(exec) == "*2\r\n:2\r\n:1\r\n");
  CHECK(f.locks().count() == 2);
}

TEST_CASE("LockService: requests that come while an entry is in flight form the next entry", "[one-entry]") {
  LockFixture f;
  f.submit("SET lock:a me NX");
  f.turn();
  const uint64_t refused = f.submit("SET lock:a you NX"), other = f.submit("SET lock:b you NX");
  f.turn();
  f.confirm();
  REQUIRE(f.log.size() == 1);
  REQUIRE(f.answers.empty());
  CHECK(f.service->next_tick() == kNever);
  CHECK(f.await(refused) == kNil);
  CHECK(f.reply(other) == kOk);
  CHECK(f.log.size() == 2);
}

TEST_CASE("LockService: what a deposed leader had not committed leaves no trace and no message",
          "[one-entry][lock-messages]") {
  LockFixture f;
  f.run("SET lock:a me PX 1000");
  f.run("HSET lock:h field 1");
  const std::string before = f.state.snapshot();
  const uint64_t first = f.requests + 1;
  f.submit("LOCK BREAK lock:a", 1);
  f.submit("LOCK ACQUIRE lock:b me TTL 500", 2);
  f.submit("LOCK ACQUIRE lock:s me TTL 500 SHARED", 3);
  f.submit_transaction({"HINCRBY lock:h field 1", "RENAME lock:h lock:i", "PUBLISH channel text"}, {}, 4);
  f.turn();
  f.confirm();
  REQUIRE(f.in_flight);
  CHECK(f.state.snapshot() == before);
  f.change_leader();
  CHECK(f.state.snapshot() == before);
  for (uint64_t id = first; id <= f.requests; ++id) CHECK(f.reply(id) == "unsettled");
  CHECK(f.broken.empty());
  CHECK(f.run("EXISTS lock:b lock:s lock:i") == ":0\r\n");
  CHECK(f.run("LOCK ACQUIRE lock:b you TTL 500") == granted(3, 500));
}

TEST_CASE("LockService.submit: reads, and what would change nothing, wait for a round and leave no entry",
          "[free-poll]") {
  LockFixture f;
  f.run("SET lock:held me PX 10000");
  const std::string before = f.state.snapshot();
  uint64_t number = 0;
  for (const char* line :
       {"GET lock:held", "SET lock:held x NX PX 5", "SET lock:held x PX 5 NX GET", "SET lock:free x XX",
        "SET lock:held x IFEQ other", "SET lock:held x NX nonsense", "SETNX lock:held x", "DELIFEQ lock:held x",
        "DEL lock:free", "LOCK ACQUIRE lock:held x TTL 5", "LOCK RENEW lock:held x TTL 5", "LOCK BREAK lock:free",
        "LOCK RENEW lock:free x TTL 5", "LOCK RELEASE lock:held x", "EVAL return(1) 1 lock:held"}) {
    CAPTURE(line);
    const uint64_t id = f.submit(line, ++number);
    f.turn();
    CHECK(f.reply(id) == "none");
    f.confirm();
    CHECK(f.reply(id).ends_with("\r\n"));
    REQUIRE(f.log.size() == 1);
  }
  CHECK(f.state.snapshot() == before);
}

TEST_CASE("LockService.confirmed: a round answers only what came before it, and a lost round is asked for again",
          "[free-poll]") {
  LockFixture f;
  const uint64_t early = f.submit("GET lock:a");
  f.turn();
  const uint64_t round = f.service->take_round();
  const uint64_t late = f.submit("GET lock:a");
  f.turn();
  f.service->confirmed(round);
  CHECK(f.reply(early) == kNil);
  CHECK(f.reply(late) == "none");
  const uint64_t next = f.service->take_round();
  CHECK(f.service->take_round() == 0);
  f.service->lost();
  CHECK(f.service->take_round() == next);
  f.service->confirmed(next);
  CHECK(f.reply(late) == kNil);
}

TEST_CASE("LockService: a token or a mark is read after the grant before it is committed", "[client-order]") {
  LockFixture f;
  f.submit("SET lock:a me PX 1000");
  const uint64_t token = f.submit("LOCK TOKEN lock:a me"), mark = f.submit("WATCH lock:a");
  CHECK(f.await(token) == concat(":", kTokenBase + 1, "\r\n"));
  CHECK(f.exec({"DEL lock:a"}, {parsed(f.reply(mark)).text}) == "*1\r\n:1\r\n");
}

TEST_CASE("LockService: an answer that rests on an expiry first commits the time", "[lock-time][one-entry]") {
  LockFixture f;
  f.run("SET lock:b me PX 90");
  f.run("SET lock:a me PX 100");
  f.run("HSET lock:h gone 1 stays 2");
  f.run("HPEXPIRE lock:h 100 FIELDS 1 gone");
  f.pass(95);
  f.advance(5);  // too early for another entry that only removes expired locks
  REQUIRE(f.service->next_tick() > f.now.mono);
  const std::string line = GENERATE("GET lock:a", "LOCK TOKEN lock:a me", "LOCK RENEW lock:a me TTL 5", "DBSIZE",
                                    "LOCK RELEASE lock:a me", "LOCK INFO lock:a", "HGET lock:h gone", "PTTL lock:a");
  CAPTURE(line);
  const uint64_t id = f.submit(line);
  f.turn();
  f.confirm();
  REQUIRE(f.reply(id) == "none");
  REQUIRE(f.in_flight);
  const std::string reply = f.await(id);
  CHECK(reply == (line == "DBSIZE"                   ? ":1\r\n"
                  : line.starts_with("PTTL")         ? ":-2\r\n"
                  : line.starts_with("LOCK RELEASE") ? ":0\r\n"
                                                     : kNil));
  CHECK(f.locks().find(0, "lock:a") == nullptr);
  CHECK(f.locks().time() == f.time());
}

TEST_CASE("LockService: an expiry that the log does not take is not answered", "[lock-time]") {
  LockFixture f;
  f.run("SET lock:a me PX 100");
  f.refusal = ErrorCode::resource_exhausted;
  f.pass(150);
  CHECK(f.run("GET lock:a") == "bounced");
  f.refusal.reset();
  CHECK(f.service->next_tick() <= f.now.mono + 20 * kMicrosPerMilli);
  CHECK(f.run("GET lock:a") == kNil);
}

TEST_CASE("LockService.tick: locks that nobody asks for expire, too, in one entry for many") {
  LockFixture f;
  for (int i = 0; i < 50; ++i) f.run(concat("SET lock:", i, " me PX ", 100 + i % 3));
  const size_t entries = f.log.size();
  f.pass(99);
  REQUIRE(f.log.size() == entries);
  f.pass(5);
  REQUIRE(f.log.size() == entries + 1);
  REQUIRE(f.locks().count() == 0);
  REQUIRE(f.service->next_tick() == kNever);
}

TEST_CASE("LockService: when very many locks expire at once, no entry removes them all, and a walk waits for the last",
          "[short-turns]") {
  LockFixture f;
  f.limit_locks(100'000);
  constexpr size_t kLocks = 3 * kExpiredPerEntryMax;
  for (size_t i = 0; i < kLocks; ++i) f.submit(concat("SET lock:", i, " me PX ", 100 + i % 50));
  f.settle();
  f.advance(200);
  const uint64_t size = f.submit("DBSIZE");
  f.settle();
  REQUIRE(f.locks().count() > kLocks / 2);
  REQUIRE(f.reply(size) == "none");
  f.pass(1);
  f.pass(1);
  REQUIRE(f.reply(size) == ":0\r\n");
}

TEST_CASE("LockService: the remaining time is reckoned when the reply leaves", "[lock-time]") {
  LockFixture f;
  const uint64_t id = f.submit("LOCK ACQUIRE lock:a me TTL 1000");
  f.turn();
  f.pass(300);
  REQUIRE(f.reply(id) == granted(1, 700));
  f.pass(200);
  REQUIRE(f.run("PTTL lock:a") == ":500\r\n");
  REQUIRE(f.run("PEXPIRETIME lock:a") == concat(":", f.now.wall + 500, "\r\n"));
}

TEST_CASE("LockService: a retried acquire gets its first token and the time that is really left",
          "[one-entry][run-once]") {
  LockFixture f;
  const std::string_view line = GENERATE("LOCK ACQUIRE lock:a me TTL 1000", "LOCK ACQUIRE lock:a me TTL 1000 SHARED",
                                         "LOCK ACQUIRE lock:a me TTL 1000 WITH lock:b");
  const uint64_t first = f.submit(line, 1);
  f.turn();
  f.change_leader(true);
  REQUIRE(f.reply(first) == "unsettled");
  f.pass(300);
  f.sent = protocol::Sent::again;
  CHECK(f.run(line, 1) == granted(1, 700));
  CHECK(f.run("PTTL lock:a") == ":700\r\n");
  f.pass(800);
  CHECK(f.run("SET lock:a you NX") == kOk);
  CHECK(f.run(line, 1) == granted(1, 0));
}

TEST_CASE("LockService: time begins at the greatest that is known, and steps of the wall clock do not matter") {
  LockFixture f;
  f.run("SET lock:a me PX 1000");
  f.pass(400);
  const Millis noted = f.time();
  f.now.mono += 60 * kMicrosPerSecond;  // nobody led
  f.now.wall -= 3'600'000;
  f.lead(noted);
  REQUIRE(f.run("PTTL lock:a") == ":600\r\n");
  f.lead(0);  // one that has heard nothing knows the state's time at least
  REQUIRE(f.time() == f.locks().time());
}

TEST_CASE("LockService.abort_requests: everything is answered as what has become of it") {
  LockFixture f;
  f.run("SET lock:a me PX 100");
  const uint64_t waiter = f.wait("LOCK ACQUIRE lock:a you TTL 100 WAIT 1000");
  const uint64_t poll = f.submit("SET lock:a you NX", 1);
  f.turn();
  const uint64_t numbered = f.submit("INCR lock:n", 2), plain = f.submit("INCR lock:m"), read = f.submit("GET lock:n");
  const uint64_t granted_waiter = f.submit_wait("LOCK ACQUIRE lock:b you TTL 100 WAIT 1000");
  f.turn();
  const uint64_t queued = f.submit("INCR lock:n", 3);
  f.change_leader(true);
  CHECK(f.reply(numbered) == "unsettled");
  CHECK(f.reply(plain) == "unknown");
  for (const uint64_t id : {waiter, poll, read, granted_waiter, queued}) CHECK(f.reply(id) == "not_leader");
  CHECK(f.service->take_round() == 0);
  CHECK(f.run("INCR lock:n", 2) == ":1\r\n");
}

TEST_CASE("LockService.submit: what the log does not take is not lost") {
  LockFixture f;
  f.refusal = ErrorCode::resource_exhausted;
  REQUIRE(f.run("SET lock:a me") == "bounced");
  f.refusal = ErrorCode::unavailable;
  REQUIRE(f.run("SET lock:a me") == "not_leader");
  f.refusal.reset();
  REQUIRE(f.run("EXISTS lock:a") == ":0\r\n");
}

TEST_CASE("LockService: no entry is longer than the log takes, whatever is asked for") {
  LockFixture f;
  const std::string script = "for i = 1, tonumber(ARGV[1]) do redis.call('set', KEYS[1], string.rep('x', 65000)) end";
  std::vector<uint64_t> writes;
  for (int i = 0; i < 6; ++i) writes.push_back(f.submit_words({"EVAL", script, "1", "lock:a", "60"}));
  CHECK(f.await(f.submit_words({"EVAL", script, "1", "lock:a", "400"}))
            .starts_with("-ERR the request changed more than"));
  for (const uint64_t id : writes) CHECK(f.reply(id) == kNil);
  for (const std::string& entry : f.log) CHECK(entry.size() < raft::Limits().proposal_bytes_max);
}

TEST_CASE("LockService.submit: a command or a transaction has a greatest length") {
  LockFixture f;
  const std::string value(kLockCommandBytesMax - std::string_view("SETlock:a").size(), 'v');
  CHECK(f.run(concat("SET lock:a ", value)).starts_with("-ERR a lock may hold"));
  CHECK(f.run(concat("SET lock:a v", value)).starts_with("-ERR a command on lock keys may have at most"));

  const std::string line = concat("EXPIREAT lock:", std::string(2000, 'a'), " 9999999999");
  const size_t bytes = line.size() - 2;  // without the spaces
  std::vector<std::string_view> lines(kLockCommandBytesMax / bytes, line);
  const std::string last = "SET lock:a " + std::string(kLockCommandBytesMax % bytes - 9, 'v');
  lines.push_back(last);
  CHECK(f.exec(lines).starts_with(concat("*", lines.size(), "\r\n:0\r\n")));
  const std::string one_more = last + "v";
  lines.back() = one_more;
  CHECK(f.exec(lines).starts_with("-ERR a transaction on lock keys may have at most"));
}

TEST_CASE("LockService: no more is read than can wait for a round") {
  LockFixture f;
  f.run("SET lock:a " + std::string(kLockValueBytesMax, 'x'));
  std::string line = "MGET";
  for (size_t i = 0; i < 512; ++i) line += " lock:a";
  const size_t fit = LockService::kHeldReplyBytesMax / (512 * kLockValueBytesMax);
  for (size_t i = 0; i < fit; ++i) f.submit(line);
  const uint64_t behind = f.submit("DEL lock:a");
  for (size_t i = 0; i <= fit; ++i) f.turn();
  REQUIRE(f.log.size() == 1);
  CHECK(f.service->next_tick() == kNever);
  f.confirm();
  CHECK(f.answers.size() == 1 + fit);
  CHECK(f.await(behind) == ":1\r\n");
}

TEST_CASE("LockService.submit: the queue has a size") {
  LockFixture f;
  for (size_t i = 0; i < LockService::kRequestsMax; ++i) f.submit("GET lock:a");
  REQUIRE(f.answers.empty());
  REQUIRE(f.reply(f.submit("GET lock:a")) == "bounced");
  f.settle();
  REQUIRE(f.run("GET lock:a") == kNil);
  REQUIRE(f.answers.size() == LockService::kRequestsMax + 2);
}

TEST_CASE("LockService.submit: keys that are no locks, and commands that do not run on locks, are refused") {
  LockFixture f;
  for (const char* line : {"GET cache", "MSET lock:a 1 cache 2", "FLUSHALL", "LOCK TOKEN cache me", "PING",
                           "LOCK ACQUIRE lock:a me TTL 5 WITH cache", "LOCK GUARD lock:a me"}) {
    CAPTURE(line);
    REQUIRE(f.run(line).starts_with("-ERR"));
  }
  REQUIRE(f.log.empty());
}

TEST_CASE("LockClock.when: the inverse of at(), without overflow") {
  const LockClock clock(1000, 5'000'000);
  REQUIRE(clock.at(5'000'999) == 1000);
  REQUIRE(clock.at(clock.when(1234)) == 1234);
  REQUIRE(clock.when(5) == 5'000'000);
  REQUIRE(clock.when(INT64_MAX) == kNever);
}

}  // namespace
}  // namespace chainring::coordinator
