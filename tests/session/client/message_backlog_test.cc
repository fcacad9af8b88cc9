// What becomes of clients that are behind with output that they have not requested.
#include "session/client/message_backlog.h"

#include "protocol/slot.h"
#include "protocol/wire/pacing.h"
#include "session/client/connections.h"
#include "session/client/reading_pace.h"
#include "session/client/room.h"
#include "session/pubsub/subscriptions.h"
#include "tests/session/rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

// Its clients have a budget of 4 MiB.
struct BacklogRig : Rig {
  static constexpr size_t kBudget = size_t{4} << 20;
  static constexpr size_t kTextBytes = 100'000;

  BacklogRig() {
    settings.set_system_memory({kOtherProcessBaseBytes + 4 * int64_t{kBudget}, true});
    set(Setting::maxmemory, "auto");
    turn();
  }
  ConnId subscriber(const std::string& channel, bool has_no_evict = false) {
    const ConnId conn = connect();
    if (has_no_evict) ask(conn, "CLIENT NO-EVICT on");
    ask(conn, "SUBSCRIBE " + channel);
    clients.subscriptions().known(clients.subscriptions().take_changes().value().version);
    transport.take_output(conn);
    return conn;
  }
  void deliver(std::string_view channel, std::string_view text) {
    backlog().begin_delivery();
    clients.subscriptions().deliver({protocol::ChannelKind::channel, channel, text});
    backlog().end_delivery(channel);
  }
  void publish(std::string_view channel, size_t count, size_t bytes = kTextBytes) {
    const std::string text(bytes, 'v');
    for (; count > 0; --count) deliver(channel, text);
    for (int i = 0; i < 2; ++i) pass(2 * kMicrosPerMilli);
  }
  MessageBacklog& backlog() { return clients.connections().messages(); }
  bool paces_only(std::string_view channel) { return backlog().paced() == std::vector{protocol::key_hash(channel)}; }
};

}  // namespace

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: no request waits for unread messages", "[laggards-closed]") {
  const ConnId stalled = subscriber("news");
  const size_t bytes = GENERATE(size_t{100}, kTextBytes);
  for (int i = 0; i < 6; ++i) publish("news", 1'000'000 / (bytes + 35), bytes);
  pass(10 * kMicrosPerSecond);
  REQUIRE(backlog().bytes() > kBudget);
  CHECK_FALSE(clients.room().is_tight());
  ask(connect(), "PUBLISH news more");
  send(connect(), request({"SET", "k", std::string(1'500'000, 'v')}));
  CHECK(backend.seen.size() == 2);
  CHECK(open(stalled));
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: the reader that is furthest behind is closed although it reads",
                 "[laggards-closed]") {
  const bool has_no_evict = GENERATE(false, true);
  const ConnId slow = subscriber("news", has_no_evict), prompt = subscriber("news");
  const size_t bytes = GENERATE(size_t{100}, kTextBytes);
  for (int i = 0; i < 12; ++i) {
    publish("news", 1'000'000 / (bytes + 35), bytes);
    transport.take_output(slow, 100'000);
    transport.take_output(prompt);
    pass(100 * kMicrosPerMilli);
    REQUIRE(clients.connections().client_memory() < kBudget * 9 / 4);
  }
  CHECK(open(prompt));
  CHECK_FALSE(open(slow));
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: only as many readers are closed as are needed", "[laggards-closed]") {
  const bool has_no_evict = GENERATE(false, true);
  const ConnId far = subscriber("far", has_no_evict), near = subscriber("near");
  publish("far", 50);
  publish("near", 30);
  pass(kMicrosPerSecond);
  publish("near", 10);
  CHECK(open(far) == has_no_evict);
  CHECK(open(near) != has_no_evict);
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: a slow reader is closed before a prompt one in a burst",
                 "[laggards-closed]") {
  const ConnId slow = subscriber("old"), prompt = subscriber("news");
  publish("old", 30);
  pass(kMicrosPerSecond);
  publish("news", 70);
  CHECK_FALSE(open(slow));
  CHECK(open(prompt));
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: a small process has more room while the reader is prompt",
                 "[laggards-closed]") {
  const ConnId reader = subscriber("news");
  publish("news", 120);
  REQUIRE(open(reader));
  SECTION("it pauses") { pass(protocol::kPaceInterval); }
  SECTION("more comes") { publish("news", 60); }
  CHECK_FALSE(open(reader));
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: one large message closes nobody", "[laggards-closed]") {
  const std::array conns = {subscriber("news"), subscriber("news")};
  publish("news", 1, 5 * kBudget);
  pass(kMicrosPerSecond);
  publish("news", 10);
  for (const ConnId conn : conns) CHECK(transport.take_output(conn).size() > 5 * kBudget + 10 * kTextBytes);
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: monitors and caching clients are closed like subscribers",
                 "[laggards-closed]") {
  const ConnId reader = connect(), writer = connect();
  const ClientId id = clients.connections().on(reader)->id;
  const bool monitors = GENERATE(false, true);
  if (monitors) ask(reader, "MONITOR");
  const std::string text(kTextBytes, 'v');
  for (int i = 0; i < 100; ++i, pass(10 * kMicrosPerMilli)) {
    if (!monitors) clients.push(id, text);
    REQUIRE(send(writer, request({"SET", "k", text})).size() > 0);
    transport.take_output(reader, 1000);
  }
  CHECK_FALSE(open(reader));
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: a burst is paced until its reader has caught up", "[bursts-paced]") {
  const ConnId reader = subscriber("news");
  subscriber("other");
  publish("news", 5);
  CHECK(backlog().paced().empty());
  publish("news", 30);
  publish("other", 1, 100);
  for (int i = 0; i < 4; ++i, pass(100 * kMicrosPerMilli)) {
    CHECK(paces_only("news"));
    transport.take_output(reader, 600'000);
  }
  transport.take_output(reader, 600'000);
  pass(2 * kMicrosPerMilli);
  CHECK(backlog().paced().empty());
  CHECK(backlog().next_tick() == kNever);
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: a slow reader paces nobody", "[bursts-paced]") {
  const ConnId slow = subscriber("news");
  publish("news", 30);
  pass(protocol::kPaceInterval);
  for (int i = 0; i < 5; ++i, pass(100 * kMicrosPerMilli)) {
    CHECK(backlog().paced().empty());
    transport.take_output(slow, 200'000);
    publish("news", 6);
  }
  subscriber("other");
  publish("other", 20);
  CHECK(paces_only("other"));
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: a burst for a pattern is paced on each new channel", "[bursts-paced]") {
  ask(connect(), "PSUBSCRIBE news*");
  clients.subscriptions().known(clients.subscriptions().take_changes().value().version);
  publish("news", 30);
  for (size_t i = 0; i < 2 * protocol::kPacedChannelsMax; ++i) {
    const std::string channel = "news" + std::to_string(i);
    deliver(channel, "x");
    REQUIRE(std::ranges::binary_search(backlog().paced(), protocol::key_hash(channel)));
  }
  CHECK(backlog().paced().size() == protocol::kPacedChannelsMax);
}

TEST_CASE_METHOD(BacklogRig, "MessageBacklog: keyspace events pace no write", "[bursts-paced]") {
  subscriber("__keyevent@0__:set");
  publish("__keyevent@0__:set", 30);
  CHECK(backlog().paced().empty());
}

TEST_CASE("ReadingPace: a reader is prompt while it keeps its pace, and only for a burst", "[bursts-paced]") {
  const auto prompt_for = [](uint64_t interval_bytes) {
    ReadingPace pace;
    Micros now = 0;
    for (uint64_t taken = 0; pace.note_behind(taken, now), pace.is_prompt(now); taken += interval_bytes / 10)
      now += protocol::kPaceInterval / 10;
    return now;
  };
  CHECK(prompt_for(0) == protocol::kPaceInterval);
  CHECK(prompt_for(ReadingPace::kIntervalBytesMin / 2) == 2 * protocol::kPaceInterval);
  CHECK(prompt_for(2 * ReadingPace::kIntervalBytesMin) == ReadingPace::kBurstMax);
}

}  // namespace chainring::session
