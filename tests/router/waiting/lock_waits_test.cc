// Clients of a router that wait in LOCK ACQUIRE. The test plays the coordinators' leader.
#include "session/sender/lock_waits.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "tests/router/rig.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

constexpr std::string_view kGranted = "*2\r\n:7\r\n:500\r\n", kNotGranted = "*-1\r\n";

struct WaitingForLocks {
  using Told = std::vector<std::string>;
  using Status = protocol::ReplyStatus;
  WaitingForLocks() { rig.publish(rig.table({1})); }

  // The waits get the ids 1, 2 ...
  ConnId wait(std::string_view millis = "60000") {
    const ConnId client = rig.transport.accept("app:1");
    rig.request(client, {"LOCK", "ACQUIRE", "lock:a", "me", "TTL", "500", "WAIT", millis});
    return client;
  }
  // What the leader has got since the last call.
  Told told() {
    Told all;
    for (const test::LockFrame& frame : rig.lock_frames()) {
      if (frame.type == protocol::FrameType::lock_wait) {
        protocol::LockWait asked;
        std::string_view command;
        REQUIRE(protocol::split_payload(frame.payload, asked, command));
        CHECK(asked.address == "app:1");
        all.push_back(concat("wait ", asked.id, " term ", asked.term));
        waited[asked.id] = asked.waited / kMicrosPerMilli;
      } else if (frame.type == protocol::FrameType::lock_leave) {
        all.push_back(concat("leave ", decode<protocol::LockLeave>(frame.payload).value().id));
      } else {
        all.push_back(concat("give back ", decode<protocol::LockGiveBack>(frame.payload).value().changed));
      }
    }
    return all;
  }
  void grant(uint64_t id) {
    rig.answer_wait({id, 1, Status::done, encode(protocol::LockGiveBack{0, 42, "me", {"lock:a"}})}, kGranted);
  }
  void time_out(uint64_t id) { rig.answer_wait({id, 1, Status::done, {}}, kNotGranted); }
  void change_leader() {
    const ConnId old = rig.leader();
    rig.say_not_leader(rig.leader_port() == 7302 ? 7303 : 7302);
    rig.advance(200);
    REQUIRE(rig.leader() != kNoConn);
    REQUIRE(rig.leader() != old);
  }

