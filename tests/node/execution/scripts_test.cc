// Scripts at a node: they are suspended like other long commands, killed, sent to the slot of their keys, and asked for
// by their SHA1 [long-command, abort-undoes, used-keys, shared-scripts].
#include "engine/script/sha1.h"
#include "tests/node/scene.h"
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node::test;

namespace {

constexpr std::string_view kEndless = "redis.call('SET', KEYS[1], 'new') while true do end";

std::string request_of(std::vector<std::string_view> words) {
  std::string bytes;
  protocol::append_request(bytes, words);
  return bytes;
}

std::string tell(Scene& scene, ConnId client, std::vector<std::string_view> words) {
  scene.net.receive(client, request_of(std::move(words)));
  scene.turn();
  return scene.net.take_output(client);
}

void send_words(Scene& scene, ConnId router, uint64_t id, Slot slot, std::vector<std::string_view> words,
                uint64_t number = 0) {
  protocol::Request request;
  request.epoch = 1;
  request.id = id;
  request.slot = slot;
  request.attempt = 1;
  request.number = number;
  request.flags = number == 0 ? uint16_t{0} : uint16_t{protocol::kRequestWrite};
  scene.send(router, protocol::FrameType::request, request, request_of(std::move(words)));
}

// The names that the last heartbeat asked for.
std::vector<std::string> wanted(Scene& scene) {
  std::vector<std::string> names;
  for (const Frame& frame : scene.frames(scene.coordinator)) {
    if (frame.type != protocol::FrameType::heartbeat) continue;
    const auto heartbeat = decode<protocol::Heartbeat>(frame.payload, frame.version);
    REQUIRE(heartbeat);
    names = heartbeat->wanted_scripts;
  }
  return names;
}

}  // namespace

TEST_CASE("Scripts: one in an endless loop stops no other slot, and SCRIPT KILL undoes what it wrote",
          "[abort-undoes]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId runs = scene.client();
  const ConnId other = scene.client();
  CHECK(scene.say(other, "SCRIPT KILL") == "-NOTBUSY No scripts in execution right now.\r\n");
  CHECK(scene.say(other, "SET {t}a old") == "+OK\r\n");
  CHECK(tell(scene, runs, {"EVAL", kEndless, "1", "{t}a"}).empty());
  for (int i = 0; i < 100; ++i) CHECK(scene.say(other, "INCR {u}a") == concat(":", i + 1, "\r\n"));
  const ConnId router = scene.router();
  send_words(scene, router, 1, protocol::slot_of("{t}a"), {"GET", "{t}a"});
  CHECK(scene.replies(router).empty());  // commands for slots wait, too
  CHECK(scene.say(other, "FUNCTION KILL").starts_with("-NOTBUSY "));
  CHECK(scene.say(other, "SCRIPT KILL") == "+OK\r\n");
  CHECK(scene.net.take_output(runs) == concat("-ERR Script killed by user with SCRIPT KILL... script: ",
                                              engine::sha1_hex(kEndless), ", on @user_script:1.\r\n"));
  CHECK(scene.say(other, "GET {t}a") == "$3\r\nold\r\n");
}

