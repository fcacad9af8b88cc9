// Clients with many subscriptions: the steps in which these come and go, and the memory that they may take.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/release.h"
#include "base/settings/memory_budget.h"
#include "base/text.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/frame.h"
#include "session/pubsub/listener_links.h"
#include "session/pubsub/subscription_requests.h"
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

struct Gateways : Rig {
  static constexpr size_t kNames = 12'000;
  static constexpr size_t kChangesPerTurnMax = 3 * SubscriptionRequests::kStepBytes / 80;

  static std::string with_names(std::string_view command, size_t count = kNames, std::string_view before = " user:") {
    std::string words(command);
    for (size_t i = 0; i < count; ++i) words += concat(before, 100'000 + i);
    return words;
  }
  static size_t occurrences(std::string_view text, std::string_view part) {
    size_t count = 0;
    for (size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1)) ++count;
    return count;
  }
  // One turn, after which the nodes know everything. Returns whether there is more to do.
  bool step() {
    one_turn();
    const std::optional<protocol::Listeners> told = subscriptions.take_changes();
    if (told) most_changes = std::max(most_changes, told->names.size());
    if (told) subscriptions.known(told->version, room);
    return told || clients.next_tick() <= now.mono;
  }
  std::string run(ConnId conn, std::string_view words) {
    transport.receive(conn, request(words));
    while (step()) continue;
    return transport.take_output(conn);
  }
  int64_t publish(std::string_view channel) {
    return subscriptions.deliver({protocol::ChannelKind::channel, channel, "x"});
  }

  Subscriptions& subscriptions = clients.subscriptions();
  protocol::ListenerRoom room;
  size_t most_changes = 0;
  const ConnId gateway = connect();
};

}  // namespace

TEST_CASE_METHOD(Gateways, "Subscriptions: many names come and go in steps", "[subscriptions-in-steps]") {
  REQUIRE(occurrences(run(gateway, with_names("SUBSCRIBE")), "subscribe") == kNames);
  SECTION("the connection closes") { transport.disconnect(gateway); }
  SECTION("CLIENT KILL") { CHECK(run(connect(), "CLIENT KILL TYPE pubsub") == ":1\r\n"); }
  SECTION("a gap") { subscriptions.close(0, UINT64_MAX, "a test"); }
  SECTION("RESET") { CHECK(run(gateway, "RESET") == "+RESET\r\n"); }
  SECTION("UNSUBSCRIBE") { CHECK(occurrences(run(gateway, "UNSUBSCRIBE"), "unsubscribe") == kNames); }
  SECTION("UNSUBSCRIBE with names") {
    CHECK(run(gateway, with_names("UNSUBSCRIBE")).ends_with("user:111999\r\n:0\r\n"));
  }
  while (step()) continue;
  CHECK(most_changes <= kChangesPerTurnMax);
  CHECK(subscriptions.sets().bytes() == 0);
  CHECK(subscriptions.sets().ended_bytes() == 0);
}

TEST_CASE_METHOD(Gateways, "Subscriptions: ended ones get no message, and the reply waits until the nodes know",
                 "[subscriptions-in-steps]") {
  run(gateway, "HELLO 3");
  run(gateway, with_names("SUBSCRIBE"));
  SECTION("RESET") {
    CHECK(ask(gateway, "RESET").empty());
    CHECK(subscriptions.sets().has_ended());
    CHECK(publish("user:100000") == 0);
    while (step()) continue;
    CHECK(transport.take_output(gateway) == "+RESET\r\n");
  }
  SECTION("in a transaction, whose reply cannot wait") {
    for (const std::string_view words : {"MULTI", "UNSUBSCRIBE"}) run(gateway, words);
    CHECK(ask(gateway, "EXEC").ends_with(":0\r\n"));
    CHECK(publish("user:100000") == 0);
    CHECK(run(gateway, "SUBSCRIBE user:100000").ends_with(":1\r\n"));
    CHECK(publish("user:100000") == 1);
  }
}

TEST_CASE_METHOD(Gateways, "Subscriptions: a long request waits for the nodes, and a short one passes it",
                 "[subscriptions-in-steps]") {
  CHECK(ask(gateway, with_names("SUBSCRIBE")).empty());
  step();
  turn();
  CHECK(subscriptions.names(protocol::ChannelKind::channel) < kNames / 2);
  publish("user:100000");
  const ConnId other = connect();
  transport.receive(other, request("SUBSCRIBE news"));
  for (int turns = 0; turns < 2; ++turns) step();
  CHECK(transport.take_output(other).ends_with("news\r\n:1\r\n"));
  CHECK(transport.take_output(gateway).empty());
  while (step()) continue;
  CHECK(transport.take_output(gateway).ends_with(":12000\r\n*3\r\n$7\r\nmessage\r\n$11\r\nuser:100000\r\n$1\r\nx\r\n"));
}

