// A node as a numbered sender. The rules of sending are the router's, and tests/router has more of them.
#include "node/serve/leader_requests.h"

#include "protocol/wire/channel_messages.h"
#include "protocol/wire/lock_messages.h"
#include "tests/node/scene.h"

namespace chainring::node::test {
namespace {

// The test plays the leader. Each request is of a client of its own.
struct Forwarding {
  using Status = protocol::ReplyStatus;
  Forwarding() { scene.serve({kSelf}); }

  ConnId ask(std::string_view line) {
    const ConnId client = scene.client();
    REQUIRE(scene.say(client, line).empty());
    return client;
  }
  // "number answered_below attempt term" of each request that has left, and "again" when it may have run.
  Said sent() {
    Said found;
    for (const Frame& frame : scene.frames(scene.coordinator)) {
      if (frame.type != protocol::FrameType::request) continue;
      std::string_view body;
      REQUIRE(protocol::split_payload(frame.payload, last, body));
      const bool again = protocol::sent_of(last.flags) == protocol::Sent::again;
      found.push_back(
          concat(last.number, ' ', last.answered_below, ' ', last.attempt, ' ', last.epoch, again ? " again" : ""));
    }
    return found;
  }
  // Ids count the requests that have left, from 1.
  void reply(uint64_t id, Status status, std::string_view body = {}, Epoch term = 0) {
    scene.send(scene.coordinator, protocol::FrameType::reply, protocol::Reply{id, term, status}, body);
  }
  std::string read(ConnId client) { return scene.net.take_output(client); }

