// Transactions over several slots in a whole cluster: what their plans answer, and deaths between any two steps.
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

// The texts and numbers of a reply, in a row.
std::string flat(const protocol::ReplyValue& reply) {
  if (reply.kind == protocol::ReplyValue::Kind::integer) return concat(reply.integer);
  std::string all = reply.text;
  for (const protocol::ReplyValue& item : reply.items)
    append_text(all, &item == reply.items.data() ? "" : " ", flat(item));
  return all;
}

struct StepScene : Scene {
  explicit StepScene(const Shape& shape = {.nodes = 3}) : Scene(shape) {
    wait([this] { return is_whole("a") && is_whole("b") && is_whole("c"); });
  }
  std::string say(const Command& command) { return flat(ask(1, {command}).value()); }
  std::string exec(std::vector<Command> commands) {
    commands.insert(commands.begin(), {"MULTI"});
    commands.push_back({"EXEC"});
    return flat(ask(1, commands).value());
  }
  std::string eval(const std::string& script) { return say({"EVAL", script, "0"}); }
  [[nodiscard]] bool is_at_rest() const {
    return std::all_of(hosts().nodes().begin(), hosts().nodes().end(), [this](HostId host) {
      const node::Node* const node = hosts().node(host);
      return node == nullptr || (node->store().locks().empty() && node->store().prepared.decisions().empty() &&
                                 node->store().open_bytes() == 0);
    });
  }
};

}  // namespace

TEST_CASE("Steps: a script runs once or not at all, whoever dies at whatever moment",
          "[durable-vote][transaction-once][abort-undoes]") {
  const std::string victim = GENERATE("a", "b", "c", "router");  // home, and the other heads
  const Command script = {"EVAL",
                          "redis.call('incr', 'a') redis.call('incr', 'b') redis.call('incr', 'lock:n') "
                          "redis.call('rename', 'c', '{b}moved') return redis.call('incr', 'a')",
                          "2", "a", "b"};
  constexpr Micros kMoment = 750;  // a message takes as long
  bool was_over = false;
  for (Micros after = kMoment; !was_over; after += kMoment) {
    CAPTURE(victim, after);
    StepScene scene({.nodes = 3, .piece_bytes = 2});
    REQUIRE(scene.exec({{"GET", "a"}, {"GET", "b"}, {"SET", "c", "travels"}}) == "  OK");
    const PipelineCaller& caller = scene.begin(0, {script});
    scene.world().run_until(scene.world().now() + after);
    was_over = caller.reply() && scene.is_at_rest();
    scene.world().kill(victim == "router" ? scene.hosts().routers()[0] : scene.member(victim, 0));
    scene.wait([&] { return caller.reply() || caller.closed(); });
    const std::string found = scene.exec({{"MGET", "a", "b", "lock:n", "c", "{b}moved"}});
    if (caller.reply()) REQUIRE(flat(*caller.reply()) == "2");
    if (caller.reply() || found != "   travels ") REQUIRE(found == "2 1 1  travels");
    scene.wait([&] { return scene.is_at_rest(); });
  }
}

