// What a node finds out about bad and thin links, and what it reports.
#include "peer/path_check.h"
#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

struct LinkScene : Scene {
  using Type = protocol::FrameType;
  LinkScene() { serve({kSelf, kOther}); }

  protocol::Heartbeat next_heartbeat() {
    pass(100'000);
    protocol::Heartbeat last;
    for (const Frame& frame : frames(coordinator)) {
      if (frame.type == Type::heartbeat) last = *decode<protocol::Heartbeat>(frame.payload, frame.version);
    }
    return last;
  }
  // Lets time pass until the node dials its successor again.
  ConnId next_connection() {
    while (net.state(last_dial_to(7402)) != FakeTransport::State::dialling) pass(10'000);
    return shake_hands_as(kOther);
  }
  bool has_sent(ConnId conn, Type type) {
    const std::string bytes = net.take_output(conn);
    std::string_view rest = bytes;
    for (protocol::Frame frame; protocol::parse_frame(rest, frame) == protocol::FrameState::ready;
         rest.remove_prefix(frame.size)) {
      if (frame.type == type) return true;
    }
    return false;
  }
  // The frame takes two seconds to arrive.
  void trickle(ConnId conn, Type type) {
    std::string bytes;
    protocol::append_frame(bytes, {type, kWireVersion}, protocol::Ping{}, std::string(peer::kLargePingBytes, 'x'));
    for (size_t at = 0; at < bytes.size(); at += 512) {
      net.receive(conn, bytes.substr(at, 512));
      REQUIRE(next_heartbeat().silent_members.empty());
    }
  }
};

}  // namespace

TEST_CASE_METHOD(LinkScene, "MemberLinks: a link that drops large packets is accused until one gets through",
                 "[large-packets]") {
  successor();
  const ConnId other = next_connection();
  CHECK(has_sent(other, Type::large_ping));
  const ConnId conn = next_connection();
  CHECK(next_heartbeat().silent_members == std::vector<MemberId>{kOther});
  send(conn, Type::large_pong, protocol::Ping{});
  CHECK(next_heartbeat().silent_members.empty());
}

TEST_CASE_METHOD(LinkScene, "MemberLinks: an accusation outlasts the common chain and a handshake",
                 "[accusation-lasts]") {
  successor();
  ask(router(), 1, {"SET", "k", "v"}, 1);
  pass(kSecond);
  table(1, {kSelf, kOther}, 2, {kSelf});
  table(2, {kSelf});
  const ConnId conn = next_connection();
  CHECK(next_heartbeat().silent_members == std::vector<MemberId>{kOther});
  send(conn, Type::large_pong, protocol::Ping{});
  CHECK(next_heartbeat().silent_members.empty());
}

TEST_CASE("MemberLinks: a member that cannot be dialled is accused if anything needs it", "[gray-failure]") {
  LinkScene scene;
  scene.pass(kSecond);
  CHECK(scene.next_heartbeat().silent_members.empty());
  scene.say(scene.client(), "SUBSCRIBE a");  // Like a transaction or a fetch, this needs a link but no record.
  scene.pass(kSecond);
  CHECK(scene.next_heartbeat().silent_members == std::vector<MemberId>{kOther, kThird});
}

TEST_CASE_METHOD(LinkScene, "MemberLinks: a thin link may take many leases for its large ping", "[thin-link]") {
  successor();
  const ConnId conn = next_connection();
  ask(router(), 1, {"SET", "k", "v"}, 1);
  for (int step = 0; step < 20; ++step) {
    send(conn, Type::busy, protocol::Ping{});
    REQUIRE(next_heartbeat().silent_members.empty());
  }
  trickle(conn, Type::large_pong);
  CHECK(has_sent(conn, Type::records));
}

TEST_CASE_METHOD(LinkScene, "AcceptedLinks: a member learns whether its bytes arrive", "[thin-link][one-way-silence]") {
  const ConnId conn = predecessor();
  const Type type = GENERATE(Type::busy, Type::large_pong, Type::unheard);
  trickle(conn, Type::large_ping);
  CHECK(has_sent(conn, type) == (type != Type::unheard));
  pass(2 * kSecond);
  CHECK(has_sent(conn, type) == (type == Type::unheard));
}

TEST_CASE_METHOD(LinkScene, "MemberLinks: a link that only receives is closed", "[one-way-silence]") {
  const ConnId conn = successor();
  for (int step = 0; step < 40; ++step) {
    send(conn, Type::busy, protocol::Ping{});
    pass(50'000);
  }
  CHECK(has_sent(conn, Type::ping));
  const bool stood_still = GENERATE(false, true);
  if (stood_still) now.mono += 2 * kSecond;
  send(conn, Type::unheard, protocol::Unheard{2 * kSecond});
  pass(200'000);
  CHECK((net.state(conn) == FakeTransport::State::open) == stood_still);
}

}  // namespace chainring::node::test