  Scene scene;
  protocol::Request last;
  const std::string unknown = protocol::error_reply(protocol::errors::kOutcomeUnknown);
};

}  // namespace

TEST_CASE_METHOD(Forwarding,
                 "LeaderRequests: writes keep their numbers on another link, and reads have none [run-once]") {
  const ConnId first = ask("DEL lock:a");
  ask("GET lock:a");
  ask("DEL lock:b");
  CHECK(sent() == Said{"1 1 0 0", "0 1 0 0", "2 1 0 0"});
  reply(1, Status::done, ":1\r\n");
  CHECK(read(first) == ":1\r\n");
  scene.net.disconnect(scene.coordinator);
  scene.relink();
  CHECK(sent() == Said{"0 2 0 0"});
  reply(4, Status::done, "$-1\r\n");
  CHECK(sent() == Said{"2 2 0 0 again"});
}

TEST_CASE_METHOD(Forwarding,
                 "LeaderRequests: after a refusal one request probes, under a later attempt [client-order]") {
  ask("DEL lock:a");
  ask("DEL lock:b");
  sent();
  reply(1, Status::unsettled);
  reply(2, Status::bounced);
  CHECK(sent() == Said{"1 1 1 0 again"});
  reply(3, Status::bounced);
  CHECK(sent().empty());
  scene.advance(session::RetryTimer::kFirst);
  CHECK(sent() == Said{"1 1 2 0 again"});
  reply(4, Status::done, ":1\r\n");
  CHECK(sent() == Said{"2 2 2 0"});
}

TEST_CASE_METHOD(Forwarding, "LeaderRequests: a leader of another term is asked again at once [run-once]") {
  ask("DEL lock:a");
  sent();
  reply(1, Status::bounced, {}, 7);
  CHECK(sent() == Said{"1 1 1 7"});
  reply(2, Status::bounced, {}, 2);  // the coordinators were founded anew
  CHECK(sent() == Said{"1 1 2 2"});
}

TEST_CASE_METHOD(Forwarding,
                 "LeaderRequests: at its deadline a write that may have run is unknown, others have not run") {
  const ConnId in_line = ask("DEL lock:a");
  const ConnId unanswered = ask("DEL lock:b");
  const ConnId reader = ask("GET lock:c");
  const ConnId bounced = ask("DEL lock:d");
  const ConnId expired = ask("DEL lock:e");
  const ConnId unsettled = ask("DEL lock:f");
  reply(4, Status::bounced);
  reply(5, Status::expired);
  reply(6, Status::unsettled);
  CHECK(read(expired) == unknown);
  scene.pass(2 * kSecond);
  reply(1, Status::in_line);
  scene.pass(kSecond);
  CHECK(read(unanswered) == unknown);
  CHECK(read(unsettled) == unknown);
  CHECK(read(reader).starts_with("-TRYAGAIN "));
  CHECK(read(bounced).starts_with("-TRYAGAIN "));
  reply(2, Status::done, ":2\r\n");
  CHECK(read(unanswered).empty());
  reply(1, Status::done, ":1\r\n");
  CHECK(read(in_line) == ":1\r\n");
}

TEST_CASE_METHOD(Forwarding,
                 "LeaderRequests: a script that meets other keys is refused, and the requests behind it go on") {
  const ConnId script = ask("EVAL x 1 lock:a");
  ask("DEL lock:b");
  sent();
  reply(1, Status::spans);
  CHECK(read(script).starts_with("-CROSSSLOT "));
  reply(2, Status::bounced);
  CHECK(sent() == Said{"2 2 1 0"});
}

TEST_CASE_METHOD(Forwarding, "LeaderRequests: takes no more than its limits") {
  std::string request = "GET lock:a";
  SECTION("requests") {
    for (size_t i = 0; i < LeaderRequests::kRequestsMax; ++i) ask(request);
  }
  SECTION("bytes") {
    const size_t half = LeaderRequests::kRequestBytesMax / 2;
    request = concat("*3\r\n$3\r\nSET\r\n$6\r\nlock:a\r\n$", half, "\r\n", std::string(half, 'x'));
    ask(request);
  }
  CHECK(scene.say(scene.client(), request).starts_with("-TRYAGAIN too many requests"));
  reply(1, Status::done, "+OK\r\n");
  ask(request);
}

TEST_CASE_METHOD(Forwarding, "LeaderRequests: the messages in the leader's reply reach their subscribers",
                 "[lock-messages]") {
  const ConnId router = scene.router();
  scene.send(router, protocol::FrameType::listeners,
             protocol::Listeners{1, true, 0, {{protocol::ChannelKind::channel, "free", 1}}});
  scene.frames(router);
  const ConnId script = ask("EVAL x 1 lock:a");
  reply(1, Status::done, protocol::with_messages({{false, "free", "a"}}, ":1\r\n"));
  const std::vector<Frame> told = scene.frames(router);
  REQUIRE(told.size() == 1);
  CHECK(read(script).empty());
  CHECK(scene.confirm(router, told[0]).message == "a");
  CHECK(read(script) == ":1\r\n");
}

TEST_CASE_METHOD(Forwarding, "LeaderRequests: a node that cannot keep a message reports no success",
                 "[lock-messages]") {
  const ConnId publishing = ask("EVAL x 1 lock:a"), silent = ask("EVAL y 1 lock:a");
  scene.table(2, {kOther});
  reply(1, Status::done, protocol::with_messages({{false, "free", "a"}}, ":1\r\n"));
  reply(2, Status::done, ":1\r\n");
  CHECK(read(publishing) == unknown);
  CHECK(read(silent) == ":1\r\n");
}

TEST_CASE_METHOD(Forwarding, "LeaderRequests: a client of a node waits for a lock, also across a change of the link",
                 "[lock-line][waiter-leaves]") {
  using protocol::FrameType;
  const auto count = [&](FrameType type) {
    return std::ranges::count(scene.frames(scene.coordinator), type, &Frame::type);
  };
  const auto grant = [&](uint64_t id) {
    const std::string give_back = encode(protocol::LockGiveBack{0, 42, "me", {"lock:a"}});
    scene.send(scene.coordinator, FrameType::lock_wait_reply, protocol::LockWaitReply{id, 1, Status::done, give_back},
               "*2\r\n:7\r\n:500\r\n");
  };
  const ConnId stays = ask("LOCK ACQUIRE lock:a me TTL 500 WAIT 60000");
  const ConnId goes = ask("LOCK ACQUIRE lock:a other TTL 500 WAIT 60000");
  CHECK(count(FrameType::lock_wait) == 2);
  scene.net.disconnect(scene.coordinator);
  scene.relink();
  CHECK(count(FrameType::lock_wait) == 2);
  scene.net.disconnect(goes);
  scene.turn();
  CHECK(count(FrameType::lock_leave) == 1);
  grant(1);
  CHECK(read(stays) == "*2\r\n:7\r\n:500\r\n");
  grant(2);
  CHECK(count(FrameType::lock_give_back) == 1);
}

TEST_CASE_METHOD(Forwarding, "Node: refuses guarded writes, which need a router", "[guarded-connection][lock-guard]") {
  const ConnId client = scene.client();
  const std::string refusal = "-ERR guarded writes need a router, and this is a node\r\n";
  CHECK(scene.say(client, "MULTI\r\nLOCK GUARD lock:a me\r\nDISCARD") == "+OK\r\n" + refusal + "+OK\r\n");
  CHECK(scene.say(client, "CLIENT SETNAME guard/me/lock:a") == "+OK\r\n");
  for (const std::string_view write : {"SET k v", "EVAL x 0", "FLUSHALL", "BLPOP k 0", "MULTI\r\nSET k v\r\nEXEC"}) {
    CAPTURE(write);
    CHECK(scene.say(client, write).ends_with(refusal));
  }
  CHECK(scene.say(client, "GET k") == "$-1\r\n");
  CHECK(scene.say(client, "DEL lock:a").empty());
  CHECK(sent().size() == 1);
}

}  // namespace chainring::node::test
