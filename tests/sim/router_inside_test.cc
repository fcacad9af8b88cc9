// Scenes of routers that run inside their nodes (docs/design/router-inside.md).
#include "base/text.h"
#include "base/world/role_pair.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

using Pipeline = std::vector<Command>;

// Each node has a router inside. The keys a, b and c have the value 0. Every message takes the same short time.
class PairScene : public Scene {
 public:
  explicit PairScene(const Shape& shape = {.nodes = 3}) : Scene(with_pairs(shape)) {
    world().faults() = {.delay_least = 200, .delay_most = 1};
    wait([this] { return is_whole("a") && is_whole("b") && is_whole("c"); });
    REQUIRE(reply_of(first(), {{"MSET", "a", "0", "b", "0", "c", "0"}}) == "OK");
    pass(1000);
  }

  [[nodiscard]] HostId first() const { return hosts().nodes().front(); }
  const PipelineCaller& send(HostId pair, const Pipeline& commands) { return begin(pair - first(), commands); }
  // The last reply. The items of an array are separated by commas.
  std::string reply_of(const PipelineCaller& caller) {
    wait([&] { return caller.reply() || caller.closed(); });
    return text_of(caller.reply().value());
  }
  std::string reply_of(HostId pair, const Pipeline& commands) { return text_of(ask(pair - first(), commands).value()); }
  uint64_t local_reads_of(HostId pair, const Pipeline& commands) {
    const uint64_t before = hosts().local_reads(pair);
    reply_of(pair, commands);
    return hosts().local_reads(pair) - before;
  }
  void pass(Millis length) { world().run_until(world().now() + length * kMicrosPerMilli); }
  // Its clients still reach it.
  void cut_off(HostId pair) {
    for_each_path({pair}, hosts().servers(), [this](HostId from, HostId to) { world().cut(from, to, true); });
  }

  // A router that knows all that the first node knows.
  [[nodiscard]] session::LocalNode::Reader informed_reader() const {
    const ring::Table& map = hosts().node(first())->table();
    return {1, map.message().generation, map.version(), UINT64_MAX, UINT64_MAX};
  }
  [[nodiscard]] bool takes_reads_of(const session::LocalNode::Reader& reader) const {
    return dynamic_cast<session::LocalNode&>(hosts().pair(first())->node()).begin_reads(reader);
  }

 private:
  static Shape with_pairs(Shape shape) {
    shape.founders = shape.routers = shape.inner_routers = shape.nodes;
    shape.nodes_per_host = 1;
    return shape;
  }
  static std::string text_of(const protocol::ReplyValue& reply) {
    std::string text = reply.kind == protocol::ReplyValue::Kind::integer ? concat(reply.integer) : reply.text;
    for (const protocol::ReplyValue& item : reply.items) append_text(text, text.empty() ? "" : ",", text_of(item));
    return text;
  }
};

Command increment_all() {
  return {"EVAL", "for _, key in ipairs(KEYS) do redis.call('incr', key) end", "3", "a", "b", "c"};
}

// The three forms of a local read. The reply of each begins with the value of a.
std::vector<Pipeline> reads_of_a() {
  return {{{"GET", "a"}}, {{"MGET", "a", "b"}}, {{"MULTI"}, {"GET", "a"}, {"GET", "b"}, {"EXEC"}}};
}

TEST_CASE("Router inside: reads are calls at every member, and writes need no socket", "[inside-is-a-link]") {
  PairScene scene;
  size_t sent_to_itself = 0;
  scene.world().on_send = [&](HostId from, HostId to, std::string_view) { sent_to_itself += from == to ? 1 : 0; };
  for (const HostId pair : scene.hosts().nodes()) {
    for (const Pipeline& read : reads_of_a()) CHECK(scene.local_reads_of(pair, read) == 1);
    CHECK(scene.reply_of(pair, {{"SET", "c", "1"}}) == "OK");
  }
  CHECK(sent_to_itself == 0);
}

