// What the members of a chain know about the uses of their keys (docs/design/eviction.md).
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/text.h"
#include "node/store/read_hints.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

using Pipeline = std::vector<Command>;

constexpr int64_t kIdleSeconds = 20;

// Three hosts. The strings a, b and c and the sets s and t have been idle for kIdleSeconds.
class UseScene : public Scene {
 public:
  explicit UseScene(const std::string& policy = "noeviction", const Shape& shape = {.inner_routers = 3})
      : Scene(on_three_hosts(shape)) {
    world().faults() = {.delay_least = 200, .delay_most = 1};
    wait([this] { return is_whole("a") && is_whole("b") && is_whole("c"); });
    REQUIRE(at(0, {{"CONFIG", "SET", "maxmemory-policy", policy, "lfu-log-factor", "0"}}).text == "OK");
    at(0, {{"MSET", "a", "0", "b", "0", "c", "0"}, {"SADD", "s", "x"}, {"SADD", "t", "x"}});
    pass(kIdleSeconds * 1000);
  }

  protocol::ReplyValue at(size_t router, const Pipeline& commands) { return ask(router, commands).value(); }
  int64_t idle(const std::string& key, size_t router = 0) { return number(router, {"OBJECT", "IDLETIME", key}); }
  int64_t number(size_t router, const Command& command) {
    const protocol::ReplyValue reply = at(router, {command});
    REQUIRE(reply.kind == protocol::ReplyValue::Kind::integer);
    return reply.integer;
  }
  void pass(Millis length) { world().run_until(world().now() + length * kMicrosPerMilli); }
  // The router on the host of the member at this place of the key's chain.
  [[nodiscard]] size_t router_at(const std::string& key, size_t place) const {
    return member(key, place) - hosts().nodes().front();
  }
  // Returns the router of the next head.
  size_t kill_head(const std::string& key) {
    const size_t next = router_at(key, 1);
    world().kill(member(key, 0));
    wait([&] { return chain(key).size() == 2; });
    return next;
  }

 private:
  static Shape on_three_hosts(Shape shape) {
    shape.nodes = shape.founders = shape.routers = 3;
    shape.nodes_per_host = 1;
    return shape;
  }
};

Pipeline without_touching(Pipeline commands) {
  commands.insert(commands.begin(), {"CLIENT", "NO-TOUCH", "ON"});
  return commands;
}

struct Use {
  std::string key;
  Pipeline commands;
};

// Each reads its key, or writes to it in vain.
std::vector<Use> reads() {
  return {{"a", {{"GET", "a"}}},
          {"a", {{"MGET", "a", "b", "c"}}},
          {"a", {{"MULTI"}, {"GET", "a"}, {"GET", "b"}, {"EXEC"}}},
          {"a", {{"MULTI"}, {"GET", "a"}, {"INCR", "b"}, {"EXEC"}}},
          {"a", {{"EVAL", "return redis.call('GET', KEYS[1])", "1", "a"}}},
          {"a", {{"EVAL", "redis.call('INCR', KEYS[1]) return redis.call('GET', 'a')", "1", "b"}}},
          {"a", {{"DUMP", "a"}}},
          {"a", {{"SETNX", "a", "1"}}},
          {"a", {{"EXPIRE", "a", "1000"}}},
          {"s", {{"SMEMBERS", "s"}}},
          {"s", {{"SADD", "s", "x"}}},
          {"s", {{"SUNIONSTORE", "u", "s", "t"}}}};
}

std::vector<Use> writes() {
  return {{"a", {{"SET", "a", "1"}}},
          {"a", {{"MSET", "a", "1", "b", "1"}}},
          {"a", {{"MULTI"}, {"INCR", "a"}, {"APPEND", "a", "0"}, {"EXEC"}}},
          {"a", {{"MULTI"}, {"INCR", "a"}, {"INCR", "b"}, {"EXEC"}}},
          {"a", {{"EVAL", "return redis.call('INCR', KEYS[1])", "1", "a"}}},
          {"a", {{"EVAL", "redis.call('INCR', KEYS[1]) return redis.call('INCR', 'a')", "1", "b"}}},
          {"b", {{"EVAL", "redis.call('INCR', KEYS[1]) return redis.call('INCR', 'a')", "1", "b"}}},
          {"{a}2", {{"RENAME", "a", "{a}2"}}},
          {"s", {{"SADD", "s", "y"}}},
          {"t", {{"SADD", "s", "y"}, {"SMOVE", "s", "t", "y"}}}};
}

