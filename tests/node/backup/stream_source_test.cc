#include "node/backup/stream_source.h"

#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

// The head of all slots, with one successor.
struct FollowedHead {
  static Settings with_stream() {
    Settings settings = node_settings();
    REQUIRE(settings.set(Setting::stream_backlog, "1mb").ok());
    return settings;
  }
  FollowedHead() {
    scene.serve({kSelf, kOther});
    scene.living_peer = successor = scene.successor();
    router = scene.net.accept("router:1");
    REQUIRE_FALSE(scene.dial(router, {kCluster, peer::PeerRole::router, "r1", kRouter}).starts_with('-'));
    scene.pass(2 * kSecond);
  }
  [[nodiscard]] protocol::Cut number() const { return scene.node.store().chains().stream().date_now(false).cut; }
  void tell_number() { scene.send(successor, protocol::FrameType::cut, protocol::CutNumber{number()}); }
  bool has_closed(protocol::Cut cut) {
    static_cast<void>(scene.frames(router));
    scene.send(router, protocol::FrameType::stream_request, protocol::StreamRequest{1, cut});
    const std::vector<Frame> frames = scene.frames(router);
    const auto reply = std::ranges::find(frames, protocol::FrameType::stream_reply, &Frame::type);
    REQUIRE(reply != frames.end());
    return !decode<protocol::StreamReply>(reply->payload).value().closed.empty();
  }

  Scene scene{with_stream()};
  ConnId successor = kNoConn, router = kNoConn;
};

TEST_CASE_METHOD(FollowedHead, "StreamSource: a cut is closed when it is committed, and no member can add to it",
                 "[stream-by-cuts]") {
  tell_number();
  const protocol::Cut cut = number();
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  const auto commit = [&] { scene.acknowledge(successor, protocol::slot_of("a"), 1); };
  const bool commits_first = GENERATE(true, false);
  while (number() == cut) scene.pass(kSecond / 20);
  commits_first ? commit() : tell_number();
  CHECK_FALSE(has_closed(cut));
  commits_first ? tell_number() : commit();
  CHECK(has_closed(cut));
  CHECK_FALSE(has_closed(number()));
}

TEST_CASE("StreamBacklog: a slot that arrives counts from the next cut on, and joins later", "[resume-by-cut]") {
  StreamBacklog stream;
  stream.note_cut(10);
  stream.turn_on();
  stream.note_cut(20);
  CHECK_FALSE(stream.keeps(7, 21));
  stream.begin(7);
  CHECK_FALSE(stream.keeps(7, 20));
  CHECK(stream.keeps(7, 21));
  stream.note_cut(24);
  CHECK_FALSE(stream.may_join(7));
  stream.note_cut(25);
  CHECK(stream.may_join(7));
}

}  // namespace
}  // namespace chainring::node::test
