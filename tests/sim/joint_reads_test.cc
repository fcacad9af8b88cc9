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

}  // namespace
}  // namespace chainring::sim
