// A node refuses requests that have crashed another process, also when their sender has not heard of the crash.
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

protocol::CrashReport crash_of(const std::vector<std::string_view>& words) {
  const RequestDigest digest = session::digest_of(words);
  return {7, "node n2", std::string(digest.command), digest.hash, protocol::kQuarantineMs};
}

}  // namespace

TEST_CASE("Node: a quarantined request is not executed, whoever sends it", "[crash-once]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  const std::vector<std::string_view> poison = {"SET", "a", "1"};
  scene.send(scene.coordinator, protocol::FrameType::shared,
             protocol::Shared{.revision = 2, .crashes = {crash_of(poison)}});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "SET a 1").starts_with("-QUARANTINED an identical request crashed node n2"));
  scene.ask(router, 1, poison, 1);
  CHECK(scene.replies(router).at(0).starts_with("1 0 1 -QUARANTINED"));
  scene.ask(router, 2, poison,
            protocol::Request{
                .flags = protocol::kRequestWrite | protocol::kRequestResent, .attempt = 1, .epoch = 1, .number = 2});
  CHECK(scene.replies(router).at(0) == concat("2 ", static_cast<int>(protocol::ReplyStatus::expired), " 1 "));
  CHECK(scene.say(client, "GET a") == "$-1\r\n");
  CHECK(scene.say(client, "SET a 2") == "+OK\r\n");
}

TEST_CASE("Node: a report stops an equal request that is running, and goes to the leader", "[crash-once]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "EVAL \"while true do end\" 1 a").empty());
  static_cast<void>(scene.frames(scene.coordinator));
  scene.send(scene.coordinator, protocol::FrameType::crashed, crash_of({"EVAL", "while true do end", "1", "a"}));
  scene.settle();
  CHECK(scene.net.take_output(client).starts_with("-QUARANTINED"));
  CHECK(scene.frames(scene.coordinator).at(0).type == protocol::FrameType::crashed);
}

TEST_CASE("Node: the report of a router passes its requests, and goes to the other routers", "[report-before-retry]") {
  using protocol::FrameType;
  Scene scene;
  scene.serve({kSelf});
  const ConnId dying = scene.router();
  const ConnId other = scene.router(kRouter + 1);
  static_cast<void>(scene.frames(other));
  std::string backlog;
  for (size_t left = GENERATE(0, 1000); left > 0; --left)
    protocol::append_frame(backlog, {FrameType::ping}, protocol::Ping{}, {});
  if (!backlog.empty()) scene.net.receive(dying, backlog);
  scene.turn();
  scene.send(dying, FrameType::crashed, crash_of({"CLIENT", "LIST"}));
  CHECK(std::ranges::count(scene.frames(other), FrameType::crashed, &Frame::type) == 1);
  scene.send(dying, FrameType::exited, protocol::ExitNotice{kSuccessor});  // of the node in the router's process
  CHECK(scene.say(scene.client(), "CLIENT LIST").starts_with("-QUARANTINED"));
}

}  // namespace chainring::node::test
