// How many network delays a read of several slots takes, and that it sees no part of a transaction.
#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

struct ReadScene : Scene {
  static constexpr Micros kDelay = 10 * kMicrosPerMilli;

  explicit ReadScene(size_t nodes, uint64_t seed = 7) : Scene({.nodes = nodes, .founders = nodes}, seed) {
    wait([this] { return is_whole("a") && is_whole("b") && is_whole("c"); });
    REQUIRE(ask(0, {{"MSET", "a", "0", "b", "0", "c", "0"}}).value().text == "OK");
    world().run_until(world().now() + kMicrosPerSecond);
  }
  // Those between the client and its router do not count.
  Micros delays_of(const std::vector<Command>& commands) {
    world().faults() = {.delay_least = kDelay, .delay_most = 1};
    return (time_of(commands) - time_of({{"PING"}}) + kDelay / 2) / kDelay;
  }
  Micros time_of(const std::vector<Command>& commands) {
    const Micros began = world().now();
    REQUIRE(ask(0, commands).value().kind != protocol::ReplyValue::Kind::error);
    return world().now() - began;
  }
};

TEST_CASE("Joint reads: thirty pipelined transactions that only read take one round trip", "[snapshot-read]") {
  ReadScene scene(3);
  std::vector<Command> commands;
  for (int i = 0; i < 30; ++i) {
    commands.insert(commands.end(), {{"MULTI"}, {"GET", "a"}, {"HGETALL", concat("h", i)}, {"EXEC"}});
  }
  CHECK(scene.delays_of(commands) == 2);
  CHECK(scene.delays_of({30, Command{"SUNION", "s", "t", "u"}}) == 2);
}

TEST_CASE("Joint reads: pipelined MGETs and GETs take one round trip", "[joint-read]") {
  ReadScene scene(GENERATE(size_t{3}, size_t{6}));
  std::vector<Command> commands;
  for (int i = 0; i < 100; ++i) {
    commands.insert(commands.end(), {{"MGET", "a", "b", concat("k", i), concat("l", i)}, {"GET", concat("k", i / 2)}});
  }
  scene.time_of(commands);  // a node counts quiet times only from the first question on
  scene.world().run_until(scene.world().now() + kMicrosPerSecond);
  CHECK(scene.delays_of(commands) == 2);
}

TEST_CASE("Joint reads: a snapshot shows no part of a transaction", "[snapshot-read][prepared-hidden]") {
  ReadScene scene(3, GENERATE(uint64_t{1}, uint64_t{2}));
  const Command script = {"EVAL", "for _, key in ipairs(KEYS) do redis.call('incr', key) end", "3", "a", "b", "c"};
  const PipelineCaller& writer = scene.begin(1, {100, script});
  while (!writer.reply()) {
    const protocol::ReplyValue seen = scene.ask(0, {{"MULTI"}, {"GET", "a"}, {"GET", "b"}, {"EXEC"}}).value();
    REQUIRE(seen.items.at(0).text == seen.items.at(1).text);
  }
}

// The key `early` and the key `late` have no node in common.
struct ApartScene : ReadScene {
  explicit ApartScene(uint64_t seed) : ReadScene(6, seed) {
    const auto meets_early = [this](MemberId id) { return ring::contains(chain(early), id); };
    for (int i = 0; std::ranges::any_of(chain(late), meets_early); ++i) {
      early = concat("e", i);
      late = concat("l", i);
    }
    REQUIRE(ask(0, {{"MSET", early, "old", late, "old"}}).value().text == "OK");
    for (int i = 0; i < 100; ++i) REQUIRE(ask(0, {{"EXISTS", early, late}}).value().integer == 2);
    world().run_until(world().now() + kMicrosPerSecond);
  }

  std::string early = "a", late = "a";
};

TEST_CASE("Quiet snapshot: reads at several nodes take one round trip", "[quiet-snapshot]") {
  ApartScene scene(7);
  CHECK(scene.delays_of({{"MULTI"}, {"GET", scene.early}, {"STRLEN", scene.late}, {"EXEC"}}) == 2);
  CHECK(scene.delays_of({30, Command{"MGET", scene.early, scene.late}}) == 2);
}

// The router 0 reaches the members of `late` only after another client has changed `early`, and then `late`.
TEST_CASE("Quiet snapshot: a slow read does not mix two moments", "[quiet-snapshot]") {
  const std::string change = GENERATE("SET", "SET and GET", "DEL", "MSET");
  ApartScene scene(GENERATE(range<uint64_t>(1, 4)));
  scene.world().faults() = {.delay_least = 50, .delay_most = 50};
  for (int round = 0; round < 8; ++round) {
    CAPTURE(change, round);
    REQUIRE(scene.ask(1, {{"MSET", scene.early, "old", scene.late, "old"}}).value().text == "OK");
    scene.world().run_until(scene.world().now() + kMicrosPerSecond);
    for (size_t place = 0; place < 3; ++place)
      scene.world().delay_path(scene.hosts().routers()[0], scene.member(scene.late, place), (9 + 4 * round) * 1000);
    const PipelineCaller& reader = scene.begin(0, {{"MGET", scene.early, scene.late}});
    scene.world().run_until(scene.world().now() + kMicrosPerMilli);
    if (change == "MSET") {
      scene.ask(1, {{"MSET", scene.early, "new", scene.late, "new"}});
    } else {
      scene.ask(1, {{"SET", scene.early, "new"}});
      scene.ask(1, {change == "DEL" ? Command{"DEL", scene.late} : Command{"SET", scene.late, "new"}});
    }
    if (change == "SET and GET") scene.ask(1, {30, Command{"GET", scene.late}});
    scene.wait([&] { return reader.reply().has_value(); });
    CHECK((reader.reply()->items.at(0).text == "new" || reader.reply()->items.at(1).text == "old"));
    scene.world().heal_all();
  }
}

}  // namespace
}  // namespace chainring::sim
