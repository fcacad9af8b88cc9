// Scenes in which one node fails. With three copies no reply is lost, and with one copy pipelines fail in time.
#include <string>
#include <vector>

#include "base/text.h"
#include "tests/sim/scene.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

const Shape kOnlyServers{.nodes = 3, .clients = 0, .node_clients = 0, .spanning_clients = 0};
constexpr Micros kUsualTimeout = 3 * kMicrosPerSecond;

TEST_CASE("One failure: every popped job reaches its worker", "[replies-kept][safe-retry]") {
  const auto [jobs, bytes] = GENERATE(table<size_t, size_t>({{100, 64 << 10}, {3, 3 << 20}}));
  const Command pop = GENERATE(Command{"LPOP", "jobs"}, Command{"LMOVE", "jobs", "active", "LEFT", "RIGHT"});
  const size_t place = GENERATE(0, 2);
  CAPTURE(jobs, pop[0], place);
  Scene scene(kOnlyServers);
  scene.wait([&] { return scene.is_whole("jobs"); });
  const auto job = [size = bytes](size_t number) { return concat(number, std::string(size, 'j')); };
  for (size_t number = 0; number < jobs; ++number) scene.ask(0, {{"RPUSH", "jobs", job(number)}});
  // The pops are committed, but no reply reaches the router before the node dies.
  for (const HostId node : scene.hosts().nodes()) scene.world().cut(node, scene.hosts().routers()[0], true);
  const PipelineCaller& worker = scene.begin(0, std::vector(jobs, pop));
  scene.wait([&, all = static_cast<int64_t>(jobs)] {
    return scene.ask(1, {{"LLEN", "jobs"}}).value().integer < all * 3 / 4 + 1;
  });
  const HostId victim = scene.member("jobs", place);
  scene.world().kill(victim);
  scene.wait([&] { return scene.chain("jobs").size() == 2; });
  scene.world().heal_all();
  scene.wait([&] { return worker.reply().has_value(); });
  for (size_t number = 0; number < jobs; ++number) {
    CAPTURE(number, worker.replies()[number].text.substr(0, 40));
    REQUIRE((worker.replies()[number].text == job(number)));
  }
}

// Each slot has one copy, and the two keys are on different nodes.
struct FrozenScene : Scene {
  FrozenScene() : Scene(kOnlyServers) {
    wait([&] { return is_whole(healthy); });
    REQUIRE(ask(0, {{"RING", "COPIES", "1"}}).value().kind != protocol::ReplyValue::Kind::error);
    const auto is_single = [](const protocol::TableRange& range) {
      return range.chain.size() == 1 && range.goal.empty() && range.next_epoch == 0;
    };
    wait([&] { return std::ranges::all_of(table().message().ranges, is_single); });
    while (chain(frozen) == chain(healthy)) frozen += 'n';
    ask(0, {{"MSET", healthy, "old", frozen, "old"}});
  }

  // All requests fail in time. Meanwhile another client reads the healthy key, and waits for about a lease at most.
  void check_failure(std::vector<Command> pipeline) {
    pipeline.push_back({"GET", healthy});
    const Micros began = world().now();
    const PipelineCaller& caller = begin(0, pipeline);
    while (!caller.reply()) {
      const Micros asked = world().now();
      REQUIRE(ask(1, {{"GET", healthy}}).value().text == "old");
      REQUIRE(world().now() - asked < kUsualTimeout / 3);
      REQUIRE(world().now() - began < 2 * kUsualTimeout);
    }
    CHECK(caller.reply().value().text == "old");
    for (size_t index = 0; index + 1 < pipeline.size(); ++index)
      REQUIRE(caller.replies()[index].kind == protocol::ReplyValue::Kind::error);
  }

  std::string healthy = "healthy", frozen = "frozen";
};

TEST_CASE_METHOD(FrozenScene, "Outage: a pipeline of any requests fails within two timeouts, and holds no healthy key",
                 "[pipeline-fails-together][silent-head][named-waits][bounded-wait]") {
  const Command mset = {"MSET", healthy, "new", frozen, "new"};
  const Command strays = {"EVAL", "redis.call('set', KEYS[1], 'new') redis.call('set', ARGV[1], 1)", "1", healthy,
                          frozen};
  const std::vector<std::vector<Command>> kinds = {{mset},
                                                   {{"SET", frozen, "1"}},
                                                   {strays},
                                                   {{"DBSIZE"},
                                                    mset,
                                                    {"WATCH", frozen},
                                                    {"BLPOP", frozen, "0"},
                                                    {"RENAME", frozen, healthy},
                                                    strays,
                                                    {"MGET", healthy, frozen}}};
  const size_t kind = GENERATE(0, 1, 2, 3);
  const size_t count = GENERATE_COPY(as<size_t>{}, 1, 20, kind < 2 ? 3000 : 100);
  CAPTURE(kind, count);
  std::vector<Command> pipeline(count);
  for (size_t index = 0; index < count; ++index) pipeline[index] = kinds[kind][index % kinds[kind].size()];
  world().pause(member(frozen, 0), 100 * kUsualTimeout);
  check_failure(pipeline);
}

TEST_CASE_METHOD(FrozenScene, "Outage: two heads that do not hear each other release their keys", "[silent-head]") {
  if (GENERATE(true, false)) std::swap(healthy, frozen);
  world().cut(member(healthy, 0), member(frozen, 0), true);
  world().cut(member(frozen, 0), member(healthy, 0), true);
  check_failure(std::vector(20, Command{"MSET", healthy, "new", frozen, "new"}));
}

}  // namespace
}  // namespace chainring::sim
