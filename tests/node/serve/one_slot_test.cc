// The requests at a node of a cluster without sharding.
#include "protocol/wire/channel_messages.h"
#include "tests/node/transaction/part.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

struct OneSlotServer : Scene {
  explicit OneSlotServer(const std::vector<MemberId>& chain = {kSelf}) {
    rules = {std::string(protocol::kHomeRule)};
    serve(chain);
    link = router();
  }
  // The writes get the ids 1, 2 and so on.
  void write_bytes(std::string_view bytes, uint16_t flags, uint64_t of_client = 0) {
    protocol::Request request;
    request.id = request.number = ++writes;
    request.slot = protocol::kHomeSlot;
    request.epoch = 1;
    request.flags = flags | protocol::kRequestWrite | protocol::kRequestHeadAnswers;
    request.client = of_client;
    send(link, FrameType::request, request, bytes);
    settle();
  }
  void write(const Words& words, uint16_t flags = 0, uint64_t of_client = 0) {
    std::string bytes;
    protocol::append_request(bytes, words);
    write_bytes(bytes, flags, of_client);
  }

  ConnId link = kNoConn;
  uint64_t writes = 0;
};

}  // namespace

TEST_CASE("Node without sharding: a flush of the only slot is misplaced under other rules", "[one-redis]") {
  OneSlotServer head;
  head.write({"FLUSHALL"}, protocol::kOnlySlot);
  SECTION("they are in force") { head.rules.clear(); }
  SECTION("they may be in force elsewhere") { head.next_rules.emplace(); }
  head.table(1, {kSelf});
  head.write({"FLUSHALL"}, protocol::kOnlySlot);
  CHECK(head.replies(head.link) == Said{"1 0 1 +OK\r\n", "2 6 1 "});
}

TEST_CASE("Node without sharding: a walk of the only slot is not answered under other rules", "[one-redis]") {
  OneSlotServer head;
  head.ask_slots(head.link, {"DBSIZE"}, {{0, 0}}, protocol::kOnlySlot);
  CHECK(head.slots_answers(head.link).at(0).slots.size() == 1);
  head.next_rules.emplace();
  head.table(1, {kSelf});
  head.ask_slots(head.link, {"DBSIZE"}, {{0, 0}}, protocol::kOnlySlot);
  CHECK(head.slots_answers(head.link).back().slots.empty());
}

TEST_CASE("Node without sharding: a flush in a transaction changes no other slot", "[one-redis]") {
  OneSlotServer head;
  head.write_bytes(work({{"SET", "a", "1"}, {"FLUSHALL"}, {"INCR", "a"}}),
                   protocol::kRequestTransaction | protocol::kRequestSpans);
  CHECK(head.replies(head.link) == Said{"1 0 1 *3\r\n+OK\r\n+OK\r\n:1\r\n"});
  CHECK(head.node.store().chains().applied(1) == 0);
}

TEST_CASE("Node without sharding: a subscriber that has missed a message finds the write before it",
          "[messages-in-line]") {
  OneSlotServer head({kSelf, kOther});
  const ConnId tail = head.living_peer = head.successor();
  const ConnId listener = head.router(0xa1);
  const auto is_confirmed = [&] {
    return std::ranges::count(head.frames(listener), FrameType::listeners_known, &Frame::type) > 0;
  };
  head.write({"SET", "a", "1"});
  head.write({"PUBLISH", "news", "1"});
  head.send(listener, FrameType::listeners,
            protocol::Listeners{1, true, 0, {{protocol::ChannelKind::channel, "news", 1}}});
  head.pass(ChannelLeases::kHeldFor + kMicrosPerMilli);
  CHECK(head.replies(head.link).empty());
  CHECK_FALSE(is_confirmed());
  head.acknowledge(tail, protocol::kHomeSlot, 1);
  head.pass(kMicrosPerMilli);
  CHECK(head.replies(head.link).size() == 2);
  CHECK(is_confirmed());
}

TEST_CASE("Node without sharding: cluster clients find one master for all slots", "[one-redis]") {
  Scene scene;
  scene.rules = {std::string(protocol::kHomeRule)};
  scene.edit_table = [](protocol::TableMessage& map) {
    map.ranges = {{0, 99, 1, {kOther}, 0, {}, {}}, {100, kSlotCount - 1, 1, {kThird}, 0, {}, {}}};
  };
  scene.serve({kOther});
  const ConnId client = scene.client();
  CHECK_THAT(scene.say(client, "CLUSTER SLOTS"),
             Catch::StartsWith("*1\r\n*3\r\n:0\r\n:16383\r\n") && Catch::Contains(":7402"));
  CHECK(scene.say(client, "MSET a 1 b 2") == "-MOVED 15495 127.0.0.1:7402\r\n");
}

}  // namespace chainring::node::test
