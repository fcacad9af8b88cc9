// A node among its coordinator, routers and members: leases, records, barriers, requests of routers.
#include "tests/node/scene.h"

#include <algorithm>
#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::node::test;

namespace {

// What a router is answered to an INCR, which may be one that it sends again.
struct Increments {
  Scene& scene;
  auto operator()(ConnId conn, uint64_t number, bool again) const {
    protocol::Request request;
    request.epoch = 1;
    request.number = number;
    request.flags = protocol::kRequestWrite | (again ? protocol::kRequestResent : 0);
    scene.ask(conn, 1, {"INCR", "n"}, request);
    return scene.replies(conn);
  }
};

// GETs of the key `big` with the ids from `first` up to `end`, all in one batch.
void get_big(Scene& scene, ConnId router, uint64_t first, uint64_t end) {
  std::string requests;
  std::string command;
  const std::string_view words[] = {"GET", "big"};
  protocol::append_request(command, words);
  for (uint64_t id = first; id < end; ++id) {
    protocol::Request request;
    request.epoch = 1;
    request.id = id;
    request.slot = protocol::slot_of("big");
    protocol::append_frame(requests, {protocol::FrameType::request, kWireVersion}, request, command);
  }
  scene.net.receive(router, requests);
  scene.turn();
}

TEST_CASE("Node: an absent member is not dialled when a later one with another name has its address") {
  Scene scene;
  scene.other_state = protocol::MemberState::absent;
  scene.edit_table = [](protocol::TableMessage& table) { table.members[2].port = table.members[1].port; };
  scene.serve({kSelf, kThird});
  const auto is_at_that_port = [](const auto& dial) { return dial.address.port == 7400 + kOther; };
  CHECK(std::ranges::count_if(scene.net.dials(), is_at_that_port) == 1);
}

TEST_CASE("Node: a member that is gone is not dialled, since a later one may have its address", "[new-incarnation]") {
  const auto state = GENERATE(protocol::MemberState::absent, protocol::MemberState::gone);
  Scene scene;
  scene.other_state = state;
  scene.serve({kSelf, kOther});  // a chain that stands still still names it
  const auto& dials = scene.net.dials();
  const bool dialled =
      std::any_of(dials.begin(), dials.end(), [](const auto& dial) { return dial.address.port == 7400 + kOther; });
  CHECK(dialled == (state == protocol::MemberState::absent));
}

}  // namespace

TEST_CASE("Node: serves its slots under a lease, and bounces when the lease is over", "[lease-check]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  scene.ask(router, 2, {"GET", "a"});
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n", "2 0 1 $1\r\n1\r\n"});
  scene.lease(kSecond / 2);
  scene.advance(101 * kSecond);
  scene.ask(router, 3, {"GET", "a"});
  CHECK(scene.replies(router) == Said{"3 1 1 "});
}

