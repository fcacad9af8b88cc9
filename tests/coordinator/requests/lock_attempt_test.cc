// Scripts and elements on lock keys: the leader runs them, and all coordinators carry out what they changed
// [leader-runs].

#include "base/text.h"
#include "tests/coordinator/requests/lock_service_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using protocol::ReplyStatus;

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

struct Scripting : LockServiceFixture {
  uint64_t send(const std::vector<std::string>& owned, uint64_t number = 0) {
    const std::vector<std::string_view> args(owned.begin(), owned.end());
    return take_in(LockRequest(origin(), *protocol::find_command(args), args), number, 0);
  }
  uint64_t eval(std::string_view script, std::vector<std::string> keys, const std::vector<std::string>& others = {},
                uint64_t number = 0) {
    std::vector<std::string> args = {"EVAL", std::string(script), std::to_string(keys.size())};
    args.insert(args.end(), keys.begin(), keys.end());
    args.insert(args.end(), others.begin(), others.end());
    return send(args, number);
  }
  std::string reply(uint64_t id) {
    for (int round = 0; round < 10 && !answers.contains(id); ++round) {
      commit();
      confirm();
      lock_service.tick(now);
    }
    REQUIRE(answers.contains(id));
    return answers[id].second;
  }
};

TEST_CASE("Lock scripts: redis-py's Lock is released and extended by its holder alone", "[leader-runs]") {
  Scripting f;
  f.run("SET lock:a me NX PX 1000");
  const size_t entries = f.log.size();
  REQUIRE(f.reply(f.eval(kRelease, {"lock:a"}, {"other"})) == ":0\r\n");
  REQUIRE(f.log.size() == entries);  // it changed nothing
  const uint64_t token = f.state.locks().find(0, "lock:a")->token;
  REQUIRE(f.reply(f.eval(kExtend, {"lock:a"}, {"me", "5000"})) == ":1\r\n");
  REQUIRE(f.run("PTTL lock:a") == ":6000\r\n");
  REQUIRE(f.state.locks().find(0, "lock:a")->token == token);
  f.pass(5'999);
  f.commit();
  REQUIRE(f.run("GET lock:a") == "$2\r\nme\r\n");
  REQUIRE(f.reply(f.eval(kRelease, {"lock:a"}, {"me"})) == ":1\r\n");
  REQUIRE(f.state.locks().count() == 0);
}

TEST_CASE("Lock scripts: Redisson's lock is a hash that counts") {
  Scripting f;
  REQUIRE(f.reply(f.eval(kTake, {"lock:r"}, {"30000", "me:1"})) == "$-1\r\n");
  const uint64_t token = f.state.locks().find(0, "lock:r")->token;
  REQUIRE(f.reply(f.eval(kTake, {"lock:r"}, {"30000", "me:1"})) == "$-1\r\n");
  REQUIRE(f.reply(f.eval(kTake, {"lock:r"}, {"30000", "you:1"})) == ":30000\r\n");
  REQUIRE(f.state.locks().find(0, "lock:r")->token == token);
  REQUIRE(f.run("HGETALL lock:r") == "*2\r\n$4\r\nme:1\r\n$1\r\n2\r\n");
  REQUIRE(f.run("LOCK RELEASE lock:r \"\"") == ":0\r\n");
  const std::vector<std::string> keys = {"lock:r", "channel"};  // only PUBLISH uses the other one
  REQUIRE(f.reply(f.eval(kGiveBack, keys, {"0", "30000", "me:1"})) == ":0\r\n");
  REQUIRE(f.reply(f.eval(kGiveBack, keys, {"0", "30000", "me:1"})) == ":1\r\n");
  REQUIRE(f.state.locks().count() == 0);
}

TEST_CASE("Lock scripts: what a script has read may have changed before its entry is applied", "[leader-runs]") {
  Scripting f;
  f.submit("SET lock:other 1");
  f.link = 6;
  const uint64_t script = f.eval("return redis.call('incr', 'lock:n')", {"lock:n"});
  const uint64_t read = f.submit("GET lock:n"), write = f.submit("SET lock:n 10"), last = f.submit("INCR lock:n");
  f.link = 7;
  f.submit("SET lock:n 5");
  f.commit(1);
  REQUIRE(f.log.size() == 3);  // the script has run, on a state without the last write
  REQUIRE(f.reply(script) == ":6\r\n");
  REQUIRE(f.reply(last) == ":11\r\n");
  REQUIRE(f.answers[read].second == "$1\r\n6\r\n");
  REQUIRE(f.answers[write].second == "+OK\r\n");
}

TEST_CASE("Lock scripts: one that is sent to the next leader runs once", "[leader-runs]") {
  Scripting f;
  const std::string count = "return redis.call('incr', KEYS[1])";
  const uint64_t first = f.eval(count, {"lock:n"}, {}, 1);
  f.lock_service.resign();
  REQUIRE(f.answers[first].first == ReplyStatus::unsettled);
  const bool applied_before = GENERATE(true, false);
  if (applied_before) REQUIRE(f.state.apply(f.first_index, f.log[0]).ok());
  f.lock_service.begin(0, f.now);
  f.sent = protocol::Sent::again;
  const uint64_t again = f.eval(count, {"lock:n"}, {}, 1);
  if (applied_before) f.committed = 1;
  if (!applied_before) REQUIRE(f.state.apply(f.first_index + f.committed++, f.log[0]).ok());
  REQUIRE(f.reply(again) == ":1\r\n");
  REQUIRE(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("Lock scripts: one that is sent again by another link while its entry is under way runs once", "[run-once]") {
  Scripting f;
  const std::string count = "return redis.call('incr', KEYS[1])";
  f.eval(count, {"lock:n"}, {}, 1);
  f.link = 6;
  f.sent = protocol::Sent::again;
  const uint64_t again = f.eval(count, {"lock:n"}, {}, 1);
  REQUIRE(f.log.size() == 1);
  REQUIRE(f.reply(again) == ":1\r\n");
  REQUIRE(f.reply(f.eval(count, {"lock:n"}, {}, 1)) == ":1\r\n");
  REQUIRE(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("Lock scripts: one that fails leaves nothing behind") {
  Scripting f;
  f.run("SET lock:a me PX 1000");
  const std::string change = "redis.call('set', KEYS[1], 'other') ";
  REQUIRE(f.reply(f.eval(change + "redis.call('set', 'plain', 1)", {"lock:a"})).starts_with("-ERR Script attempted"));
  REQUIRE(f.reply(f.eval(change + "while true do end", {"lock:a"})).starts_with("-ERR it took too long"));
  REQUIRE(
      f.reply(f.eval("redis.call('set', KEYS[1], string.rep('x', 100000))", {"lock:a"})).starts_with("-ERR a lock"));
  REQUIRE(f.reply(f.send({"EVALSHA", std::string(40, '0'), "1", "lock:a"})).starts_with("-NOSCRIPT"));
  REQUIRE(f.log.size() == 1);
  REQUIRE(f.run("PTTL lock:a") == ":1000\r\n");
  f.pass(1'000);
  f.commit();
  REQUIRE(f.run("EXISTS lock:a") == ":0\r\n");
}

TEST_CASE("Lock scripts: times are those of the wall clock") {
  Scripting f;
  const std::string at = std::to_string(f.now.wall + 5'000);
  f.reply(f.eval("redis.call('set', KEYS[1], 1, 'PXAT', ARGV[1])", {"lock:a"}, {at}));
  REQUIRE(f.run("PTTL lock:a") == ":5000\r\n");
  REQUIRE(f.reply(f.eval("return redis.call('pexpiretime', KEYS[1])", {"lock:a"})) == concat(":", at, "\r\n"));
  REQUIRE(f.reply(f.eval("return redis.call('time')[1]", {"lock:a"})) == "$10\r\n1700000000\r\n");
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
  State other;
  REQUIRE(other.apply(1, encode_entry(found_entry())).ok());
  for (size_t i = 0; i < f.log.size(); ++i) REQUIRE(other.apply(f.first_index + i, f.log[i]).ok());
  REQUIRE(other.digest() == f.state.digest());
  State restored;
  REQUIRE(restored.restore(f.state.snapshot()).ok());
  SeededRandom random{1};
  for (const char* line :
       {"HGETALL lock:h", "HPTTL lock:h FIELDS 2 a b", "LRANGE lock:l 0 -1", "SMEMBERS lock:s",
        "ZRANGE lock:z 0 -1 WITHSCORES", "PTTL lock:z", "XRANGE lock:x - +", "GET lock:b", "PFCOUNT lock:p",
        "TYPE lock:s", "SCAN 0 TYPE set", "GET lock:h", "LOCK INFO lock:h", "HGETALL {lock:r}2"}) {
    INFO(line);
    const std::string expected = f.run(line);
    const std::vector<std::string> owned = words(line);
    const std::vector<std::string_view> args(owned.begin(), owned.end());
    const LockCommand command{protocol::find_command(args), args};
    for (State* state : {&other, &restored}) {
      CHECK(state->locks().read(command, {f.lock_service.time(), f.now.wall, &random}) == expected);
    }
  }
  f.pass(5'000);
  f.commit();
  REQUIRE(f.run("HGETALL lock:h") == "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
}

TEST_CASE("Lock elements: a transaction with them runs as a whole, unless a watched lock has changed") {
  Scripting f;
  const auto run = [&](const std::vector<std::string_view>& lines, std::vector<std::string> marks) {
    return f.reply(f.submit_transaction(lines, std::move(marks)));
  };
  protocol::ReplyValue mark;
  const std::string watched = f.run("WATCH lock:s");
  REQUIRE(protocol::parse_reply(watched, mark).state == protocol::ReplyExtent::State::ready);
  REQUIRE(run({"SADD lock:s a", "INCR lock:n", "SCARD lock:s"}, {mark.text}) == "*3\r\n:1\r\n:1\r\n:1\r\n");
  REQUIRE(run({"SADD lock:s b", "INCR lock:n"}, {mark.text}) == "*-1\r\n");
  REQUIRE(f.run("GET lock:n") == "$1\r\n1\r\n");
}

TEST_CASE("Lock elements: another type is another grant", "[token-counter]") {
  Scripting f;
  uint64_t last = 0;
  for (const char* line : {"SET lock:a \"\"", "RESTORE", "SET lock:a \"\""}) {
    INFO(line);
    if (std::string_view(line) == "RESTORE") {
      REQUIRE(f.reply(f.eval("redis.call('del', KEYS[1]) redis.call('rpush', KEYS[1], 1) return 1", {"lock:a"})) ==
              ":1\r\n");
    } else {
      REQUIRE(f.run(line) == "+OK\r\n");
    }
    const uint64_t token = f.state.locks().find(0, "lock:a")->token;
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
  f.commit();
  REQUIRE(f.run("EXISTS lock:h") == ":0\r\n");
  REQUIRE(f.state.locks().count() == 0);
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
  locks.read(in, {.types = false, .parts = false});
  REQUIRE(in.complete());
  REQUIRE(locks.count() == 2);
  REQUIRE(locks.is_held_by(0, "lock:a", "me"));
  REQUIRE(locks.find(3, "lock:b")->token == 3);
  REQUIRE(locks.earliest_deadline() == 900);
}

}  // namespace
}  // namespace chainring::coordinator
