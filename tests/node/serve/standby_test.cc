// A head in a standby. The test plays the leader, and routers that have not heard of the state.
#include "protocol/standby.h"
#include "protocol/wire/transaction.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {
namespace {

struct StandbyHead {
  using Command = std::vector<std::string_view>;

  StandbyHead() {
    scene.serve({kSelf});
    router = scene.router();
  }
  void tell(std::string of, std::vector<protocol::SharedSetting> settings = {}) {
    settings.push_back({"standby-of", std::move(of)});
    scene.send(scene.coordinator, protocol::FrameType::shared,
               protocol::Shared{.revision = ++revision, .settings = std::move(settings)});
    scene.settle();
  }
  // The body of the router's last reply, or the empty text.
  std::string reply() {
    scene.settle();
    const Said said = scene.replies(router);
    return said.empty() ? "" : said.back().substr(said.back().find(" 0 1 ") + 5);
  }
  // All keys are in the slot of "a".
  std::string send(std::string_view payload, uint16_t flags) {
    protocol::Request request{.id = ++number, .slot = slot, .db = db, .flags = flags, .attempt = 1, .epoch = 1};
    request.number = request.answered_below = number;
    scene.send(router, protocol::FrameType::request, request, payload);
    return reply();
  }
  std::string ask(const Command& command) {
    std::string payload;
    protocol::append_request(payload, command);
    return send(payload, protocol::kRequestWrite);
  }
  std::string exec(const Command& command, uint16_t flags = 0) {
    std::string payload = encode(protocol::TransactionHead{{}, {}, 1});
    protocol::append_request(payload, command);
    return send(payload, flags | protocol::kRequestWrite | protocol::kRequestTransaction);
  }
  [[nodiscard]] uint64_t keys() const { return scene.node.store().count_keys(protocol::kAllSlots); }

  static constexpr uint16_t kSpansUnparsed = protocol::kRequestSpans | protocol::kRequestNoScripts;
  const std::string read_only = protocol::error_reply(protocol::kReadOnlyError);
  const std::string aborted = protocol::error_reply(protocol::exec_refusal(protocol::kReadOnlyError));
  const Slot slot = protocol::slot_of("a");
  Scene scene;
  ConnId router = kNoConn;
  uint8_t db = 0;
  uint64_t number = 0, revision = 0;
};

}  // namespace

TEST_CASE_METHOD(StandbyHead, "Standby: a head refuses each form of a write", "[standby-state]") {
  tell("nobody");
  constexpr std::string_view kWrites = "return redis.call('set', KEYS[1], 1)";
  CHECK(ask({"SET", "a", "1"}) == read_only);
  CHECK(exec({"SET", "a", "1"}) == aborted);
  CHECK(exec({"SET", "a", "1"}, kSpansUnparsed) == aborted);
  CHECK(ask({"EVAL", kWrites, "1", "a"}).starts_with(concat('-', protocol::kReadOnlyError, " script: ")));
  CHECK(exec({"EVAL", kWrites, "1", "a"}, protocol::kRequestSpans).contains(protocol::kReadOnlyError));
  CHECK(ask({"EVAL", "#!lua\nreturn 1", "1", "a"}) == read_only);
  CHECK(keys() == 0);
  CHECK(ask({"EVAL", "return redis.call('exists', KEYS[1])", "1", "a"}) == ":0\r\n");
  CHECK(ask({"EVAL", "#!lua flags=no-writes\nreturn 1", "1", "a"}) == ":1\r\n");
  CHECK(exec({"EXISTS", "a"}, kSpansUnparsed) == "*1\r\n:0\r\n");
}

