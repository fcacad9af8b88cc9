// Channels at a node: who is counted, and where messages go.
#include <algorithm>
#include <string>
#include <vector>

#include "node/channels/channel_leases.h"
#include "protocol/wire/channel_messages.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using namespace test;
using protocol::ChannelKind;

void listen(Scene& scene, ConnId router, ChannelKind kind, std::string name, uint32_t clients, bool whole = false) {
  scene.send(router, protocol::FrameType::listeners,
             protocol::Listeners{1, whole, 0, {{kind, std::move(name), clients}}});
}

// "channel message" of each that has come by the link. They are confirmed.
Said messages(Scene& scene, ConnId link) {
  Said said;
  for (const Frame& frame : scene.frames(link)) {
    if (frame.type != protocol::FrameType::delivery) continue;
    const protocol::Published message = scene.confirm(link, frame);
    said.push_back(concat(message.channel, ' ', message.message));
  }
  return said;
}

}  // namespace

TEST_CASE("Node: a message goes to the routers whose clients listen, and all of these are counted") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId one = scene.router(0xa1);
  const ConnId two = scene.router(0xa2);
  const ConnId client = scene.client();
  listen(scene, one, ChannelKind::channel, "a", 3, true);
  listen(scene, one, ChannelKind::pattern, "a*", 2);
  listen(scene, two, ChannelKind::channel, "b", 1, true);
  CHECK(scene.say(client, "PUBLISH a x").empty());
  CHECK(messages(scene, one) == Said{"a x"});
  CHECK(scene.net.take_output(client) == ":5\r\n");
  CHECK(messages(scene, two).empty());
  CHECK(scene.say(client, "PUBSUB NUMSUB a b c") == "*6\r\n$1\r\na\r\n:3\r\n$1\r\nb\r\n:1\r\n$1\r\nc\r\n:0\r\n");
  CHECK(scene.say(client, "PUBSUB CHANNELS a*") == "*1\r\n$1\r\na\r\n");
  CHECK(scene.say(client, "PUBSUB NUMPAT") == ":1\r\n");
  listen(scene, one, ChannelKind::channel, "a", 0);
  scene.net.disconnect(two);
  scene.settle();
  CHECK(scene.say(client, "PUBSUB CHANNELS") == "*0\r\n");
}

TEST_CASE("Node: a router gets a message for which its pattern takes too long, but is not counted", "[gap-closes]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router(0xa1);
  const ConnId client = scene.client();
  listen(scene, router, ChannelKind::pattern, concat('*', std::string(100, 'a'), "?b*"), 1, true);
  const std::string channel(1000, 'a');
  CHECK(scene.say(client, concat("PUBLISH ", channel, " x")).empty());
  CHECK(messages(scene, router) == Said{channel + " x"});
  CHECK(scene.net.take_output(client) == ":0\r\n");
}

