// What a router's link may have done in a turn, counted; and the order of a client whose requests are forwarded.
#include "session/client/turn_share.h"

#include "tests/node/scene.h"

namespace chainring::node::test {

TEST_CASE("Node: a router's link has its share of each turn, and others are served between") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  const ConnId client = scene.client();
  scene.turn();
  std::string requests;
  protocol::Request request;
  request.epoch = 1;
  request.slot = protocol::slot_of("a");
  request.attempt = 1;
  std::string command;
  protocol::append_request(command, std::vector<std::string_view>{"GET", "a"});
  constexpr size_t kRequests = 500;
  const size_t per_batch = GENERATE(1, 100);  // a share may end in the middle of a batch
  protocol::Batch batch(protocol::FrameType::request);
  for (request.id = 1; request.id <= kRequests; ++request.id) {
    batch.add(request, command);
    if (request.id % per_batch == 0) batch.end(&requests, kWireVersion);
  }
  scene.net.receive(router, requests);
  size_t answered = 0;
  for (size_t turn = 1; answered < kRequests; ++turn) {
    CHECK(scene.say(client, "GET a") == "$-1\r\n");
    answered += scene.replies(router).size();
    REQUIRE(answered == std::min(turn * session::kTurnRequestsMax, kRequests));
    if (answered < kRequests) {
      CHECK(scene.node.next_wake() <= scene.now.mono);
      CHECK_FALSE(scene.net.input(router).empty());
    }
  }
  CHECK(scene.net.reading(router));
}

TEST_CASE("Node clients: a forwarded request and the client's others keep their order", "[client-order]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  scene.net.take_output(scene.coordinator);
  const auto forwarded = [&] {
    std::vector<protocol::Request> found;
    for (const Frame& frame : scene.frames(scene.coordinator)) {
      protocol::Request request;
      std::string_view command;
      if (frame.type != protocol::FrameType::request) continue;
      REQUIRE(protocol::split_payload(frame.payload, request, command));
      found.push_back(request);
    }
    return found;
  };
  CHECK(scene.say(client, "SET a 1\r\nSET lock:a me NX PX 1000\r\nSET b 1\r\nKEYS *\r\nGET lock:a\r\nDEL b") ==
        "+OK\r\n");
  auto asked = forwarded();
  REQUIRE(asked.size() == 1);
  const ConnId other = scene.client();
  CHECK(scene.say(other, "KEYS *") == "*1\r\n$1\r\na\r\n");
  scene.send(scene.coordinator, protocol::FrameType::reply, protocol::Reply{asked[0].id, 0, {}}, "+OK\r\n");
  scene.turn();
  CHECK(scene.net.take_output(client).starts_with("+OK\r\n+OK\r\n*2\r\n"));
  asked = forwarded();
  REQUIRE(asked.size() == 1);
  CHECK(scene.say(other, "DBSIZE") == ":2\r\n");
  scene.send(scene.coordinator, protocol::FrameType::reply, protocol::Reply{asked[0].id, 0, {}}, "$2\r\nme\r\n");
  scene.turn();
  CHECK(scene.net.take_output(client) == "$2\r\nme\r\n:1\r\n");
}

}  // namespace chainring::node::test
