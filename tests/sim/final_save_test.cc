// Nodes that are stopped while no leader helps them, scene by scene. `cluster_sim --restart` does the same at random.
#include <map>

#include <catch2/catch.hpp>

#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

class LeaderlessScene : public StopScene {
 public:
  explicit LeaderlessScene(int copies = 3, size_t nodes = 3) : StopScene(copies, nodes) {
    world().on_end = [this](HostId host) { outcomes[host] = world().process(host)->outcome(); };
  }

  void pass(Micros seconds) { world().run_until(world().now() + seconds * kMicrosPerSecond); }
  void kill(const std::vector<HostId>& killed) {
    for (const HostId host : killed) world().kill(host);
  }
  void start(const std::vector<HostId>& started) {
    for (const HostId host : started) world().start(host);
  }
  // The nodes' own messages still reach the coordinators.
  void deafen(const std::vector<HostId>& nodes) {
    for (const HostId host : nodes) {
      for (const HostId coordinator : hosts().coordinators()) world().cut(coordinator, host, true);
    }
  }
  void stop_without_leader() {
    kill(hosts().coordinators());
    end(hosts().nodes());
    cut_power();
  }
  // Waits until the running nodes alone serve all slots, with all copies.
  void recover() {
    wait([&] {
      const auto runs = [&](MemberId id) { return hosts().node_of(id) != nullptr; };
      return hosts().leader() != nullptr && std::ranges::all_of(ring().ranges(), [&](const auto& range) {
               return range.next_epoch == 0 && std::ranges::all_of(range.chain, runs);
             });
    });
    settle();
  }
  // Whether the node has promised an epoch for slot 0 that can be activated, and is in its chain.
  [[nodiscard]] bool has_promised(HostId host) const {
    const node::Node& one = *hosts().node(host);
    if (!one.table().has_ranges()) return false;
    const protocol::TableRange& range = one.table().range(0);
    return ring::contains(range.next_chain, one.self());
  }

  std::map<HostId, Status> outcomes;  // of the last process that ended by itself
};

TEST_CASE("Final save: nodes that are stopped after the coordinators keep all keys",
          "[final-save][crash-seal][data-kept]") {
  const auto [copies, nodes] = GENERATE(table<int, size_t>({{1, 3}, {3, 3}, {3, 5}}));
  LeaderlessScene scene(copies, nodes);
  scene.end(scene.hosts().coordinators());
  for (const HostId host : scene.hosts().nodes()) {
    scene.end({host});
    CHECK(scene.outcomes.at(host).ok());
  }
  scene.cut_power();
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
  scene.wait([&] { return scene.disk(0).list()->empty(); });
}

TEST_CASE("Final save: does not wait for drain-timeout-ms when a minority of the coordinators runs") {
  LeaderlessScene scene;
  scene.kill({scene.hosts().coordinators()[0], scene.hosts().coordinators()[1]});
  const Micros asked_at = scene.world().now();
  scene.end(scene.hosts().nodes());
  CHECK(scene.world().now() - asked_at < 4 * kMicrosPerSecond);
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: the node takes no write when the leader returns meanwhile", "[final-save]") {
  LeaderlessScene scene;
  const HostId tail = scene.member("k1", 2), head = scene.member("k1", 0);
  const auto applied = [&](HostId host) {
    return scene.hosts().node(host)->store().chains().applied(protocol::slot_of("k1"));
  };
  const Sequence saved = applied(tail);
  scene.kill(scene.hosts().coordinators());
  scene.world().request_stop(tail);
  scene.wait([&] { return !scene.disk(tail - scene.node(0)).list()->empty(); });
  REQUIRE_FALSE(scene.hosts().node(tail)->store().chains().view(protocol::slot_of("k1")).active);
  scene.world().pause(tail, 2 * kMicrosPerSecond);
  scene.start(scene.hosts().coordinators());
  scene.wait([&] { return scene.hosts().node(head)->lease().valid(scene.world().local_now(head).mono); });
  const PipelineCaller& writer = scene.begin(0, {{"SET", "k1", "new"}});
  scene.wait([&] { return applied(head) > saved; });
  REQUIRE(scene.chain("k1").size() == 3);
  scene.wait([&] {
    if (scene.world().running(tail)) REQUIRE(applied(tail) == saved);
    return !scene.world().running(tail) && writer.reply();
  });
  CHECK(scene.outcomes.at(tail).ok());
  scene.start_all();
  scene.recover();
  CHECK(scene.say({"GET", "k1"}) == "new");
}

