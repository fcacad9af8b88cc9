// Many listeners at a node: their memory, lists that come in parts, and the steps in which they go.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/text.h"
#include "base/time.h"
#include "node/channels/listener_shares.h"
#include "node/channels/listeners.h"
#include "protocol/channels/pattern_index.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/frame.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

protocol::Listeners many_names(size_t count, std::string_view before = "user:", std::string_view after = "",
                               protocol::ChannelKind kind = protocol::ChannelKind::channel) {
  protocol::Listeners told{1, true, 0, {}, false, 80 * count};
  for (size_t i = 0; i < count; ++i) told.names.push_back({kind, concat(before, i, after), 1});
  return told;
}

struct ListenedNode : test::Scene {
  ListenedNode() { serve({test::kSelf}); }
  // The node's last answer.
  protocol::ListenersKnown tell(ConnId link, const protocol::Listeners& told) {
    send(link, protocol::FrameType::listeners, told);
    for (int turns = 0; turns < 100; ++turns) advance(kMicrosPerMilli);
    protocol::ListenersKnown known;
    for (const test::Frame& frame : frames(link)) {
      if (frame.type == protocol::FrameType::listeners_known)
        known = decode<protocol::ListenersKnown>(frame.payload, frame.version).value();
    }
    return known;
  }
};

}  // namespace

TEST_CASE("Listeners: those of a lost process stop counting at once, and are removed in steps",
          "[subscriptions-in-steps]") {
  Listeners listeners;
  listeners.update(1, 11, many_names(20'000), 0);
  listeners.update(2, 12, many_names(1), 0);
  SECTION("it is forgotten") {
    listeners.link_closed(11, 0);
    listeners.forget_unlinked(0);
  }
  SECTION("it has a new list") { listeners.update(1, 13, many_names(0), 0); }
  CHECK(listeners.audience(Listeners::Kind::channel, "user:0", 0).clients == 1);
  CHECK(listeners.audience(Listeners::Kind::channel, "user:9", 0).processes.empty());
  size_t steps = 0;
  for (; listeners.is_sweeping(); ++steps) listeners.sweep();
  CHECK(steps >= 4);
  CHECK(listeners.names(Listeners::Kind::channel).size() == 1);
}

TEST_CASE("Listeners: the old list stays in force until the last part of a new one", "[subscriptions-in-steps]") {
  Listeners listeners;
  const auto audience = [&](std::string_view name) { return listeners.audience(Listeners::Kind::channel, name, 0); };
  listeners.update(1, 11, many_names(1, "old"), 0);
  listeners.link_closed(11, 0);
  protocol::Listeners first = many_names(1, "first"), last = many_names(1, "last");
  first.version = last.version = 2;
  first.goes_on = true;
  last.whole = false;
  listeners.update(1, 12, first, 0);
  CHECK_FALSE(listeners.update(1, 11, many_names(1, "late"), 0));
  CHECK(audience("old0").processes.size() == 1);
  CHECK_FALSE(listeners.process(1, 0).is_linked());
  if (GENERATE(false, true)) listeners.forget_unlinked(0);
  listeners.sweep();
  listeners.update(1, 12, last, 0);
  CHECK(audience("old0").processes.empty());
  CHECK(audience("first0").clients == 1);
  CHECK(audience("last0").clients == 1);
}

TEST_CASE("Listeners: the messages of one turn share a limit on the time for patterns", "[patterns-indexed]") {
  Listeners listeners;
  listeners.update(1, 11, many_names(100, "*[", "]*", Listeners::Kind::pattern), 0);
  const std::string channel(20'000, 'a');
  uint64_t steps = 0;
  for (int i = 0; i < 40; ++i) steps += listeners.audience(Listeners::Kind::channel, channel, 1).steps;
  CHECK(steps < 3 * protocol::kMatchStepsMax);
  CHECK(listeners.audience(Listeners::Kind::channel, channel, 1).processes.size() == 1);
  CHECK(listeners.audience(Listeners::Kind::channel, channel, 2).processes.empty());
}

TEST_CASE_METHOD(ListenedNode, "Node: keys are evicted for listeners, which get up to half of maxmemory",
                 "[subscriptions-fit]") {
  constexpr uint64_t kMax = 3'000'000;
  const ConnId user = client(), one = router(0xa1), two = router(0xa2);
  say(user, concat("CONFIG SET compress-strings no maxmemory-policy allkeys-lru maxmemory ", kMax));
  for (int i = 0; i < 280; ++i) say(user, concat("SET {t}", i, ' ', std::string(10'000, 'v')));
  const protocol::ListenersKnown first = tell(one, many_names(10'000));
  CHECK(node.store().memory.stored_bytes().all < kMax - 600'000);
  CHECK(first.room.for_any > 0);
  CHECK(2 * first.room.for_any <= kMax / 2 - 600'000);
  const protocol::ListenersKnown second = tell(two, many_names(14'000, "other:"));
  CHECK(second.room.for_any == 0);
  CHECK(second.room.for_small > 0);
  CHECK(second.room.kept_max == UINT64_MAX);
  CHECK(tell(router(0xa3), many_names(14'000, "third:")).room.kept_max < kMax / 6);
}

TEST_CASE("listener_shares: keys that cannot be evicted leave less room", "[subscriptions-fit]") {
  constexpr uint64_t kMax = 100 << 20;
  protocol::StoredBytes stored;
  stored.usable = kMax;
  stored.all = kMax - kMax / 10;
  CHECK(listener_shares(kMax, stored, {}).any == kMax / 10);
  stored.all = kMax;
  CHECK(listener_shares(kMax, stored, {}).any == kListenerBytesAlwaysAllowed);
  CHECK(fair_limit({10, 500, 100}, 110) == 50);
}

TEST_CASE_METHOD(ListenedNode, "Node: PUBSUB looks at many names in steps, and answers others meanwhile",
                 "[subscriptions-in-steps]") {
  const ConnId link = router(), asking = client(), other = client();
  CHECK(tell(link, many_names(40'000)).version == 1);
  net.receive(asking, "PUBSUB CHANNELS *:39999\r\n");
  net.receive(other, "PUBSUB CHANNELS user:39999*\r\n");
  turn();
  CHECK(net.take_output(asking).empty());
  CHECK(net.take_output(other) == "*1\r\n$10\r\nuser:39999\r\n");
  settle();
  CHECK(net.take_output(asking) == "*1\r\n$10\r\nuser:39999\r\n");
}

}  // namespace chainring::node