TEST_CASE("Node: PUBSUB CHANNELS fails if its pattern takes too long to match", "[short-turns]") {
  Scene scene;
  scene.serve({kSelf});
  listen(scene, scene.router(0xa1), ChannelKind::channel, std::string(20'000, 'a'), 1, true);
  CHECK_THAT(scene.say(scene.client(), concat("PUBSUB CHANNELS *", std::string(4000, 'a'), "b*")),
             Catch::StartsWith("-ERR the pattern takes too long"));
}

TEST_CASE("Node: when a router links anew, the listeners of its old link do not count twice") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId old = scene.router(0xa1);
  listen(scene, old, ChannelKind::channel, "a", 3, true);
  const ConnId anew = scene.router(0xa1);
  listen(scene, anew, ChannelKind::channel, "a", 3, true);
  const ConnId client = scene.client();
  scene.say(client, "PUBLISH a x");
  CHECK(messages(scene, anew) == Said{"a x"});
  CHECK(scene.net.take_output(client) == ":3\r\n");
}

TEST_CASE("Node: a message of a transaction or a script goes out when its record is committed", "[channel-order]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  listen(scene, router, ChannelKind::channel, "a", 1, true);
  for (const std::string_view line : {"MULTI", "SET k v", "PUBLISH a x"}) scene.say(client, line);
  CHECK(scene.say(client, "EXEC").empty());
  CHECK(messages(scene, router).empty());
  scene.acknowledge(successor, protocol::slot_of("k"), 1);
  CHECK(messages(scene, router) == Said{"a x"});
  CHECK(scene.net.take_output(client) == "*2\r\n+OK\r\n:1\r\n");
}

namespace {

struct Publication {
  bool answered = false;
  bool leased = false;
  friend bool operator==(const Publication&, const Publication&) = default;
};
const Publication kAnswered{true, false}, kLeased{true, true}, kNotYet{false, false};

// PUBLISH as a router sends it, and what that hears at once.
Publication publish(Scene& scene, ConnId router, uint64_t number, std::string_view channel = "a") {
  protocol::Request request;
  request.epoch = 1;
  request.number = request.answered_below = number;
  request.attempt = 1;
  scene.ask(router, number, {"PUBLISH", channel, "x"}, request);
  Publication heard;
  for (const Frame& frame : scene.frames(router)) {
    if (frame.type == protocol::FrameType::delivery) heard.leased = scene.confirm(router, frame).leased;
    heard.answered = heard.answered || frame.type == protocol::FrameType::reply;
  }
  return heard;
}

bool hears(Scene& scene, ConnId link, protocol::FrameType type) {
  const std::vector<Frame> frames = scene.frames(link);
  return std::any_of(frames.begin(), frames.end(), [type](const Frame& frame) { return frame.type == type; });
}

}  // namespace

TEST_CASE("Node: a router whose clients alone listen and publish gets a lease, and others wait for its end",
          "[channel-order]") {
  using protocol::FrameType;
  Scene scene;
  scene.serve({kSelf});
  const ConnId alone = scene.router(0xa1), other = scene.router(0xa2), third = scene.router(0xa3);
  listen(scene, alone, ChannelKind::channel, "a", 1, true);
  scene.pass(ChannelLeases::kHeldFor);  // another head may have given leases
  uint64_t number = 0;
  while (number < ChannelLeases::kMessagesBefore) REQUIRE(publish(scene, alone, ++number) == kAnswered);
  REQUIRE(publish(scene, alone, ++number) == kLeased);
  CHECK(publish(scene, other, 1) == kNotYet);
  CHECK(messages(scene, alone) == Said{"a x"});
  CHECK(hears(scene, other, FrameType::reply));
  CHECK(publish(scene, other, 2, "b") == kAnswered);
  const ConnId client = scene.client();
  CHECK(scene.say(client, "PUBLISH a y").empty());
  listen(scene, other, ChannelKind::pattern, "[a-b]", 1, true);
  listen(scene, third, ChannelKind::channel, "b", 1, true);
  CHECK_FALSE(hears(scene, other, FrameType::listeners_known));
  CHECK(hears(scene, third, FrameType::listeners_known));
  scene.pass(protocol::kChannelLease);
  CHECK(scene.frames(other).empty());  // the clock of the lease's holder may be slower
  scene.pass(protocol::kChannelLease / 5);
  CHECK(hears(scene, other, FrameType::listeners_known));
  CHECK(messages(scene, alone) == Said{"a y"});
  CHECK(scene.net.take_output(client) == ":1\r\n");
}

TEST_CASE("Node: a channel on which others publish now and then is not leased", "[channel-order]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId listens = scene.router(0xa1), other = scene.router(0xa2);
  listen(scene, listens, ChannelKind::channel, "a", 1, true);
  for (uint64_t number = 1; number <= 3000; ++number) {
    const bool is_leased = number > ChannelLeases::kMessagesBefore && number <= 100;
    REQUIRE(publish(scene, listens, number) == (is_leased ? kLeased : kAnswered));
    if (number % 100 == 0) publish(scene, other, number / 100);
    scene.pass(kMicrosPerMilli / 5);
  }
}

TEST_CASE("Node: the answer to a script that publishes comes behind its messages, by the same link",
          "[channel-order]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId router = scene.router();
  listen(scene, router, ChannelKind::channel, "a", 1, true);
  scene.frames(router);
  protocol::Request request;
  request.epoch = request.number = request.attempt = 1;
  request.slot = protocol::slot_of("k");
  request.flags = protocol::kRequestWrite;
  std::string command;
  protocol::append_request(command, std::vector<std::string_view>{
                                        "EVAL", "redis.call('SET',KEYS[1],1) redis.call('PUBLISH','a','x')", "1", "k"});
  scene.send(router, protocol::FrameType::request, request, command);
  scene.acknowledge(successor, protocol::slot_of("k"), 1);
  std::vector<protocol::FrameType> types;
  for (const Frame& frame : scene.frames(router)) types.push_back(frame.type);
  CHECK(types == std::vector{protocol::FrameType::delivery, protocol::FrameType::reply});
}

TEST_CASE("ChannelLeases: who publishes now and then gets none, and there are so many at most") {
  ChannelLeases leases;
  Micros now = kMicrosPerSecond;
  for (int i = 0; i < 100; ++i, now += 2 * ChannelLeases::kPauseMax) {
    REQUIRE_FALSE(leases.published(ChannelKind::channel, "rare", 1, true, now));
  }
  for (size_t i = 0; i < ChannelLeases::kChannelsMax; ++i) {
    (void)leases.published(ChannelKind::channel, concat(i), 1, true, now);
  }
  const auto publish_many = [&](std::string_view channel) {
    bool leased = false;
    for (uint32_t i = 0; i <= ChannelLeases::kMessagesBefore; ++i) {
      leased = leases.published(ChannelKind::channel, channel, 1, true, now);
    }
    return leased;
  };
  CHECK_FALSE(publish_many("one more"));
  now += 2 * ChannelLeases::kPauseMax;
  CHECK(publish_many("one more"));
}

namespace {

// The keys that a router is told to forget; "*" for all.
Said forgotten(Scene& scene, ConnId link) {
  Said said;
  for (const Frame& frame : scene.frames(link)) {
    if (frame.type != protocol::FrameType::invalidated) continue;
    const auto told = decode<protocol::Invalidated>(frame.payload);
    REQUIRE(told);
    if (told->all) said.emplace_back("*");
    for (const auto& key : told->keys) said.push_back(concat(key.key, ' ', key.by));
  }
  return said;
}

void ask_tracked(Scene& scene, ConnId router, uint64_t id, const std::vector<std::string_view>& words,
                 uint64_t client = 0, uint64_t number = 0) {
  protocol::Request request;
  request.epoch = 1;
  request.flags = number == 0 ? protocol::kRequestTracks : 0;  // writes are not cached
  request.attempt = 1;
  request.client = client;
  request.number = number;
  scene.ask(router, id, words, request);
}

}  // namespace

TEST_CASE("Node: routers are told of the next change of what their clients have read", "[invalidate-once]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId one = scene.router(0xa1);
  const ConnId two = scene.router(0xa2);
  const ConnId client = scene.client();
  ask_tracked(scene, one, 1, {"GET", "k"});
  scene.ask(two, 1, {"GET", "k"});
  scene.say(client, "SET k 1");
  scene.say(client, "SET k 2");
  CHECK(forgotten(scene, one) == Said{"k 0"});
  CHECK(forgotten(scene, two).empty());
  // Who names itself hears that the change was its own.
  ask_tracked(scene, one, 2, {"GET", "k"});
  ask_tracked(scene, one, 3, {"SET", "k", "3"}, 77, 1);
  CHECK(forgotten(scene, one) == Said{"k 77"});
  ask_tracked(scene, one, 4, {"GET", "k"});
  scene.say(client, "FLUSHALL");
  CHECK(forgotten(scene, one) == Said{"*"});
}

TEST_CASE("Node: routers are told of no key that was only read, nor of what a stream's groups do") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  scene.say(client, "XADD {t}k 1-1 f v");
  scene.say(client, "XGROUP CREATE {t}k g 0");
  ask_tracked(scene, router, 1, {"XLEN", "{t}k"});
  scene.say(client, "COPY {t}k {t}d");
  scene.say(client, "XREADGROUP GROUP g c STREAMS {t}k >");
  scene.say(client, "XACK {t}k g 1-1");
  CHECK(forgotten(scene, router).empty());
  scene.say(client, "COPY {t}d {t}k REPLACE");
  CHECK(forgotten(scene, router) == Said{"{t}k 0"});
}