TEST_CASE("Final save: the files of a node that the chains went on without bring nothing back", "[log-of-the-chain]") {
  LeaderlessScene scene;
  scene.deafen({scene.node(0)});
  scene.end({scene.node(0)});
  REQUIRE_FALSE(scene.disk(0).list()->empty());
  scene.world().heal_all();
  REQUIRE(scene.say({"FLUSHALL"}) == "OK");
  SECTION("the others are killed") {
    scene.cut_power();
    scene.start_all();
    scene.recover();
    CHECK(scene.keys() == 0);
  }
  SECTION("its next process is in the chains, and is killed; the files of the others are damaged") {
    scene.start_all();
    scene.wait([&] { return scene.is_whole("k1"); });
    scene.recover();
    scene.kill(scene.hosts().coordinators());
    scene.kill({scene.node(0)});
    scene.end({scene.node(1), scene.node(2)});
    for (const size_t i : {1, 2}) {
      const std::vector<std::string> names = *scene.disk(i).list();
      for (const std::string& name : names) scene.disk(i).replace_contents(name, "REDIS");
    }
    scene.start_all();
    scene.pass(5);
    CHECK_THAT(scene.say({"RING", "STATUS"}), Catch::Contains("no running node has the files of 16384 slots"));
  }
}

TEST_CASE("Final save: files wait for a member that is only absent", "[memory-before-disk]") {
  LeaderlessScene scene;
  scene.kill(scene.hosts().coordinators());
  scene.end({scene.node(0), scene.node(1)});
  const int way = GENERATE(0, 1, 2);
  if (way > 0) scene.kill({scene.node(2)});
  if (way == 0) scene.world().pause(scene.node(2), 6 * kMicrosPerSecond);
  scene.start(scene.hosts().coordinators());
  scene.start({scene.node(0), scene.node(1)});
  scene.pass(way == 1 ? 70 : 4);  // once for longer than repair-after-ms
  REQUIRE(scene.ring().stop().seals.empty());
  const std::string status = scene.say({"RING", "STATUS"});
  CHECK_THAT(status,
             Catch::Contains("they wait for n3") && Catch::Contains("--gone n3; 16384 of these slots are saved"));
  if (way == 1) scene.start_all();
  if (way == 2) CHECK(scene.ask(0, {{"RING", "SERVE-EMPTY", "0-16383", "GONE", "n3"}})->integer == 0);
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: copies that differ are not mixed", "[one-log-wins]") {
  LeaderlessScene scene;
  const HostId head = scene.member("k1", 0), middle = scene.member("k1", 1), tail = scene.member("k1", 2);
  scene.world().cut(head, middle, true);
  const auto applied = [&] { return scene.hosts().node(head)->store().chains().applied(protocol::slot_of("k1")); };
  const Sequence committed = applied();
  scene.begin(0, {{"APPEND", "k1", "+"}});
  scene.wait([&] { return applied() > committed; });
  scene.kill(scene.hosts().coordinators());
  scene.kill(scene.hosts().routers());
  const bool head_is_last = GENERATE(false, true);
  scene.end({middle, head_is_last ? tail : head});
  scene.end({head_is_last ? head : tail});
  scene.world().heal_all();
  scene.start_all();
  scene.start(scene.hosts().routers());
  scene.recover();
  scene.pass(1);
  CHECK(scene.say({"GET", "k1"}) == (head_is_last ? "v+" : "v"));
}

