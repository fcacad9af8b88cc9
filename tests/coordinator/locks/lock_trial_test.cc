// Scripts and elements on lock keys: the leader runs them, and all coordinators carry out what they changed
// [leader-runs].

#include "base/text.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// What redis-py's Lock asks for, to release and to extend.
constexpr std::string_view kRelease = R"(
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
return redis.call('del', KEYS[1])
)";
constexpr std::string_view kExtend = R"(
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
local left = redis.call('pttl', KEYS[1])
return left < 0 and 0 or redis.call('pexpire', KEYS[1], ARGV[2] + left)
)";
// What Redisson's lock asks for: a hash counts how often its holder has taken it.
constexpr std::string_view kTake = R"(
local is_free = redis.call('exists', KEYS[1]) == 0
if not is_free and redis.call('hexists', KEYS[1], ARGV[2]) == 0 then return redis.call('pttl', KEYS[1]) end
redis.call('hincrby', KEYS[1], ARGV[2], 1)
redis.call('pexpire', KEYS[1], ARGV[1])
return nil
)";
constexpr std::string_view kGiveBack = R"(
if redis.call('hincrby', KEYS[1], ARGV[3], -1) > 0 then
  redis.call('pexpire', KEYS[1], ARGV[2])
  return 0
end
redis.call('del', KEYS[1])
redis.call('publish', KEYS[2], ARGV[1])
return 1
)";

struct Scripting : LockFixture {
  uint64_t eval(std::string_view script, std::vector<std::string> keys, const std::vector<std::string>& others = {},
                uint64_t number = 0) {
    std::vector<std::string> args = {"EVAL", std::string(script), std::to_string(keys.size())};
    args.insert(args.end(), keys.begin(), keys.end());
    args.insert(args.end(), others.begin(), others.end());
    return submit_words(args, number);
  }
};