TEST_CASE("Steps: a string is as it was when its change is taken back, though the cache has compressed meanwhile",
          "[key-isolation]") {
  StepScene scene({.nodes = 3, .evicts = true, .maxmemory = uint64_t{8} << 20});
  std::string text;
  for (int field = 0; field < 200; ++field) append_text(text, "\"field", field, "\":true,");
  REQUIRE(scene.say({"SET", "b", text}) == "OK");
  const node::Store& head = scene.hosts().node(scene.member("b", 0))->store();
  const PipelineCaller& caller = scene.begin(
      0, {{"EVAL", "redis.call('append', 'b', 'more') while true do redis.call('get', 'c') end", "2", "a", "b"}});
  scene.wait([&] { return head.open_bytes() > 0; });
  for (int key = 0; head.database()->strings_compressed() < 20'000;) {
    std::vector<Command> writes;
    for (int left = 100; left > 0; --left, ++key) writes.push_back({"SET", concat('{', key % 50, '}', key), text});
    REQUIRE(key < 100'000);
    scene.ask(1, writes);
  }
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory", "0"}) == "OK");
  REQUIRE(scene.say({"SCRIPT", "KILL"}) == "OK");
  scene.wait([&] { return caller.reply().has_value(); });
  CHECK_THAT(flat(*caller.reply()), Catch::StartsWith("ERR Script killed"));
  CHECK(scene.say({"GET", "b"}) == text);
}

TEST_CASE("Steps: all members forget replies, whether their router stays or dies", "[replies-forgotten]") {
  StepScene scene;
  const std::string value(8000, 'x');
  REQUIRE(scene.say({"MSET", "a", value, "b", value, "c", value}) == "OK");
  REQUIRE(scene.say({"GETDEL", "a"}) == value);
  REQUIRE(scene.exec({{"GETDEL", "b"}, {"GETDEL", "c"}}).size() > 2 * value.size());
  const bool dies = GENERATE(false, true);
  if (dies) scene.world().kill(scene.hosts().routers()[1]);
  scene.world().run_until(scene.world().now() + (dies ? 9 : 2) * kMicrosPerSecond);
  for (const HostId host : scene.hosts().nodes())
    CHECK(scene.hosts().node(host)->store().chains().senders().bytes() < 1000);
}

TEST_CASE("Steps: a removal may be larger than the memory for transactions", "[deletes-fit]") {
  StepScene scene;
  for (int member = 0; member < 15'000;) {
    Command add = {"ZADD", "b"};
    for (int left = 1000; left > 0; --left) add.insert(add.end(), {"1", concat(member++, std::string(400, 'x'))});
    REQUIRE(scene.say(add) == "1000");
  }
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory-transactions", "1mb"}) == "OK");
  CHECK(scene.exec({{"DEL", "a"}, {"ZREMRANGEBYRANK", "b", "1", "4000"}}) == "0 4000");
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory", "1mb"}) == "OK");
  CHECK(scene.say({"ZREMRANGEBYRANK", "b", "1", "6000"}) == "6000");
  CHECK(scene.eval("return redis.call('del', 'a') + redis.call('zremrangebyrank', 'b', 1, 4000)") == "4000");
}

TEST_CASE("Steps: scripts and MULTI see and change the whole keyspace") {
  StepScene scene;
  REQUIRE(scene.say({"MSET", "page:1", "x", "page:2", "x", "page:3", "x", "keep", "x", "lock:page", "x"}) == "OK");
  CHECK(scene.exec({{"DBSIZE"}, {"SET", "new", "1"}, {"DBSIZE"}, {"KEYS", "n*"}, {"SCAN", "0", "MATCH", "lock:*"}}) ==
        "5 OK 6 new 0 lock:page");
  CHECK(scene.eval("local at, n = '0', 0 repeat local r = redis.call('scan', at, 'count', 1) at, n = r[1], n + #r[2] "
                   "until at == '0' return n") == "6");
  CHECK(scene.eval("return redis.call('del', unpack(redis.call('keys', 'page:*')))") == "3");
  CHECK_THAT(scene.eval("return redis.call('info')"),
             Catch::Contains("redis_mode:standalone") && Catch::Contains("db0:keys=3,"));
  CHECK_THAT(scene.exec({{"GET", "keep"}, {"INFO", "server"}}), Catch::StartsWith("x # Server"));
  CHECK(scene.exec({{"DEL", "lock:page"}, {"FLUSHDB"}, {"RANDOMKEY"}, {"SET", "a", "1"}, {"RANDOMKEY"}}) ==
        "1 OK  OK a");
  CHECK(scene.exec({{"KEYS", "*"}}) == "a");
}

TEST_CASE("Steps: locks and other keys are used together", "[leader-runs]") {
  StepScene scene;
  REQUIRE(scene.say({"SET", "lock:report", "me", "EX", "100"}) == "OK");
  CHECK(scene.exec({{"COPY", "lock:report", "owner"},
                    {"TTL", "owner"},
                    {"RENAME", "owner", "lock:other"},
                    {"TTL", "lock:other"}}) == "1 100 OK 100");
  const Command release = {"EVAL",
                           "if redis.call('get', KEYS[1]) ~= 'me' then return 0 end "
                           "redis.call('lpush', KEYS[2], 'free') return redis.call('del', KEYS[1])",
                           "2", "lock:report", "signal"};
  CHECK(scene.say(release) == "1");
  CHECK(scene.say(release) == "0");
  CHECK(scene.say({"BLMOVE", "signal", "lock:list", "LEFT", "LEFT", "1"}) == "free");
  CHECK(scene.say({"BLMOVE", "lock:list", "signal", "LEFT", "LEFT", "1"}) == "free");
  CHECK(scene.exec({{"DEL", "lock:other"}, {"EVAL", "return redis.call('llen', 'signal')", "1", "lock:other"}}) ==
        "1 1");
}

TEST_CASE("Steps: values travel in pieces, and leave nothing behind", "[short-records]") {
  StepScene scene;
  const std::string fill = "for i = ARGV[1], ARGV[2] do redis.call('sadd', KEYS[1], 'member' .. i) end";
  scene.say({"EVAL", fill, "1", "a", "1", "30000"});
  scene.say({"EVAL", fill, "1", "b", "20001", "40000"});
  CHECK(scene.say({"SUNIONSTORE", "c", "a", "b"}) == "40000");
  CHECK(
      scene.exec(
          {{"RENAME", "c", "d"}, {"SINTERCARD", "2", "d", "b"}, {"SDIFFSTORE", "b", "a", "d"}, {"EXISTS", "b", "c"}}) ==
      "OK 20000 0 0");
  scene.wait([&] { return scene.is_at_rest(); });
  for (const char* key : {"a", "b", "c", "d"}) {
    const engine::Database& head = *scene.hosts().node(scene.member(key, 0))->store().database();
    const engine::Database& tail = *scene.hosts().node(scene.member(key, 2))->store().database();
    CHECK(head.digest(protocol::slot_of(key)) == tail.digest(protocol::slot_of(key)));
    CHECK(head.keys_in(protocol::slot_of(key), engine::kGuestDatabase, 1).empty());
  }
}

TEST_CASE("Steps: KEYS in a script names more locks than a transaction may use") {
  StepScene scene;
  std::vector<Command> locks;
  for (int lock = 0; lock < 1100; ++lock) locks.push_back({"SET", concat("lock:", lock), "x"});
  scene.ask(1, locks);
  CHECK(scene.eval("return #redis.call('keys', '*')") == "1100");
}

TEST_CASE("Steps: guests count against maxmemory-transactions", "[refuse-early]") {
  StepScene scene;
  for (const char* key : {"a", "b"}) scene.say({"SETRANGE", key, "4000000", "x"});
  REQUIRE(scene.say({"CONFIG", "SET", "maxmemory-transactions", "2mb"}) == "OK");
  CHECK_THAT(scene.say({"SINTERSTORE", "c", "a", "b"}), Catch::StartsWith("OOM the command needs more"));
  scene.wait([&] { return scene.is_at_rest(); });
}

TEST_CASE("Steps: long arguments and replies arrive whole", "[short-turns]") {
  StepScene scene;
  std::string value;
  for (int number = 0; number < 500'000; ++number) append_text(value, number);
  const std::string replies = scene.exec(
      {{"SET", "a", value}, {"RPUSH", "b", "", value, "x"}, {"GET", "a"}, {"LRANGE", "b", "0", "-1"}, {"LLEN", "b"}});
  const bool whole = replies == concat("OK 3 ", value, "  ", value, " x 3");
  CHECK(whole);
}

TEST_CASE("Steps: a malformed command gets its own error, and the others run") {
  StepScene scene;
  CHECK(
      scene.exec({{"LMPOP", "2", "a", "b"}, {"MSET", "a", "1", "b"}, {"COPY", "a", "b", "DB", "99"}, {"INCR", "a"}}) ==
      "ERR syntax error ERR wrong number of arguments for 'mset' command ERR DB index is out of range 1");
}

TEST_CASE("Steps: a script finds thousands of keys, one by another") {
  StepScene scene;
  CHECK(scene.eval("for i = 1, 2000 do redis.call('set', 'page:' .. i, 'page:' .. i + 1) end return 1") == "1");
  CHECK(scene.eval("local at = 'page:1' for i = 1, 2000 do at = redis.call('get', at) end return at") == "page:2001");
}

}  // namespace chainring::sim