TEST_CASE("Node: before the answer, routers hear which keys a script has read, named or not, and what it has called") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  protocol::Request request;
  request.epoch = 1;
  request.flags = protocol::kRequestTracks | protocol::kRequestMonitored | protocol::kRequestWrite;
  request.attempt = 1;
  request.number = 1;
  constexpr std::string_view kScript = "redis.call('SET', KEYS[1], '1') return redis.call('GET', '{t}other')";
  scene.ask(router, 7, {"EVAL", kScript, "1", "{t}k"}, request);
  std::vector<protocol::FrameType> types;
  for (const Frame& frame : scene.frames(router)) {
    types.push_back(frame.type);
    if (frame.type != protocol::FrameType::script_ran) continue;
    const auto ran = decode<protocol::ScriptRan>(frame.payload);
    REQUIRE(ran);
    CHECK(ran->request == 7);
    CHECK_FALSE(ran->read_all);
    CHECK(ran->read == std::vector<std::string_view>{"{t}other"});
    REQUIRE(ran->calls.size() == 2);
    CHECK(ran->calls[0].request == "*3\r\n$3\r\nSET\r\n$4\r\n{t}k\r\n$1\r\n1\r\n");
  }
  CHECK(types == std::vector{protocol::FrameType::script_ran, protocol::FrameType::reply});
  scene.say(scene.client(), "SET {t}other 1");
  CHECK(forgotten(scene, router) == Said{"{t}other 0"});
}

