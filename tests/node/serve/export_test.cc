// RING EXPORT at a head, and what a pause means for it.
#include "protocol/wire/runs.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

struct ExportedSlot {
  void ask_export(std::string_view cursor) {
    protocol::Request request;
    request.id = 9;
    request.slot = slot;
    request.epoch = request.attempt = 1;
    std::string command;
    protocol::append_request(command, std::vector<std::string_view>{"RING", "EXPORT", concat(slot), cursor});
    scene.send(router, protocol::FrameType::request, request, command);
  }
  std::string answer() {
    scene.settle();
    const Said said = scene.replies(router);
    return said.empty() ? "" : said.back();
  }
  bool is_among_settled() {
    scene.ask_slots(router, {"RING", "EXPORT", "0", "SETTLED-SLOTS"});
    const std::vector<protocol::SlotRange> settled = scene.slots_answers(router).at(0).slots;
    CHECK(protocol::contains(settled, slot + 1));
    return protocol::contains(settled, slot);
  }
  void serve(const std::vector<MemberId>& chain) {
    scene.serve(chain);
    router = scene.router();
  }
  void pause_writes() {
    scene.send(scene.coordinator, protocol::FrameType::shared, protocol::Shared{.revision = 1, .pause_ms = 900});
  }
  // A step of a transaction has changed the key.
  void claim() {
    locks.claim(slot, id, std::array{engine::hash_key("a", kHashSeed)});
    locks.hide(slot, id);
  }
  uint64_t keys() const { return scene.node.store().count_keys(protocol::kAllSlots); }

  Scene scene;
  TransactionLocks& locks = const_cast<Store&>(scene.node.store()).locks();
  const protocol::TransactionId id{1, 9, 1};
  const Slot slot = protocol::slot_of("a");
  ConnId router = kNoConn;
};

TEST_CASE_METHOD(ExportedSlot, "Node: an export waits for commits and for changed keys", "[reply-waits]") {
  serve({kSelf, kOther});
  const ConnId successor = scene.successor();
  scene.say(scene.client(), "SET a value");
  ask_export("0");
  CHECK(answer().empty());
  scene.acknowledge(successor, slot, 1);
  CHECK_THAT(answer(), Catch::Contains("value"));
  claim();
  ask_export("0");
  CHECK(answer().empty());
  locks.release(slot, id);
  CHECK_THAT(answer(), Catch::Contains("value"));
}

TEST_CASE_METHOD(ExportedSlot, "Node: an export waits for the flush of any database", "[flush-locks-its-databases]") {
  serve({kSelf});
  scene.say(scene.client(), "SET a value");
  locks.claim(slot, id, {}, 0, only_database(1));
  locks.hide(slot, id);
  ask_export("0");
  CHECK(answer().empty());
  locks.release(slot, id);
  CHECK_THAT(answer(), Catch::Contains("value"));
}

TEST_CASE_METHOD(ExportedSlot, "Node: an export of a long value gives way", "[long-command]") {
  serve({kSelf});
  scene.say(scene.client(), R"(EVAL "for i = 1, 20000 do redis.call('sadd', 'a', i) end" 1 a)");
  scene.settle();
  ask_export("0");
  CHECK(scene.node.store().busy.contains(slot));
  CHECK(answer().ends_with(":1\r\n:0\r\n"));
}

TEST_CASE_METHOD(ExportedSlot, "Node: an export passes paused writes, but not those under way", "[still-export]") {
  serve({kSelf});
  claim();
  SECTION("of a direct client") { scene.say(scene.client(), "SET a earlier"); }
  SECTION("over slots") {
    protocol::Request request;
    request.id = request.number = request.epoch = request.attempt = 1;
    request.slot = slot;
    request.flags = protocol::kRequestWrite | protocol::kRequestTransaction | protocol::kRequestSpans;
    protocol::TransactionHead head;
    head.commands = 1;
    std::string payload = encode(head);
    protocol::append_request(payload, std::vector<std::string_view>{"MSET", "a", "earlier", "b", "1"});
    scene.send(router, protocol::FrameType::request, request, payload);
  }
  pause_writes();
  scene.ask(router, 2, {"SET", "a", "later"}, 2);
  ask_export("SETTLED");
  CHECK_THAT(answer(), Catch::Contains("-TRYAGAIN"));
  CHECK(!is_among_settled());
  locks.release(slot, id);
  scene.turn();
  scene.settle();
  ask_export("SETTLED");
  CHECK_THAT(answer(), Catch::Contains("+OK"));
  CHECK(is_among_settled());
  ask_export("0");
  CHECK_THAT(answer(), Catch::Contains("earlier"));
}

TEST_CASE_METHOD(ExportedSlot, "Node: expiry and eviction wait for the end of a pause", "[still-export]") {
  serve({kSelf});
  const ConnId client = scene.client();
  const bool expires = GENERATE(true, false);
  scene.say(client, expires ? "SET a 1 PX 50" : "SET a 1");
  pause_writes();
  if (!expires) scene.say(client, "CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru\r\nEVAL_RO return 0");
  scene.pass(kSecond / 2);
  CHECK(keys() == 1);
  CHECK(scene.node.next_wake() > scene.now.mono);
  scene.pass(kSecond);
  CHECK(keys() == 0);
}

TEST_CASE_METHOD(ExportedSlot, "Node: a blocked client takes nothing during a pause", "[still-export]") {
  serve({kSelf});
  const ConnId blocked = scene.client();
  scene.say(blocked, "BLPOP a 0");
  scene.say(scene.client(), "RPUSH a 1\r\nCLIENT PAUSE 900 WRITE");
  scene.pass(kSecond / 2);
  CHECK(keys() == 1);
  scene.pass(kSecond);
  CHECK(scene.net.take_output(blocked).starts_with("*2"));
}

}  // namespace
}  // namespace chainring::node::test