TEST_CASE_METHOD(StandbyHead, "Standby: a head takes a follower's writes only in a standby", "[standby-state]") {
  db = protocol::kFollowerInDb | 3;
  tell("redis://a1");
  CHECK(ask({"INCR", "a"}) == ":1\r\n");
  CHECK(exec({"INCR", "a"}) == "*1\r\n:2\r\n");
  CHECK(exec({"INCR", "a"}, kSpansUnparsed) == "*1\r\n:3\r\n");
  CHECK(ask({"EVAL", "return redis.call('incr', KEYS[1])", "1", "a"}) == ":4\r\n");
  tell("");
  CHECK(ask({"INCR", "a"}) == protocol::error_reply(protocol::kNotStandbyError));
  CHECK(exec({"INCR", "a"}, kSpansUnparsed).starts_with("-EXECABORT"));
  db = 3;
  CHECK(ask({"INCR", "a"}) == ":5\r\n");
}

TEST_CASE_METHOD(StandbyHead, "Standby: a write that has waited is refused, and one that has run keeps its reply",
                 "[standby-state][run-once]") {
  REQUIRE(ask({"INCR", "a"}) == ":1\r\n");
  SECTION("a retry") {
    tell("nobody");
    --number;
    CHECK(ask({"INCR", "a"}) == ":1\r\n");
  }
  SECTION("a write behind a locked key") {
    TransactionLocks& locks = const_cast<Store&>(scene.node.store()).locks();
    const protocol::TransactionId id{1, 9, 1};
    locks.claim(slot, id, std::array{engine::hash_key("a", kHashSeed)});
    const bool spans = GENERATE(false, true);
    REQUIRE((spans ? exec({"INCR", "a"}, kSpansUnparsed) : ask({"INCR", "a"})).empty());
    tell("nobody");
    locks.release(slot, id);
    scene.pass(50 * kMicrosPerMilli);
    CHECK(reply() == (spans ? aborted : read_only));
  }
}

TEST_CASE_METHOD(StandbyHead, "Standby: only a head that is one says that its writes have ended", "[standby-state]") {
  for (const std::string of : {"", "nobody"}) {
    tell(of);
    scene.ask_slots(router, {"RING", "EXPORT", "0", "STANDBY"});
    CHECK(scene.slots_answers(router).at(0).slots.empty() == of.empty());
  }
}

TEST_CASE_METHOD(StandbyHead, "Standby: no key expires, and PFCOUNT changes nothing", "[standby-state]") {
  REQUIRE(ask({"SET", "a", "1", "PX", "100"}) == "+OK\r\n");
  REQUIRE(ask({"PFADD", "{a}log", "x"}) == ":1\r\n");
  tell("nobody");
  const std::string before = ask({"GET", "{a}log"});
  CHECK(ask({"PFCOUNT", "{a}log"}) == ":1\r\n");
  CHECK(ask({"GET", "{a}log"}) == before);
  scene.pass(kSecond);
  CHECK(ask({"EXISTS", "a"}) == ":1\r\n");
  tell("");
  scene.pass(kSecond);
  CHECK(keys() == 1);
}

TEST_CASE_METHOD(StandbyHead, "Standby: a full cache evicts nothing, and refuses more", "[standby-state]") {
  const std::vector<protocol::SharedSetting> cache = {{"maxmemory", "1000000"}, {"maxmemory-policy", "allkeys-lru"}};
  tell("redis://a1", cache);
  db = protocol::kFollowerInDb;
  const std::string value(10'000, 'v');
  uint64_t stored = 0;
  while (stored < 200 && ask({"SET", concat("{a}", stored), value}) == "+OK\r\n") ++stored;
  scene.pass(2 * kSecond);
  CHECK(stored > 50);
  CHECK(keys() == stored);
  CHECK(ask({"SET", "a", value}).starts_with("-OOM"));
  tell("", cache);
  scene.pass(2 * kSecond);
  CHECK(keys() < stored);
}

TEST_CASE("Node: a flush is logged with its time, its database and its client") {
  Scene scene;
  scene.serve({kSelf});
  std::string logged;
  scene.log.on_line = [&](std::string_view line) { logged = line; };
  const ConnId client = scene.client();
  scene.say(client, "FLUSHDB");
  CHECK(logged ==
        "FLUSHDB of database 0 was sent at 2023-11-14 22:13:20 UTC by the client client:1 as the user default");
  scene.log.on_line = nullptr;
}

}  // namespace chainring::node::test
