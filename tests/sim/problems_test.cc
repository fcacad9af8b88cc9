// Each scene provokes a problem, does what the status advises, and sees the problem go. The problems that need real
// processes are tested with tests/cluster/advice.py.

#include <iterator>
#include <sstream>

#include "protocol/wire/problems.h"
#include "tests/sim/stop_scene.h"

namespace chainring::sim {
namespace {

using protocol::Problem;

Shape with_disks() { return {.nodes = 3, .nodes_per_host = 1, .routers = 1, .saves = true}; }
Shape with_logs() { return {.nodes = 3, .routers = 1, .saves = true, .logs = true}; }

class ProblemScene : public StopScene {
 public:
  explicit ProblemScene(const Shape& shape = with_disks(), int copies = 3) : StopScene(copies, shape) {}

  // Waits until the status advises these words and the metric shows the problem. `obey` does what the words say. The
  // problem then has to leave both.
  void follow(Problem problem, std::string_view words, const std::function<void()>& obey) {
    INFO(protocol::spec_of(problem).kind);
    await(problem, words);
    obey();
    poll([&] { return advice(problem).empty() && is_exported(problem, 0); });
  }
  // The same for words that are a command.
  void follow(Problem problem, const std::string& words) {
    follow(problem, words, [&] { type(words); });
  }
  void await(Problem problem, std::string_view words = " ") {
    poll([&] { return advice(problem).find(words) != std::string::npos && is_exported(problem, 1); });
  }

  // It tries again when the reply says so.
  void type(const std::string& line) {
    std::istringstream words(line);
    const Command command(std::istream_iterator<std::string>(words), {});
    std::string reply;
    poll([&] {
      reply = say(command);
      return !reply.starts_with("TRYAGAIN");
    });
    REQUIRE(reply == "OK");
  }
  void run_for(Millis time) { world().run_until(world().now() + time * kMicrosPerMilli); }
  void isolate(HostId host) {
    for (HostId other = 0; other < hosts().end(); ++other) {
      world().cut(host, other, true);
      world().cut(other, host, true);
    }
  }
  void crash(const std::vector<HostId>& crashing) {
    for (const HostId host : crashing) world().kill(host);
    for (const HostId host : crashing) world().start(host);
  }
  void restart_in_turn(const std::vector<HostId>& restarting) {
    for (const HostId host : restarting) {
      end({host});
      world().start(host);
      poll([&] { return world().process(host)->readiness(world().local_now(host)).ok(); });
    }
  }
  void let_a_day_pass() {
    for (HostId host = 0; host < hosts().end(); ++host) world().set_wall(host, 24 * 3600 * kMillisPerSecond);
  }
  [[nodiscard]] HostId coordinator(bool leads) {
    return *std::ranges::find_if(hosts().coordinators(), [&](HostId host) {
      return world().running(host) && hosts().coordinator(host)->leads() == leads;
    });
  }
  void replace_leader() {
    world().kill(coordinator(true));
    wait([&] { return hosts().leader() != nullptr; });
  }

