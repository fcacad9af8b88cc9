// A change of the placement rules stays in force when the data goes back to an append-only log.
#include "node/disk/log_loading.h"
#include "node/keys/moved_keys_check.h"
#include "tests/node/disk/log_rig.h"

namespace chainring::node::test {
namespace {

TEST_CASE("MovedKeysCheck.statement: waits until no start from the log can bring a moved key back",
          "[rules-after-logs]") {
  testing::SimDisk disk;
  LogRig rig(disk);
  rig.serve();
  std::string key;
  for (int i = 0; key.empty() || protocol::slot_of(key) != 1; ++i) key = concat("bull:q:", i);
  rig.write({"SET", key, "v"});
  rig.pass(7 * kSecond);
  const protocol::Cut before_removal = rig.view.cut.number();
  rig.write({"DEL", key});
  rig.map.rules_change = 1;
  rig.map.next_rules = {"bull:(*):**"};
  rig.apply_map();
  MovedKeysCheck check;
  MovedKeysGate gate;
  check.follow(rig.view.table, gate);
  check.work({*rig.store.database(), rig.store.chains(), rig.store.locks(), rig.view.table.placement(), gate}, 100'000,
             0);
  const auto is_stated = [&] {
    const MovedKeysCheck::Marks marks{rig.log.marks(), rig.log.synced_marks()};
    return !check.statement(rig.store.chains(), rig.view.table, rig.view.self, marks).runs.empty();
  };
  REQUIRE_FALSE(is_stated());
  SECTION("the earliest cut lies after the removal") {
    rig.run_until(is_stated);
    disk.crash_keeping(0);
    LogRig next(disk, 2);
    next.load(next.survey().at(0).lowest_cut);
    CHECK(next.digests() == rig.digests());
  }
  SECTION("an earlier state loses the key, with a warning") {
    LogRig next(disk, 2);
    next.map.rules = rig.map.next_rules;
    next.survey();
    std::string warning;
    DiskFiber fiber(next.view, next.background.get());
    fiber.start([&] {
      const LogSurvey survey(fiber, {LogFileName::parse(log_files(disk).at(0)).value()}, {});
      LogLoading loading(next.view, next.store, fiber, survey, {{1}, before_removal});
      loading.run([](const LogLoading::Loaded& slot) {
        CHECK_FALSE(slot.written_in.has_value());  // [logged-positions]
        CHECK_FALSE(slot.span.has_value());
        return true;
      });
      warning = loading.dropped_keys_text();
    });
    next.run_until([&] { return !fiber.is_running() || !fiber.advance().ok(); });
    CHECK_THAT(warning, Catch::StartsWith(concat("dropped 1 key such as '", key, "'")));
  }
  SECTION("a hanging disk does not hold the change up") {
    rig.disk_works = false;
    rig.run_until(protocol::LogState::behind);
    CHECK(is_stated());
  }
}

}  // namespace
}  // namespace chainring::node::test
