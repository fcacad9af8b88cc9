// The stream to a follower, through events that random faults seldom hit (docs/design/stream.md).
#include "tests/sim/backups/following.h"
#include "tests/sim/move_scene.h"

namespace chainring::sim {
namespace {

class StreamScene : public MoveScene {
 public:
  explicit StreamScene(Shape shape = {.nodes = 3}, bool speaks_cuts = true)
      : MoveScene((shape.stream_backlog = std::max<uint64_t>(shape.stream_backlog, 1) << 20, shape)),
        follower(FollowerClient::add_to(world(), hosts(), speaks_cuts)) {
    catch_up();
  }

  void catch_up() {
    const Micros until = world().now() + 30 * kMicrosPerSecond;
    for (std::string difference; !(difference = difference_from_cluster(follower.data(), hosts())).empty();) {
      INFO(difference);
      REQUIRE(world().now() < until);
      pass_ms(250);
    }
    CHECK(follower.fault().empty());
  }
  // Returns at the beginning of a cut.
  void await_cut() {
    const auto cut = [this] { return cut_number_of(*hosts().node(node(0))); };
    wait([&, before = cut()] { return cut() != before; });
  }
  [[nodiscard]] std::string get(const std::string& key) { return follower.data()->run({"GET", key}).text; }

  FollowerClient& follower;
};

TEST_CASE("Stream: a transaction that spans the end of a cut arrives in one segment",
          "[decision-dates][stream-by-cuts]") {
  StreamScene scene;
  size_t states = 0;
  scene.follower.on_state = [&](protocol::Cut) {
    ++states;
    CHECK(scene.get("a") == scene.get("b"));
    CHECK(scene.get("a") == scene.get("c"));
  };
  scene.world().extra_delay = [](HostId, HostId, size_t) -> Micros { return 10 * kMicrosPerMilli; };
  while (states < 15) scene.ask(0, {{"MULTI"}, {"INCR", "a"}, {"INCR", "b"}, {"INCR", "c"}, {"EXEC"}});
  scene.catch_up();
  CHECK(scene.follower.full_copies() == 1);
}

TEST_CASE("Stream: a follower continues after a failover during its absence", "[resume-by-cut]") {
  StreamScene scene({.nodes = 3}, GENERATE(true, false));
  scene.follower.hang_up(scene.world().now() + 8 * kMicrosPerSecond);
  scene.say({"RPUSH", "list", "before"});
  const HostId head = scene.member("list", 0);
  scene.world().kill(head);
  scene.wait([&] { return scene.chain("list").size() == 2; });
  scene.wait([&] { return scene.say({"RPUSH", "list", "after"}).empty(); });
  scene.world().start(head);
  scene.catch_up();
  CHECK(scene.follower.full_copies() == 1);
}

TEST_CASE("Stream: a follower continues through a rolling restart", "[resume-by-cut]") {
  StreamScene scene;
  for (size_t round = 0; round < 3; ++round) {
    scene.say({"INCR", "rounds"});
    scene.world().kill(scene.node(round));
    scene.wait([&] { return !scene.is_whole("a"); });
    scene.world().start(scene.node(round));
    if (round == 0) scene.follower.hang_up(scene.world().now() + 3 * kMicrosPerSecond);
    scene.settle();
  }
  scene.catch_up();
  CHECK(scene.follower.full_copies() == 1);
}

TEST_CASE("Stream: a follower that has fallen out of the backlog gets a full copy", "[stream-bounded]") {
  StreamScene scene;
  scene.follower.hang_up(scene.world().now() + 5 * kMicrosPerSecond);
  scene.add_long_values("long:", 40, 100'000);
  for (size_t index = 0; index < 3; ++index)
    CHECK(scene.hosts().node(scene.node(index))->store().chains().stream().bytes() <= 1 << 20);
  scene.catch_up();
  CHECK(scene.follower.full_copies() == 2);
}

TEST_CASE("Stream: sweeps send the follower nothing", "[stream-goes-on]") {
  StreamScene scene;
  scene.add_long_values("app:long:", 3, 600'000);
  scene.catch_up();
  const size_t commands = scene.follower.commands(), copies = scene.follower.full_copies();
  scene.begin_move();
  scene.end_move();
  scene.say({"SET", "after", "1"});
  scene.catch_up();
  CHECK(scene.follower.commands() == commands + 1);
  CHECK(scene.follower.full_copies() == copies);
}

TEST_CASE("Stream: the changes of a key in its two slots keep their order", "[moves-in-order]") {
  StreamScene scene;
  for (const char* const verb : {"ADD", "REMOVE", "ADD", "REMOVE"}) {
    std::vector<Command> before, after;
    for (int i = 0; i < 200; ++i) {
      const std::string key = concat("app:", i);
      before.push_back({"SET", key, concat("before ", verb)});
      if (i % 3 == 0) before.push_back({"DEL", key});
      after.push_back({"MSET", key, concat("after ", verb), concat("other", i), verb});
    }
    scene.await_cut();
    scene.ask(0, before);
    scene.begin_move(verb);
    scene.ask(0, after);
    scene.end_move();
    scene.catch_up();
  }
  CHECK(scene.follower.full_copies() == 1);
}

TEST_CASE("Stream: flushes and swaps divide a segment", "[flush-divides]") {
  StreamScene scene({.nodes = 3, .stream_backlog = 8, .begins_unsharded = GENERATE(false, true)});
  scene.await_cut();
  scene.ask(0, {{"MSET", "a", "1", "b", "1"},
                {"SWAPDB", "0", "1"},
                {"MSET", "b", "2", "c", "2"},
                {"MULTI"},
                {"SET", "d", "3"},
                {"FLUSHDB"},
                {"SET", "e", "3"},
                {"EXEC"},
                {"SET", "a", "4"}});
  scene.catch_up();
  CHECK(scene.get("a") + scene.get("d") + scene.get("e") == "43");
  CHECK(scene.follower.full_copies() == 1);
}

TEST_CASE("Stream: a flush at home comes before the writes of a move in the same cut", "[flush-divides]") {
  StreamScene scene({.nodes = 3, .stream_backlog = 8, .begins_unsharded = true});
  const bool flushes_again = GENERATE(false, true);
  scene.await_cut();
  scene.ask(0, {{"FLUSHDB"}, {"SET", "a", "at home"}});
  REQUIRE(scene.ask(0, {{"RING", "RULES", "REMOVE", "**", "MOVE"}}).value().integer == 1);
  scene.wait([&] { return !scene.table().placement().has_one_slot(); });
  scene.ask(0, {{"SET", "a", "spread"}});
  if (flushes_again) scene.ask(0, {{"SWAPDB", "0", "1"}});
  scene.end_move();
  scene.catch_up();
  CHECK(scene.follower.full_copies() == 1);
}

TEST_CASE("Stream: a flush of only some slots costs a full copy", "[flush-divides]") {
  StreamScene scene;
  REQUIRE(scene.ask_at(scene.hosts().node(scene.node(0))->port(), {{"FLUSHALL"}}).value().text == "OK");
  scene.catch_up();
  CHECK(scene.follower.full_copies() == 2);
  CHECK_FALSE(scene.follower.data()->keys().empty());
}

}  // namespace
}  // namespace chainring::sim