 private:
  void poll(const std::function<bool()>& done) {
    const Micros since = world().now();
    while (!done()) {
      if (world().now() > since + 180 * kMicrosPerSecond) FAIL(say({"RING", "STATUS"}));
      run_for(100 + (world().now() - since) / kMicrosPerMilli / 8);
    }
  }
  // It is empty if the status does not have the problem.
  std::string advice(Problem problem) {
    constexpr std::string_view kNext = R"("next":")";
    const std::string status = say({"RING", "STATUS", "JSON"});
    const size_t entry = status.find(concat(R"("kind":")", protocol::spec_of(problem).kind, '"'));
    if (entry == std::string::npos) return {};
    const size_t begin = status.find(kNext, entry) + kNext.size();
    return status.substr(begin, status.find('"', begin) - begin);
  }
  bool is_exported(Problem problem, int value) {
    if (hosts().leader() == nullptr) return false;
    MetricsWriter metrics;
    hosts().leader()->metrics(world().local_now(coordinator(true)), metrics);
    const protocol::ProblemSpec& spec = protocol::spec_of(problem);
    return metrics.text().find(concat("chainring_coordinator_problem{kind=\"", spec.kind, "\",severity=\"",
                                      protocol::severity_name(spec.severity), "\"} ", value)) != std::string::npos;
  }
};

TEST_CASE("Advice: nodes that are cut off are reconnected, and keep their keys", "[advice-works][one-problem-table]") {
  ProblemScene scene;
  for (const HostId host : scene.hosts().nodes()) scene.isolate(host);
  scene.follow(Problem::slots_standing, "reconnect the nodes that hang or are cut off",
               [&] { scene.world().heal_all(); });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: an evict-only with a line end is corrected", "[advice-works]") {
  ProblemScene scene;
  scene.type("CONFIG SET evict-only prefix=cache:\\x0a");
  scene.follow(Problem::list_odd, "CONFIG SET evict-only 'prefix=cache:'",
               [&] { scene.type("CONFIG SET evict-only 'prefix=cache:'"); });
}

TEST_CASE("Advice: a cache without a limit gets one", "[advice-works]") {
  ProblemScene scene;
  scene.type("CONFIG SET maxmemory 0 maxmemory-policy allkeys-lru");
  scene.follow(Problem::cache_without_limit, "set maxmemory to a size",
               [&] { scene.type("CONFIG SET maxmemory 64mb"); });
}

TEST_CASE("Advice: the nodes beside the last copy are started again", "[advice-works]") {
  ProblemScene scene;
  scene.world().kill(scene.node(0));
  scene.world().kill(scene.node(1));
  scene.follow(Problem::one_copy_left, "bring the other nodes back", [&] { scene.start_all(); });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: no line gives up keys of which a node has kept older copies", "[advice-works]") {
  const bool restarts = GENERATE(true, false);
  ProblemScene scene;
  scene.isolate(scene.node(2));
  scene.run_for(3000);
  scene.world().kill(scene.node(0));
  scene.world().kill(scene.node(1));
  if (restarts) scene.start_all();
  scene.await(restarts ? Problem::slots_lost : Problem::slots_standing);
  CHECK_THAT(scene.say({"RING", "STATUS"}), Catch::Contains("wait for n3, which may have kept older copies"));
  scene.world().heal_all();
  scene.follow(Problem::older_copies_kept, restarts ? "chainring serve-older to" : "chainring serve-older --gone", [&] {
    CHECK_THAT(scene.say({"RING", "STATUS"}), !Catch::Contains("serve-empty"));
    scene.type(restarts ? "RING SERVE-OLDER" : "RING SERVE-OLDER GONE n1 n2");
  });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: a node is started with the files that were missing", "[advice-works]") {
  ProblemScene scene(with_disks(), 1);
  scene.type("RING SHUTDOWN");
  scene.end(scene.hosts().nodes());
  const testing::SimDisk::Files files = scene.disk(0).files();
  scene.disk(0).wipe();
  scene.start_all();
  scene.follow(Problem::files_missing, "start these nodes with their directories", [&] {
    scene.end({scene.node(0)});
    scene.disk(0).restore(files);
    scene.start_all();
  });
  scene.settle();
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: an empty start is reported for a day, also by the next leader", "[advice-works]") {
  ProblemScene scene;
  scene.crash(scene.hosts().nodes());
  scene.await(Problem::began_empty);
  scene.replace_leader();
  scene.follow(Problem::began_empty, "disappears after a day", [&] { scene.let_a_day_pass(); });
}

TEST_CASE("Advice: logs that are behind are repaired or switched off", "[advice-works]") {
  ProblemScene scene(with_logs());
  scene.disk(0).set_full(true);
  scene.follow(Problem::log_behind, "the free space of its disk", [&] { scene.disk(0).set_full(false); });
  for (size_t i = 0; i < 3; ++i) scene.disk(i).set_full(true);
  scene.follow(Problem::all_logs_behind, "repair the disk of one", [&] { scene.disk(0).set_full(false); });
  scene.disk(0).set_full(true);
  scene.follow(Problem::all_logs_behind, "CONFIG SET appendonly no");
  scene.type("SET k0 v");
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: logs that do not count are loaded, and that is reported for a day", "[advice-works]") {
  ProblemScene scene(with_logs());
  scene.run_for(8000);
  for (size_t i = 0; i < 3; ++i) scene.disk(i).set_full(true);
  scene.await(Problem::all_logs_behind);
  scene.crash(scene.hosts().nodes());
  for (size_t i = 0; i < 3; ++i) scene.disk(i).set_full(false);
  scene.follow(Problem::no_log_counts, "chainring serve-older loads them", [&] { scene.type("RING SERVE-OLDER"); });
  scene.await(Problem::started_older);
  scene.replace_leader();
  scene.follow(Problem::started_older, "disappears after a day", [&] { scene.let_a_day_pass(); });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: disks that lose synced writes are reported for a day", "[advice-works]") {
  ProblemScene scene(with_logs(), 1);
  scene.run_for(8000);
  const auto noted_length = [&] {
    return scene.ring().stop().append_logs.of(scene.hosts().node(scene.node(0))->self())->length_expected;
  };
  const auto await_next_length = [&] { scene.wait([&, before = noted_length()] { return noted_length() > before; }); };
  await_next_length();
  const testing::SimDisk::Files files = scene.disk(0).files();
  await_next_length();
  scene.cut_power();
  scene.disk(0).restore(files);
  scene.start_all();
  scene.follow(Problem::started_doubtful, "disappears after a day", [&] { scene.let_a_day_pass(); });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: the log is switched on at all nodes", "[advice-works]") {
  ProblemScene scene(with_logs());
  REQUIRE(scene.ask_at(scene.world().port(scene.node(0)), {{"CONFIG", "SET", "appendonly", "no"}}).value().text ==
          "OK");
  scene.follow(Problem::appendonly_differs, "CONFIG SET appendonly yes");
}

TEST_CASE("Advice: a full disk gets room, or saving is turned off", "[advice-works]") {
  const bool has_logs = GENERATE(false, true);
  ProblemScene scene(has_logs ? with_logs() : with_disks());
  scene.disk(0).set_capacity(1000);
  scene.follow(Problem::disk_without_room, "free some space", [&] { scene.disk(0).set_capacity(UINT64_MAX); });
  if (has_logs) return;
  scene.disk(0).set_capacity(1000);
  scene.follow(Problem::disk_without_room, "CONFIG SET save-on-stop no");
}

TEST_CASE("Advice: nodes with read-only directories restart one by one", "[advice-works][unwritable-dir-named]") {
  bool is_writable = false;
  Shape shape = with_disks();
  shape.adapt_facts = [&](std::string_view, session::RoleFacts& facts) {
    if (!is_writable) facts.disk = nullptr;
  };
  ProblemScene scene(shape);
  scene.follow(Problem::dir_unwritable, "chainring restart --rolling", [&] {
    is_writable = true;
    scene.restart_in_turn(scene.hosts().nodes());
  });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: nodes on one machine are spread", "[advice-works]") {
  bool is_spread = false;
  Shape shape = with_disks();
  shape.adapt_facts = [&](std::string_view name, session::RoleFacts& facts) {
    facts.machine = is_spread ? std::hash<std::string_view>()(name) : 1;
  };
  ProblemScene scene(shape);
  scene.follow(Problem::copies_on_one_machine, "over several machines, one node at a time", [&] {
    is_spread = true;
    scene.restart_in_turn(scene.hosts().nodes());
  });
  CHECK(scene.keys() == StopScene::kKeys);
}

TEST_CASE("Advice: protected keys get more memory, or are named as the cache", "[advice-works]") {
  ProblemScene scene;
  scene.type("CONFIG SET maxmemory 4mb maxmemory-policy allkeys-lru");
  std::vector<Command> locks;
  for (int i = 0; i < 4000; ++i) locks.push_back({"SET", concat(std::string(80, 'l'), i), "owner", "NX", "EX", "300"});
  REQUIRE(scene.ask(0, locks).value().text == "OK");
  scene.follow(Problem::protection_exceeded, "raise maxmemory", [&] { scene.type("CONFIG SET maxmemory 64mb"); });
  scene.type("CONFIG SET maxmemory 4mb");
  scene.follow(Problem::protection_exceeded, "evict-only", [&] { scene.type("CONFIG SET evict-only prefix=l"); });
}

TEST_CASE("Advice: a cache that evict-only has left out is added to it", "[advice-works][kept-shown]") {
  ProblemScene scene;
  scene.type("CONFIG SET maxmemory 2mb");
  int written = 0;
  const auto write = [&] { return scene.say({"SET", concat("page:", ++written), std::string(16'000, 'v')}) == "OK"; };
  while (write()) REQUIRE(written < 200);
  scene.await(Problem::writes_refused, "name them in evict-only and then set the policy");
  scene.type("CONFIG SET evict-only prefix=cache:");
  scene.type("CONFIG SET maxmemory-policy allkeys-lru");
  scene.await(Problem::writes_refused, "add it to evict-only");
  scene.follow(Problem::kept_keys_crowd_cache, "add it to evict-only",
               [&] { scene.type("CONFIG SET evict-only prefix=cache:,prefix=page:"); });
  while (written < 400) REQUIRE(write());
  for (int i = 0; i < StopScene::kKeys; ++i) CHECK(scene.say({"GET", concat("k", i)}) == "v");
}

TEST_CASE("Advice: a large slot is named before its nodes are full", "[advice-works][no-crowded-slot]") {
  ProblemScene scene;
  scene.type("CONFIG SET maxmemory 8mb maxmemory-policy noeviction");
  for (int i = 0; i < 100; ++i) REQUIRE(scene.say({"SET", concat("{a}", i), std::string(32'000, 'v')}) == "OK");
  scene.await(Problem::slot_large, "GETKEYSINSLOT 15495");
  scene.follow(Problem::slot_large, "more memory", [&] { scene.type("CONFIG SET maxmemory 64mb"); });
}

TEST_CASE("Advice: a pin ends when its slot is served again", "[advice-works]") {
  Shape shape = with_disks();
  shape.lease = 5000;
  ProblemScene scene(shape);
  scene.say({"LOCK", "ACQUIRE", "lock:job", "ann", "TTL", "60000"});
  REQUIRE(scene.hosts().leader()->state().locks().count() == 1);
  scene.isolate(scene.member("k0", 2));
  scene.begin(0, {{"MULTI"}, {"LOCK", "GUARD", "lock:job", "ann"}, {"SET", "k0", "guarded"}, {"EXEC"}});
  scene.follow(Problem::locks_pinned, "when the nodes serve all slots again", [&] { scene.world().heal_all(); });
  CHECK(scene.say({"GET", "k0"}) == "guarded");
}

TEST_CASE("Advice: a failed backup is shown by every leader until another one succeeds",
          "[advice-works][backup-failure-shown]") {
  ProblemScene scene;
  scene.type("REPLCONF backup-failed no-space");
  scene.await(Problem::backup_failed);
  scene.restart_in_turn(scene.hosts().routers());
  scene.replace_leader();
  scene.follow(Problem::backup_failed, "make another backup", [&] {
    CHECK(scene.say({"RING", "STATUS"}).find("no-space") != std::string::npos);
    scene.type("SAVE");
  });
}

TEST_CASE("Advice: a backup whose router has died is made again", "[advice-works][backup-failure-shown]") {
  ProblemScene scene;
  for (const HostId node : scene.hosts().nodes()) scene.world().cut(scene.hosts().routers()[0], node, true);
  REQUIRE(scene.say({"BGSAVE"}) == "Background saving started");
  scene.run_for(100);
  scene.crash(scene.hosts().routers());
  for (const HostId node : scene.hosts().nodes()) scene.world().cut(scene.hosts().routers()[0], node, false);
  scene.follow(Problem::backup_failed, "make another backup", [&] { scene.type("SAVE"); });
}

TEST_CASE("Advice: a Redlock client gets one address", "[advice-works]") {
  ProblemScene scene({.nodes = 3, .routers = 2, .lease = 5000});
  const auto acquire_at = [&](size_t routers) {
    for (int i = 0; i < 20; ++i) {
      for (size_t router = 0; router < routers; ++router)
        scene.ask(router, {{"SET", "job", concat("a-random-token-of-a-client-", i), "NX", "PX", "500"}});
      scene.run_for(1000);
    }
  };
  acquire_at(2);
  scene.follow(Problem::redlock_on_one_cluster, "give that client one address", [&] { acquire_at(1); });
}

TEST_CASE("Advice: a coordinator comes back, with or without its disk", "[advice-works]") {
  ProblemScene scene;
  const HostId host = scene.coordinator(false);
  scene.world().kill(host);
  scene.follow(Problem::coordinator_missing, "restart it", [&] { scene.start_all(); });
  scene.world().kill(host);
  scene.hosts().disk_of(host).wipe();
  scene.follow(Problem::coordinator_missing, "start it with an empty directory", [&] { scene.start_all(); });
  scene.follow(Problem::coordinator_empty,
               concat("RING COORDINATOR ADD ", scene.world().name(host), " 127.0.0.1:", scene.world().port(host)));
  scene.wait([&] { return scene.hosts().group_is_whole(); });
}

TEST_CASE("Advice: a coordinator whose disk hangs is named, and is not ready", "[advice-works][laggards-named]") {
  ProblemScene scene;
  const HostId host = scene.coordinator(false);
  const auto is_ready = [&] { return scene.world().process(host)->readiness(scene.world().local_now(host)).ok(); };
  scene.stall_disk(host, 10 * kMicrosPerSecond);
  scene.type("SET lock:a owner NX");
  scene.follow(Problem::coordinator_behind, "check its disk", [&] { scene.wait(std::not_fn(is_ready)); });
  scene.wait(is_ready);
}

TEST_CASE("Advice: hanging disks that leave no majority are critical", "[advice-works][laggards-named]") {
  ProblemScene scene;
  for (const HostId host : {scene.coordinator(true), scene.coordinator(false)})
    scene.stall_disk(host, 20 * kMicrosPerSecond);
  scene.say({"SET", "lock:a", "owner", "NX"});
  scene.follow(Problem::coordinators_stalled, "keep all directories", [&] { scene.run_for(20'000); });
}

TEST_CASE("Advice: a restored coordinator is named until all others run", "[advice-works][laggards-named]") {
  ProblemScene scene({.nodes = 3, .coordinators = 5, .routers = 1});
  scene.world().kill(scene.coordinator(false));
  const HostId host = scene.coordinator(false);
  const testing::SimDisk::Files old = scene.hosts().disk_of(host).files();
  scene.type("SET lock:a owner NX");
  scene.run_for(200);
  scene.world().kill(host);
  scene.hosts().disk_of(host).restore(old);
  scene.world().start(host);
  scene.run_for(5000);
  CHECK(scene.say({"RING", "STATUS"}).find("does not count yet: 3 of 5 are available") != std::string::npos);
  CHECK_FALSE(scene.world().process(host)->readiness(scene.world().local_now(host)).ok());
  scene.follow(Problem::coordinator_behind, "start or remove those that do not", [&] { scene.start_all(); });
}

TEST_CASE("Advice: a clock is corrected, and a slow disk is replaced", "[advice-works]") {
  ProblemScene scene(with_logs());
  const HostId host = scene.coordinator(false);
  scene.world().set_wall(host, 5000);
  scene.follow(Problem::clock_odd, "correct the clock", [&] { scene.world().set_wall(host, 0); });
  scene.set_disk_time(host, kMicrosPerSecond);
  scene.follow(Problem::disk_slow, "a faster one", [&] { scene.set_disk_time(host, kDiskJobTakes); });
}

TEST_CASE("Advice: the full disk of a coordinator gets room", "[advice-works][owned-space]") {
  ProblemScene scene(with_logs());
  auto& disk = scene.hosts().disk_of(scene.coordinator(GENERATE(false, true)));
  disk.set_full(true);
  scene.follow(Problem::coordinator_disk_full, "free some space", [&] { disk.set_full(false); });
}

TEST_CASE("Advice: a slow network is repaired", "[advice-works]") {
  ProblemScene scene;
  const auto repair = [&] { scene.world().extra_delay = nullptr; };
  scene.world().extra_delay = [&](HostId from, HostId to, size_t) -> Micros {
    return from == scene.node(0) && to == scene.node(1) ? 60'000 : 0;
  };
  scene.follow(Problem::link_slow, "check the network between their hosts", repair);
  scene.world().extra_delay = [&](HostId from, HostId, size_t) -> Micros { return from == scene.node(0) ? 60'000 : 0; };
  scene.follow(Problem::host_slow, "check the network", repair);
}

TEST_CASE("Advice: a dead link is repaired", "[advice-works]") {
  ProblemScene scene;
  const auto cut = [&](bool is_cut) { scene.world().cut(scene.node(0), scene.node(1), is_cut); };
  cut(true);
  scene.type("FLUSHALL");  // only a link that writes wait for is accused
  scene.follow(Problem::link_dead, "check the network between their hosts", [&] { cut(false); });
}

TEST_CASE("Advice: a host stops freezing", "[advice-works]") {
  ProblemScene scene;
  bool freezes = true;
  const std::function<void()> freeze = [&] {
    if (!freezes) return;
    scene.world().pause(scene.node(0), 3 * kMicrosPerSecond / 2);
    scene.world().at(scene.world().now() + 10 * kMicrosPerSecond, freeze);
  };
  freeze();
  scene.follow(Problem::host_flapping, "the CPU and the swap of that host", [&] { freezes = false; });
}

TEST_CASE("Advice: an upgrade is rolled out and finished", "[advice-works]") {
  ProblemScene scene;
  const Release next{"next", kWireVersion + 1, {}};
  scene.world().install(scene.node(0), next);
  scene.restart_in_turn({scene.node(0)});
  scene.await(Problem::upgrade_unfinished,
              "install the same release on all hosts, and run chainring restart --rolling");
  for (HostId host = 0; host <= scene.hosts().routers().back(); ++host) {
    scene.world().install(host, next);
    scene.restart_in_turn({host});
  }
  scene.follow(Problem::upgrade_unfinished, "chainring upgrade finish", [&] { scene.type("RING UPGRADE FINISH"); });
  CHECK(scene.keys() == StopScene::kKeys);
}

}  // namespace
}  // namespace chainring::sim