TEST_CASE("Node: its own clients are told of keys that a script has read, also when it names none") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId caches = scene.client();
  scene.say(caches, "HELLO 3");
  CHECK(scene.say(caches, "CLIENT TRACKING ON") == "+OK\r\n");
  CHECK(scene.say(caches, "EVAL \"return redis.call('GET', 'k')\" 0") == "_\r\n");
  scene.say(scene.client(), "SET k 1");
  scene.settle();
  CHECK(scene.net.take_output(caches) == ">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n");
}

TEST_CASE("Node: routers with a prefix of the key are told of every change") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  listen(scene, router, ChannelKind::prefix, "user:", 1, true);
  for (const std::string_view line : {"SET user:1 a", "SET other b", "RENAME user:1 {user:1}x"})
    scene.say(client, line);
  CHECK(forgotten(scene, router) == Said{"user:1 0", "user:1 0"});
  scene.say(client, "FLUSHDB");
  CHECK(forgotten(scene, router) == Said{"*"});
}

TEST_CASE("Node: a change is broadcast when every member has it", "[broadcast-after-commit]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId router = scene.router();
  listen(scene, router, ChannelKind::prefix, "", 1, true);
  ask_tracked(scene, router, 1, {"GET", "k"});
  scene.say(scene.client(), "SET k v");
  CHECK(forgotten(scene, router).empty());
  SECTION("the tail acknowledges") { scene.acknowledge(successor, protocol::slot_of("k"), 1); }
  SECTION("another head takes over") {
    scene.table(1, {kSelf, kOther}, 2, {kOther, kSelf});
    CHECK(forgotten(scene, router).empty());
    scene.table(2, {kOther, kSelf});
  }
  CHECK(forgotten(scene, router) == Said{"k 0"});
}

TEST_CASE("Node: a prefix is in force when the changes before it are committed", "[broadcast-after-commit]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId router = scene.router();
  scene.say(scene.client(), "SET k v");
  listen(scene, router, ChannelKind::prefix, "k", 1, true);
  scene.pass(50'000);
  CHECK_FALSE(hears(scene, router, protocol::FrameType::listeners_known));
  scene.acknowledge(successor, protocol::slot_of("k"), 1);
  scene.pass(2'000);
  CHECK(hears(scene, router, protocol::FrameType::listeners_known));
}

TEST_CASE("Node: without a lease it tells its routers, and its own clients stop waiting", "[cannot-serve]") {
  Scene scene;
  scene.serve({kSelf}, kSecond);
  const ConnId router = scene.router();
  const ConnId caches = scene.client(), worker = scene.client();
  for (const std::string_view line : {"HELLO 3", "CLIENT TRACKING ON", "GET k"}) scene.say(caches, line);
  CHECK(scene.say(worker, "BLPOP jobs 0").empty());
  scene.advance(kSecond);
  const std::vector<Frame> frames = Scene::frames_in(scene.net.take_output(router), true);
  const auto state = std::ranges::find(frames, protocol::FrameType::node_state, &Frame::type);
  REQUIRE(state != frames.end());
  CHECK(decode<protocol::NodeState>(state->payload, kWireVersion).value().lacks_lease);
  scene.advance(kSecond);
  CHECK(scene.net.take_output(caches) == ">2\r\n$10\r\ninvalidate\r\n_\r\n");
  CHECK(scene.net.take_output(worker).empty());
  scene.advance(2 * kSecond);
  CHECK(scene.net.take_output(worker).starts_with("-CLUSTERDOWN"));
}

}  // namespace chainring::node