TEST_CASE("Node: the lease runs from the moment that its heartbeat was sent", "[lease-grant]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.table(0, {}, 1, {kSelf});
  scene.table(1, {kSelf});
  const Micros sent = scene.now.mono;
  scene.advance(200'000);
  scene.send(scene.coordinator, protocol::FrameType::grant, protocol::Grant{kSelf, sent, 250'000, scene.now.wall, 1});
  scene.ask(router, 1, {"GET", "a"});
  CHECK(scene.replies(router) == Said{"1 0 1 $-1\r\n"});
  scene.advance(60'000);
  scene.ask(router, 2, {"GET", "a"}, 0, 1);
  CHECK(scene.replies(router) == Said{"2 1 1 "});
}

TEST_CASE("Node: a lease of an earlier generation of its cluster is none", "[next-generation]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.table(0, {}, 1, {kSelf});
  scene.table(1, {kSelf});
  scene.send(scene.coordinator, protocol::FrameType::grant,
             protocol::Grant{kSelf, scene.now.mono, kSecond, scene.now.wall, 0});
  scene.ask(router, 1, {"GET", "a"});
  CHECK(scene.replies(router) == Said{"1 1 1 "});
  CHECK_FALSE(scene.node.lease().valid(scene.now.mono));
}

TEST_CASE("Node: RING TABLE tells the newest table that was applied, and the lease, without a coordinator",
          "[next-generation]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  scene.table(1, {kSelf, kOther}, 2, {kSelf});
  scene.net.disconnect(scene.coordinator);
  scene.advance(0);
  const ConnId client = scene.client();
  const auto stated = [&] {
    const std::string reply = scene.say(client, "RING TABLE");
    const size_t begin = reply.find("\r\n") + 2;
    return protocol::decode_statement(reply.substr(begin, reply.size() - begin - 2));
  };
  const auto now = stated();
  REQUIRE(now);
  CHECK(now->name == "n1");
  CHECK(now->table.cluster_id == kCluster);
  CHECK(now->table.version == scene.node.table().version());
  CHECK(now->table.ranges == scene.node.table().message().ranges);
  CHECK(now->lease_us == 100 * kSecond);
  CHECK(now->lease_left_us == 100 * kSecond);
  scene.advance(200 * kSecond);
  CHECK(stated()->lease_left_us == 0);
}

TEST_CASE("Node: a write's reply waits for the tail, a read of another key does not", "[no-dirty-reply]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.ask(router, 1, {"SET", "{t}a", "1"}, 1);
  scene.ask(router, 2, {"GET", "{t}a"});
  scene.ask(router, 3, {"GET", "{t}b"});
  CHECK(scene.replies(router) == Said{"3 0 1 $-1\r\n"});
  scene.acknowledge(successor, protocol::slot_of("{t}a"), 1);
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n", "2 0 1 $1\r\n1\r\n"});
}

TEST_CASE("Node: a refused condition waits for what refused it", "[reply-waits]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.ask(router, 1, {"SET", "a", "1", "NX"}, 1);
  scene.ask(router, 2, {"SET", "a", "2", "NX"}, 2);
  CHECK(scene.replies(router).empty());
  scene.acknowledge(successor, protocol::slot_of("a"), 1);
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n", "2 0 1 $-1\r\n"});
}

TEST_CASE("Node: a write that changed nothing is not answered ahead of earlier ones, which may run again",
          "[client-order]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.ask(router, 1, {"SET", "{a}1", "x"}, 1);
  scene.ask(router, 2, {"DEL", "{a}2"}, 2);
  scene.ask(router, 3, {"GET", "{a}2"});
  CHECK(scene.replies(router) == Said{"3 0 1 $-1\r\n"});
  scene.acknowledge(successor, protocol::slot_of("a"), 1);
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n", "2 0 1 :0\r\n"});
}

TEST_CASE("Node: a client's only write waits just for its own keys if it changes nothing", "[unchanged-waits-alone]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  const auto first = [](uint64_t number) {
    return protocol::Request{.flags = protocol::kFirstOfClient, .attempt = 1, .epoch = 1, .number = number};
  };
  scene.ask(router, 1, {"SET", "{a}1", "x"}, first(1));
  scene.ask(router, 2, {"SET", "{a}1", "y", "NX"}, first(2));
  scene.ask(router, 3, {"DEL", "{a}2"}, first(3));
  CHECK(scene.replies(router) == Said{"3 0 1 :0\r\n"});
  scene.ask(router, 4, {"SET", "{a}2", "z"}, 4);
  scene.ask(router, 5, {"DEL", "{a}2"}, first(3));  // a retry, after the client's next write has run
  CHECK(scene.replies(router) == Said{"5 0 1 :0\r\n"});
  scene.acknowledge(successor, protocol::slot_of("a"), 1);
  CHECK(scene.replies(router) == Said{"1 0 1 +OK\r\n", "2 0 1 $-1\r\n"});
}

TEST_CASE("Node: a write that comes twice runs once and is answered twice", "[safe-retry]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  scene.ask(router, 1, {"INCR", "n"}, 1);
  scene.ask(router, 2, {"INCR", "n"}, 1);
  CHECK(scene.replies(router) == Said{"1 0 1 :1\r\n", "2 0 1 :1\r\n"});
  scene.ask(router, 3, {"INCR", "n"}, 2, 1, 2);
  scene.ask(router, 4, {"INCR", "n"}, 1, 1, 1);
  CHECK(scene.replies(router) == Said{"3 0 1 :2\r\n", "4 3 1 "});
}

TEST_CASE("Node: a write that may have run is not run again when its sender was forgotten", "[run-once]") {
  Scene scene;
  scene.serve({kSelf});
  const Increments increment{scene};
  ConnId router = scene.router();
  CHECK(increment(router, 1, true) == Said{"1 0 1 :1\r\n"});  // it had never come
  for (size_t i = 0; i < node::SlotDeduplication::kSendersMax; ++i) increment(scene.router(0x10000 + i), 1, false);
  router = scene.router();
  CHECK(increment(router, 1, true) == Said{"1 3 1 "});
  CHECK(increment(router, 2, false) == Said{"1 0 1 :1026\r\n"});
  CHECK(increment(router, 1, true) == Said{"1 3 1 "});
  CHECK(increment(router, 2, true) == Said{"1 0 1 :1026\r\n"});
}

TEST_CASE("Node: a write that only asks for its outcome gets its answer, or does not run", "[rerouted-in-order]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId router = scene.router();
  CHECK(Increments{scene}(router, 1, false) == Said{"1 0 1 :1\r\n"});
  for (const uint64_t number : {1, 2}) {
    scene.ask(
        router, number, {"INCR", "n"},
        protocol::Request{.flags = protocol::kRequestWrite | protocol::kOutcomeQuery, .epoch = 1, .number = number});
  }
  CHECK(scene.replies(router) ==
        Said{"1 0 1 :1\r\n", concat("2 ", static_cast<int>(protocol::ReplyStatus::misplaced), " 1 ")});
  CHECK(scene.say(scene.client(), "GET n") == "$1\r\n1\r\n");
}

TEST_CASE("Node: senders of which nothing was heard for long stand in nobody's way, and take no room",
          "[memory-backpressure][run-once]") {
  Scene scene;
  scene.serve({kSelf}, 2 * node::SlotDeduplication::kSenderSilence);
  const Increments increment{scene};
  for (size_t i = 0; i <= node::SlotDeduplication::kSendersMax; ++i) increment(scene.router(0x10000 + i), 1, false);
  CHECK(increment(scene.router(), 1, true) == Said{"1 3 1 "});  // it may be one that was forgotten
  const size_t full = scene.node.store().chains().remembered_bytes();
  scene.advance(node::SlotDeduplication::kSenderSilence);
  CHECK(increment(scene.router(), 1, true) == Said{"1 0 1 :1026\r\n"});
  for (int i = 0; i < 300; ++i) scene.advance(kSecond / 10);
  CHECK(scene.node.store().chains().remembered_bytes() < full / 10);
  CHECK(increment(scene.router(), 1, true) == Said{"1 0 1 :1026\r\n"});
}

TEST_CASE("Node: a router's link that was not read for long is closed, and what came by it does not run",
          "[run-once]") {
  constexpr Micros kLong = 180 * kSecond;
  Scene scene;
  scene.serve({kSelf}, 10 * kLong);
  ConnId router = scene.router();
  const ConnId member = scene.predecessor();
  scene.ask(router, 1, {"INCR", "n"}, 1);
  scene.net.take_output(router);
  scene.now.mono += kLong;  // it stands still
  scene.ask(router, 2, {"INCR", "n"}, 2);
  CHECK(scene.replies(router) == Said{"2 0 1 :2\r\n"});
  scene.now.mono += kLong + 1;
  scene.ask(router, 3, {"INCR", "n"}, 3);
  CHECK(scene.net.state(router) == FakeTransport::State::closed);
  router = scene.router();
  scene.ask(router, 1, {"INCR", "n"}, 3);
  CHECK(scene.replies(router) == Said{"1 0 1 :3\r\n"});
  scene.send(member, protocol::FrameType::ping, protocol::Ping{});
  CHECK(scene.net.state(member) == FakeTransport::State::open);  // chains have numbers and epochs
}

TEST_CASE("Node: a read with a number is answered alike when it comes again", "[numbered-reads]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  const auto read = [&](uint64_t id, uint64_t number) { scene.ask(router, id, {"GET", "a"}, number); };
  read(1, 1);
  scene.ask(router, 2, {"SETRANGE", "a", "600000", "x"}, 2);
  read(3, 1);
  CHECK(scene.replies(router) == Said{"1 0 1 $-1\r\n", "2 0 1 :600001\r\n", "3 0 1 $-1\r\n"});
  read(4, 3);  // this reply is too long to be remembered
  scene.ask(router, 5, {"SET", "a", "1"}, 4);
  CHECK(scene.replies(router) == Said{"4 1 1 ", "5 1 1 "});
}

TEST_CASE("Node: all slots together remember few long replies of reads", "[numbered-reads]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  size_t answered = 0;
  for (uint64_t i = 1; i <= 20; ++i) {
    const std::string key = "key" + std::to_string(i);
    scene.ask(router, 2 * i, {"SETRANGE", key, "400000", "x"}, 1);
    scene.ask(router, 2 * i + 1, {"GET", key}, 2);
    answered += scene.replies(router).at(1).size() > 400000 ? 1 : 0;
  }
  CHECK(answered == 11);  // the last of them reaches 4 MiB
}

TEST_CASE("Node: a FLUSHALL of a slot that comes twice runs once", "[run-once]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  const auto flush = [&](uint64_t id) {
    protocol::Request request;
    request.epoch = 1;
    request.id = id;
    request.slot = protocol::slot_of("a");
    request.number = 2;
    std::string command;
    const std::string_view words[] = {"FLUSHALL"};
    protocol::append_request(command, words);
    scene.send(router, protocol::FrameType::request, request, command);
  };
  flush(2);
  scene.ask(router, 3, {"GET", "a"});
  scene.ask(router, 4, {"SET", "a", "2"}, 3);
  flush(5);
  scene.ask(router, 6, {"GET", "a"});
  const auto replies = scene.replies(router);
  REQUIRE(replies.size() == 6);
  CHECK(replies[1].ends_with("+OK\r\n"));
  CHECK(replies[2].ends_with("$-1\r\n"));
  CHECK(replies[4].ends_with("+OK\r\n"));
  CHECK(replies[5].ends_with("$1\r\n2\r\n"));
}

TEST_CASE("Node: what comes behind a bounced request of its slot does not overtake it", "[program-order]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.ask(router, 1, {"SET", "a", "1"}, 1, 1);
  CHECK(scene.replies(router) == Said{"1 1 0 "});
  scene.serve({kSelf});
  scene.ask(router, 2, {"SET", "a", "2"}, 2, 1);
  scene.ask(router, 3, {"SET", "a", "1"}, 1, 2);
  scene.ask(router, 4, {"SET", "a", "2"}, 2, 2);
  scene.ask(router, 5, {"GET", "a"}, 0, 2);
  CHECK(scene.replies(router) == Said{"2 1 1 ", "3 0 1 +OK\r\n", "4 0 1 +OK\r\n", "5 0 1 $1\r\n2\r\n"});
}

TEST_CASE("Node: bounces what is asked under an epoch that it does not know yet") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  scene.ask(router, 1, {"GET", "a"}, 0, 1, 0, 2);
  CHECK(scene.replies(router) == Said{"1 1 1 "});
}

TEST_CASE("Node: says that it stopped, and answers nothing of the old epoch", "[stop-promise]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  scene.successor();
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  scene.frames(scene.coordinator);
  scene.table(1, {kSelf, kOther}, 2, {kSelf});
  scene.ask(router, 2, {"GET", "b"});
  CHECK(scene.replies(router) == Said{"2 1 1 "});
  bool stated = false;
  for (const Frame& frame : scene.frames(scene.coordinator)) {
    if (frame.type != protocol::FrameType::stopped) continue;
    const auto statement = decode<protocol::Stopped>(frame.payload, kWireVersion);
    REQUIRE(statement);
    CHECK(statement->member == kSelf);
    CHECK(statement->epoch == 2);
    REQUIRE(statement->runs.size() == 1);
    CHECK(statement->runs[0].applied.at(protocol::slot_of("a")) == 1);
    stated = true;
  }
  CHECK(stated);
  scene.table(2, {kSelf});
  CHECK(scene.replies(router) == Said{"1 0 2 +OK\r\n"});  // committed by the activation, in the new epoch
}

TEST_CASE("Node: the report of all stopped slots is small, and is repeated in parts", "[stop-promise]") {
  Scene scene;
  scene.serve({kSelf});
  CHECK(scene.say(scene.client(), "SET a 1") == "+OK\r\n");
  std::vector<Sequence> expected(kSlotCount);
  expected[protocol::slot_of("a")] = 1;
  const auto expect_one_report = [&] {
    std::vector<Sequence> reported(kSlotCount, UINT64_MAX);
    size_t bytes = 0;
    for (const Frame& frame : scene.frames(scene.coordinator)) {
      if (frame.type != protocol::FrameType::stopped) continue;
      bytes += frame.payload.size();
      const auto part = decode<protocol::Stopped>(frame.payload, kWireVersion);
      REQUIRE(part);
      for (const protocol::StoppedRun& run : part->runs) std::ranges::copy(run.applied, reported.begin() + run.first);
    }
    CHECK((reported == expected));
    CHECK(bytes < kSlotCount + 100);
  };
  scene.frames(scene.coordinator);
  scene.table(1, {kSelf}, 2, {kSelf, kOther});
  expect_one_report();
  scene.pass(4 * node_settings().number(Setting::heartbeat_ms) * kMicrosPerMilli);
  expect_one_report();
}

TEST_CASE("Node: what ran before the slot went away in order is answered when the new chain has it", "[run-once]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  scene.successor();
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  scene.table(1, {kSelf, kOther}, 2, {kOther});
  CHECK(scene.replies(router).empty());
  scene.table(2, {kOther});
  CHECK(scene.replies(router) == Said{"1 0 2 +OK\r\n"});
}

TEST_CASE("Node: a request that ran where the slot has gone away unheard is unsettled", "[run-once]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.table(0, {}, 1, {kSelf, kOther});
  scene.table(1, {kSelf, kOther});
  scene.lease(50 * kMicrosPerMilli);
  scene.successor();
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  scene.table(1, {kSelf, kOther}, 2, {kOther});
  // Its lease ends: nobody has to wait any longer for what it says of the slot.
  scene.now.mono += 60 * kMicrosPerMilli;
  scene.turn();
  scene.lease();
  scene.table(2, {kOther});
  const Said said = scene.replies(router);
  REQUIRE(said.size() == 1);
  CHECK(said[0].starts_with("1 4 "));
}

TEST_CASE("Node: a link that was dialled again silences the old one") {
  Scene scene;
  const ConnId old = scene.router();
  const ConnId fresh = scene.router();
  CHECK(scene.net.state(old) == FakeTransport::State::closed);
  scene.serve({kSelf});
  scene.ask(fresh, 1, {"SET", "a", "1"}, 1);
  CHECK(scene.replies(fresh) == Said{"1 0 1 +OK\r\n"});
}

TEST_CASE("Node: a cluster-wide command is answered for the slots that are headed, and says which", "[slot-coverage]") {
  const bool heads = GENERATE(true, false);
  Scene scene;
  const ConnId router = scene.router();
  scene.serve(heads ? std::vector<MemberId>{kSelf} : std::vector<MemberId>{kOther, kSelf});
  if (heads) scene.ask(router, 1, {"SET", "a", "1"}, 1);
  scene.replies(router);
  scene.ask_slots(router, {"DBSIZE"});
  const auto answers = scene.slots_answers(router);
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].slots.size() == (heads ? 1 : 0));
  if (!heads) return;
  CHECK(answers[0].slots == std::vector<protocol::SlotRange>{{0, kSlotCount - 1}});
  CHECK(answers[0].body == ":1\r\n");
}

