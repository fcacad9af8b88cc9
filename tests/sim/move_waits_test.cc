// What a move of keys costs, and who has to wait for it (docs/design/moving-keys.md).
#include "node/moving/key_mover.h"
#include "tests/sim/move_scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

// Small pieces make the copy of a modest sorted set take thousands of round trips.
class SlowCopyScene : public MoveScene {
 public:
  static constexpr int kMembers = 50'000;

  explicit SlowCopyScene(int members = kMembers) : MoveScene(shape()) {
    for (int i = 0; i < members;) {
      Command add = {"ZADD", "app:board"};
      for (const int end = i + 1000; i < end; ++i) add.insert(add.end(), {concat(i), concat("player-", i)});
      ask(0, {add});
    }
  }
  [[nodiscard]] uint64_t draft_bytes() const {
    uint64_t bytes = 0;
    for (const HostId host : hosts().nodes()) {
      if (hosts().node(host) != nullptr)
        bytes += hosts().node(host)->store().database()->slot_bytes(protocol::slot_of("app"), engine::kArrivalDatabase);
    }
    return bytes;
  }
  void wait_for_draft() {
    wait([&] { return draft_bytes() > 0; });
  }
  protocol::ReplyValue reply_of(const PipelineCaller& caller) {
    wait([&] { return caller.reply().has_value(); });
    return *caller.reply();
  }

 private:
  static Shape shape() {
    Shape small_pieces{.nodes = 3, .routers = 2};
    small_pieces.piece_bytes = 64;
    return small_pieces;
  }
};

TEST_CASE("Move: both keys of a RENAME can be read while its value is copied", "[draft-values]") {
  SlowCopyScene scene;
  REQUIRE(scene.say({"SET", "app", "old"}) == "OK");
  const PipelineCaller& rename = scene.begin(1, {{"RENAME", "app:board", "app"}});
  scene.pass_ms(50);
  CHECK(scene.say({"GET", "app"}) == "old");
  CHECK(scene.say({"ZSCORE", "app:board", "player-7"}) == "7");
  const uint16_t head = scene.hosts().node(scene.member("app", 0))->port();
  CHECK(scene.ask_at(head, {{"GET", "app"}}).value().text == "old");
  CHECK(scene.draft_bytes() > 0);
  CHECK(scene.reply_of(rename).text == "OK");
  CHECK(scene.ask(0, {{"ZCARD", "app"}}).value().integer == SlowCopyScene::kMembers);
  scene.wait([&] { return scene.draft_bytes() == 0; });
}

TEST_CASE("Move: the draft of a failed attempt is dropped", "[draft-values]") {
  SlowCopyScene scene;
  const PipelineCaller& rename = scene.begin(1, {{"RENAME", "app:board", "app"}});
  scene.pass_ms(50);
  REQUIRE(scene.draft_bytes() > 0);
  scene.world().kill(scene.member(GENERATE("app", "app:board"), 0));
  CHECK(scene.reply_of(rename).text == "OK");
  CHECK(scene.ask(0, {{"ZCARD", "app"}}).value().integer == SlowCopyScene::kMembers);
  scene.wait([&] { return scene.draft_bytes() == 0; });
}

TEST_CASE("Move: a large key is read while it moves, and other keys pass it", "[reads-pass-copies]") {
  SlowCopyScene scene;
  if (GENERATE(false, true)) {
    scene.begin_held_move();
  } else {
    scene.begin_move();
    scene.wait_for_draft();
  }
  CHECK(scene.say({"ZSCORE", "app:board", "player-7"}) == "7");
  for (int i = 0; i < 10; ++i) CHECK(scene.say({"GET", concat("app:", i)}) == concat(i));
  REQUIRE(scene.say({"CLIENT", "UNPAUSE"}) == "OK");
  CHECK(scene.draft_bytes() > 0);
  const Command read = {"ZSCORE", "app:board", "player-7"};
  CHECK(scene.ask(0, {read, {"ZINCRBY", "app:board", "1", "player-7"}, read}).value().text == "8");
}

TEST_CASE("Move: a sweep holds up no key while a transaction has claimed another one", "[sweeps-yield]") {
  constexpr int kClaimed = 40;
  SlowCopyScene scene;
  Command slow = {"ZUNIONSTORE", "sum", concat(kClaimed + 1), "app:board"};
  for (int i = 0; i < kClaimed; ++i) {
    slow.push_back(concat("app:set:", i));
    scene.ask(0, {{"ZADD", slow.back(), "1", "player-7"}});
  }
  const PipelineCaller& claimer = scene.begin(1, {slow});
  scene.begin_move();
  scene.wait_for_draft();
  scene.pass_ms(200);
  std::vector<Command> writes(MoveScene::kJobs);
  for (int i = 0; i < MoveScene::kJobs; ++i) writes[i] = {"SET", concat("app:", i), "new"};
  CHECK(scene.ask(0, writes).value().text == "OK");
  CHECK(scene.draft_bytes() > 0);
  CHECK(scene.reply_of(claimer).integer == SlowCopyScene::kMembers);
  scene.end_move();
}