TEST_CASE("Key uses: every read resets the idle time at once, and on all copies", "[read-hints][idle-time]") {
  const Use use = GENERATE(from_range(reads()));
  const size_t place = GENERATE(size_t{0}, size_t{2});
  const bool is_unsharded = GENERATE(false, true);
  CAPTURE(use.commands, place, is_unsharded);
  UseScene scene("noeviction", {.inner_routers = 3, .begins_unsharded = is_unsharded});
  const std::string placed = is_unsharded ? "" : use.key;  // the empty key is in slot 0
  REQUIRE(scene.idle(use.key) >= kIdleSeconds);
  scene.pass(2000);
  scene.at(scene.router_at(placed, place), use.commands);
  CHECK(scene.idle(use.key, scene.router_at(placed, 1)) <= 1);
  scene.pass(200);
  CHECK(scene.idle(use.key, scene.kill_head(placed)) < kIdleSeconds / 2);
}

TEST_CASE("Key uses: the head fetches the hints that other members have not sent yet", "[idle-time]") {
  const std::string policy = GENERATE("noeviction", "allkeys-lru", "volatile-ttl", "allkeys-random");
  const std::string script = "return redis.call('OBJECT', 'IDLETIME', '{a}2')";
  const Pipeline asking = GENERATE_COPY(Pipeline{{"OBJECT", "IDLETIME", "{a}2"}}, Pipeline{{"EVAL", script, "1", "a"}},
                                        Pipeline{{"EVAL", "redis.call('INCR', KEYS[2]) " + script, "2", "a", "b"}},
                                        Pipeline{{"MULTI"}, {"INCR", "a"}, {"OBJECT", "IDLETIME", "{a}2"}, {"EXEC"}});
  CAPTURE(policy, asking);
  UseScene scene(policy);
  scene.at(0, {{"MSET", "{a}1", "0", "{a}2", "0", "{a}3", "0"}});
  scene.pass(kIdleSeconds * 1000);
  const size_t tail = scene.router_at("a", 2);
  scene.at(tail, {{"GET", "{a}1"}});  // its hint leaves at once, so the next one waits
  Pipeline commands = asking;
  commands.insert(commands.begin(), {"GET", "{a}2"});
  const protocol::ReplyValue reply = scene.at(tail, commands);
  const protocol::ReplyValue& seconds = reply.items.empty() ? reply : reply.items.back();
  CHECK(seconds.kind == protocol::ReplyValue::Kind::integer);
  CHECK(seconds.integer <= 1);
  CHECK(scene.at(tail, {{"GET", "{a}3"}, {"OBJECT", "IDLETIME", "{a}3"}}).integer <= 1);
}

TEST_CASE("Key uses: a silent member delays a question only for a moment", "[idle-time]") {
  UseScene scene;
  scene.world().pause(scene.member("a", 2), 400 * kMicrosPerMilli);
  const Micros asked_at = scene.world().now();
  CHECK(scene.idle("a", scene.router_at("a", 0)) >= kIdleSeconds);
  CHECK(scene.world().now() - asked_at < 2 * node::ReadHints::kReportInterval);
}

TEST_CASE("Key uses: the reads of separate routers count, and only for their database", "[read-hints]") {
  UseScene scene(GENERATE("noeviction", "allkeys-lru"), {});
  Pipeline writing, reading;
  for (int i = 0; i < 100; ++i) {
    writing.push_back({"SET", concat("key", i), "0"});
    reading.push_back({"GET", concat("key", i)});
  }
  scene.at(0, writing);
  writing.insert(writing.begin(), {"SELECT", "1"});
  scene.at(0, writing);
  scene.pass(kIdleSeconds * 1000);
  scene.at(1, reading);
  for (const Command& read : reading) {
    CHECK(scene.idle(read[1]) <= 1);
    CHECK(scene.at(0, {{"SELECT", "1"}, {"OBJECT", "IDLETIME", read[1]}}).integer >= kIdleSeconds);
  }
}

TEST_CASE("Key uses: the counter of LFU has the reads of all members, also after a failover", "[read-hints]") {
  UseScene scene("allkeys-lfu");
  const int64_t before = scene.number(0, {"OBJECT", "FREQ", "a"});
  for (size_t router = 0; router < 3; ++router) scene.at(router, Pipeline(30, {"GET", "a"}));
  CHECK(scene.number(0, {"OBJECT", "FREQ", "a"}) == before + 90);
  scene.pass(200);
  CHECK(scene.number(scene.kill_head("a"), {"OBJECT", "FREQ", "a"}) == before + 90);
}

