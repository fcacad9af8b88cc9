// Channels at the session: confirmations, messages, and what a client that listens may send.
#include <string>
#include <vector>

#include "base/text.h"
#include "session/pubsub/listener_links.h"
#include "session/quarantine/request_digest.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>
#include "session/pubsub/subscriptions.h"

namespace chainring::session {
namespace {

using protocol::ChannelKind;

protocol::Published message_of(std::string_view channel, std::string_view text,
                               ChannelKind kind = ChannelKind::channel) {
  protocol::Published message;
  message.kind = kind;
  message.channel = channel;
  message.message = text;
  return message;
}

// All nodes know of all listeners.
void make_known(Rig& rig) {
  if (const auto changes = rig.clients.subscriptions().take_changes())
    rig.clients.subscriptions().known(changes->version);
}

std::string ask_and_confirm(Rig& rig, ConnId client, std::string_view words) {
  CHECK(rig.ask(client, words).empty());
  make_known(rig);
  return rig.transport.take_output(client);
}

}  // namespace

TEST_CASE("Clients: a subscription is confirmed when the nodes know of it, and messages come behind that",
          "[subscribe-confirmed]") {
  Rig rig;
  const ConnId client = rig.connect();
  CHECK(rig.ask(client, "SUBSCRIBE a b").empty());
  rig.clients.subscriptions().deliver(message_of("a", "early"));
  CHECK(rig.transport.take_output(client).empty());
  const auto changes = rig.clients.subscriptions().take_changes();
  REQUIRE(changes);
  CHECK(changes->names.size() == 2);
  rig.clients.subscriptions().known(changes->version - 1);
  CHECK(rig.transport.take_output(client).empty());
  rig.clients.subscriptions().known(changes->version);
  CHECK(rig.transport.take_output(client) ==
        "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n"
        "*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$5\r\nearly\r\n");  // somebody has counted this client already
  rig.clients.subscriptions().deliver(message_of("a", "x"));
  rig.clients.subscriptions().deliver(message_of("c", "x"));
  rig.clients.subscriptions().deliver(message_of("a", "x", ChannelKind::shard));
  CHECK(rig.transport.take_output(client) == "*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\nx\r\n");
  // Once more for the same channel: there is nothing new to tell.
  CHECK(ask_and_confirm(rig, client, "SUBSCRIBE a") == "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:2\r\n");
}

TEST_CASE("Clients: patterns and sharded channels have messages of their own") {
  Rig rig;
  const ConnId client = rig.connect();
  rig.ask(client, "HELLO 3");
  CHECK(ask_and_confirm(rig, client, "PSUBSCRIBE n*") == ">3\r\n$10\r\npsubscribe\r\n$2\r\nn*\r\n:1\r\n");
  CHECK(ask_and_confirm(rig, client, "SSUBSCRIBE s") == ">3\r\n$10\r\nssubscribe\r\n$1\r\ns\r\n:1\r\n");
  rig.clients.subscriptions().deliver(message_of("news", "x"));
  rig.clients.subscriptions().deliver(message_of("s", "y", ChannelKind::shard));
  CHECK(rig.transport.take_output(client) ==
        ">4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$1\r\nx\r\n>3\r\n$8\r\nsmessage\r\n$1\r\ns\r\n$1\r\ny\r\n");
  CHECK(rig.ask(client, "GET k") == "$1\r\nk\r\n");  // in RESP3 it may send anything
}

TEST_CASE("Clients: a pattern that takes too long to match closes only its own subscribers", "[gap-closes]") {
  Rig rig;
  const ConnId costly = rig.connect(), ordinary = rig.connect();
  ask_and_confirm(rig, costly, concat("PSUBSCRIBE *", std::string(100, 'a'), "?b*"));
  ask_and_confirm(rig, ordinary, "PSUBSCRIBE *ab*");
  const std::string channel = std::string(1000, 'a') + "b";
  CHECK(rig.clients.subscriptions().deliver(message_of(channel, "x")) == 1);
  CHECK_THAT(rig.transport.take_output(ordinary), Catch::Contains(channel));
  CHECK_THAT(rig.ask(ordinary, "PING"), Catch::Contains("pong"));
  CHECK_FALSE(rig.open(costly));
}

TEST_CASE("Clients: one that listens in RESP2 may send little else, until it stops") {
  Rig rig;
  const ConnId client = rig.connect();
  ask_and_confirm(rig, client, "SUBSCRIBE a");
  CHECK(rig.ask(client, "GET k").starts_with("-ERR Can't execute 'get': only (P|S)SUBSCRIBE"));
  CHECK(rig.ask(client, "PING") == "*2\r\n$4\r\npong\r\n$0\r\n\r\n");
  CHECK(rig.ask(client, "PING hi") == "*2\r\n$4\r\npong\r\n$2\r\nhi\r\n");
  CHECK(rig.ask(client, "UNSUBSCRIBE") == "*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:0\r\n");
  CHECK(rig.ask(client, "UNSUBSCRIBE") == "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:0\r\n");
  CHECK(rig.ask(client, "GET k") == "$1\r\nk\r\n");
  const auto changes = rig.clients.subscriptions().take_changes();
  REQUIRE(changes);
  REQUIRE(changes->names.size() == 1);
  CHECK(changes->names[0].clients == 0);

  ask_and_confirm(rig, client, "SUBSCRIBE a");
  CHECK(rig.ask(client, "RESET") == "+RESET\r\n");
  CHECK(rig.ask(client, "GET k") == "$1\r\nk\r\n");
}

TEST_CASE("ListenerLinks: a crash during a delivery blames the PUBLISH of that message", "[router-crash-once]") {
  Rig rig;
  const ConnId client = rig.connect();
  ask_and_confirm(rig, client, "PSUBSCRIBE *");
  ListenerLinks links(rig.clients.subscriptions(), rig.clients.tracking(), rig.transport);
  std::optional<RequestDigest> blamed;
  rig.transport.on_output = [&](ConnId) { blamed = Activity::request(); };
  const auto deliver = [&](std::string_view channel) {
    const std::string payload = encode(message_of(channel, "x"));
    protocol::Frame frame{};
    frame.type = protocol::FrameType::published;
    frame.payload = payload;
    CHECK(links.on_frame(kNoConn, frame).has_value());
    return std::exchange(blamed, std::nullopt);
  };
  CHECK(deliver("a") == digest_of(std::vector<std::string_view>{"PUBLISH", "a", "x"}));
  CHECK(deliver("__keyevent@0__:del") == RequestDigest());
  rig.transport.on_output = nullptr;
}

TEST_CASE("ListenerLinks: listeners are known when nobody here has to wait for a lease any more", "[channel-order]") {
  Rig rig;
  const ConnId client = rig.connect();
  ListenerLinks links(rig.clients.subscriptions(), rig.clients.tracking(), rig.transport);
  rig.ask(client, "SUBSCRIBE a");
  const auto changes = rig.clients.subscriptions().take_changes();
  REQUIRE(changes);
  links.change(*changes, 1000, 1500);
  protocol::TableMessage map;
  map.version = 1;
  map.ranges.emplace_back().epoch = 1;
  links.update(map, kNoMember, {}, kNoConn, 1000);
  CHECK(rig.transport.take_output(client).empty());
  CHECK(links.next_tick() == 1500);
  SECTION("but not before the first cluster map") {
    ListenerLinks without_map(rig.clients.subscriptions(), rig.clients.tracking(), rig.transport);
    without_map.change(*changes, 1000);
    without_map.update({}, kNoMember, {}, kNoConn, 1500);
    CHECK(rig.transport.take_output(client).empty());
  }
  links.update(map, kNoMember, {}, kNoConn, 1500);
  CHECK_FALSE(rig.transport.take_output(client).empty());
}

}  // namespace chainring::session
