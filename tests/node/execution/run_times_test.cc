// What a node reports about long commands and overload. Each slice of a fiber takes one step of the fake clock.
#include "tests/node/transaction/part.h"
#include "tests/support/fake_stopwatch.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

using chainring::test::FakeStopwatch;

const Words kLongScript = {"EVAL", "for i = 1, 4e6 do end return redis.call('INCR', KEYS[1])", "1", "a"};

void send_timed_write(Scene& scene, ConnId router, uint64_t id, std::string_view payload, uint16_t flags = 0) {
  flags |= protocol::kRequestWrite;
  scene.send(router, FrameType::request, protocol::Request{id, protocol::slot_of("a"), 0, flags, 1, 1, id}, payload);
}

std::string resp_of_words(const Words& words) {
  std::string bytes;
  protocol::append_request(bytes, words);
  return bytes;
}

// The reports as "request command", and "reply" for each reply that the head has not left to the tail.
Said reported_runs(Scene& scene, ConnId router) {
  scene.settle();
  Said said;
  for (const Frame& frame : scene.frames(router)) {
    if (frame.type == FrameType::reply) said.emplace_back("reply");
    if (frame.type != FrameType::ran_long) continue;
    const auto ran = decode<protocol::RanLong>(frame.payload).value();
    CHECK(ran.duration < kSecond / 10);
    said.push_back(concat(ran.request, ' ', ran.args.at(0)));
  }
  return said;
}

}  // namespace

TEST_CASE("RunTimes: the head reports a long script before its reply, and none that has waited",
          "[slow-is-execution]") {
  const FakeStopwatch clock(50);
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor(), router = scene.router();
  send_timed_write(scene, router, 1, resp_of_words(kLongScript));
  send_timed_write(scene, router, 2, resp_of_words({"EVAL", "return redis.call('INCR', KEYS[1])", "1", "a"}));
  scene.pass(kSecond / 5);
  CHECK(reported_runs(scene, router) == Said{"1 EVAL"});
  scene.send(successor, FrameType::ack, protocol::Ack{{{protocol::slot_of("a"), 1, 2}}});
  CHECK(reported_runs(scene, router) == Said{"reply"});
}

TEST_CASE("RunTimes: the long command of a transaction is named, in one slot or in several", "[slow-is-execution]") {
  const FakeStopwatch clock(20);
  const bool spans = GENERATE(false, true);
  const Words slow = GENERATE(true, false) ? kLongScript : Words{"LCS", "{a}1", "{a}2", "LEN"};
  Part part;
  for (const char* key : {"{a}1", "{a}2"}) part.scene.say(part.client, concat("SETRANGE ", key, " 5000 x"));
  const ConnId router = part.scene.router();
  send_timed_write(part.scene, router, 1, work({{"INCR", "a"}, slow, {"INCR", spans ? "b" : "a"}}),
                   protocol::kRequestTransaction | (spans ? protocol::kRequestSpans : 0));
  CHECK(reported_runs(part.scene, router) == Said{concat("1 ", slow[0]), "reply"});
}

TEST_CASE("RunTimes: SLOWLOG of a node has a killed script of its own client", "[slow-is-execution]") {
  const FakeStopwatch clock(1000);
  Part part;
  part.scene.say(part.scene.client(), "EVAL \"while true do end\" 1 a");
  for (int turn = 0; turn < 20; ++turn) part.scene.turn();
  CHECK(part.scene.say(part.client, "SCRIPT KILL") == "+OK\r\n");
  CHECK_THAT(part.scene.say(part.client, "SLOWLOG GET"), Catch::StartsWith("*1\r\n") && Catch::Contains("while true"));
}

TEST_CASE("Node: overload is logged once with its slot, and the router learns the request", "[overload-named]") {
  std::string lines;
  Scene scene;
  scene.log.on_line = [&](std::string_view line) { lines += line; };
  scene.serve({kSelf});
  const ConnId router = scene.router();
  send_timed_write(scene, router, 7, resp_of_words({"EVAL", "while true do end", "1", "a"}));
  scene.now.worked = 25'000;
  scene.pass(2 * kSecond);
  CHECK_THAT(lines, !Catch::Contains("overloaded"));
  scene.pass(4 * kSecond);
  CHECK_THAT(lines, Catch::Contains("the busiest is slot 15495"));
  CHECK(lines.find("overloaded") == lines.rfind("overloaded"));
  CHECK(std::ranges::any_of(scene.frames(router), [](const Frame& frame) {
    return frame.type == FrameType::overloaded && decode<protocol::Overloaded>(frame.payload)->running == 7;
  }));
  CHECK(std::ranges::any_of(scene.frames(scene.coordinator), [](const Frame& frame) {
    return frame.type == FrameType::heartbeat &&
           decode<protocol::Heartbeat>(frame.payload, frame.version)->load.overload.seconds > 0;
  }));
}

TEST_CASE("Node: a script over several slots that only computes counts for its leader's slot", "[overload-named]") {
  Part part;
  send_timed_write(part.scene, part.scene.router(), 1, work({{"EVAL", "while true do end", "2", "a", "b"}}),
                   protocol::kRequestTransaction | protocol::kRequestSpans);
  part.scene.now.worked = 1000;
  for (int turn = 0; turn < 10; ++turn) part.scene.turn();
  CHECK(part.scene.node.store().statistics.of(protocol::slot_of("a")).cpu_ns > 5'000'000);
}

}  // namespace chainring::node::test
