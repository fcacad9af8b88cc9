// What the clients that only wait are told when their router has lost its cluster.
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

// A router with a link to one node, as inside that node. Its clients only wait.
struct WaitingClients {
  static constexpr Millis kLease = 450, kTimeout = 3000;
  static constexpr std::string_view kLoading = "-LOADING Redis is loading the dataset in memory\r\n";
  static constexpr std::string_view kDiscardAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n";

  explicit WaitingClients(std::string outage_reply = "loading", WireVersion version = kWireVersion)
      : rig({.settings = {{Setting::outage_reply, std::move(outage_reply)}}, .cluster_version = version}) {
    rig.lease = kLease * kMicrosPerMilli;
    rig.publish(rig.table({1}));
    rig.advance(210);
    rig.request(worker, {"BLPOP", "jobs", "0"});
    answer("*-1\r\n");
    rig.request(subscriber, {"SUBSCRIBE", "news"});
    rig.know_listeners(1);
    rig.request(cache, {"HELLO", "3"});
    rig.request(cache, {"CLIENT", "TRACKING", "ON"});
    read_key();
    REQUIRE_FALSE(rig.read(subscriber).empty());
  }
  void answer(std::string_view reply) { rig.reply(1, rig.requests(1).at(0).header.id, reply); }
  void read_key() {
    rig.request(cache, {"GET", "k"});
    answer("$1\r\nv\r\n");
    REQUIRE(rig.read(cache).ends_with("v\r\n"));
  }
  void say_lease(bool has_lease) {
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::node_state, rig.transport.version().current()},
                           protocol::NodeState{.lacks_lease = !has_lease}, {});
    rig.send(rig.link(1), frame);
  }
  void cut_off() {
    rig.leader_answers = false;
    rig.advance(kLease);
    say_lease(false);
  }
  std::string ask(const std::vector<std::string_view>& args) {
    rig.request(probe, args);
    return rig.read(probe);
  }
  [[nodiscard]] bool is_open(ConnId client) const {
    return rig.transport.state(client) == test::FakeTransport::State::open;
  }

  test::Rig rig;
  ConnId worker = rig.connect(), subscriber = rig.connect(), cache = rig.connect(), probe = rig.connect();
};

}  // namespace

TEST_CASE("Router: when it cannot serve, nobody goes on waiting, and health checks fail", "[cannot-serve]") {
  WaitingClients scene("loading", GENERATE(oldest_spoken(kWireVersion), kWireVersion));
  scene.cut_off();
  scene.rig.advance(WaitingClients::kTimeout - WaitingClients::kLease);
  CHECK(scene.ask({"PING"}) == "+PONG\r\n");
  CHECK(scene.rig.read(scene.worker).empty());
  CHECK(scene.is_open(scene.subscriber));

  scene.rig.advance(WaitingClients::kLease);
  CHECK(scene.rig.read(scene.worker) == WaitingClients::kLoading);
  CHECK_FALSE(scene.is_open(scene.subscriber));
  CHECK(scene.ask({"PING"}) == WaitingClients::kLoading);
  CHECK(scene.ask({"PING", std::string(1 << 20, 'x')}) == WaitingClients::kLoading);
  CHECK_THAT(scene.ask({"INFO", "persistence"}), Catch::Contains("\nloading:1\r\nloading_eta_seconds:1\r\n"));
  CHECK_THAT(scene.ask({"SENTINEL", "MYID"}), Catch::StartsWith("$40"));
  CHECK_THAT(scene.ask({"CONFIG", "GET", "outage-reply"}), Catch::Contains("loading"));

  scene.rig.leader_answers = true;
  scene.say_lease(true);
  scene.rig.advance(WaitingClients::kTimeout);
  CHECK(scene.ask({"PING"}) == "+PONG\r\n");
  CHECK_THAT(scene.ask({"INFO", "persistence"}), Catch::Contains("\nloading:0\r\n"));
}

TEST_CASE("Router: with outage-reply clusterdown, waits fail too, but PING succeeds", "[cannot-serve]") {
  WaitingClients scene("clusterdown");
  scene.cut_off();
  scene.rig.advance(WaitingClients::kTimeout);
  CHECK(scene.rig.read(scene.worker) == test::kDown);
  CHECK(scene.ask({"PING"}) == "+PONG\r\n");
}

TEST_CASE("Router: it is loading until it has served for the first time", "[cannot-serve]") {
  test::Rig rig({.settings = {{Setting::outage_reply, "loading"}}});
  const ConnId client = rig.connect();
  rig.request(client, {"PING"});
  CHECK(rig.read(client) == WaitingClients::kLoading);
  rig.publish(rig.table({1}));
  rig.request(client, {"PING"});
  CHECK(rig.read(client) == "+PONG\r\n");
}

TEST_CASE("Router: an election is only a pause for the clients that wait", "[cannot-serve][only-a-pause]") {
  WaitingClients scene;
  scene.cut_off();
  scene.rig.leader_answers = true;
  scene.rig.advance(WaitingClients::kLease);
  scene.say_lease(true);
  scene.rig.advance(3 * WaitingClients::kTimeout);
  CHECK(scene.rig.read(scene.worker).empty());
  CHECK(scene.rig.read(scene.cache).empty());
  CHECK(scene.is_open(scene.subscriber));
}

TEST_CASE("Router: without a leader it trusts no cache and asks again for its waiters, but serves on",
          "[cannot-serve][doubt-discards]") {
  WaitingClients scene;
  const ConnId locker = scene.rig.connect();
  scene.rig.request(locker, {"LOCK", "ACQUIRE", "lock:a", "me", "TTL", "1000", "WAIT", "3600000"});
  REQUIRE(scene.rig.lock_frames().size() == 1);
  scene.rig.leader_answers = false;
  scene.rig.advance(2 * WaitingClients::kLease);
  CHECK(scene.rig.read(scene.cache) == WaitingClients::kDiscardAll);
  scene.read_key();
  scene.rig.advance(500);
  CHECK(scene.rig.read(scene.cache) == WaitingClients::kDiscardAll);

  scene.rig.advance(WaitingClients::kTimeout - WaitingClients::kLease);
  CHECK(scene.ask({"PING"}) == "+PONG\r\n");
  scene.answer("*-1\r\n");
  CHECK(scene.rig.read(scene.worker).empty());
  CHECK(scene.is_open(scene.subscriber));
  scene.rig.advance(WaitingClients::kTimeout - 100);
  scene.answer("*-1\r\n");
  CHECK((!scene.rig.read(locker).empty() || !scene.is_open(locker)));
}

}  // namespace chainring::router
