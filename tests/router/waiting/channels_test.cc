// Channels at a router: when it carries messages by itself [channel-order].
#include <string>

#include "base/text.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/delivery_messages.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using namespace test;

const std::string kHeard = "*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\nx\r\n";

struct ChannelRig : Rig {
  ChannelRig() {
    publish(table({1}));
    request(listener, {"SUBSCRIBE", "a"});
    know_listeners(1);
    REQUIRE(read(listener).starts_with("*3\r\n$9\r\nsubscribe"));
  }
  // The head answers a message to channel "a", which gives this router a lease or not.
  void answer(const Arrived& published, bool leased) {
    const protocol::MessageHead head{.id = {1, ++records},
                                     .sender = Rig::router->incarnation(),
                                     .number = published.header.number,
                                     .leased = leased};
    tell(1, protocol::Delivery{published.header.slot, head, {head.sender, UINT64_MAX}, "a"}, "x");
    reply(1, published.header.id, ":1\r\n");
  }
  ConnId listener = connect();
  ConnId client = connect();
  Sequence records = 0;
};

}  // namespace

TEST_CASE("Router: with a lease it carries the messages of a channel by itself, until that is over",
          "[channel-order]") {
  ChannelRig rig;
  for (const bool leased : {false, true}) {
    rig.request(rig.client, {"PUBLISH", "a", "x"});
    const auto arrived = rig.requests(1);
    REQUIRE(arrived.size() == 1);
    rig.answer(arrived[0], leased);
    CHECK(rig.read(rig.client) == ":1\r\n");
    CHECK(rig.read(rig.listener) == kHeard);
  }
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  rig.request(rig.client, {"PUBLISH", "b", "x"});
  CHECK(rig.read(rig.listener) == kHeard);
  CHECK(rig.read(rig.client) == ":1\r\n");
  const auto other = rig.requests(1);
  REQUIRE(other.size() == 1);
  CHECK(other[0].args[1] == "b");
  rig.reply(1, other[0].header.id, ":0\r\n");
  rig.advance(protocol::kChannelLease / kMicrosPerMilli);
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  CHECK(rig.requests(1).size() == 1);
  CHECK(rig.read(rig.listener).empty());
}

TEST_CASE("Router: a message does not pass an earlier one that is on its way through the head", "[channel-order]") {
  ChannelRig rig;
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  auto arrived = rig.requests(1);
  REQUIRE(arrived.size() == 2);
  rig.answer(arrived[0], true);
  CHECK(rig.read(rig.listener) == kHeard);
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  CHECK(rig.read(rig.listener).empty());
  rig.answer(arrived[1], true);
  arrived = rig.requests(1);
  REQUIRE(arrived.size() == 1);
  rig.answer(arrived[0], true);
  CHECK(rig.read(rig.listener) == kHeard + kHeard);
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  CHECK(rig.read(rig.listener) == kHeard);
  CHECK(rig.read(rig.client) == ":1\r\n:1\r\n:1\r\n:1\r\n");
}

TEST_CASE("Router: many messages for many subscribers arrive over several turns", "[fan-out-yields]") {
  ChannelRig rig;
  for (int i = 0; i < 100; ++i) rig.request(rig.connect(), {"SUBSCRIBE", "a"});
  rig.know_listeners(1);
  rig.request(rig.client, {"PUBLISH", "a", "x"});
  rig.answer(rig.requests(1).at(0), true);
  CHECK(rig.read(rig.listener) == kHeard);

  const bool comes_from_node = GENERATE(false, true);
  std::string expected;
  for (int i = 0; i < 60; ++i) {
    const std::string text = concat(10 + i, std::string(4094, 'x'));
    append_text(expected, "*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$4096\r\n", text, "\r\n");
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::published},
                           protocol::Published{protocol::ChannelKind::channel, "a", text}, {});
    comes_from_node ? rig.transport.receive(rig.link(1), frame)
                    : rig.transport.receive(rig.transport.accept(), concat("PUBLISH a ", text, "\r\n"));
  }
  rig.router->turn({rig.now()}, rig.transport.take_events());
  CHECK(rig.transport.unsent(rig.listener) < expected.size() / 2);
  CHECK(rig.transport.reading(rig.link(1)) == !comes_from_node);
  rig.advance(1);
  CHECK((rig.read(rig.listener) == expected));
  CHECK(rig.transport.reading(rig.link(1)));
}

}  // namespace chainring::router
