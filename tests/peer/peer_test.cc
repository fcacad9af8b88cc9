// The PEER handshake and links that are kept.
#include "peer/peer.h"
#include "protocol/wire/frame.h"

#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "protocol/wire/messages.h"
#include "tests/peer/fake_handshake.h"
#include "tests/peer/link_rig.h"
#include "tests/support/listed_log.h"

#include <catch2/catch.hpp>

namespace chainring::peer {

using protocol::FrameType;

TEST_CASE("PeerLink: shakes hands and carries frames both ways") {
  LinkRig rig;
  const ConnId conn = rig.dialled();
  rig.transport.establish(conn);
  rig.turn();
  FakeAcceptor acceptor;
  std::string said = rig.transport.take_output(conn);
  rig.transport.receive(conn, acceptor.answer(said, rig.theirs));
  CHECK(acceptor.theirs().cluster_id == rig.ours.cluster_id);
  CHECK(acceptor.theirs().role == PeerRole::node);
  CHECK(acceptor.theirs().id == "n1");
  CHECK(acceptor.theirs().incarnation == rig.ours.incarnation);
  rig.turn();
  CHECK_FALSE(rig.link.up());

  // The last answer in two parts, frames right behind it.
  said = rig.transport.take_output(conn);
  const std::string reply = acceptor.answer(said, rig.theirs);
  rig.transport.receive(conn, reply.substr(0, 5));
  rig.turn();
  CHECK_FALSE(rig.link.up());
  std::string rest = reply.substr(5);
  protocol::append_frame(rest, {FrameType::grant, kWireVersion}, protocol::Grant{.member = 7}, {});
  rig.transport.receive(conn, rest);
  rig.turn();
  CHECK(rig.link.up());
  CHECK(rig.link.theirs().id == "n2");
  CHECK(rig.link.trouble().empty());
  REQUIRE(rig.frames.size() == 1);
  CHECK(rig.frames[0] == FrameType::grant);
  CHECK(rig.transport.input(conn).empty());
  CHECK(rig.link.next_tick() == kNever);

  rig.link.send(FrameType::not_leader, protocol::NotLeader{"h", 1});
  protocol::Frame frame;
  const std::string sent = rig.transport.take_output(conn);
  REQUIRE(protocol::parse_frame(sent, frame) == protocol::FrameState::ready);
  CHECK(frame.type == FrameType::not_leader);
  CHECK(frame.size == sent.size());
}

TEST_CASE("PeerLink: frames are not kept while it is down") {
  LinkRig rig;
  const ConnId conn = rig.dialled();
  rig.link.send(FrameType::not_leader, protocol::NotLeader{"h", 1});
  rig.transport.establish(conn);
  rig.turn();
  CHECK(rig.transport.take_output(conn).starts_with("*9\r\n$4\r\nPEER\r\n"));
  rig.link.send(FrameType::not_leader, protocol::NotLeader{"h", 1});
  CHECK(rig.transport.take_output(conn).empty());
}

TEST_CASE("PeerLink: comes back after waits that grow from 20 ms to 500 ms, with jitter") {
  const uint64_t seed = GENERATE(1, 2, 3);
  INFO("seed " << seed);
  LinkRig rig(seed);
  Micros bound = 40 * kMicrosPerMilli;
  for (int attempt = 0; attempt < 8; ++attempt) {
    const ConnId conn = rig.dialled();
    rig.transport.refuse(conn);
    rig.turn();
    CHECK(rig.link.conn() == kNoConn);
    CHECK(rig.link.trouble() == "connection refused");
    const Micros wait = rig.link.next_tick() - rig.now;
    CHECK(wait >= bound / 2);
    CHECK(wait <= bound);
    rig.pass(wait - 1);
    CHECK(rig.link.conn() == kNoConn);
    rig.pass(1);
    CHECK(rig.link.conn() != kNoConn);
    bound = std::min<Micros>(bound * 2, 500 * kMicrosPerMilli);
  }
}

TEST_CASE("PeerLink: a link that was up tells that it is down and begins again with the shortest wait") {
  LinkRig rig;
  for (int i = 0; i < 5; ++i) {
    rig.transport.refuse(rig.dialled());
    rig.turn();
  }
  const ConnId conn = rig.dialled();
  rig.accept_handshake(conn);
  CHECK(rig.link.up());
  rig.changes.clear();
  rig.transport.disconnect(conn);
  rig.turn();
  CHECK(rig.changes == std::vector<PeerLink::Change>{PeerLink::Change::down});
  CHECK(rig.link.trouble() == "connection lost");
  CHECK(rig.link.next_tick() - rig.now <= 40 * kMicrosPerMilli);
}

TEST_CASE("PeerLink: gives up a handshake that takes longer than 200 ms, and has more patience each time, up to 1 s") {
  LinkRig rig;
  const bool established = GENERATE(false, true);
  for (const int within_ms : {200, 400, 800, 1000, 1000}) {
    const ConnId conn = rig.dialled();
    if (established) rig.transport.establish(conn);
    rig.pass(within_ms * kMicrosPerMilli - 1);
    CHECK(rig.link.conn() == conn);
    rig.pass(1);
    CHECK(rig.link.conn() != conn);
    CHECK(rig.link.trouble() == concat("no answer to the handshake within ", within_ms, " ms"));
    CHECK(rig.transport.state(conn) == test::FakeTransport::State::closed);
  }
  rig.accept_handshake(rig.dialled());
  rig.link.drop(rig.now);
  static_cast<void>(rig.dialled());
  rig.pass(200 * kMicrosPerMilli);
  CHECK(rig.link.trouble() == "no answer to the handshake within 200 ms");
}

TEST_CASE("PeerLink: who refuses, answers nonsense or is of another cluster is left") {
  struct Case {
    std::string answer;
    std::string trouble;
  };
  const Case example = GENERATE(
      Case{"-ERR peer refused: wrong peer secret\r\n", "refused: ERR peer refused: wrong peer secret"},
      Case{"+OK\r\n", "what answers there is not a peer"},
      Case{"HTTP/1.1 400 Bad Request\r\n", "what answers there is a web server"},
      Case{"-ERR unknown command 'PEER', with args beginning with: '17'\r\n", "what answers there is a Redis server"},
      Case{"-NOAUTH Authentication required.\r\n", "what answers there is a Redis server"},
      Case{"-ERR max number of clients reached\r\n", "refused: ERR max number of clients reached"},
      Case{std::string(600, 'x'), "what answers there is not a peer"},
      Case{"+PEER 8 5eed\r\n", concat("ERR peer refused: this process uses wire version ", kWireVersion,
                                      ", not '8'; run the same release everywhere")},
      Case{concat("+PEER ", kWireVersion, " c1 node n2 5 77\r\n"), "what answers there is not a peer"});
  LinkRig rig;
  const ConnId conn = rig.dialled();
  rig.transport.establish(conn);
  rig.turn();
  rig.transport.receive(conn, example.answer);
  rig.turn();
  CHECK_FALSE(rig.link.up());
  CHECK(rig.link.trouble() == example.trouble);
  CHECK(rig.transport.state(conn) == test::FakeTransport::State::closed);
  CHECK(rig.link.next_tick() > rig.now);
}

TEST_CASE("PeerLink: learns the cluster when it does not know it yet") {
  LinkRig rig;
  rig.ours.cluster_id = 0;
  rig.accept_handshake(rig.dialled());
  CHECK(rig.link.up());
  CHECK(rig.link.theirs().cluster_id == 0xc1);
}

TEST_CASE("PeerLink: a malformed frame ends the link") {
  LinkRig rig;
  const ConnId conn = rig.dialled();
  rig.accept_handshake(conn);
  rig.transport.receive(conn, "\xff\xff\xff\xff\x01\x01\x01\x01");
  rig.turn();
  CHECK_FALSE(rig.link.up());
  CHECK(rig.link.trouble() == "the other end sent a malformed frame");
}

namespace {

constexpr Micros kPatience = 90 * kMicrosPerMilli;

// It is up, watched, and has nothing to send.
struct WatchedLink : LinkRig {
  WatchedLink() {
    link.set_keepalive(kPatience);
    conn = dialled();
    accept_handshake(conn);
    transport.take_output(conn);
  }
  ConnId conn = kNoConn;
};

}  // namespace

TEST_CASE("PeerLink.set_keepalive: one that says nothing is asked, and dialled anew without an answer",
          "[gray-failure]") {
  WatchedLink rig;
  const ConnId conn = rig.conn;
  const auto pass = [&](Micros time) {
    for (const Micros end = rig.now + time; rig.now < end; rig.now += 10 * kMicrosPerMilli) rig.turn();
  };
  pass(kPatience / 3);
  CHECK(rig.transport.take_output(conn).empty());
  CHECK_FALSE(rig.link.silent(rig.now, kPatience / 3));  // it has not been asked yet
  pass(10 * kMicrosPerMilli);
  std::string ping;
  protocol::append_frame(ping, protocol::label(FrameType::ping, rig.transport), protocol::Ping{}, {});
  CHECK(rig.transport.take_output(conn) == ping);
  CHECK(rig.link.silent(rig.now, kPatience / 3));

  std::string pong;
  protocol::append_frame(pong, {FrameType::pong, kWireVersion}, protocol::Ping{}, {});
  rig.transport.receive(conn, pong);
  rig.turn();
  CHECK_FALSE(rig.link.silent(rig.now, 1));
  pass(kPatience);
  CHECK(rig.link.up());
  pass(20 * kMicrosPerMilli);
  CHECK_FALSE(rig.link.up());
  CHECK(rig.link.silent(rig.now, kPatience));
  CHECK(rig.link.trouble().starts_with("it has been silent for"));
}

TEST_CASE("PeerLink.set_keepalive: while what waits to leave leaves bit by bit, the other end is there") {
  WatchedLink rig;
  const ConnId conn = rig.conn;
  rig.transport.output(conn)->append(1000, 'x');
  const auto pass = [&](size_t taken) {
    for (const Micros end = rig.now + 3 * kPatience; rig.now < end; rig.now += 10 * kMicrosPerMilli) {
      static_cast<void>(rig.transport.take_output(conn, taken));
      rig.turn();
    }
  };
  pass(1);
  CHECK(rig.link.up());
  CHECK_FALSE(rig.link.silent(rig.now, kPatience));
  pass(0);
  CHECK_FALSE(rig.link.up());
}

TEST_CASE("PeerLink.next_tick: links that were heard at nearly the same time ask for the same tick") {
  const auto tick_after_pong = [](Micros delay) {
    WatchedLink rig;
    std::string pong;
    protocol::append_frame(pong, {FrameType::pong, kWireVersion}, protocol::Ping{}, {});
    rig.transport.receive(rig.conn, pong);
    rig.now += delay;
    rig.turn();
    rig.now = kPatience / 4;
    rig.turn();
    return rig.link.next_tick();
  };
  CHECK(tick_after_pong(100) == tick_after_pong(3000));
}

TEST_CASE("PeerLink.set_keepalive: time in which this process stood still is nobody else's silence") {
  WatchedLink rig;
  rig.now += kMicrosPerSecond;
  rig.turn();
  CHECK(rig.link.up());
  CHECK_FALSE(rig.link.silent(rig.now, kPatience));
}

TEST_CASE("PeerLink.set_keepalive: an idle process that sleeps between its ticks notices the silence as soon") {
  const Micros interval = GENERATE(kPatience * 2 / 5, kPatience * 3 / 5, 10 * kPatience);  // of what else wakes it
  CAPTURE(interval);
  WatchedLink rig;
  Micros wake_at = rig.now + interval;
  const auto idle_until = [&](Micros end) {
    while (rig.now < end) {
      rig.now = std::min(rig.link.next_tick(), wake_at) + kMicrosPerMilli;  // timers are late
      if (rig.now >= wake_at) wake_at += interval;
      rig.turn();
    }
  };
  const Micros began = rig.now;
  idle_until(began + kPatience * 5 / 4);
  CHECK(rig.link.trouble().starts_with("it has been silent for"));
  idle_until(began + 10 * kPatience);  // nobody answers its dials
  CHECK(rig.link.silent(rig.now, 9 * kPatience));
}

TEST_CASE("PeerLink.redial: through another process, whom it tells where to, and directly again after a while") {
  LinkRig rig;
  const Address carrier{"10.0.0.7", 7407};
  rig.link.redial({"10.0.0.2", 7401}, rig.now, carrier);
  const ConnId conn = rig.dialled();
  CHECK(rig.transport.dials().back().address == carrier);
  rig.transport.establish(conn);
  FakeAcceptor relay;
  while (!relay.done()) {
    rig.turn();
    std::string said = rig.transport.take_output(conn);
    rig.transport.receive(conn, relay.answer(said, rig.theirs));
  }
  CHECK(relay.relay_to() == Address{"10.0.0.2", 7401});
  CHECK_FALSE(rig.link.up());
  accept_dialler(rig.transport, conn, rig.theirs, [&] { rig.turn(); });
  CHECK(rig.link.up());
  CHECK(rig.link.is_relayed());
  CHECK(rig.link.next_tick() == rig.now + PeerLink::kRelayDuration);
  rig.pass(PeerLink::kRelayDuration);
  CHECK(rig.transport.state(conn) == test::FakeTransport::State::closed);
  CHECK(rig.transport.dials().back().address == rig.link.address());
  CHECK_FALSE(rig.link.is_relayed());
  const auto reach = [&](Address via) {
    rig.link.redial({"10.0.0.2", 7401}, rig.now, std::move(via));
    rig.accept_handshake(rig.dialled());
    REQUIRE(rig.link.up());
    return rig.link.next_tick() - rig.now;
  };
  for (const int times : {2, 4, 8, 16, 20, 20}) CHECK(reach(carrier) == times * PeerLink::kRelayDuration);
  static_cast<void>(reach({}));  // it is open again
  CHECK(reach(carrier) == PeerLink::kRelayDuration);
}

TEST_CASE("PeerLink.dial_via: for one dial, and how it failed is known") {
  LinkRig rig;
  static_cast<void>(rig.dialled());
  rig.pass(kMicrosPerSecond / 5);
  CHECK(rig.link.timed_out());
  CHECK_FALSE(rig.link.failed_relayed());
  rig.link.dial_via({"10.0.0.7", 7407});
  rig.transport.refuse(rig.dialled());
  rig.turn();
  CHECK_FALSE(rig.link.timed_out());
  CHECK(rig.link.failed_relayed());
  CHECK(rig.transport.dials().back().address.host == "10.0.0.7");
  static_cast<void>(rig.dialled());
  CHECK(rig.transport.dials().back().address.host == "10.0.0.2");
}

TEST_CASE("parse_address: host and port, or no host") {
  CHECK(parse_address("10.0.0.1:7301") == Address{"10.0.0.1", 7301});
  CHECK(parse_address("fe80::1:7301") == Address{"fe80::1", 7301});
  for (const std::string_view text : {"", "10.0.0.1", ":7301", "h:", "h:0", "h:65536", "h:x"}) {
    CHECK(parse_address(text).host.empty());
  }
}

TEST_CASE("PeerLink.set_address: the same address changes nothing, another one is dialled at once") {
  LinkRig rig;
  const ConnId conn = rig.dialled();
  rig.accept_handshake(conn);
  rig.link.set_address({"10.0.0.2", 7401}, rig.now);
  CHECK(rig.link.up());
  rig.link.set_address({"10.0.0.3", 7401}, rig.now);
  CHECK_FALSE(rig.link.up());
  CHECK(rig.transport.state(conn) == test::FakeTransport::State::closed);
  rig.turn();
  CHECK(rig.transport.dials().back().address == Address{"10.0.0.3", 7401});
}

TEST_CASE("consume_frames: frames may be cut at any byte") {
  std::string input;
  for (const FrameType type : {FrameType::ack, FrameType::gap, FrameType::records}) {
    protocol::append_frame(input, {type, kWireVersion},
                           [&](std::string& body) { body.append(static_cast<size_t>(type), 'x'); });
  }
  for (size_t cut = 0; cut <= input.size(); ++cut) {
    test::FakeTransport transport;
    const ConnId conn = transport.accept();
    std::vector<FrameType> seen;
    for (const std::string& part : {input.substr(0, cut), input.substr(cut)}) {
      transport.receive(conn, part);
      REQUIRE(consume_frames(transport, conn, [&](const protocol::Frame& frame) {
        seen.push_back(frame.type);
        REQUIRE(frame.payload == std::string(static_cast<size_t>(frame.type), 'x'));
      }));
    }
    REQUIRE(seen == std::vector<FrameType>{FrameType::ack, FrameType::gap, FrameType::records});
    REQUIRE(transport.input(conn).empty());
  }
}

TEST_CASE("consume_frames: whoever handles a frame may close the connection") {
  test::FakeTransport transport;
  const ConnId conn = transport.accept();
  std::string input;
  for (int i = 0; i < 3; ++i) protocol::append_frame(input, {FrameType::ack, kWireVersion}, [](std::string&) {});
  transport.receive(conn, input);
  int seen = 0;
  CHECK(consume_frames(transport, conn, [&](const protocol::Frame&) {
    ++seen;
    transport.close(conn);
  }));
  CHECK(seen == 1);
}

TEST_CASE("answer_peer: a refusal is logged once for each peer, never with a secret, and again after it was accepted") {
  test::FakeTransport transport;
  ListedLog log;
  LoggedRefusals told;
  const PeerIdentity ours{0xc1, PeerRole::node, "n1", 0x11, PeerSecrets("the-secret")};
  const auto dial = [&](const std::string& id, const std::string& secret) {
    const ConnId conn = transport.accept("10.0.0.9:1234");
    std::vector<std::string> words{"PEER", concat(kWireVersion), "c1", "router", id, "22", "7", "node", "", "5eed"};
    words.push_back(peer_proof(secret, "dialler", words));
    return answer_peer(transport, log, told, conn, words, ours, 0, 8).has_value();
  };
  LoggedRefusals in_turn;
  for (const char* why : {"one reason", "another one"}) CHECK(in_turn.is_new("r1", why));
  for (const char* why : {"one reason", "another one"}) CHECK_FALSE(in_turn.is_new("r1", why));
  for (int i = 0; i < 5; ++i) CHECK_FALSE(dial("r1", "a-guess"));
  REQUIRE(log.warnings.size() == 1);
  CHECK(log.warnings[0] ==
        "refused router r1 at 10.0.0.9:1234: ERR peer refused: wrong peer secret; peer-secret must be the same "
        "everywhere (logged once)");
  CHECK_FALSE(dial("r2", "a-guess"));
  CHECK(log.warnings.size() == 2);
  CHECK(dial("r1", "the-secret"));
  CHECK_FALSE(dial("r1", "a-guess"));
  CHECK(log.warnings.size() == 3);
  log.begin_turn(0);
  for (int i = 0; i < 200; ++i) CHECK_FALSE(dial(concat("x", i), "a-guess"));  // what is remembered is bounded
  CHECK(log.warnings.size() == 4);                                             // and so is what strangers can log
}

}  // namespace chainring::peer