TEST_CASE("Final save: nothing begins empty while the only node with files is away again", "[log-noted-first]") {
  LeaderlessScene scene;
  scene.kill(scene.hosts().coordinators());
  scene.kill({scene.node(1), scene.node(2)});
  scene.end({scene.node(0)});
  scene.start(scene.hosts().coordinators());
  scene.start({scene.node(0)});
  scene.wait([&] { return scene.hosts().node(scene.node(0))->self() != kNoMember; });
  scene.cut_power();
  scene.start(scene.hosts().coordinators());
  scene.start({scene.node(1), scene.node(2)});
  scene.pass(40);
  CHECK_THAT(scene.say({"RING", "STATUS"}), Catch::Contains("n1 does not run"));
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: files stay while some of their slots still wait for a member", "[old-logs-stay]") {
  LeaderlessScene scene(2, 5);
  scene.kill(scene.hosts().coordinators());
  scene.kill({scene.node(4)});
  scene.end({scene.node(0), scene.node(1), scene.node(2), scene.node(3)});
  scene.start(scene.hosts().coordinators());
  scene.start({scene.node(0), scene.node(1), scene.node(2), scene.node(3)});
  scene.pass(70);  // the other slots get all their copies
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: stands in for the files of a seal that the nodes never heard of", "[final-save]") {
  LeaderlessScene scene;
  for (const HostId host : scene.hosts().nodes()) scene.world().request_stop(host);
  scene.world().after_turn = [&](HostId host) {
    if (scene.hosts().is_node(host) && scene.has_promised(host)) scene.deafen({host});
  };
  scene.wait([&] { return !scene.ring().stop().seals.empty(); });
  scene.world().after_turn = nullptr;
  scene.end(scene.hosts().nodes());
  REQUIRE_THAT(scene.disk(0).list()->at(1), Catch::Contains("-final-"));  // the first one may be the map
  scene.world().heal_all();
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: has the slots of a first chain that was activated without the node's knowledge",
          "[final-save][void-at-activation]") {
  LeaderlessScene scene;
  scene.stop_without_leader();
  scene.start_all();
  scene.world().after_turn = [&](HostId host) {
    if (scene.hosts().is_node(host) && scene.has_promised(host)) scene.deafen({host});
  };
  scene.wait([&] { return scene.hosts().leader() != nullptr && !scene.ring().stop().seals.empty(); });
  scene.wait([&] { return scene.ring().stop().seals.empty(); });
  scene.world().after_turn = nullptr;
  scene.stop_without_leader();
  scene.world().heal_all();
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: a node with a full disk exits with an error, and the other copies count") {
  LeaderlessScene scene;
  scene.kill(scene.hosts().coordinators());
  scene.end({scene.node(0), scene.node(1)});
  scene.disk(2).cut_power_after(40);  // the log that ends latest has only some of the slots
  scene.end({scene.node(2)});
  CHECK_THAT(std::string(scene.outcomes.at(scene.node(2)).message()),
             Catch::StartsWith("the slots could not be saved"));
  scene.cut_power();
  scene.start_all();
  scene.recover();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Final save: with save-on-stop off, nothing is saved and no node fails") {
  LeaderlessScene scene;
  REQUIRE(scene.say({"CONFIG", "SET", "save-on-stop", "no"}) == "OK");
  scene.stop_without_leader();
  for (const auto& [host, outcome] : scene.outcomes) CHECK(outcome.ok());
  CHECK(scene.disk(0).list()->empty());
}

TEST_CASE("Final save: clocks that went back meanwhile stop no deadline") {
  LeaderlessScene scene;
  REQUIRE(scene.say({"SET", "brief", "v", "EX", "20"}) == "OK");
  scene.stop_without_leader();
  for (HostId host = 0; host <= scene.node(2); ++host) scene.world().set_wall(host, -3600 * kMillisPerSecond);
  scene.start_all();
  scene.recover();
  CHECK(scene.say({"GET", "brief"}) == "v");
  scene.pass(21);
  CHECK(scene.keys() == StopScene::kKeys);
}

}  // namespace
}  // namespace chainring::sim
