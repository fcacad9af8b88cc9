// Work that does not wait for each reply, counted in network delays [run-ahead, ask-at-once]. Every process and every
// client has a host of its own here, so each message takes one delay.
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

class DistantScene : public Scene {
 public:
  static constexpr Micros kDelay = 10 * kMicrosPerMilli;

  explicit DistantScene(size_t nodes = 3) : Scene({.nodes = nodes, .founders = nodes}) {
    wait([this] { return is_whole("a") && is_whole("b") && is_whole("c"); });
    world().faults().delay_least = world().faults().delay_most = 1;
    world().extra_delay = [](HostId, HostId, size_t bytes) { return bytes == 0 ? 0 : kDelay; };
    ask(0, {{"MULTI"}, {"GET", "a"}, {"DBSIZE"}, {"EXEC"}});  // opens the links
  }

  static std::string text_of(const protocol::ReplyValue& reply) {
    std::string all = reply.kind == protocol::ReplyValue::Kind::integer ? concat(reply.integer) : reply.text;
    for (const protocol::ReplyValue& item : reply.items) append_text(all, all.empty() ? "" : " ", text_of(item));
    return all;
  }
  std::string say(const Command& command) {
    began_at_ = world().now();
    return text_of(ask(0, {command}).value());
  }
  // Since the last say() or send() began.
  [[nodiscard]] Micros delays() { return (world().now() - began_at_) / kDelay; }
  void pass(Micros delays) { world().run_until(world().now() + delays * kDelay); }

  // By a new client, which is not waited for.
  const PipelineCaller& send(const std::vector<Command>& commands) {
    began_at_ = world().now();
    ++clients_;
    const HostId host = world().add_host(
        concat("client ", clients_), static_cast<uint16_t>(8100 + clients_),
        [](Transport& transport, Random&, Log&) { return std::make_unique<PipelineCaller>(transport); }, 0);
    world().start(host);
    auto& caller = static_cast<PipelineCaller&>(*world().process(host));
    caller.call(world().port(hosts().routers()[clients_ % 2]), commands);
    world().wake(host);
    return caller;
  }
  std::string reply_of(const PipelineCaller& caller) {
    wait([&] { return caller.reply().has_value(); });
    return text_of(*caller.reply());
  }

  // Another client's script holds the key until SCRIPT KILL.
  void hold(const std::string& key) {
    send(
        {{"EVAL", "redis.call('del', KEYS[1]) while true do redis.call('get', KEYS[2]) end", "2", key, far_from(key)}});
    pass(20);
  }
  void release() {
    say({"CONFIG", "SET", "busy-reply-threshold", "1"});
    wait([this] { return say({"SCRIPT", "KILL"}) == "OK"; });
  }
  [[nodiscard]] std::string far_from(const std::string& key) const {
    std::string other = "far";
    while (chain(other).front() == chain(key).front()) other += 'r';
    return other;
  }
  void fill_tag(int entries) {
    say({"EVAL", "for n = 1, ARGV[1] do redis.call('set', 'page' .. n, 'x') redis.call('sadd', 'tag', 'page' .. n) end",
         "1", "tag", concat(entries)});
    pass(200);
  }
  [[nodiscard]] size_t waiters() const {
    size_t all = 0;
    for (const HostId host : hosts().nodes()) all += hosts().node(host)->store().blocking.waiters().size();
    return all;
  }

 private:
  Micros began_at_ = 0;
  size_t clients_ = 0;
};

// The command with the keys q0 to q99 between its two parts.
Command with_100_keys(Command before, const Command& after) {
  for (int key = 0; key < 100; ++key) before.push_back(concat('q', key));
  before.insert(before.end(), after.begin(), after.end());
  return before;
}

const Command kClearTag = {"EVAL",
                           "local all = redis.call('smembers', KEYS[1]) for n = 1, #all do redis.call('del', all[n]) "
                           "end return redis.call('del', KEYS[1])",
                           "1", "tag"};

}  // namespace

