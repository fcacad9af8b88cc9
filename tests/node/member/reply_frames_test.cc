// Large requests and replies on a router's link.
#include "node/member/reply_frames.h"

#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

// A node that has got a large value in pieces.
struct LargeValue {
  LargeValue() {
    scene.serve({kSelf});
    router = scene.router();
    request.slot = protocol::slot_of("a");
    request.epoch = 1;
    std::string payload = encode(request);
    protocol::append_request(payload, std::vector<std::string_view>{"SET", "a", value});
    const protocol::Piece piece{0, protocol::FrameType::request, static_cast<uint32_t>(payload.size())};
    for (size_t at = 0; at < payload.size(); at += peer::kPieceBytes) {
      scene.send(router, protocol::FrameType::piece, piece, payload.substr(at, peer::kPieceBytes));
    }
    scene.settle();
    REQUIRE(scene.replies(router) == Said{"0 0 1 +OK\r\n"});
  }

  // What the router gets, by no more than so many pieces in a turn.
  Said receive(size_t pieces_max) {
    Said said;
    peer::PieceReceiver pieces;
    for (; scene.net.unsent(router) > 0; scene.settle()) {
      REQUIRE(scene.net.unsent(router) < (pieces_max + 1) * peer::kPieceBytes);
      for (const Frame& sent : scene.frames(router)) {
        protocol::Frame frame{sent.type, sent.payload};
        std::shared_ptr<const std::string> owner;
        if (frame.type == protocol::FrameType::piece && pieces.add(frame, owner) == protocol::FrameState::ready) {
          CHECK((frame.payload.ends_with(value + "\r\n")));
        }
        if (frame.type == protocol::FrameType::reply) said.emplace_back(owner ? "large" : "small");
        if (frame.type == protocol::FrameType::invalidated) said.emplace_back("invalidated");
      }
    }
    return said;
  }

  Scene scene;
  ConnId router = kNoConn;
  protocol::Request request;
  const std::string value = std::string(RouterRequests::kReplyBacklogMax + 1, 'x');
};

}  // namespace

TEST_CASE_METHOD(LargeValue, "Node: other replies pass a large one, and invalidations do not [invalidation-order]") {
  request.flags = protocol::kRequestTracks;
  scene.ask(router, 1, {"GET", "a"}, request);
  scene.settle();
  CHECK(scene.say(scene.client(), "DEL a") == ":1\r\n");
  scene.ask(router, 2, {"GET", "b"});
  CHECK(receive(1) == Said{"small", "large", "invalidated"});
}

TEST_CASE_METHOD(
    LargeValue,
    "Node: no request begins while large replies wait behind those that are leaving [memory-backpressure]") {
  constexpr size_t kRequests = peer::kStreamsMax + 3;
  for (uint64_t id = 1; id <= kRequests; ++id) {
    scene.ask(router, id, {"GET", "a"});
    scene.settle();
    CHECK(scene.net.input(router).empty() == (id <= peer::kStreamsMax + 1));
  }
  SECTION("they leave") { CHECK(receive(2 * peer::kStreamsMax) == Said(kRequests, "large")); }
  SECTION("the link breaks") {
    scene.net.disconnect(router);
    scene.settle();
    CHECK(scene.node.next_wake() > scene.now.mono);
  }
}

}  // namespace chainring::node::test