TEST_CASE("Lock scripts: redis-py's Lock is released and extended by its holder alone", "[leader-runs]") {
  Scripting f;
  f.run("SET lock:a me NX PX 1000");
  const size_t entries = f.log.size();
  REQUIRE(f.await(f.eval(kRelease, {"lock:a"}, {"other"})) == ":0\r\n");
  REQUIRE(f.log.size() == entries);  // it changed nothing
  const uint64_t token = f.locks().find(0, "lock:a")->token;
  REQUIRE(f.await(f.eval(kExtend, {"lock:a"}, {"me", "5000"})) == ":1\r\n");
  REQUIRE(f.run("PTTL lock:a") == ":6000\r\n");
  REQUIRE(f.locks().find(0, "lock:a")->token == token);
  f.pass(5'999);
  REQUIRE(f.run("GET lock:a") == "$2\r\nme\r\n");
  REQUIRE(f.await(f.eval(kRelease, {"lock:a"}, {"me"})) == ":1\r\n");
  REQUIRE(f.locks().count() == 0);
}

TEST_CASE("Lock scripts: Redisson's lock is a hash that counts, and its release wakes those who wait",
          "[lock-messages]") {
  Scripting f;
  REQUIRE(f.await(f.eval(kTake, {"lock:r"}, {"30000", "me:1"})) == "$-1\r\n");
  const uint64_t token = f.locks().find(0, "lock:r")->token;
  REQUIRE(f.await(f.eval(kTake, {"lock:r"}, {"30000", "me:1"})) == "$-1\r\n");
  REQUIRE(f.await(f.eval(kTake, {"lock:r"}, {"30000", "you:1"})) == ":30000\r\n");
  REQUIRE(f.locks().find(0, "lock:r")->token == token);
  REQUIRE(f.run("HGETALL lock:r") == "*2\r\n$4\r\nme:1\r\n$1\r\n2\r\n");
  REQUIRE(f.run("LOCK RELEASE lock:r \"\"") == ":0\r\n");
  const std::vector<std::string> keys = {"lock:r", "channel"};  // only PUBLISH uses the other one
  REQUIRE(f.await(f.eval(kGiveBack, keys, {"0", "30000", "me:1"})) == ":0\r\n");
  REQUIRE(f.await(f.eval(kGiveBack, keys, {"0", "30000", "me:1"})) ==
          protocol::with_messages({{false, "channel", "0"}}, ":1\r\n"));
  REQUIRE(f.locks().count() == 0);
}

TEST_CASE("Lock scripts: a script sees the writes before it, in its batch and in the entry in flight",
          "[leader-runs]") {
  Scripting f;
  f.submit("SET lock:n 5");
  if (GENERATE(false, true)) f.turn();
  const uint64_t script = f.eval("return redis.call('incr', 'lock:n')", {"lock:other"});
  const uint64_t read = f.submit("GET lock:n"), write = f.submit("SET lock:n 10"), last = f.submit("INCR lock:n");
  REQUIRE(f.await(script) == ":6\r\n");
  REQUIRE(f.reply(read) == "$1\r\n6\r\n");
  REQUIRE(f.reply(write) == kOk);
  REQUIRE(f.reply(last) == ":11\r\n");
}

TEST_CASE("Lock scripts: one that is sent to the next leader runs once", "[leader-runs]") {
  Scripting f;
  const std::string count = "return redis.call('incr', KEYS[1])";
  const uint64_t first = f.eval(count, {"lock:n"}, {}, 1);
  f.turn();
  f.change_leader(GENERATE(true, false));
  REQUIRE(f.reply(first) == "unsettled");
  f.sent = protocol::Sent::again;
  const uint64_t again = f.eval(count, {"lock:n"}, {}, 1);
  REQUIRE(f.await(again) == ":1\r\n");
  REQUIRE(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("Lock scripts: one that is sent again by another link while its entry is under way runs once", "[run-once]") {
  Scripting f;
  const std::string count = "return redis.call('incr', KEYS[1])";
  f.eval(count, {"lock:n"}, {}, 1);
  f.turn();
  f.link = 6;
  f.sent = protocol::Sent::again;
  const uint64_t again = f.eval(count, {"lock:n"}, {}, 1);
  REQUIRE(f.log.size() == 1);
  REQUIRE(f.await(again) == ":1\r\n");
  REQUIRE(f.await(f.eval(count, {"lock:n"}, {}, 1)) == ":1\r\n");
  REQUIRE(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("Lock scripts: one that fails leaves nothing behind") {
  Scripting f;
  f.run("SET lock:a me PX 1000");
  const std::string change = "redis.call('set', KEYS[1], 'other') ";
  REQUIRE(f.await(f.eval(change + "redis.call('set', 'plain', 1)", {"lock:a"})).starts_with("-ERR Script attempted"));
  REQUIRE(f.await(f.eval(change + "while true do end", {"lock:a"})).starts_with("-ERR time limit for lock keys"));
  REQUIRE(
      f.await(f.eval("redis.call('set', KEYS[1], string.rep('x', 100000))", {"lock:a"})).starts_with("-ERR a lock"));
  REQUIRE(f.await(f.submit_words({"EVALSHA", std::string(40, '0'), "1", "lock:a"})).starts_with("-NOSCRIPT"));
  REQUIRE(f.log.size() == 1);
  REQUIRE(f.run("PTTL lock:a") == ":1000\r\n");
  f.pass(1'000);
  REQUIRE(f.run("EXISTS lock:a") == ":0\r\n");
}

TEST_CASE("Lock scripts: times are those of the wall clock") {
  Scripting f;
  const std::string at = std::to_string(f.now.wall + 5'000);
  f.await(f.eval("redis.call('set', KEYS[1], 1, 'PXAT', ARGV[1])", {"lock:a"}, {at}));
  REQUIRE(f.run("PTTL lock:a") == ":5000\r\n");
  REQUIRE(f.await(f.eval("return redis.call('pexpiretime', KEYS[1])", {"lock:a"})) == concat(":", at, "\r\n"));
  REQUIRE(f.await(f.eval("return redis.call('time')[1]", {"lock:a"})) == "$10\r\n1700000001\r\n");
}

TEST_CASE("Lock elements: every type is the same on all coordinators and in snapshots",
          "[deterministic-apply][leader-runs]") {
  Scripting f;
  for (const char* line :
       {"HSET lock:h a 1 b 2", "HEXPIRE lock:h 5 FIELDS 1 a", "RPUSH lock:l a b c", "LPOP lock:l",
        "SADD lock:s 1 2 3 4 five", "SPOP lock:s 2", "ZADD lock:z 1 a 2 b", "ZPOPMIN lock:z", "XADD lock:x * f v",
        "SETBIT lock:b 9 1", "PFADD lock:p a b", "SET lock:t text PX 9000", "HSET {lock:r}1 f v",
        "RENAME {lock:r}1 {lock:r}2", "COPY lock:h lock:h DB 2", "PEXPIRE lock:z 9000"}) {
    f.run(line);
  }
  LockFixture other, restored;
  for (const std::string& entry : f.log) other.apply(entry);
  REQUIRE(other.state.digest() == f.state.digest());
  restored.restore(f.state.snapshot());
  for (const char* line :
       {"HGETALL lock:h", "HPTTL lock:h FIELDS 2 a b", "LRANGE lock:l 0 -1", "SMEMBERS lock:s",
        "ZRANGE lock:z 0 -1 WITHSCORES", "PTTL lock:z", "XRANGE lock:x - +", "GET lock:b", "PFCOUNT lock:p",
        "TYPE lock:s", "SCAN 0 TYPE set", "GET lock:h", "LOCK INFO lock:h", "HGETALL {lock:r}2"}) {
    INFO(line);
    const std::string expected = f.run(line);
    CHECK(other.run(line) == expected);
    CHECK(restored.run(line) == expected);
  }
  f.pass(5'000);
  REQUIRE(f.run("HGETALL lock:h") == "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
}

TEST_CASE("Lock elements: a transaction with them runs as a whole, unless a watched lock has changed") {
  Scripting f;
  const std::string mark = f.watch("lock:s");
  REQUIRE(f.exec({"SADD lock:s a", "INCR lock:n", "SCARD lock:s"}, {mark}) == "*3\r\n:1\r\n:1\r\n:1\r\n");
  REQUIRE(f.exec({"SADD lock:s b", "INCR lock:n"}, {mark}) == "*-1\r\n");
  REQUIRE(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("Lock elements: another type is another grant", "[token-counter]") {
  Scripting f;
  uint64_t last = 0;
  for (const char* line : {"SET lock:a \"\"", "RESTORE", "SET lock:a \"\""}) {
    INFO(line);
    if (std::string_view(line) == "RESTORE") {
      REQUIRE(f.await(f.eval("redis.call('del', KEYS[1]) redis.call('rpush', KEYS[1], 1) return 1", {"lock:a"})) ==
              ":1\r\n");
    } else {
      REQUIRE(f.run(line) == "+OK\r\n");
    }
    const uint64_t token = f.locks().find(0, "lock:a")->token;
    CHECK(token > last);
    last = token;
  }
}

TEST_CASE("Lock elements: they expire one after the other, although the time moves on at once") {
  Scripting f;
  f.run("HSET lock:h a 1 b 2");
  f.run("HPEXPIRE lock:h 100 FIELDS 1 a");
  f.run("HPEXPIRE lock:h 150 FIELDS 1 b");
  f.pass(5'000);
  REQUIRE(f.run("EXISTS lock:h") == ":0\r\n");
  REQUIRE(f.locks().count() == 0);
}

TEST_CASE("Lock elements: locks of releases that knew strings alone are read") {
  std::string written;
  ByteWriter out(written);
  out(uint64_t{7}, uint64_t{1}, Millis{500}, uint64_t{3}, uint64_t{2}, uint64_t{9});
  for (size_t i = 0; i < kRemovalPlaces; ++i) out.varint(i % 5);
  out.varint(2);
  out(uint8_t{0}, std::string("lock:a"), std::string("me"), uint64_t{2}, uint64_t{1}, Millis{400}, Millis{900},
      uint64_t{8});
  out(uint8_t{3}, std::string("lock:b"), std::string("you"), uint64_t{3}, uint64_t{2}, Millis{450}, Millis{INT64_MAX},
      uint64_t{9});
  LockSpace locks;
  ByteReader in(written);
  locks.read(in, {.types = false, .parts = false, .clients = false});
  REQUIRE(in.complete());
  REQUIRE(locks.count() == 2);
  REQUIRE(locks.is_held_by(0, "lock:a", "me"));
  REQUIRE(locks.find(3, "lock:b")->token == 3);
  REQUIRE(locks.earliest_deadline() == 900);
}

TEST_CASE("Lock scripts: one that fails leaves the requests before and after it in its batch whole", "[one-entry]") {
  Scripting f;
  f.submit("HSET lock:h before 1");
  const uint64_t fails = f.eval("redis.call('hset', KEYS[1], 'lost', 1) redis.call('get', 'plain')", {"lock:h"});
  const uint64_t after = f.submit("HINCRBY lock:h before 1");
  CHECK(f.await(fails).starts_with("-ERR Script attempted"));
  CHECK(f.reply(after) == ":2\r\n");
  CHECK(f.run("HGETALL lock:h") == "*2\r\n$6\r\nbefore\r\n$1\r\n2\r\n");
}

TEST_CASE("Lock messages: what a script or a transaction publishes travels with its reply, in order",
          "[lock-messages]") {
  Scripting f;
  const std::vector<protocol::LockMessage> both = {{false, "one", "1"}, {false, "two", "2"}};
  const std::string publish = "redis.call('publish', 'one', 1) return redis.call('publish', 'two', 2)";
  CHECK(f.await(f.eval(publish, {"lock:a"})) == protocol::with_messages(both, ":0\r\n"));
  CHECK(f.log.empty());
  CHECK(f.exec({"SET lock:a me", "PUBLISH one 1", "PUBLISH two 2"}) ==
        protocol::with_messages(both, "*3\r\n+OK\r\n:0\r\n:0\r\n"));
  CHECK(f.exec({"DEL lock:a", "SPUBLISH one 1"}) ==
        protocol::with_messages({{true, "one", "1"}}, "*2\r\n:1\r\n:0\r\n"));
  CHECK(f.run("GET lock:a") == kNil);
}

TEST_CASE("Lock messages: a retry at the next leader gets them, and a request that is undone has none",
          "[lock-messages]") {
  Scripting f;
  const std::string script = "redis.call('publish', 'channel', 'text') return redis.call('incr', ARGV[1])";
  f.eval(script, {"lock:n"}, {"lock:n"}, 1);
  f.turn();
  f.change_leader(true);
  CHECK(f.await(f.eval(script, {"lock:n"}, {"lock:n"}, 1)) ==
        protocol::with_messages({{false, "channel", "text"}}, ":1\r\n"));
  CHECK(f.await(f.eval(script, {"lock:n"}, {"plain"})).starts_with("-ERR Script attempted"));
  CHECK(f.exec({"PUBLISH channel text", "LOCK GUARD lock:a me"}).starts_with("-FENCED"));
}

TEST_CASE("Lock scripts: a transaction with lock keys runs a script without keys") {
  Scripting f;
  CHECK(f.exec({"SET lock:a me", "EVAL return(7) 0"}) == "*2\r\n+OK\r\n:7\r\n");
}

TEST_CASE("Locks: RENAME and COPY work between any two locks, and each is a grant", "[token-counter]") {
  LockFixture f;
  const bool has_elements = GENERATE(false, true);
  f.run(has_elements ? "HSET lock:a field me" : "SET lock:a me");
  f.run("PEXPIRE lock:a 5000");
  f.run("SET lock:c other");
  const std::string value = f.run("DUMP lock:a");
  CHECK(f.run("RENAME lock:a lock:b") == kOk);
  CHECK(f.token("lock:a") == 0);
  CHECK(f.token("lock:b") == kTokenBase + 3);
  CHECK(f.run("RENAMENX lock:b lock:c") == ":0\r\n");
  CHECK(f.run("COPY lock:b lock:c") == ":0\r\n");
  CHECK(f.run("COPY lock:b lock:c REPLACE") == ":1\r\n");
  CHECK(f.token("lock:b") == kTokenBase + 3);
  CHECK(f.token("lock:c") == kTokenBase + 4);
  LockFixture restored;
  restored.restore(f.state.snapshot());
  for (const char* name : {"lock:b", "lock:c"}) {
    CHECK(restored.run(concat("DUMP ", name)) == value);
    CHECK(restored.run(concat("PTTL ", name)) == ":5000\r\n");
  }
  f.pass(5000);
  CHECK(f.locks().count() == 0);
  CHECK(f.locks().bytes() == 0);
}

// Like Redisson's read lock: a hash of readers, and a key with a deadline for each. A release looks at all of them.
TEST_CASE("Lock scripts: a read lock with 5000 readers can be released") {
  constexpr std::string_view kRead = R"(
redis.call('hincrby', KEYS[1], ARGV[1], 1)
redis.call('set', KEYS[2] .. ARGV[1] .. ':rwlock_timeout:1', 1, 'PX', 30000)
return redis.call('pexpire', KEYS[1], 30000)
)";
  constexpr std::string_view kUnlock = R"(
redis.call('hdel', KEYS[1], ARGV[1])
redis.call('del', KEYS[2] .. ARGV[1] .. ':rwlock_timeout:1')
local longest = -3
for _, reader in ipairs(redis.call('hkeys', KEYS[1])) do
  for i = tonumber(redis.call('hget', KEYS[1], reader)), 1, -1 do
    longest = math.max(longest, redis.call('pttl', KEYS[2] .. reader .. ':rwlock_timeout:' .. i))
  end
end
return longest
)";
  Scripting f;
  f.limit_locks(10'000);
  const std::vector<std::string> keys = {"lock:rw", "{lock:rw}:"};
  const auto reader = [](int i) { return concat("9f1c2d3e-4b5a-4c6d-8e7f-0a1b2c3d4e5f:", i); };
  for (int i = 0; i < 5000; ++i) f.eval(kRead, keys, {reader(i)});
  REQUIRE(f.run("HLEN lock:rw") == ":5000\r\n");
  CHECK(f.await(f.eval(kUnlock, keys, {reader(17)})) == ":30000\r\n");
  CHECK(f.run("HLEN lock:rw") == ":4999\r\n");
}

TEST_CASE("Lock elements: a fair lock takes 10000 waiters, and a lock that is full can shrink") {
  LockFixture f;
  for (int i = 0; i < 10'000; ++i) {
    const std::string waiter = concat("9f1c2d3e-4b5a-4c6d-8e7f-0a1b2c3d4e5f:", i);
    f.submit(concat("RPUSH lock:queue ", waiter));
    f.submit(concat("ZADD lock:timeouts ", i, " ", waiter));
  }
  CHECK(f.run("LLEN lock:queue") == ":10000\r\n");
  CHECK(f.run("ZCARD lock:timeouts") == ":10000\r\n");
  const std::string push = "RPUSH lock:queue " + std::string(60'000, 'x');
  for (size_t bytes = 0; bytes < kLockElementsBytesMax; bytes += 60'000) f.submit(push);
  CHECK(f.run(push) == protocol::error_reply(lock_value_too_long(kLockElementsBytesMax)));
  CHECK(f.run("LPOP lock:queue").starts_with("$38\r\n"));
}

}  // namespace
}  // namespace chainring::coordinator