TEST_CASE("Router inside: the load of a node includes the traffic of its router's clients", "[load-is-no-fault]") {
  PairScene scene;
  uint64_t most = 0;
  scene.world().on_send = [&](HostId from, HostId, std::string_view bytes) {
    protocol::Frame frame;
    if (from != scene.first() || protocol::parse_frame(bytes, frame) != protocol::FrameState::ready) return;
    if (frame.type == protocol::FrameType::heartbeat)
      most = std::max(most, frame.read<protocol::Heartbeat>()->load.bytes);
  };
  scene.reply_of(scene.first(), {{"ECHO", std::string(50'000, 'v')}});  // no node sees this request
  scene.pass(1500);
  CHECK(most > 50'000);
}

TEST_CASE("Router inside: a pair that is frozen or cut off past its lease returns no stale value",
          "[node-turns-first]") {
  const bool is_frozen = GENERATE(false, true);
  PairScene scene;
  const HostId pair = scene.member("a", GENERATE(size_t{0}, size_t{2})), other = scene.member("a", 1);
  REQUIRE(scene.local_reads_of(pair, {{"GET", "a"}}) == 1);
  scene.cut_off(pair);
  const Micros thaws_at = scene.world().now() + 2 * kMicrosPerSecond;
  if (is_frozen) scene.world().pause(pair, thaws_at - scene.world().now());
  REQUIRE(scene.reply_of(other, {{"SET", "a", "1"}}) == "OK");
  REQUIRE(scene.world().now() < thaws_at);

  std::vector<const PipelineCaller*> readers;
  for (const Pipeline& read : reads_of_a()) readers.push_back(&scene.send(pair, read));
  scene.world().run_until(thaws_at + 50 * kMicrosPerMilli);
  scene.world().heal_all();
  for (const PipelineCaller* const reader : readers) CHECK_THAT(scene.reply_of(*reader), Catch::StartsWith("1"));
}

TEST_CASE("Router inside: without sharding, the reads after writes are calls too", "[read-after-commit]") {
  PairScene scene({.nodes = 3, .begins_unsharded = true});
  const Pipeline mixed = {{"SET", "a", "1"}, {"GET", "b"}, {"GET", "a"}, {"INCR", "a"}, {"GET", "a"}};
  for (const HostId pair : scene.hosts().nodes()) {
    const uint64_t before = scene.hosts().local_reads(pair);
    CHECK(scene.reply_of(pair, mixed) == "2");
    CHECK(scene.hosts().local_reads(pair) - before == 3);
  }
}

TEST_CASE("Router inside: a value that the tail lacks is not read", "[local-read]") {
  PairScene scene;
  const HostId pair = scene.member("a", GENERATE(size_t{0}, size_t{1}));
  scene.world().pause(scene.member("a", 2), 100 * kMicrosPerMilli);
  const PipelineCaller& writer = scene.send(scene.member("a", 0), {{"SET", "a", "1"}});
  scene.pass(10);
  for (const Pipeline& read : reads_of_a()) {
    const PipelineCaller& reader = scene.send(pair, read);
    scene.pass(10);
    CHECK_FALSE(reader.reply());
  }
  CHECK(scene.local_reads_of(pair, {{"GET", "{a}other"}}) == 1);
  REQUIRE_FALSE(writer.reply());
  CHECK(scene.reply_of(writer) == "OK");
}

TEST_CASE("Router inside: a read shows no part of a transaction", "[local-read][prepared-hidden]") {
  PairScene scene;
  scene.world().faults() = {};
  for (int round = 1; round <= 12; ++round) {
    const HostId pair = scene.first() + static_cast<size_t>(round % 3);
    const PipelineCaller& writer = scene.send(scene.first(), {increment_all()});
    std::vector<const PipelineCaller*> readers;
    for (; !writer.reply(); scene.pass(1))
      readers.push_back(&scene.send(pair, {{"MULTI"}, {"MGET", "a", "b", "c"}, {"EXEC"}}));
    const auto thrice = [](int value) { return concat(value, ",", value, ",", value); };
    REQUIRE(scene.reply_of(pair, {{"MGET", "a", "b", "c"}}) == thrice(round));
    for (const PipelineCaller* const reader : readers)
      REQUIRE_THAT(scene.reply_of(*reader), Catch::Equals(thrice(round - 1)) || Catch::Equals(thrice(round)));
    scene.pass(100);
  }
  CHECK(scene.hosts().local_reads(scene.first()) > 0);
}

TEST_CASE("Router inside: a pipeline reads its own writes", "[local-order]") {
  const std::vector<Pipeline> writes = {
      {{"SET", "a", "1"}},
      {{"MSET", "b", "1", "a", "1"}},
      {{"MULTI"}, {"INCR", "a"}, {"EXEC"}},
      {{"MULTI"}, {"INCR", "b"}, {"INCR", "a"}, {"EXEC"}},
      {{"SET", "c", "1"}, {"MGET", "a", "b", "c"}, {"INCR", "a"}},
      {{"SET", "c", "1"}, {"RENAME", "c", "a"}},
      {increment_all()},
      {{"EVAL", "redis.call('incr', KEYS[1])", "1", "a"}},
  };
  PairScene scene;
  const HostId pair = scene.member("a", GENERATE(size_t{0}, size_t{2}));
  for (const Pipeline& write : writes) {
    for (Pipeline commands : reads_of_a()) {
      commands.insert(commands.begin(), write.begin(), write.end());
      CAPTURE(commands);
      CHECK_THAT(scene.reply_of(pair, commands), Catch::StartsWith("1"));
      REQUIRE(scene.reply_of(pair, {{"SET", "a", "0"}}) == "OK");
      scene.pass(200);
    }
  }
  CHECK(scene.local_reads_of(pair, {{"SET", "b", "1"}, {"GET", "a"}}) == 1);
}

// Otherwise the later read could return the older value.
TEST_CASE("Router inside: a read does not pass the legs of an MGET", "[local-order]") {
  PairScene scene({.nodes = 3, .splits_commands = true});
  const Pipeline commands = {{"SET", "c", "1"}, {"MGET", "a", "b", "c"}, {"GET", "a"}};
  CHECK(scene.local_reads_of(scene.first(), commands) == 0);
}

TEST_CASE("Router inside: the node declines a router with another map", "[local-read][agreed-slot]") {
  const PairScene scene;
  CHECK(scene.takes_reads_of(scene.informed_reader()));
  auto behind = scene.informed_reader(), ahead = behind, recovered = behind;
  --behind.table_version;
  ++ahead.table_version;
  ++recovered.generation;
  for (const auto& reader : {behind, ahead, recovered}) CHECK_FALSE(scene.takes_reads_of(reader));
}

TEST_CASE("Router inside: the node declines a router with a lower cut number", "[local-read][one-cut]") {
  PairScene scene({.nodes = 3, .saves = true, .logs = true});
  auto reader = scene.informed_reader();
  CHECK(scene.takes_reads_of(reader));
  reader.cut = 1;
  CHECK_FALSE(scene.takes_reads_of(reader));
  CHECK(scene.local_reads_of(scene.first(), {{"GET", "a"}}) == 1);
}

TEST_CASE("Router inside: the node declines a router that has missed a revocation", "[requests-state-revision]") {
  PairScene scene({.nodes = 3, .has_peer_secret = true});
  const HostId pair = scene.first(), other = pair + 1;
  const Command log_in = {"AUTH", "reader", "secret"};
  REQUIRE(scene.reply_of(other, {{"ACL", "SETUSER", "reader", "on", ">secret", "~*", "+get"}}) == "OK");
  CHECK(scene.local_reads_of(pair, {log_in, {"GET", "a"}}) == 1);
  REQUIRE(scene.reply_of(other, {{"ACL", "SETUSER", "reader", "resetkeys", "~b"}}) == "OK");
  CHECK_THAT(scene.reply_of(pair, {log_in, {"GET", "a"}}), Catch::StartsWith("NOPERM"));
  CHECK(scene.local_reads_of(pair, {log_in, {"GET", "b"}}) == 1);

  auto reader = scene.informed_reader();
  CHECK(scene.takes_reads_of(reader));
  reader.users_revision = 0;
  CHECK_FALSE(scene.takes_reads_of(reader));
}

TEST_CASE("Router inside: a graceful stop drains the router before the node leaves", "[router-drains-first]") {
  PairScene scene;
  const HostId pair = scene.member("a", 0);
  scene.world().pause(scene.member("a", 2), 200 * kMicrosPerMilli);
  const PipelineCaller& client = scene.send(pair, {{"INCR", "a"}, {"GET", "a"}});
  scene.pass(10);
  scene.world().request_stop(pair);
  scene.pass(150);
  REQUIRE_FALSE(client.reply());
  CHECK_FALSE(scene.hosts().router(pair)->readiness(scene.world().local_now(pair)).ok());
  CHECK(scene.table().member(scene.hosts().node(pair)->self())->state != protocol::MemberState::leaving);
  CHECK(scene.reply_of(client) == "1");

  scene.wait([&] { return scene.hosts().router(pair)->finished(); });
  CHECK_FALSE(scene.ask_at(scene.hosts().inner_router_port(pair), {{"PING"}}));
  CHECK(scene.ask_at(scene.world().port(pair), {{"PING"}}));
  scene.world().on_end = [&](HostId host) { CHECK(scene.world().process(host)->outcome().ok()); };
  scene.wait([&] { return !scene.world().running(pair); });
}

TEST_CASE("Router inside: a node that was replaced lets its router drain", "[router-drains-first]") {
  PairScene scene({.nodes = 4, .repair_after = 500});
  const HostId pair = scene.member("a", 0), other = scene.member("a", 1);
  scene.cut_off(pair);
  REQUIRE(scene.reply_of(other, {{"SET", "a", "1"}}) == "OK");
  scene.pass(5000);
  // The node learns of its end while the router's requests cannot be answered yet.
  scene.world().heal_all();
  for (const HostId node : scene.hosts().nodes()) scene.world().delay_path(node, pair, 50 * kMicrosPerMilli);
  const PipelineCaller& client = scene.send(pair, {{"GET", "a"}, {"INCR", "a"}});
  scene.wait([&] { return !scene.world().running(pair) || scene.hosts().node(pair)->finished(); });
  REQUIRE_FALSE(client.reply());
  scene.world().on_end = [&](HostId host) { CHECK_FALSE(scene.world().process(host)->outcome().ok()); };
  CHECK(scene.reply_of(client) == "2");
  CHECK(client.replies().front().text == "1");
  scene.wait([&] { return !scene.world().running(pair); });
}

TEST_CASE("Router inside: keys that are read locally are not evicted", "[local-read][heads-evict]") {
  constexpr size_t kHotKeys = 60;
  PairScene scene;
  const HostId pair = scene.first();
  REQUIRE(scene.reply_of(pair, {{"CONFIG", "SET", "maxmemory", "2mb", "maxmemory-policy", "allkeys-lru",
                                 "compress-strings", "no"}}) == "OK");
  Pipeline reads;
  Command exists = {"EXISTS"};
  for (size_t i = 0; i < kHotKeys; ++i) reads.push_back({"GET", exists.emplace_back(concat("key0:", i))});
  for (int round = 0; round < 40; ++round) {
    Pipeline writes;
    for (size_t i = 0; i < kHotKeys; ++i)
      writes.push_back({"SET", concat("key", round, ":", i), std::string(2000, 'x')});
    REQUIRE(scene.reply_of(pair, writes) == "OK");
    scene.pass(300);
    REQUIRE(scene.local_reads_of(pair, reads) == kHotKeys);
  }
  CHECK(scene.reply_of(pair, {{"EXISTS", "key1:0", "key1:1", "key1:2"}}) == "0");
  CHECK(scene.reply_of(pair, {exists}) == concat(kHotKeys));
}

}  // namespace
}  // namespace chainring::sim