TEST_CASE("Key uses: asking about a key is no use of it", "[idle-time]") {
  UseScene scene;
  for (size_t router = 0; router < 3; ++router) {
    scene.at(router, {{"EXISTS", "a"}, {"TTL", "a"}, {"TYPE", "a"}, {"MEMORY", "USAGE", "a"}});
    CHECK_THAT(scene.at(router, {{"DEBUG", "OBJECT", "a"}}).text, Catch::Contains("lru_seconds_idle:2"));
  }
  CHECK(scene.idle("a") >= kIdleSeconds);
  CHECK(scene.idle("a", scene.kill_head("a")) >= kIdleSeconds);
}

TEST_CASE("Key uses: a member that was away takes no key for idle", "[unheard-is-used]") {
  enum Absence { kPause, kCrash };
  const Absence absence = GENERATE(kPause, kCrash);
  UseScene scene("noeviction", {.inner_routers = 3, .saves = true, .logs = true});
  const std::string payload = scene.at(0, {{"DUMP", "b"}}).text;
  scene.at(0, {{"RESTORE", "a", "0", payload, "REPLACE", "IDLETIME", "1000"}});
  scene.pass(3000);
  const HostId head = scene.member("a", 0);
  const size_t other = scene.router_at("a", 1);
  absence == kPause ? scene.world().pause(head, 5 * kMicrosPerSecond) : scene.world().kill(head);
  scene.wait([&] { return scene.chain("a").size() == 2; });
  scene.at(other, {{"GET", "a"}});
  if (absence == kCrash) scene.world().start(head);
  scene.wait([&] { return scene.is_whole("a"); });
  scene.pass(1000);
  for (const HostId node : scene.hosts().nodes()) {
    const auto port = scene.table().member(scene.hosts().node(node)->self())->port;
    const protocol::ReplyValue reply = scene.ask_at(port, {{"OBJECT", "IDLETIME", "a"}}).value();
    CHECK(reply.kind == protocol::ReplyValue::Kind::integer);
    CHECK(reply.integer < kIdleSeconds);
  }
}

TEST_CASE("Key uses: CLIENT NO-TOUCH leaves keys idle on all copies", "[no-touch]") {
  std::vector<Use> uses = reads();
  for (const Use& write : writes()) uses.push_back(write);
  const Use use = GENERATE_COPY(from_range(uses));
  const bool is_unsharded = GENERATE(false, true);
  CAPTURE(use.commands, is_unsharded);
  UseScene scene("noeviction", {.inner_routers = 3, .begins_unsharded = is_unsharded});
  const std::string placed = is_unsharded ? "" : use.key;
  for (size_t router = 0; router < 3; ++router) scene.at(router, without_touching(use.commands));
  CHECK(scene.idle(use.key) >= kIdleSeconds);
  CHECK(scene.idle(use.key, scene.kill_head(placed)) >= kIdleSeconds);
}

TEST_CASE("Key uses: CLIENT NO-TOUCH ends with OFF and RESET, and does not concern TOUCH", "[no-touch]") {
  UseScene scene;
  scene.at(0, without_touching({{"MGET", "a", "b"}, {"SCARD", "s"}, {"CLIENT", "NO-TOUCH", "OFF"}, {"GET", "b"}}));
  scene.at(0, without_touching({{"TOUCH", "c"}, {"SCARD", "s"}, {"RESET"}, {"SCARD", "t"}}));
  const auto head_port = scene.table().member(scene.chain("a").front())->port;
  scene.ask_at(head_port, without_touching({{"GET", "a"}, {"INCR", "a"}}));
  for (const char* const key : {"a", "s"}) CHECK(scene.idle(key) >= kIdleSeconds);
  for (const char* const key : {"b", "c", "t"}) CHECK(scene.idle(key) <= 1);
}

TEST_CASE("Key uses: IDLETIME and FREQ of RESTORE reach all copies", "[no-touch]") {
  const bool counts = GENERATE(false, true);
  const std::string what = counts ? "FREQ" : "IDLETIME";
  UseScene scene(counts ? "allkeys-lfu" : "noeviction");
  const std::string payload = scene.at(scene.router_at("a", 2), {{"DUMP", "a"}}).text;
  REQUIRE(scene.at(0, {{"RESTORE", "a", "0", payload, "REPLACE", what, "200"}}).text == "OK");
  CHECK(scene.number(0, {"OBJECT", what, "a"}) >= 200);
  CHECK(scene.number(scene.kill_head("a"), {"OBJECT", what, "a"}) >= 200);
}

}  // namespace
}  // namespace chainring::sim
