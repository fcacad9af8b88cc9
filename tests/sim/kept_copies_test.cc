// A node that drops out of its chains keeps its copies, and what becomes of them.

#include "base/text.h"
#include "tests/sim/scene.h"

namespace chainring::sim {
namespace {

class KeptScene : public Scene {
 public:
  explicit KeptScene(Shape shape = {}) : Scene(with_three_nodes(std::move(shape))) {
    wait_for_copies(3);
    REQUIRE(text({"SET", "k", "first"}) == "OK");
  }

  std::string text(const Command& command) { return ask(0, {command}).value().text; }
  void run_for(Micros time) { world().run_until(world().now() + time); }
  void isolate(HostId host) {
    for (HostId other = 0; other < hosts().end(); ++other) {
      world().cut(host, other, true);
      world().cut(other, host, true);
    }
  }
  void wait_for_copies(size_t copies) {
    wait([&] {
      return table().has_ranges() && std::ranges::all_of(table().message().ranges, [&](const auto& range) {
               return range.chain.size() == copies && range.next_epoch == 0;
             });
    });
  }
  // The node at this place in the chain of "k" is cut off until the chains have gone on without it.
  HostId drop_out(size_t place) {
    const HostId host = member("k", place);
    isolate(host);
    wait_for_copies(2);
    return host;
  }
  void bring_back() {
    world().heal_all();
    wait_for_copies(3);
    run_for(kMicrosPerSecond / 10);
    for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
      const auto digest = [&](size_t i) {
        return store(hosts().nodes()[i]).database()->digest(static_cast<Slot>(slot));
      };
      if (digest(0) != digest(1) || digest(0) != digest(2)) FAIL("the copies of slot " << slot << " differ");
    }
  }
  void kill_all_but(HostId kept, bool restarts) {
    for (const HostId host : hosts().nodes()) {
      if (host == kept) continue;
      world().kill(host);
      if (restarts) world().start(host);
    }
    run_for(3 * kMicrosPerSecond);
  }
  [[nodiscard]] const node::Store& store(HostId host) const { return hosts().node(host)->store(); }
  [[nodiscard]] uint64_t slots_copied(HostId host) const { return store(host).chains().learner().slots_copied(); }