TEST_CASE("Move: no request fails however long its key is copied", "[copies-renew-waits]") {
  SlowCopyScene scene(75'000);
  const Millis timeout = Settings(kNodeRole).number(Setting::request_timeout_ms);
  scene.begin_move();
  scene.wait_for_draft();
  const Micros began = scene.world().now();
  const PipelineCaller& write = scene.begin(0, {{"ZINCRBY", "app:board", "1", "player-7"}});
  const PipelineCaller& spanning =
      scene.begin(1, {{"MULTI"}, {"DEL", "k1"}, {"ZREM", "app:board", "player-8"}, {"EXEC"}});
  scene.pass_ms(20);
  CHECK(scene.say({"ZSCORE", "app:board", "player-7"}) == "7");  // it passes the write at the same router
  CHECK(scene.reply_of(write).text == "8");
  CHECK(scene.reply_of(spanning).items.size() == 2);
  CHECK(scene.world().now() - began > 5 * timeout * kMicrosPerMilli);
}

TEST_CASE("Move: other clients pass a write to a large key after a bounce", "[clients-wait-apart]") {
  SlowCopyScene scene;
  scene.begin_move();
  scene.wait_for_draft();
  const PipelineCaller& write = scene.begin(0, {{"ZINCRBY", "app:board", "1", "player-7"}});
  scene.pass_ms(20);
  // The head bounces a script that uses a key of another slot, and with it all requests that the router has sent.
  const PipelineCaller& script = scene.begin(0, {{"EVAL", "return redis.call('INCR', 'far')", "1", "app:new"}});
  scene.pass_ms(50);
  CHECK(scene.say({"SET", "app:1", "passes"}) == "OK");
  CHECK_FALSE(write.reply().has_value());
  CHECK(scene.reply_of(write).text == "8");
  CHECK(scene.reply_of(script).integer == 1);
}

// The pause stops the sweeps, so each key is fetched. A head remembers fewer arrivals than this for other requests.
TEST_CASE("Move: a request for very many keys is answered", "[fetches-in-turn]") {
  constexpr int kKeys = 2 * node::ArrivingKeys::kKnownKeysMax + 10'000;
  MoveScene scene;
  scene.begin_held_move();
  Command exists = {"EXISTS"};
  for (int i = 0; i < kKeys; ++i) exists.push_back(concat("app:", i));
  const protocol::ReplyValue reply = scene.ask(0, {exists}).value();
  INFO(reply.text);
  CHECK(reply.integer == MoveScene::kJobs);
}

TEST_CASE("Move: a FLUSHDB or SWAPDB holds up only its databases", "[flush-locks-its-databases]") {
  MoveScene scene(Shape{.nodes = 3, .routers = 2});
  scene.ask(0, {{"SELECT", "1"}, {"MSET", "app:1", "cached", "k1", "cached"}});
  scene.begin_move();
  const PipelineCaller& flush =
      scene.begin(1, {{"SELECT", "1"}, GENERATE(Command{"FLUSHDB"}, Command{"SWAPDB", "1", "2"})});
  const node::TransactionLocks& locks = scene.hosts().node(scene.member("k1", 0))->store().locks();
  const auto is_locked = [&] {
    return !locks.recorded(protocol::slot_of("k1")).empty() &&
           locks.recorded(protocol::slot_of("k1")).front().keys.empty();
  };
  scene.wait(is_locked);
  CHECK(scene.ask(0, {{"SET", "k1", "w"}, {"EVAL", "return redis.call('get', KEYS[1])", "1", "k1"}}).value().text ==
        "w");
  CHECK(is_locked());
  CHECK(scene.ask(0, {{"EVAL", "return redis.call('move', KEYS[1], 1)", "1", "k1"}}).value().integer == 1);
  scene.wait([&] { return flush.reply().has_value(); });
  scene.end_move();
  CHECK(scene.ask(0, {{"SELECT", "1"}, {"DBSIZE"}}).value().integer == 1);
}

TEST_CASE("Move: a key that is fetched beside a SWAPDB is in the other database afterwards",
          "[flush-locks-its-databases]") {
  MoveScene scene(Shape{.nodes = 3, .routers = 2});
  scene.begin_move();
  const PipelineCaller& swap = scene.begin(1, {{"SWAPDB", "0", "1"}});
  Command exists = {"EXISTS"};
  for (int i = 0; i < MoveScene::kJobs; ++i) exists.push_back(concat("app:", i));
  for (size_t i = 1; !swap.reply() && i < exists.size(); ++i) scene.ask(0, {{"SELECT", "2"}, {"GET", exists[i]}});
  CHECK(scene.ask(0, {{"SELECT", "1"}, exists}).value().integer == MoveScene::kJobs);
}

TEST_CASE("Move: a sweep takes only a small part of a small node", "[sweeps-by-slot]") {
  const auto keys_in_sweep = [](uint64_t maxmemory) {
    node::Sweep sweep = node::Sweep::for_maxmemory(maxmemory);
    while (!sweep.is_full()) REQUIRE(sweep.add(0, "key", 2048));
    return sweep.keys.size();
  };
  CHECK(keys_in_sweep(4 << 20) == 32);
  CHECK(keys_in_sweep(256 << 20) == 128);
  CHECK(keys_in_sweep(0) == 128);
}

TEST_CASE("Move: the keys for one new slot share its records", "[sweeps-by-slot]") {
  constexpr int kTags = 100;
  MoveScene scene;
  const auto switch_by = [&](const char* verb) {
    scene.wait([&] { return scene.ask(0, {{"RING", "RULES", verb, "**", "MOVE"}}).value().integer == 1; });
    scene.end_move();
  };
  switch_by("ADD");
  Command fill = {"MSET"};
  for (int i = 0; i < 40 * kTags; ++i) fill.insert(fill.end(), {concat("{tag", i % kTags, "}", i), "v"});
  REQUIRE(scene.say(fill) == "OK");
  scene.pass_ms(200);
  const uint64_t digest = scene.digest();
  const node::Chains& chains = scene.hosts().node(scene.member("tag1", 0))->store().chains();
  const Sequence before = chains.applied(protocol::slot_of("tag1"));
  switch_by("REMOVE");
  CHECK(chains.applied(protocol::slot_of("tag1")) - before <= 4);
  CHECK(scene.digest() == digest);
}

}  // namespace
}  // namespace chainring::sim
