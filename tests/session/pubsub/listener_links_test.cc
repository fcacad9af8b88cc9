// Which messages a process takes from the nodes, and when it closes its subscribers.
#include "session/pubsub/listener_links.h"

#include "protocol/slot.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

// One subscriber of channel "a". Node 1 is the head of all slots, and node 2 has no link.
struct Subscribed {
  Subscribed() {
    map.version = 1;
    map.members.resize(2);
    map.members[0].id = 1;
    map.members[1].id = 2;
    map.ranges.resize(1);
    map.ranges[0].chain = {1, 2};
    subscribe(client);
    hear(protocol::FrameType::listeners_known, protocol::ListenersKnown{1});
    pass(ListenerLinks::kPatience);
    REQUIRE_FALSE(rig.transport.take_output(client).empty());
  }
  void subscribe(ConnId subscriber) {
    rig.ask(subscriber, "SUBSCRIBE a");
    links.change(rig.clients.subscriptions().take_changes().value(), now);
    pass(0);
  }
  void pass(Micros time) {
    links.update(map, kNoMember, [this](MemberId id) { return id == 1 ? link : kNoConn; }, kNoConn, now += time);
  }
  void next_map() {
    ++map.version;
    pass(0);
  }
  void hear(protocol::FrameType type, const auto& message) {
    links.on_frame(link, {type, encode(message, kWireVersion), 0, kWireVersion});
    pass(0);
  }
  bool gets(protocol::MessageHead head, Slot slot = protocol::slot_of("a"), bool is_overdue = false) {
    links.receive({slot, head, {0, 1, is_overdue}, "a"}, "x");
    return !rig.transport.take_output(client).empty();
  }
  bool is_closed() {
    rig.ask(rig.connect(), "PING");
    return rig.clients.subscriptions().clients() == 0;
  }

  Rig rig;
  ListenerLinks links{rig.clients.subscriptions(), rig.clients.tracking(), rig.transport};
  protocol::TableMessage map;
  ConnId client = rig.connect();
  ConnId link = rig.connect();
  Micros now = kMicrosPerSecond;
};

}  // namespace

TEST_CASE_METHOD(Subscribed, "ListenerLinks: a kept message comes once, and not to later subscribers",
                 "[messages-kept]") {
  const ConnId later = rig.connect();
  subscribe(later);
  hear(protocol::FrameType::listeners_known, protocol::ListenersKnown{2});
  REQUIRE_FALSE(rig.transport.take_output(later).empty());
  CHECK(gets({{1, 5}}));
  CHECK_FALSE(gets({{1, 5}}));
  CHECK_FALSE(gets({{1, 5}, protocol::MessageContent::lost}));
  CHECK(gets({{2, 1}}));  // the slot has gone back in time
  CHECK(rig.transport.take_output(later).empty());
}

TEST_CASE_METHOD(Subscribed, "ListenerLinks: the nodes hear when the pacing of a channel begins and ends",
                 "[bursts-paced]") {
  const auto tells = [this](std::vector<uint64_t> paced) {
    rig.transport.take_output(link);
    rig.pass(2 * kMicrosPerMilli);
    pass(0);
    const protocol::Delivered delivered{.slots = {}, .paced = std::move(paced)};
    return rig.transport.take_output(link).ends_with(encode(delivered, rig.transport.version().current()));
  };
  rig.settings.set_system_memory({kOtherProcessBaseBytes + (16 << 20), true});
  rig.set(Setting::maxmemory, "auto");
  links.receive({protocol::slot_of("a"), {{1, 1}}, {0, 1}, "a"}, std::string(3'000'000, 'x'));
  CHECK(tells({protocol::key_hash("a")}));
  rig.transport.take_output(client);
  CHECK(tells({}));
}

