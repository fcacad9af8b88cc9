// What all processes share, at a node: settings and CLIENT PAUSE, as the leader tells of them [shared-settings].
#include <array>

#include "tests/node/scene.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node::test;

namespace {

void share(Scene& scene, const protocol::Shared& shared) {
  scene.send(scene.coordinator, protocol::FrameType::shared, shared);
  scene.settle();
}

std::string value(Scene& scene, ConnId client, std::string_view name) {
  const std::string text = scene.say(client, concat("CONFIG GET ", name));
  return text.substr(text.rfind('\n', text.size() - 2) + 1);
}

// What the last heartbeat said that the node knows.
uint64_t known(Scene& scene) {
  uint64_t revision = 0;
  for (const Frame& frame : scene.frames(scene.coordinator)) {
    if (frame.type == protocol::FrameType::heartbeat)
      revision = decode<protocol::Heartbeat>(frame.payload, frame.version)->shared_revision;
  }
  return revision;
}

}  // namespace

TEST_CASE("Node: settings of all override its own until they are taken back, and the leader hears that it knows",
          "[shared-settings]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "SET a 1") == "+OK\r\n");
  CHECK(scene.say(client, "CONFIG SET maxmemory 1000000") == "+OK\r\n");
  share(scene, {.revision = 2, .settings = {{"maxmemory", "1"}, {"maxmemory-policy", "noeviction"}}});
  CHECK(known(scene) == 2);
  CHECK(value(scene, client, "maxmemory") == "1\r\n");
  CHECK(scene.say(client, "SET b 1").starts_with("-OOM"));
  CHECK(scene.say(client, "CONFIG SET maxmemory 2000000") == "+OK\r\n");  // for this node alone, and later
  share(scene, {.revision = 3, .settings = {{"maxmemory", "1"}}});
  CHECK(value(scene, client, "maxmemory") == "2000000\r\n");
  share(scene, {.revision = 4, .settings = {{"maxmemory", "3"}}});
  CHECK(value(scene, client, "maxmemory") == "3\r\n");
  share(scene, {.revision = 5});
  CHECK(value(scene, client, "maxmemory") == "2000000\r\n");
  CHECK(scene.say(client, "SET b 1") == "+OK\r\n");
}

TEST_CASE("Node: during CLIENT PAUSE a head keeps writes, whoever sends them, and their routers wait on",
          "[shared-settings]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  const ConnId router = scene.router();
  const ConnId other = scene.router(0xdef);
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n"});
  share(scene, {.revision = 2, .pause_ms = 60'000});
  scene.ask(router, 2, {"SET", "a", "2"}, 2);
  scene.ask(other, 1, {"GET", "a"});
  protocol::Request script;
  script.epoch = script.attempt = 1;
  script.id = 2;
  script.slot = protocol::slot_of("a");
  std::string words;
  protocol::append_request(words, std::array<std::string_view, 4>{"EVAL", "#!lua flags=no-writes\nreturn 1", "1", "a"});
  scene.send(other, protocol::FrameType::request, script, words);
  CHECK(scene.replies(router).empty());
  CHECK(scene.replies(other) == Said{"1 0 1 $1\r\n1\r\n", "2 0 1 :1\r\n"});
  CHECK(scene.say(client, "SET a 3").empty());
  scene.pass(1500 * kMicrosPerMilli);
  CHECK(scene.replies(router) == Said{"2 8 1 "});
  scene.pass(20 * kSecond);
  CHECK(scene.net.take_output(client).empty());
  SECTION("it ends by itself") { scene.pass(60 * kSecond); }
  SECTION("it is ended") { share(scene, {.revision = 3}); }
  scene.settle();
  CHECK(scene.replies(router).back() == "2 0 1 +OK\r\n");
  CHECK(scene.net.take_output(client) == "+OK\r\n");
}

TEST_CASE("Node: CONFIG RESETSTAT at a router resets what nodes have counted") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  scene.say(client, "GET missing");
  CHECK(scene.say(client, "INFO stats").find("keyspace_misses:1\r\n") != std::string::npos);
  share(scene, {.revision = 2, .resets = 1});
  CHECK(scene.say(client, "INFO stats").find("keyspace_misses:0\r\n") != std::string::npos);
}