  test::Rig rig;
  std::map<uint64_t, Millis> waited;  // by id, as last told
};

}  // namespace

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: a wait is sent once, and holds up only its own client",
                 "[lock-line]") {
  const ConnId client = wait(), other = rig.connect();
  rig.request(client, {"PING"});
  rig.advance(20'000);
  CHECK(told() == Told{"wait 1 term 0"});
  CHECK(rig.read(client).empty());
  rig.request(other, {"LOCK", "RELEASE", "lock:a", "holder"});
  rig.reply(kNoMember, rig.requests(kNoMember).at(0).header.id, ":1\r\n");
  CHECK(rig.read(other) == ":1\r\n");
  grant(1);
  CHECK(rig.read(client) == concat(kGranted, "+PONG\r\n"));
  CHECK(told().empty());
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: an ACQUIRE that does not wait is an ordinary numbered write") {
  wait(GENERATE("0", "soon"));
  CHECK(told().empty());
  const auto arrived = rig.requests(kNoMember);
  REQUIRE(arrived.size() == 1);
  CHECK(arrived[0].header.number == 1);
  CHECK(arrived[0].address == "app:1");
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: a wait begins when its client's earlier requests are answered",
                 "[client-order]") {
  const ConnId client = rig.transport.accept("app:1");
  rig.send(client, "SET k v\r\nLOCK ACQUIRE lock:a me TTL 500 WAIT 900\r\n");
  CHECK(told().empty());
  rig.reply(1, rig.requests(1).at(0).header.id, "+OK\r\n");
  CHECK(told() == Told{"wait 1 term 0"});
  CHECK(rig.read(client) == "+OK\r\n");
}

TEST_CASE_METHOD(WaitingForLocks,
                 "Router.lock_waits: a new leader is told of all waiters, and how long each has waited",
                 "[lock-line]") {
  const ConnId first = wait();
  rig.advance(700);
  wait();
  rig.advance(300);
  told();
  change_leader();
  CHECK(told() == Told{"wait 1 term 0", "wait 2 term 0"});
  CHECK(waited[2] >= 300);
  CHECK(waited[1] == waited[2] + 700);
  grant(1);
  CHECK(rig.read(first) == kGranted);
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: a bounce is retried, at once only when it names another term",
                 "[lock-line]") {
  wait();
  told();
  rig.answer_wait({1, 5, Status::bounced, {}});
  CHECK(told() == Told{"wait 1 term 5"});
  rig.answer_wait({1, GENERATE(uint64_t{0}, uint64_t{5}), Status::bounced, {}});
  CHECK(told().empty());
  rig.advance(session::LockWaits::kRetryInterval / kMicrosPerMilli);
  CHECK(told() == Told{"wait 1 term 5"});
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: after the time-out the leader's answer still decides",
                 "[leader-times-out]") {
  const ConnId client = wait("100");
  rig.advance(2000);
  CHECK(rig.read(client).empty());
  const bool granted = GENERATE(true, false);
  granted ? grant(1) : time_out(1);
  CHECK(rig.read(client) == (granted ? kGranted : kNotGranted));
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: a silent leader gives an error, never a time-out",
                 "[leader-times-out]") {
  const ConnId client = wait("100");
  rig.advance(10'000);
  CHECK(rig.read(client) == test::kUnknown);
  CHECK(told() == Told{"wait 1 term 0", "leave 1"});
  grant(1);
  CHECK(told() == Told{"give back 42"});
  CHECK(rig.read(client).empty());
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: a wait that reached no leader has certainly not run",
                 "[leader-times-out]") {
  rig.accept_links(false);
  rig.break_link(kNoMember);
  const ConnId client = wait("100");
  rig.advance(10'000);
  CHECK(rig.read(client) == test::kDown);
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: an older leader is not heard once a newer one was asked",
                 "[leader-times-out]") {
  const ConnId client = wait("100"), old = rig.leader();
  change_leader();
  CHECK(told() == Told{"wait 1 term 0"});
  CHECK(rig.transport.state(old) == test::FakeTransport::State::closed);
  grant(1);
  CHECK(rig.read(client) == kGranted);
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: a client that disconnects leaves, and its grant is given back",
                 "[waiter-leaves]") {
  const ConnId client = wait();
  told();
  GENERATE(true, false) ? rig.transport.disconnect(client) : rig.transport.end_input(client);
  SECTION("the leader hears of it in time") {
    rig.turn();
    time_out(1);
    CHECK(told() == Told{"leave 1"});
  }
  SECTION("the grant is on its way") {
    rig.turn();
    grant(1);
    CHECK(told() == Told{"leave 1", "give back 42"});
  }
  SECTION("the grant arrives in the same turn") {
    grant(1);
    CHECK(told() == Told{"leave 1", "give back 42"});
  }
  change_leader();
  CHECK(told().empty());
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: the system probes the connection of a waiter after ten seconds",
                 "[waiter-leaves]") {
  CHECK(rig.transport.probe_seconds(wait("0")) == 0);
  CHECK(rig.transport.probe_seconds(wait()) == 10);
}

TEST_CASE_METHOD(WaitingForLocks, "Router.lock_waits: CLIENT UNBLOCK asks the leader, whose grant wins",
                 "[waiter-leaves][leader-times-out]") {
  const ConnId client = rig.transport.accept("app:1"), operator_client = rig.connect();
  rig.request(client, {"CLIENT", "ID"});
  const std::string id = rig.read(client);
  rig.send(client, "LOCK ACQUIRE lock:a me TTL 500 WAIT 60000\r\n");
  rig.send(operator_client, concat("CLIENT UNBLOCK ", id.substr(1, id.size() - 3), " ERROR\r\n"));
  CHECK(told() == Told{"wait 1 term 0", "leave 1"});
  CHECK(rig.read(client).empty());
  change_leader();
  CHECK(told() == Told{"wait 1 term 0", "leave 1"});
  const bool granted = GENERATE(true, false);
  granted ? grant(1) : time_out(1);
  CHECK(rig.read(client).starts_with(granted ? kGranted : "-UNBLOCKED "));
}

}  // namespace chainring::router