TEST_CASE("Node: refuses peers of another cluster, and clients get MOVED for slots headed elsewhere") {
  Scene scene;
  scene.serve({kOther});
  const ConnId stranger = scene.net.accept("x:1");
  const std::string refusal = scene.dial(stranger, {kCluster + 1, peer::PeerRole::router, "r9", 9});
  CHECK(refusal.starts_with("-ERR peer refused: this is cluster 77, not 78"));
  const ConnId client = scene.net.accept("y:1");
  scene.net.receive(client, "GET a\r\n");
  scene.turn();
  CHECK(scene.net.take_output(client) == "-MOVED 15495 127.0.0.1:7402\r\n");
}

TEST_CASE("Node: a key whose time is over is removed by a record of its own", "[head-expires]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.ask(router, 1, {"SET", "a", "1", "PX", "1000"}, 1);
  scene.acknowledge(successor, protocol::slot_of("a"), 1);
  scene.replies(router);
  scene.frames(successor);
  scene.advance(2 * kSecond);
  auto frames = scene.frames(successor);
  std::erase_if(frames, [](const Frame& frame) { return frame.type == protocol::FrameType::ping; });
  REQUIRE(frames.size() == 1);
  const auto records = decode<protocol::Records>(frames[0].payload);
  REQUIRE(records);
  REQUIRE(records->records.size() == 1);
  CHECK(records->records[0].sequence == 2);
  CHECK(records->records[0].sender == 0);
  CHECK(records->records[0].ops[0] == static_cast<char>(engine::OpCode::drop));
}