TEST_CASE("Scripts: after busy-reply-threshold others who want the slot are told that it is busy") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId runs = scene.client();
  const ConnId waits = scene.client();
  const ConnId all = scene.client();
  const ConnId router = scene.router();
  CHECK(scene.say(waits, "CONFIG SET lua-time-limit 1000") == "+OK\r\n");
  CHECK(tell(scene, runs, {"EVAL", kEndless, "1", "{t}a"}).empty());
  CHECK(scene.say(waits, "GET {t}a").empty());
  CHECK(scene.say(all, "DBSIZE").empty());
  scene.ask(router, 1, {"SET", "{t}a", "1"}, 1);
  scene.advance(900'000);
  CHECK(scene.replies(router).empty());
  scene.advance(200'000);
  const std::string busy = protocol::error_reply(protocol::errors::kBusyScript);
  CHECK(scene.net.take_output(waits) == busy);
  CHECK(scene.net.take_output(all) == busy);
  CHECK(scene.replies(router) == Said{"1 8 1 ", "1 0 1 " + busy});
}

TEST_CASE("Scripts: the time that a script has waited before it began does not make its slot busy") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId first = scene.client();
  const ConnId second = scene.client();
  const ConnId waits = scene.client();
  CHECK(scene.say(waits, "CONFIG SET lua-time-limit 1000") == "+OK\r\n");
  CHECK(tell(scene, first, {"EVAL", kEndless, "1", "{t}a"}).empty());
  CHECK(tell(scene, second, {"EVAL", kEndless, "1", "{t}a"}).empty());
  scene.advance(900'000);
  CHECK(scene.say(scene.client(), "SCRIPT KILL") == "+OK\r\n");
  CHECK(scene.say(waits, "GET {t}a").empty());
  scene.advance(900'000);
  CHECK(scene.net.take_output(waits).empty());
  scene.advance(200'000);
  CHECK(scene.net.take_output(waits) == protocol::error_reply(protocol::errors::kBusyScript));
}

TEST_CASE("Scripts: a command on several slots that meets a busy one gets BUSY, and only EXEC gets EXECABORT") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  CHECK(scene.say(scene.client(), "CONFIG SET lua-time-limit 1000") == "+OK\r\n");
  CHECK(tell(scene, scene.client(), {"EVAL", kEndless, "1", "{t}a"}).empty());
  const bool is_exec = GENERATE(false, true);
  protocol::Request request;
  request.epoch = request.attempt = 1;
  request.id = request.number = 1;
  request.slot = protocol::slot_of("{t}a");
  request.flags = protocol::kRequestWrite | protocol::kRequestTransaction | protocol::kRequestSpans;
  if (!is_exec) request.flags |= protocol::kRequestSingle;
  scene.send(router, protocol::FrameType::request, request, work({{"MSET", "{t}a", "1", "{u}a", "1"}}));
  scene.advance(1'100'000);
  CHECK(scene.replies(router).back() ==
        concat("1 0 1 -", is_exec ? protocol::errors::kExecAbort : "", protocol::errors::kBusyScript, "\r\n"));
}

TEST_CASE("Scripts: replies and records go by the keys that were used, declared or not", "[used-keys]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const ConnId client = scene.client();
  const ConnId other = scene.client();
  CHECK(tell(scene, client, {"EVAL", "return redis.call('SET', '{t}b', '1')", "1", "{t}a"}).empty());
  CHECK(scene.say(other, "GET {t}b").empty());
  scene.acknowledge(successor, protocol::slot_of("{t}"), 1);
  CHECK(scene.net.take_output(other) == "$1\r\n1\r\n");
  CHECK(scene.net.take_output(client) == "+OK\r\n");
}

TEST_CASE("Scripts: one without keys runs in the slot of the first key that it uses, and in no second one") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  const ConnId router = scene.router();
  CHECK(tell(scene, client, {"EVAL", "return 7", "0"}) == ":7\r\n");
  CHECK(tell(scene, client, {"EVAL", "return redis.call('INCR', '{t}a')", "0"}) == ":1\r\n");
  const std::string two = tell(scene, client, {"EVAL", "redis.call('INCR', '{t}a') redis.call('INCR', 'b')", "0"});
  CHECK(two.starts_with("-ERR Script attempted to access keys that do not hash to the same slot"));
  CHECK(scene.say(client, "GET {t}a") == "$1\r\n1\r\n");
  send_words(scene, router, 1, 0, {"EVAL", "return redis.call('INCR', '{t}a')", "0"}, 1);
  CHECK(scene.replies(router) ==
        Said{concat("1 ", static_cast<int>(protocol::ReplyStatus::misplaced), " 1 ", protocol::slot_of("{t}a"))});
}

TEST_CASE("Scripts: what comes behind one that has to begin again does not run before it", "[client-order]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  const Slot slot = protocol::slot_of("{t}a");
  send_words(scene, router, 1, slot, {"EVAL", "return redis.call('INCR', 'b')", "1", "{t}a"}, 1);
  send_words(scene, router, 2, slot, {"SET", "{t}a", "1"}, 2);
  scene.settle();
  CHECK(scene.replies(router) == Said{concat("1 ", static_cast<int>(protocol::ReplyStatus::spans), " 1 "),
                                      concat("2 ", static_cast<int>(protocol::ReplyStatus::bounced), " 1 ")});
}

TEST_CASE("Scripts: nobody is told NOSCRIPT before the leader was asked", "[shared-scripts]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  const ConnId router = scene.router();
  const std::string text = "return redis.call('INCR', KEYS[1])";
  const std::string sha1 = engine::sha1_hex(text);
  scene.frames(scene.coordinator);
  CHECK(tell(scene, client, {"EVALSHA", sha1, "1", "{t}a"}).empty());
  CHECK(wanted(scene) == std::vector<std::string>{"s" + sha1});
  scene.ask(router, 1, {"SET", "{u}a", "1"}, 1);
  send_words(scene, router, 2, protocol::slot_of("{t}"), {"EVALSHA", sha1, "1", "{t}a"}, 1);
  send_words(scene, router, 3, protocol::slot_of("{t}"), {"GET", "{t}a"});
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n"});
  protocol::Scripts said;
  said.revision = 1;
  said.asked_at = scene.now.mono;
  SECTION("it is loaded") {
    said.known = {{"s" + sha1, true, text}};
    scene.send(scene.coordinator, protocol::FrameType::shared,
               protocol::Shared{.revision = said.revision, .scripts = said});
    scene.settle();
    const std::string one = scene.net.take_output(client);
    const Said two = scene.replies(router);
    CHECK((one == ":1\r\n" || one == ":2\r\n"));
    REQUIRE(two.size() == 2);
    CHECK(two[0].starts_with("2 0 1 :"));
    CHECK(two[1].starts_with("3 0 1 $1"));
    SECTION("and taken back later") {
      said.revision = 2;
      said.flushes = 1;
      said.known.clear();
      scene.send(scene.coordinator, protocol::FrameType::shared,
                 protocol::Shared{.revision = said.revision, .scripts = said});
      CHECK(tell(scene, client, {"EVALSHA", sha1, "1", "{t}a"}).empty());
    }
  }
  SECTION("it is not") {
    said.known = {{"s" + sha1, false, {}}};
    scene.send(scene.coordinator, protocol::FrameType::shared,
               protocol::Shared{.revision = said.revision, .scripts = said});
    scene.settle();
    const std::string none = "-NOSCRIPT No matching script. Please use EVAL.\r\n";
    CHECK(scene.net.take_output(client) == none);
    CHECK(scene.replies(router) == Said{"2 0 1 " + none, "3 0 1 $-1\r\n"});
    scene.advance(1000);
    CHECK(tell(scene, client, {"EVALSHA", sha1, "1", "{t}a"}).empty());  // it may be loaded by now
  }
}

TEST_CASE("Scripts: what comes behind a request that goes back to wait does not run before it", "[client-order]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId other = scene.router(0xdef);
  const ConnId router = scene.router();
  const Slot slot = protocol::slot_of("{t}");
  const std::vector<std::string> texts = {"return 1", "return 2", "return redis.call('INCR', KEYS[1])"};
  std::vector<std::string> names;
  for (const std::string& text : texts) names.push_back(engine::sha1_hex(text));
  const auto loaded = [&](size_t index) {
    protocol::Scripts said;
    said.revision = 1;
    said.asked_at = scene.now.mono;
    said.known = {{"s" + names[index], true, texts[index]}};
    scene.send(scene.coordinator, protocol::FrameType::shared,
               protocol::Shared{.revision = said.revision, .scripts = said});
    scene.settle();
  };
  send_words(scene, other, 1, slot, {"EVALSHA", names[0], "1", "{t}a"}, 1);
  send_words(scene, router, 1, slot, {"EVALSHA", names[1], "1", "{t}a"}, 1);
  send_words(scene, router, 2, slot, {"EVALSHA", names[2], "1", "{t}a"}, 2);
  send_words(scene, router, 3, slot, {"GET", "{t}a"});
  loaded(1);
  CHECK(scene.replies(router) == Said{"1 0 1 :2\r\n"});
  loaded(2);
  CHECK(scene.replies(router) == Said{"2 0 1 :1\r\n", "3 0 1 $1\r\n1\r\n"});
}