TEST_CASE_METHOD(Subscribed, "ListenerLinks: a subscriber is closed when it may have missed a message",
                 "[gap-closes]") {
  REQUIRE_FALSE(is_closed());
  SECTION("a node has dropped messages") { gets({{1, 1}, protocol::MessageContent::lost}); }
  SECTION("a node has published without knowing of it") {
    hear(protocol::FrameType::listeners_missed, protocol::ListenersMissed{1});
    REQUIRE_FALSE(is_closed());
    hear(protocol::FrameType::listeners_missed, protocol::ListenersMissed{0});
  }
  SECTION("a head fails that has never heard of it") {
    map.ranges[0].chain = {2, 1};
    next_map();
    REQUIRE_FALSE(is_closed());
    map.members[1].state = protocol::MemberState::absent;
  }
  SECTION("a head stays out of reach") {
    link = kNoConn;
    pass(0);
    REQUIRE_FALSE(is_closed());
    pass(links.next_tick() - now);
  }
  SECTION("a slot has lost its data") { map.last_loss = 2; }
  SECTION("a whole chain has exited") { map.members[0].state = map.members[1].state = protocol::MemberState::gone; }
  SECTION("a message from another slot may have been overtaken") {
    CHECK(gets({{1, 1}}, protocol::slot_of("a"), true));
    CHECK_FALSE(gets({{1, 1}}, 0, true));
  }
  next_map();
  CHECK(is_closed());
}

TEST_CASE_METHOD(Subscribed, "ListenerLinks: a node may have been a head in the maps that were skipped",
                 "[gap-closes]") {
  const auto skip_to = [&](Epoch epoch) {
    map.version += 5;
    map.ranges[0].epoch = epoch;
    map.ranges[0].next_epoch = 0;
    pass(0);
  };
  map.ranges[0].chain = {1};
  SECTION("it is asked, and fails before it has answered") {
    skip_to(1);
    REQUIRE(links.nodes_in_doubt().empty());  // one change of a chain hides no head
    skip_to(3);
    CHECK(links.nodes_in_doubt() == std::set<MemberId>{2});
    REQUIRE_FALSE(is_closed());
    map.members[1].state = protocol::MemberState::absent;
    next_map();
    CHECK(is_closed());
  }
  SECTION("it answers that it has published nothing") {
    skip_to(2);
    const ConnId second = rig.connect();
    links.update(map, kNoMember, [&](MemberId id) { return id == 1 ? link : second; }, kNoConn, now);
    links.on_frame(second, {protocol::FrameType::listeners_known, encode(protocol::ListenersKnown{1}, kWireVersion), 0,
                            kWireVersion});
    CHECK(links.nodes_in_doubt().empty());
    CHECK_FALSE(is_closed());
  }
  SECTION("the first of the two changes was announced") {
    map.ranges[0].next_epoch = 1;
    next_map();
    skip_to(2);
    CHECK(links.nodes_in_doubt() == std::set<MemberId>{2});
  }
  SECTION("it has failed as a head") {
    map.ranges[0].chain = {2, 1};
    map.members[1].state = protocol::MemberState::absent;
    skip_to(1);
    CHECK(is_closed());
  }
  SECTION("it may have returned for a while") {
    map.members[1].state = protocol::MemberState::absent;
    next_map();
    skip_to(2);
    CHECK(is_closed());
  }
  SECTION("it had exited before") {
    map.members[1].state = protocol::MemberState::gone;
    next_map();
    skip_to(2);
    CHECK_FALSE(is_closed());
  }
}

TEST_CASE_METHOD(Subscribed, "ListenerLinks: a former head that returns closes no later subscriber", "[gap-closes]") {
  map.ranges[0].chain = {2};
  map.members[1].state = protocol::MemberState::absent;  // so no head delays the confirmation
  link = kNoConn;
  next_map();
  const TableVersion subscribed_in = map.version;
  const ConnId later = rig.connect();
  subscribe(later);
  REQUIRE_FALSE(rig.transport.take_output(later).empty());
  link = rig.connect();
  next_map();
  const auto left_after = [&](uint64_t version, TableVersion idle_since) {
    hear(protocol::FrameType::listeners_missed, protocol::ListenersMissed{version, idle_since});
    rig.ask(rig.connect(), "PING");
    return rig.clients.subscriptions().clients();
  };
  CHECK(left_after(1, subscribed_in) == 2);
  CHECK(left_after(1, subscribed_in + 1) == 1);
  CHECK(left_after(0, subscribed_in) == 0);  // it has forgotten the listeners
}

TEST_CASE_METHOD(Subscribed, "ListenerLinks: a subscription waits for the failover of an unreachable head",
                 "[subscribe-confirmed]") {
  link = kNoConn;
  const ConnId later = rig.connect();
  subscribe(later);
  pass(2 * ListenerLinks::kPatience);
  CHECK(rig.transport.take_output(later).empty());
  map.members[0].state = protocol::MemberState::absent;
  next_map();
  CHECK_FALSE(rig.transport.take_output(later).empty());
}

}  // namespace chainring::session