// Its reply is not in pieces, and has a little more than 1 MiB with its header.
constexpr size_t kWholeValueBytes = kCopiedBytesMax - 16;

TEST_CASE("Node: a router that does not take its replies is not read, and goes on when it does",
          "[memory-backpressure]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  scene.ask(router, 1, {"SET", "big", std::string(kWholeValueBytes, 'x')}, 1);
  scene.replies(router);
  get_big(scene, router, 2, 12);
  scene.settle();
  CHECK(scene.net.reading(router));
  scene.ask(router, 12, {"GET", std::string(4 * node::AcceptedLinks::kReadAheadBytesMax, 'k')});
  CHECK_FALSE(scene.net.reading(router));
  size_t answered = scene.replies(router).size();
  CHECK(answered == 1);  // the one that passes the bound is the last
  for (int turns = 0; turns < 10 && answered < 11; ++turns) {
    scene.settle();
    answered += scene.replies(router).size();
  }
  CHECK(answered == 11);
  scene.turn();
  CHECK(scene.net.reading(router));
}

TEST_CASE("Node: a router's link that is never read to its end, as it is always busy, is not closed for that") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf}, 1000 * kSecond);
  scene.ask(router, 1, {"SET", "big", std::string(kWholeValueBytes, 'x')}, 1);
  scene.replies(router);
  uint64_t next = 2;
  const auto get = [&](uint64_t count) {
    get_big(scene, router, next, next + count);
    next += count;
  };
  get(5);
  for (int i = 0; i < 40; ++i) {
    get(1);  // as many as are answered until too much waits to leave
    scene.settle();
    CHECK_FALSE(scene.net.input(router).empty());
    scene.net.take_output(router);
    scene.advance(10 * kSecond);
  }
  CHECK(scene.net.state(router) == FakeTransport::State::open);
}