TEST_CASE("Ahead: clearing a large tag takes 0.02 delays an entry, and a writer gets its turn", "[run-ahead]") {
  DistantScene scene(GENERATE(3U, 6U));
  scene.fill_tag(20'000);
  const PipelineCaller& clearing = scene.send({kClearTag});
  scene.pass(20);
  const PipelineCaller& writer = scene.begin(1, {{"SADD", "tag", "new"}});
  CHECK(scene.reply_of(clearing) == "1");
  CHECK(scene.reply_of(writer) == "1");
  CHECK(scene.delays() <= 400);
  CHECK(scene.say({"DBSIZE"}) == "1");
}

TEST_CASE("Ahead: the retry after a locked key claims the script's later keys before it runs", "[run-ahead]") {
  DistantScene scene;
  std::string held = "held";  // it is claimed after "b"
  while (scene.chain(held).front() != scene.chain("b").front() || protocol::slot_of(held) <= protocol::slot_of("b"))
    held += 'd';
  scene.hold(held);
  const PipelineCaller& script =
      scene.send({{"EVAL", "for n = 1, 5000 do redis.call('incr', ARGV[1]) end redis.call('incr', 'b') return 1", "2",
                   "a", "c", held}});
  const node::Store& head = scene.hosts().node(scene.member("b", 0))->store();
  scene.pass(50);
  CHECK(head.locks().any(protocol::slot_of("b")));
  scene.release();
  CHECK(scene.reply_of(script) == "1");
}

TEST_CASE("Ahead: a script gets through while transactions keep giving it new keys", "[wait-for-voted]") {
  DistantScene scene;
  const std::string far = scene.far_from("tag");
  std::vector<const PipelineCaller*> writers;
  for (int writer = 0; writer < 2; ++writer) {
    std::vector<Command> writes;
    for (int page = 0; page < 30; ++page) {
      const std::string name = concat('{', far, '}', writer, ':', page);
      writes.insert(writes.end(), {{"MULTI"}, {"SADD", "tag", name}, {"SET", name, "x"}, {"EXEC"}});
    }
    writers.push_back(&scene.send(writes));
  }
  scene.pass(30);
  CHECK(scene.say(kClearTag) == "1");
  CHECK(scene.delays() <= 60);
  for (const PipelineCaller* writer : writers) CHECK(scene.reply_of(*writer) == "1 OK");
}

TEST_CASE("Ahead: ignored calls take no longer than the commands of a MULTI", "[run-ahead]") {
  DistantScene scene;
  const std::string far = scene.far_from("a");
  scene.reply_of(scene.send({{"MULTI"}, {"GET", "a"}, {"INCR", far}, {"EXEC"}}));
  const Micros of_multi = scene.delays();
  scene.pass(20);
  const std::string call = GENERATE("redis.call('incr', ARGV[1])", "local call = redis.call call('incr', ARGV[1])",
                                    "redis.pcall('lpush', ARGV[1], 'fails') redis.pcall('incr', ARGV[1])",
                                    "coroutine.wrap(function() redis.call('incr', ARGV[1]) end)()");
  std::string near = "near";
  while (scene.chain(near) != scene.chain("a")) near += 'r';
  scene.say({"EVAL", concat("for n = 1, 20 do ", call, " end"), "2", "a", near, far});
  // The head reports failed calls for INFO, so it sends the reply instead of the tail.
  const Micros for_report = call.find("fails") == std::string::npos ? 0 : 2;
  CHECK(scene.delays() <= of_multi + for_report);
  CHECK(scene.say({"GET", far}) == "21");
}

// In one slot every call is awaited, so that run is the model.
TEST_CASE("Ahead: a script has the same result, effects and statistics as in one slot", "[run-ahead]") {
  const std::string body = GENERATE(
      "redis.call('incr', a)\nredis.call('lpush', b, 1)\nredis.call('incr', c) return 1",
      "redis.call('incr', a) redis.pcall('lpush', b, 1) redis.call('incr', c) return 1",
      "return {pcall(function() redis.call('incr', b) redis.call('incr', c) end)}",
      "redis.call('incr', b)\nerror('another error')", "redis.call('incr', c) error('keeps the write')",
      "redis.call('incr', a) redis.call('incr', b) while true do end",
      "redis.call('incr', b) while true do redis.call('incr', c) end",
      "redis.call('incr', b) while redis.call('get', b) == 'text' do end",
      "redis.call('incr', a) redis.call('incr', b) redis.call('setrange', c, 0, string.rep('x', 9000000))",
      "for n = 1, 9000 do redis.call('incr', n == 8000 and b or c) end",
      "redis.call('incr', a) redis.call('mset', a, 1, c, 2) redis.call('rename', c, b) redis.call('rename', c, a)",
      "redis.call('select', 1) redis.call('set', a, 1) redis.call('select', 0) redis.call('del', a, b)",
      "local function f() return redis.call('incr', c) end f() return {f(), (f()), redis.call('incr', c)}",
      "redis.call('set', c, 5) return {pcall(redis.call, 'incr', c)}",
      "redis.call('set', c, 1) redis.call('append', c, string.rep('x', 300000)) redis.call('append', c, 2)");
  const bool is_full = GENERATE(false, true);
  const auto outcome = [&](const std::string& tag) {
    DistantScene scene;
    const std::string a = tag + "a", b = tag + "b", c = tag + "c";
    scene.say({"SET", b, "text"});
    scene.say({"CONFIG", "SET", "maxmemory-transactions", "8mb", "maxmemory-policy", "noeviction"});
    if (is_full) REQUIRE(scene.say({"CONFIG", "SET", "maxmemory", "1"}) == "OK");
    scene.pass(30);
    std::vector<std::string> seen = {scene.say({"EVAL", "local a, b, c = unpack(KEYS) " + body, "3", a, b, c})};
    CHECK(scene.delays() < 300);
    for (const std::string& key : {a, b, c}) seen.push_back(scene.say({"GET", key}));
    seen.push_back(scene.say({"INFO", "errorstats"}));
    return seen;
  };
  CAPTURE(body, is_full);
  CHECK(outcome("") == outcome("{tag}"));
}

TEST_CASE("Unchanged: a write that changes nothing takes two delays beside a writer", "[unchanged-waits-alone]") {
  constexpr Micros kToRouterAndBack = 2;
  DistantScene scene;
  scene.say({"SET", "{a}taken", "1"});
  const Command unchanged = GENERATE(Command{"LPOP", "{a}queue"}, Command{"SET", "{a}taken", "2", "NX"},
                                     Command{"DEL", "{a}missing"}, Command{"LPUSH", "{a}taken", "x"},
                                     Command{"EVAL", "return redis.call('get', KEYS[1])", "1", "{a}taken"});
  scene.say(unchanged);
  scene.pass(20);
  scene.send({{"SET", "{a}other", "1"}});
  scene.world().run_until(scene.world().now() + DistantScene::kDelay / 10);
  scene.reply_of(scene.send({unchanged}));
  const Micros beside_writer = scene.delays();
  scene.pass(20);
  scene.reply_of(scene.send({unchanged}));
  CHECK(beside_writer == scene.delays());
  CHECK(beside_writer == kToRouterAndBack + 2);
  scene.reply_of(scene.send({{"SET", "{a}other", "2"}, unchanged}));
  CHECK(scene.delays() >= kToRouterAndBack + 5);
}

TEST_CASE("At once: a pop on 100 queues takes 10 delays, and serves the first queue with elements", "[ask-at-once]") {
  DistantScene scene(GENERATE(3U, 6U));
  const Command pop = GENERATE(with_100_keys({"BRPOP"}, {"0"}), with_100_keys({"BLMPOP", "0", "100"}, {"LEFT"}),
                               with_100_keys({"BZPOPMIN"}, {"0"}), with_100_keys({"BZMPOP", "0", "100"}, {"MIN"}));
  const auto push = [&](const std::string& key) {
    return pop[0].starts_with("BZ") ? Command{"ZADD", key, "1", "job"} : Command{"LPUSH", key, "job"};
  };
  scene.ask(0, {push("q99"), push("q40"), push("q1"), push("q0")});
  for (const auto& [key, delays] : {std::pair{"q0", 6}, {"q1", 8}, {"q40", 10}, {"q99", 10}}) {
    CHECK_THAT(scene.say(pop), Catch::StartsWith(concat(key, " job")));
    CHECK(scene.delays() <= delays);
  }
  const PipelineCaller& first = scene.send({pop});
  scene.pass(10);
  const PipelineCaller& second = scene.send({pop});
  for (const PipelineCaller* waiter : {&first, &second}) {
    scene.pass(10);
    scene.send({push("q98")});
    CHECK_THAT(scene.reply_of(*waiter), Catch::StartsWith("q98 job"));
    CHECK(scene.delays() <= 10);  // from the moment when the producer sends
  }
  scene.ask(0, {{"SET", "q50", "text"}, push("q49"), push("q51")});
  CHECK_THAT(scene.say(pop), Catch::StartsWith("q49 job"));
  CHECK_THAT(scene.say(pop), Catch::StartsWith("WRONGTYPE"));
  scene.pass(2);
  CHECK(scene.waiters() == 0);
}

TEST_CASE("At once: workers on the same queues do not wait for each other", "[ask-at-once]") {
  DistantScene scene;
  scene.ask(0, std::vector<Command>(80, {"LPUSH", "q70", "job", "job"}));
  std::vector<const PipelineCaller*> workers;
  for (int worker = 0; worker < 16; ++worker)
    workers.push_back(&scene.send(std::vector<Command>(10, with_100_keys({"BRPOP"}, {"0"}))));
  for (const PipelineCaller* worker : workers) CHECK(scene.reply_of(*worker) == "q70 job");
  CHECK(scene.delays() <= 100);
}

TEST_CASE("At once: a pop does not wait for a later queue, whose late reply loses no waiter", "[ask-at-once]") {
  DistantScene scene;
  scene.hold("c");
  scene.say({"LPUSH", "b", "one", "two"});
  const Command pop = {"BRPOP", "a", "b", "c", "0"};
  CHECK(scene.say(pop) == "b one");
  CHECK(scene.delays() <= 8);
  const PipelineCaller& worker = scene.send({pop, pop});
  scene.pass(20);
  scene.release();
  scene.pass(20);
  CHECK(scene.waiters() == 3);
  scene.say({"LPUSH", "c", "three"});
  CHECK(scene.reply_of(worker) == "c three");
}

TEST_CASE("At once: streams are read together, and none delivers after another's error", "[ask-at-once]") {
  DistantScene scene;
  std::vector<Command> groups;
  for (const std::string& key : with_100_keys({}, {}))
    groups.push_back({"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"});
  scene.ask(0, groups);
  scene.say({"XADD", "q7", "1-1", "f", "old"});
  const PipelineCaller& reader =
      scene.send({{"HELLO", GENERATE("2", "3")}, with_100_keys({"XREAD", "BLOCK", "0", "STREAMS"}, Command(100, "$"))});
  scene.pass(6);
  scene.send({{"XADD", "q90", "2-1", "f", "new"}});
  CHECK(scene.reply_of(reader) == "q90 2-1 f new");
  CHECK(scene.delays() <= 10);

  const Command read = with_100_keys({"XREADGROUP", "GROUP", "g", "me", "BLOCK", "0", "STREAMS"}, Command(100, ">"));
  scene.say({"XGROUP", "DESTROY", "q3", "g"});
  CHECK_THAT(scene.say(read), Catch::StartsWith("NOGROUP"));
  scene.say({"XGROUP", "CREATE", "q3", "g", "0"});
  CHECK(scene.say(read) == "q7 1-1 f old q90 2-1 f new");
  CHECK(scene.delays() <= 12);
}

TEST_CASE("At once: the plans of transactions take few delays for many keys", "[ask-at-once]") {
  DistantScene scene(GENERATE(3U, 6U));
  const auto check = [&](const Command& command, const std::string& reply, Micros delays) {
    CAPTURE(command[0], command[1]);
    scene.pass(20);
    CHECK(scene.say(command) == reply);
    CHECK(scene.delays() <= delays);
  };
  scene.ask(0, {{"LPUSH", "q99", "late"}, {"LPUSH", "q60", "early"}});
  const Command pop = with_100_keys({"LMPOP", "100"}, {"LEFT"});
  check(pop, "q60 early", 14);
  check(pop, "q99 late", 14);
  check(pop, "", 14);
  check(with_100_keys({"SUNION"}, {}), "", 14);
  check(with_100_keys({"PFCOUNT"}, {}), "0", 14);
  scene.fill_tag(100);
  check({"SORT", "tag", "BY", "*", "ALPHA", "GET", "*", "STORE", "sorted"}, "100", 20);
  check({"EVAL", "return redis.call('dbsize')", "0"}, "102", 14);
  check({"EVAL", "return #redis.call('scan', 0, 'count', 1000)[2]", "0"}, "102", 26);
  check({"EVAL", "for _, key in ipairs(redis.call('keys', 'page*')) do redis.call('del', key) end", "0"}, "", 24);
  CHECK(scene.say({"DBSIZE"}) == "2");
}

TEST_CASE("Scan: a script's loop takes few round trips, and gets each key once", "[scan-pages-grow]") {
  DistantScene scene(GENERATE(3U, 6U));
  scene.fill_tag(6000);
  const std::string clear = R"(
      local at, found = '0', 0
      repeat
        local page = redis.call('scan', at, unpack(ARGV))
        for _, key in ipairs(page[2]) do redis.call('del', key) end
        at, found = page[1], found + #page[2]
      until at == '0'
      return found)";
  CHECK(scene.say({"EVAL", clear, "0", "MATCH", "page*000"}) == "6");
  CHECK(scene.delays() <= 200);
  CHECK(scene.say({"EVAL", clear, "0", "COUNT", "2", "TYPE", "string"}) == "5994");
  CHECK(scene.delays() <= 400);
  CHECK(scene.say({"DBSIZE"}) == "1");
}

TEST_CASE("Scan: only a long loop gets larger pages than it asks for", "[scan-pages-grow]") {
  DistantScene scene;
  scene.fill_tag(6000);
  const std::string helper = R"(
      local function largest(calls, count)
        local at, most = '0', 0
        for n = 1, calls do
          local page = redis.call('scan', at, 'count', count)
          at, most = page[1], math.max(most, #page[2])
        end
        return most, at
      end )";
  const auto run = [&](std::string_view body) { return scene.say({"EVAL_RO", concat(helper, body), "0"}); };
  CHECK(run("return {largest(40, 10) > 100, largest(32, 10) < 20}") == "1 1");
  CHECK(run("return largest(3, 2500) <= 2500") == "1");
  for (const char* options : {"'match'", "'count', 0"}) {
    CHECK(run(concat("local _, at = largest(40, 10) return redis.pcall('scan', at, ", options, ")")) ==
          "ERR syntax error");
  }
}

}  // namespace chainring::sim
