#include "peer/call_listener.h"

#include "tests/support/fake_transport.h"

#include <catch2/catch.hpp>

namespace chainring::peer {

TEST_CASE("CallListener: only a member of a cluster that proves the secret counts", "[one-cluster]") {
  const bool has_cluster = GENERATE(false, true);
  const bool has_secret = GENERATE(false, true);
  Settings ours(kCoordinatorRole), theirs(kCoordinatorRole);
  REQUIRE(ours.set(Setting::peer_secret, "one").ok());
  REQUIRE(theirs.set(Setting::peer_secret, has_secret ? "one" : "another").ok());
  test::FakeTransport transport;
  SeededRandom random(1);
  CallListener listener({Address{"host", 7301}}, CallListener::kListensFor, ours, transport, random);
  Now now{};
  REQUIRE(listener.start(now).ok());
  const auto say = [&](ConnId conn, std::string_view request) {
    for (const std::string_view part : {request.substr(0, 3), request.substr(3)}) {
      transport.receive(conn, part);
      listener.turn(now, transport.take_events());
    }
    return transport.state(conn) == test::FakeTransport::State::open;
  };
  CHECK_FALSE(say(transport.accept(), "INFO\r\n"));

  const PeerIdentity dialler{has_cluster ? 7U : 0U, PeerRole::coordinator, "c1", 1, PeerSecrets(theirs)};
  DialHandshake handshake;
  const ConnId conn = transport.accept("10.0.0.1:5000");
  if (say(conn, handshake.begin(dialler, {PeerRole::coordinator, "c3"}, nullptr, random))) {
    const std::string challenge = transport.take_output(conn);
    CHECK_FALSE(say(conn, *handshake.on_line(challenge.substr(0, challenge.size() - 2), dialler)));
  }
  CHECK(listener.finished() == (has_cluster && has_secret));
  CHECK(listener.caller().value_or(Caller()).host == (listener.finished() ? "10.0.0.1" : ""));
  now.mono = listener.next_wake();
  listener.turn(now, {});
  CHECK(listener.finished());
}

}  // namespace chainring::peer