TEST_CASE("Node: what a router sent is not run when it has not taken its replies for long", "[run-once]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf}, 1000 * kSecond);
  scene.ask(router, 1, {"SET", "big", std::string(kWholeValueBytes, 'x')}, 1);
  scene.replies(router);
  get_big(scene, router, 2, 200);
  REQUIRE_FALSE(scene.net.input(router).empty());
  scene.ask(router, 201, {"SET", "big", "what came late"}, 2);
  for (int i = 0; i < 20; ++i) {  // it takes some, and more is always left unread
    scene.advance(10 * kSecond);
    scene.net.take_output(router);
  }
  scene.turn();
  CHECK(scene.net.state(router) == FakeTransport::State::closed);
  CHECK(scene.say(scene.client(), "STRLEN big") == concat(':', kWholeValueBytes, "\r\n"));
}

TEST_CASE("Node: replies that wait are bounded, also those to one batch of requests", "[memory-backpressure]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  constexpr size_t kValueBytes = size_t{8} << 20;
  scene.ask(router, 1, {"SETRANGE", "big", concat(kValueBytes - 1), "x"}, 1);  // one short record
  get_big(scene, router, 2, 22);
  CHECK_FALSE(scene.net.input(router).empty());
  CHECK(scene.node.store().committer.outbox().count() == 8);  // the one that passes the bound of 64 MiB is the last
  CHECK(scene.node.store().memory.used_bytes() > 9 * kValueBytes);
  scene.acknowledge(successor, protocol::slot_of("big"), 1);
  CHECK(scene.node.store().committer.outbox().bytes() == 0);
  size_t answered = 0;
  for (int turns = 0; turns < 30 && answered < 21; ++turns) {
    answered += scene.replies(router).size();
    scene.turn();
  }
  CHECK(answered == 21);
}