 private:
  static Shape with_three_nodes(Shape shape) {
    shape.nodes = 3;
    return shape;
  }
};

TEST_CASE("Kept copies: a node that returns fetches only what it has missed", "[kept-copy][missed-records]") {
  const bool has_logs = GENERATE(false, true);
  KeptScene scene({.saves = has_logs, .logs = has_logs});
  scene.run_for(7 * kMicrosPerSecond);  // the first copies in the logs settle
  const HostId away = scene.member("k", GENERATE(size_t{0}, size_t{1}, size_t{2}));
  scene.isolate(away);
  REQUIRE(scene.text({"SET", "k", "during the failover"}) == "OK");
  for (int i = 0; i < 100; ++i) REQUIRE(scene.text({"SET", concat("k", i % 30), std::string(9000, 'v')}) == "OK");
  const Micros back_at = scene.world().now();
  scene.bring_back();
  CHECK(scene.world().now() - back_at < 3 * kMicrosPerSecond);
  CHECK(scene.slots_copied(away) == 0);
  for (const HostId host : scene.hosts().nodes()) CHECK(scene.store(host).chains().backlog().bytes() == 0);
}

TEST_CASE("Kept copies: a node catches up while clients write faster than copy-rate", "[missed-records]") {
  constexpr size_t kRate = 50'000;
  KeptScene scene({.copy_rate = kRate});
  REQUIRE(scene.text({"CONFIG", "SET", "compress-strings", "no"}) == "OK");
  const HostId away = scene.drop_out(2);
  const auto write_for_a_tenth_of_a_second = [&] {
    REQUIRE(scene.text({"SET", "k", std::string(kRate / 5, 'v')}) == "OK");
    scene.run_for(kMicrosPerSecond / 10);
  };
  for (int i = 0; i < 30; ++i) write_for_a_tenth_of_a_second();
  scene.world().heal_all();
  const Micros back_at = scene.world().now();
  while (scene.table().range(protocol::slot_of("k")).chain.size() < 3) {
    REQUIRE(scene.world().now() - back_at < 20 * kMicrosPerSecond);
    write_for_a_tenth_of_a_second();
  }
  CHECK(scene.world().now() - back_at > 5 * kMicrosPerSecond);  // The rate still applies to what the node has missed.
  scene.bring_back();
  CHECK(scene.slots_copied(away) == 0);
}

TEST_CASE("Kept copies: a former head replaces the slot in which it has an uncommitted record", "[kept-copy]") {
  KeptScene scene;
  const HostId head = scene.member("k", 0);
  scene.isolate(head);
  REQUIRE(scene.ask_at(scene.world().port(head), {{"SET", "k", "lost"}}).value().text.starts_with("TIMEOUT"));
  for (int writes = GENERATE(0, 1, 2); writes > 0; --writes) REQUIRE(scene.text({"SET", "{k}2", "v"}) == "OK");
  scene.bring_back();
  CHECK(scene.slots_copied(head) == 1);
  CHECK(scene.text({"GET", "k"}) == "first");
}

TEST_CASE("Kept copies: only the slot whose writes exceed the backlog is copied", "[missed-records]") {
  constexpr uint64_t kMemory = 16 << 20;
  KeptScene scene({.maxmemory = kMemory});
  const HostId away = scene.drop_out(2);
  REQUIRE(scene.text({"SET", "quiet", "v"}) == "OK");
  for (int i = 0; i < 40; ++i) {
    REQUIRE(scene.text({"SET", concat("{k}", i), std::string(i % 2 == 0 ? 50'000 : 1, 'v')}) == "OK");
    CHECK(scene.store(scene.member("k", 1)).chains().backlog().bytes() <= kMemory / 32);
  }
  scene.bring_back();
  CHECK(scene.slots_copied(away) == 1);
}

TEST_CASE("Kept copies: a node returns to all chains of a cache that is full", "[kept-copy]") {
  KeptScene scene({.maxmemory = 8 << 20});
  for (int i = 0; scene.text({"SET", concat("k", i), std::string(20'000, 'v')}) == "OK";) REQUIRE(++i < 1000);
  const HostId away = scene.drop_out(1);
  scene.bring_back();
  CHECK(scene.slots_copied(away) == 0);
}

TEST_CASE("Kept copies: they make room for current keys, which are not evicted for them", "[kept-copy]") {
  KeptScene scene({.evicts = GENERATE(true, false), .maxmemory = 8 << 20});
  REQUIRE(scene.text({"CONFIG", "SET", "compress-strings", "no"}) == "OK");
  const auto fill = [&](std::string_view tag) {
    for (int i = 0; i < 300; ++i) REQUIRE(scene.text({"SET", concat(tag, i), std::string(20'000, 'v')}) == "OK");
  };
  fill(GENERATE("spread", "{a}", "{b}"));  // all slots, the slot 15495, or the slot 3300
  scene.drop_out(1);
  REQUIRE(scene.text({"FLUSHALL"}) == "OK");
  fill("{f}");  // the slot 3168
  scene.bring_back();
  CHECK(scene.ask(0, {{"DBSIZE"}}).value().integer == 300);
}

TEST_CASE("Kept copies: one from before an empty start is replaced, although its sequence number fits", "[kept-copy]") {
  KeptScene scene;
  scene.kill_all_but(scene.drop_out(2), true);
  REQUIRE(scene.ask(0, {{"RING", "SERVE-EMPTY", "0-16383"}}).value().integer == kSlotCount);
  REQUIRE(scene.text({"SET", "k", "second"}) == "OK");
  scene.bring_back();
  CHECK(scene.text({"GET", "k"}) == "second");
}

TEST_CASE("Kept copies: one from before a load from disk is replaced, although its sequence number fits",
          "[kept-copy]") {
  KeptScene scene({.saves = true, .logs = true});
  const HostId head = scene.member("k", 0);
  scene.isolate(head);
  REQUIRE(scene.ask_at(scene.world().port(head), {{"SET", "k", "lost"}}).value().text.starts_with("TIMEOUT"));
  REQUIRE(scene.text({"SET", "k", "second"}) == "OK");
  scene.run_for(3 * kMicrosPerSecond);
  scene.kill_all_but(head, true);
  scene.bring_back();
  CHECK(scene.text({"GET", "k"}) == "second");
}

TEST_CASE("Kept copies: they are served only when an operator says so", "[kept-copy][serve-older]") {
  const auto [restarts, has_logs] = GENERATE(table<bool, bool>({{true, false}, {false, false}, {false, true}}));
  KeptScene scene({.repair_after = 2000, .saves = has_logs, .logs = has_logs});
  const HostId away = scene.drop_out(2);
  REQUIRE(scene.text({"SET", "k", "second"}) == "OK");
  scene.kill_all_but(away, restarts);
  CHECK(scene.text({"RING", "LOST"}).find("may_have_kept") != std::string::npos);
  scene.world().heal_all();
  scene.run_for(3 * kMicrosPerSecond);
  CHECK_THAT(scene.text({"GET", "k"}), Catch::Matchers::StartsWith("CLUSTERDOWN"));
  CHECK(scene.text({"RING", "STATUS"}).find("have kept older copies of 16384") != std::string::npos);
  Command serve = {"RING", "SERVE-OLDER"};
  if (!restarts) {
    CHECK(scene.text(serve).find("is only absent") != std::string::npos);
    serve.emplace_back("GONE");
    for (const MemberId id : scene.chain("k")) serve.push_back(scene.table().member(id)->name);
  }
  REQUIRE(scene.text(serve) == "OK");
  CHECK(scene.text({"GET", "k"}) == "first");
  if (!restarts) scene.kill_all_but(away, true);
  scene.bring_back();
}

TEST_CASE("Kept copies: what a node has caught up on is in its log", "[kept-copy][crash-kept]") {
  KeptScene scene({.saves = true, .logs = true});
  const HostId away = scene.drop_out(2);
  REQUIRE(scene.text({"SET", "k", "second"}) == "OK");
  scene.run_for(7 * kMicrosPerSecond);
  scene.bring_back();
  scene.kill_all_but(away, false);
  CHECK(scene.text({"RING", "STATUS"}).find("only one copy is left of 16384") != std::string::npos);
  scene.world().kill(away);
  scene.world().start(away);
  scene.wait([&] { return scene.text({"GET", "k"}) == "second"; });
}

}  // namespace
}  // namespace chainring::sim