TEST_CASE_METHOD(Gateways, "Subscriptions: those beyond the budget are refused, except for small clients",
                 "[subscriptions-fit]") {
  constexpr int64_t kBudget = 2 << 20;
  settings.set_system_memory({kOtherProcessBaseBytes + 4 * kBudget, true});
  set(Setting::maxmemory, "auto");
  for (int i = 0; i < 2; ++i) run(gateway, with_names("SUBSCRIBE", 10'000, concat(' ', i)));
  const std::string more = with_names("SUBSCRIBE", 10'000);
  CHECK(run(gateway, more).ends_with("-OOM this process has no memory for more subscriptions\r\n"));
  CHECK(subscriptions.sets().bytes() <= kBudget);
  CHECK_THAT(run(gateway, "PING"), Catch::Contains("pong"));
  CHECK(run(connect(), "SUBSCRIBE news").ends_with(":1\r\n"));
  transport.disconnect(gateway);
  CHECK(occurrences(run(connect(), more), "OOM") == 0);
}

TEST_CASE_METHOD(Gateways, "Subscriptions: a process adds only what the nodes have room for", "[subscriptions-fit]") {
  const std::string refused = "-OOM a node has no memory for more subscriptions\r\n";
  const std::string long_name(100'000, 'n');
  room = {0, 1000};
  CHECK(run(gateway, "SUBSCRIBE " + long_name) == refused);
  CHECK(run(gateway, "SUBSCRIBE news").ends_with(":1\r\n"));
  SECTION("and asks again before it refuses") {
    room = {};
    CHECK(run(gateway, "SUBSCRIBE " + long_name).ends_with(":2\r\n"));
  }
  SECTION("and takes all prefixes of a command or none") {
    const ConnId caching = connect();
    CHECK(run(caching, with_names("CLIENT TRACKING ON BCAST", 200, " PREFIX p")) == refused);
    CHECK(subscriptions.names(protocol::ChannelKind::prefix) == 0);
    CHECK(clients.tracking().clients() == 0);
  }
}

TEST_CASE_METHOD(Gateways, "Subscriptions: the largest clients are closed for a node that has too many",
                 "[subscriptions-fit]") {
  const ConnId other = connect();
  run(other, "SUBSCRIBE news");
  run(gateway, with_names("SUBSCRIBE"));
  for (int answers = 0; answers < 2; ++answers) subscriptions.shrink_to(10'000);
  turn();
  CHECK_FALSE(open(gateway));
  CHECK(open(other));
}

TEST_CASE_METHOD(Gateways, "ListenerLinks: a whole list leaves in parts, as fast as the node answers them",
                 "[subscriptions-in-steps]") {
  run(gateway, with_names("SUBSCRIBE"));
  transport.version().learn(kGrowthVersion);
  ListenerLinks links{subscriptions, clients.tracking(), transport};
  protocol::TableMessage map;
  map.version = 1;
  map.members.emplace_back().id = 1;
  map.ranges.emplace_back().chain = {1};
  const ConnId link = connect();
  links.change(subscriptions.next_version(), now.mono);
  std::vector<protocol::Listeners> parts;
  for (size_t answered = 0; parts.empty() || parts.back().goes_on; ++answered) {
    links.update(map, kNoMember, [link](MemberId) { return link; }, kNoConn, now.mono);
    const std::string sent = transport.take_output(link);
    std::string_view rest = sent;
    for (protocol::Frame frame; protocol::parse_frame(rest, frame) == protocol::FrameState::ready;
         rest.remove_prefix(frame.size))
      parts.push_back(frame.read<protocol::Listeners>().value());
    REQUIRE(parts.size() == answered + ListenerLinks::kUnansweredPartsMax);
    const std::string answer = encode(protocol::ListenersKnown(), kWireVersion);
    links.on_frame(link, {protocol::FrameType::listeners_known, answer, 0, kWireVersion});
  }
  size_t names = 0;
  for (const protocol::Listeners& part : parts) names += part.names.size();
  CHECK(names == kNames);
  CHECK(parts.front().whole);
  CHECK(std::ranges::count(parts, true, &protocol::Listeners::whole) == 1);
}

}  // namespace chainring::session