TEST_CASE("Node: remembered replies count against maxmemory only beyond half of it", "[in-flight-is-no-data]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  scene.ask(router, 1, {"SET", "a", std::string(10'000, 'x')}, 1);
  const uint64_t before = scene.node.store().memory.used_bytes();
  scene.ask(router, 2, {"GETEX", "a", "EX", "100"}, 2, 1, 2);
  CHECK(scene.node.store().memory.used_bytes() > before + 10'000);
  const ConnId client = scene.client();
  CHECK(scene.say(client, "INFO memory").find(concat("used_memory:", scene.node.store().memory.used_bytes())) !=
        std::string::npos);
  CHECK(scene.say(client, concat("CONFIG SET maxmemory ", before + 5'000)) == "+OK\r\n");
  CHECK(scene.say(client, "SET {a}b 1") == "+OK\r\n");
  const uint64_t last = 4 + before / 10'000;
  for (uint64_t number = 3; number < last; ++number)
    scene.ask(router, number, {"GETEX", "a", "EX", "100"}, number, 1, 2);
  CHECK(scene.say(client, "SET a 1").starts_with("-OOM "));
  scene.ask(router, last, {"DEL", "{a}none"}, last, 1, last);  // says that the answers have come
  CHECK(scene.say(client, "SET a 1") == "+OK\r\n");
}

TEST_CASE("Node: a full node takes writes right after a deletion, and frees faster than it stores",
          "[deleted-is-free]") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  for (int batch = 0; batch < 500; ++batch) {
    std::string command = "SADD large";
    for (int i = 0; i < 200; ++i) command += concat(' ', batch, ':', i);
    REQUIRE(scene.say(client, command) == ":200\r\n");
  }
  const node::MemoryLimit& memory = scene.node.store().memory;
  const uint64_t full = memory.used_bytes();
  REQUIRE(scene.say(client, concat("CONFIG SET maxmemory ", full - 1000)) == "+OK\r\n");
  REQUIRE(scene.say(client, "SET a 1").starts_with("-OOM "));
  REQUIRE(memory.refuses_writes());
  REQUIRE(scene.say(client, "DEL large") == ":1\r\n");
  CHECK_FALSE(memory.refuses_writes());  // the heads of its other slots would follow that
  const uint64_t value_bytes = full / 32;
  CHECK(scene.say(client, concat("SETRANGE new ", value_bytes - 1, " x")) == concat(':', value_bytes, "\r\n"));
  scene.advance(kMicrosPerMilli);
  CHECK(memory.used_bytes() < full - 6 * value_bytes);
  CHECK(memory.used_bytes() > full / 2);  // the rest of the set is freed later
}

TEST_CASE("Node: the head answers a deletion while a member is short of memory", "[deleted-is-free]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId router = scene.router();
  const ConnId successor = scene.successor();
  const Slot slot = protocol::slot_of("a");
  const auto acknowledge = [&](Sequence record, bool is_short) {
    scene.send(successor, protocol::FrameType::ack, protocol::Ack{{{slot, 1, record, is_short}}});
  };
  scene.ask(router, 1, {"SET", "a", "1"}, 1);
  acknowledge(1, true);
  CHECK(scene.replies(router).empty());  // the tail has answered
  scene.ask(router, 2, {"DEL", "a"}, 2);
  acknowledge(2, false);
  CHECK(scene.replies(router) == Said{"2 0 1 :1\r\n"});
}

TEST_CASE("Node: accuses a successor that is silent for a lease while it owes an acknowledgement", "[gray-failure]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const ConnId router = scene.router();
  const ConnId successor = scene.successor();
  const auto accused = [&] {
    std::vector<MemberId> found;
    for (const Frame& frame : scene.frames(scene.coordinator)) {
      if (frame.type == protocol::FrameType::heartbeat)
        found = decode<protocol::Heartbeat>(frame.payload, frame.version)->silent_members;
    }
    return found;
  };
  scene.pass(kSecond);
  CHECK(accused().empty());  // nothing is owed, and it is dialled anew
  CHECK(scene.net.state(successor) == FakeTransport::State::closed);
  scene.ask(router, 1, {"SET", "k", "v"}, 1);
  scene.pass(100'000);
  CHECK(accused() == std::vector<MemberId>{kOther});

  const ConnId again = scene.successor();
  scene.pass(100'000);
  CHECK(accused().empty());  // it has been heard
  CHECK(scene.net.state(again) == FakeTransport::State::open);
}

TEST_CASE("Node: carries a router's link to a member of its table, and to nobody else", "[gray-failure]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  const peer::PeerIdentity router{kCluster, peer::PeerRole::router, "r1", kRouter};
  const ConnId direct = scene.router();
  const auto& other = *scene.node.table().member(kOther);
  const ConnId near = scene.net.accept("router:1");
  const Address to{other.host, other.port};
  REQUIRE(scene.dial(near, router, &to).empty());
  const ConnId far = scene.net.dials().back().conn;
  CHECK(scene.net.dials().back().address == to);
  scene.net.establish(far);
  scene.net.receive(near, "to the other end");
  scene.turn();
  CHECK(scene.net.take_output(far) == "to the other end");
  scene.net.receive(far, "and back");
  scene.turn();
  CHECK(scene.net.take_output(near) == "and back");
  CHECK(scene.net.state(direct) == FakeTransport::State::open);  // it is the same router's, and another link

  const Address stranger{"127.0.0.1", 9999};
  const std::string refusal = scene.dial(scene.net.accept("router:1"), router, &stranger);
  CHECK(refusal.starts_with("-ERR peer refused: the relay target"));
}

TEST_CASE("Node: ends when it has lost its place, so that another incarnation can begin", "[new-incarnation]") {
  Scene scene;
  scene.serve({kSelf, kOther});
  scene.self_state = protocol::MemberState::absent;
  scene.table(2, {kOther});
  CHECK_FALSE(scene.node.finished());
  scene.self_state = protocol::MemberState::gone;
  scene.table(3, {kOther});
  REQUIRE(scene.node.finished());
  CHECK(scene.node.outcome().code() == ErrorCode::unavailable);
}

TEST_CASE("Node: waits to be registered, until it is told that it is gone", "[new-incarnation]") {
  Scene scene;
  scene.self_state = protocol::MemberState::gone;  // as good as not listed
  scene.table(1, {kOther});
  CHECK_FALSE(scene.node.finished());
  scene.send(scene.coordinator, protocol::FrameType::restart, protocol::RestartOrder{});
  REQUIRE(scene.node.finished());
  CHECK(scene.node.outcome().code() == ErrorCode::unavailable);
}

TEST_CASE("Node: ends in order when it has lost its place while it was asked to end") {
  Scene scene;
  scene.serve({kSelf, kOther});
  scene.node.request_stop(scene.now);
  scene.turn();
  REQUIRE_FALSE(scene.node.finished());
  scene.self_state = protocol::MemberState::gone;
  scene.table(1, {kSelf, kOther});
  scene.turn();
  CHECK(scene.node.finished());
  CHECK(scene.node.outcome().ok());
}

TEST_CASE("Node: when all others were asked to end, too, it waits for a few seconds that somebody comes back") {
  Scene scene;
  scene.serve({kSelf});
  scene.other_state = scene.third_state = protocol::MemberState::leaving;
  scene.table(1, {kSelf});
  scene.node.request_stop(scene.now);
  scene.pass(4 * kSecond);
  REQUIRE_FALSE(scene.node.finished());
  scene.other_state = protocol::MemberState::joining;
  scene.table(1, {kSelf});
  scene.pass(10 * kSecond);
  REQUIRE_FALSE(scene.node.finished());
  scene.other_state = protocol::MemberState::absent;
  scene.table(1, {kSelf});
  scene.pass(6 * kSecond);
  CHECK(scene.node.finished());
}

TEST_CASE("Node: fails when it ends with keys that it was meant to save, and has no directory") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  const bool has_keys = GENERATE(false, true), is_meant_to_save = GENERATE(false, true);
  if (has_keys) REQUIRE(scene.say(client, "SET a 1") == "+OK\r\n");
  if (!is_meant_to_save) REQUIRE(scene.say(client, "CONFIG SET save-on-stop no") == "+OK\r\n");
  scene.node.request_stop(scene.now);
  scene.pass(30 * kSecond);
  REQUIRE(scene.node.finished());
  CHECK(scene.node.outcome().ok() == !(has_keys && is_meant_to_save));
}

TEST_CASE("Node: does not end while its only copies of slots are on their way to others") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  REQUIRE(scene.say(client, "CONFIG SET copy-rate 10000") == "+OK\r\n");
  for (int i = 0; i < 60; ++i) {  // it copies some 16 KiB at once
    REQUIRE(scene.say(client, concat("SET {a}", i, " ", std::string(1000, 'x'))) == "+OK\r\n");
  }
  REQUIRE(scene.say(client, "CONFIG SET drain-timeout-ms 1000") == "+OK\r\n");
  scene.goal = {kOther};
  scene.table(1, {kSelf});
  const ConnId learner = scene.successor();
  const Slot slot = protocol::slot_of("a");
  scene.send(learner, protocol::FrameType::learn, protocol::Learn{{{slot, slot, 1, 1}}});
  scene.node.request_stop(scene.now);
  scene.pass(4 * kSecond);
  REQUIRE_FALSE(scene.node.finished());
  scene.pass(20 * kSecond);  // the other one takes nothing more
  CHECK(scene.node.finished());
}

TEST_CASE("Node: answers a ping at once") {
  Scene scene;
  const ConnId router = scene.router();
  scene.send(router, protocol::FrameType::ping, protocol::Ping{});
  const std::vector<Frame> frames = scene.frames(router);
  REQUIRE(frames.size() == 1);
  CHECK(frames[0].type == protocol::FrameType::pong);
}

TEST_CASE("Node: a request whose reply would fit no frame is answered by an error, and the next one is served") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  const std::string value(1 << 20, 'v');
  scene.ask(router, 1, {"SET", "k", value}, 1);
  std::vector<std::string_view> mget(1 + 1100, "k");
  mget[0] = "MGET";
  scene.ask(router, 2, mget);
  scene.ask(router, 3, {"STRLEN", "k"});
  CHECK(scene.replies(router) ==
        Said{"1 0 1 +OK\r\n", concat("2 0 1 -", protocol::errors::kReplyTooLong, "\r\n"), "3 0 1 :1048576\r\n"});
}

TEST_CASE("Node: a long reply is kept, and the next write waits until its router has it", "[run-once][replies-kept]") {
  Scene scene;
  const ConnId router = scene.router();
  scene.serve({kSelf});
  const std::string value(node::SlotDeduplication::kRoomBytes, 'v');
  scene.ask(router, 1, {"SET", "k", value}, 1);
  for (const uint64_t id : {2, 3}) {
    scene.ask(router, id, {"SET", "k", "2", "GET"}, 2);
    scene.settle();
    const Said said = scene.replies(router);
    REQUIRE(!said.empty());
    CHECK(said.back().size() > value.size());
  }
  scene.ask(router, 4, {"SET", "k", "3"}, 3);
  CHECK(scene.replies(router).empty());
  scene.advance(kSecond / 5);
  CHECK(scene.replies(router) == Said{"4 1 1 "});
  scene.ask(
      router, 5, {"SET", "k", "3", "GET"},
      protocol::Request{.flags = protocol::kRequestWrite, .attempt = 2, .epoch = 1, .number = 3, .answered_below = 3});
  CHECK(scene.replies(router) == Said{"5 0 1 $1\r\n2\r\n"});
}
