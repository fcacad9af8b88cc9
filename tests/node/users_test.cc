// A node stops senders that have missed a revocation [requests-state-revision].
#include "tests/node/scene.h"
#include "tests/session/user_list.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

struct SceneWithUsers : Scene {
  SceneWithUsers() {
    serve({kSelf});
    tell(1, "~* &* +@all");
  }
  void tell(uint64_t revision, std::string_view rights, uint64_t revoked_at = 0) {
    protocol::UserList list = session::user_list(revision, {concat("app on >pw ", rights)});
    list.revoked_at = revoked_at;
    send(coordinator, protocol::FrameType::users, list);
    send(coordinator, protocol::FrameType::shared, protocol::Shared{.revision = revision + 1, .pause_ms = pause_ms});
    settle();
  }
  void ask_as(ConnId link, uint64_t id, const std::vector<std::string_view>& words, protocol::Judgement judged) {
    protocol::Request request;
    request.flags = protocol::kRequestJudged;
    request.epoch = 1;
    request.attempt = static_cast<uint32_t>(id);
    request.judged = judged;
    ask(link, id, words, request);
  }
  // "users" for a list, and the status of each reply.
  Said heard(ConnId link) {
    Said said;
    for (const Frame& frame : frames(link)) {
      protocol::Reply reply;
      std::string_view body;
      if (frame.type == protocol::FrameType::users) said.emplace_back("users");
      if (frame.type != protocol::FrameType::reply || !protocol::split_payload(frame.payload, reply, body)) continue;
      said.emplace_back(reply.status == protocol::ReplyStatus::done ? "done" : "bounced");
    }
    return said;
  }

  Millis pause_ms = 0;
};

}  // namespace

TEST_CASE("Node: a router that has missed a revocation gets the list, and then its request back",
          "[requests-state-revision]") {
  SceneWithUsers scene;
  const ConnId router = scene.router();
  scene.tell(2, "~* &* +@all >more");
  scene.ask_as(router, 1, {"GET", "a"}, {1});
  CHECK(scene.heard(router) == Said{"done"});  // a change that only grants holds nobody up
  scene.tell(3, "~b +@all", 3);
  scene.ask_as(router, 2, {"GET", "a"}, {2});
  CHECK(scene.heard(router) == Said{"users", "bounced"});
  scene.ask_slots(router, {"KEYS", "*"});
  CHECK(scene.slots_answers(router).at(0).slots.empty());
  scene.ask_as(router, 3, {"GET", "b"}, {3});
  CHECK(scene.heard(router) == Said{"done"});
  const ConnId later = scene.net.accept("router:2");
  CHECK(Scene::frames_in(scene.dial(later, {kCluster, peer::PeerRole::router, "r2", 0xdef})).at(0).type ==
        protocol::FrameType::users);
}

TEST_CASE("Node: a request that has waited does not begin after a revocation",
          "[requests-state-revision][ok-means-everywhere]") {
  SceneWithUsers scene;
  const ConnId router = scene.router();
  scene.pause_ms = 60'000;
  scene.tell(2, "~* +@all");
  scene.ask_as(router, 1, {"SET", "a", "1"}, {2});
  REQUIRE(scene.heard(router).empty());
  scene.pause_ms = 0;
  scene.tell(3, "+@all", 3);
  CHECK(scene.heard(router) == Said{"users", "bounced"});
  CHECK(scene.say(scene.client(), "GET a") == "$-1\r\n");
}

TEST_CASE("Node: a script is bounced while its sender knows more about its user", "[scripts-judged]") {
  SceneWithUsers scene;
  const ConnId router = scene.router();
  scene.ask_as(router, 1, {"EVAL", "return 1", "0"}, {2, "app"});
  CHECK(scene.heard(router) == Said{"bounced"});
}

TEST_CASE("Node: a direct client's request that waits for its slot is judged again", "[requests-state-revision]") {
  SceneWithUsers scene;
  const ConnId client = scene.client();
  REQUIRE(scene.say(client, "AUTH app pw") == "+OK\r\n");
  scene.table(1, {kSelf}, 2, {kSelf});
  REQUIRE(scene.say(client, "SET a 1").empty());
  scene.tell(2, "~b +@all", 2);
  scene.table(2, {kSelf});
  scene.settle();
  CHECK_THAT(scene.net.take_output(client), Catch::StartsWith("-NOPERM"));
}

TEST_CASE("Node: another node that listens to channels gets the list ahead of later messages",
          "[requests-state-revision]") {
  SceneWithUsers scene;
  const bool is_dialled_here = GENERATE(false, true);
  if (is_dialled_here) scene.table(2, {kSelf, kOther});
  const ConnId other = is_dialled_here ? scene.successor() : scene.predecessor();
  scene.tell(2, "~* +@all", 2);
  CHECK(scene.heard(other).empty());
  scene.send(other, protocol::FrameType::listeners, protocol::Listeners{});
  CHECK(scene.heard(other) == Said{"users"});
  scene.tell(3, "+@all", 3);
  CHECK(scene.heard(other) == Said{"users"});
}

TEST_CASE("Node: without a lease it serves no user", "[admin-needs-contact]") {
  SceneWithUsers scene;
  const ConnId client = scene.client();
  CHECK_THAT(scene.say(client, "CONFIG GET timeout"), Catch::StartsWith("*2"));
  scene.advance(100 * kSecond);
  CHECK(scene.say(client, "PING") == "+PONG\r\n");
  CHECK(scene.say(client, "CONFIG GET timeout").empty());
}

}  // namespace chainring::node::test
