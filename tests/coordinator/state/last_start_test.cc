// What the cluster map says about starts from disks, for the id of the stream.
#include "coordinator/state/state.h"
#include "tests/coordinator/own_entries.h"
#include "tests/coordinator/ring/power_cut.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("LastStart: a start from logs is a setback unless they are complete", "[standby-kept]") {
  PowerCut f;
  f.ring.record_starts();
  const bool are_complete = GENERATE(false, true);
  for (const MemberId id : {1, 3}) {
    if (are_complete) f.ring.apply(LogStateEntry{{id, 2, protocol::LogState::complete}});
  }
  f.restart_all({PowerCut::log_of(1, 50), PowerCut::log_of(2, 50), PowerCut::log_of(3, 50), PowerCut::log_of(4, 50)});
  REQUIRE(f.choose().size() == 2);
  CHECK(f.ring.table().last_start == 0);
  f.activate(f.intend({{0, 9, {5}}, {10, PowerCut::kLast, {7}}}));
  const TableVersion started = f.ring.version();
  f.activate(f.intend({{0, 9, {5, 6}}}));
  CHECK(f.ring.table().last_start == started);
  CHECK(f.ring.table().last_setback == (are_complete ? 0 : started));
}

TEST_CASE("LastStart: saved slots lose nothing, and members that never ended do not start", "[standby-kept]") {
  RingFixture f(2);
  f.ring.record_starts();
  f.place({1, 2});
  f.ring.apply(StopEntry{});
  f.ring.apply(SealEntry{f.intend({{0, kSlotCount - 1, {1, 2}}}), 7, 0});
  f.ring.apply(StopLapsedEntry{});
  const bool has_restarted = GENERATE(false, true);
  f.activate(f.intend({{0, kSlotCount - 1, {has_restarted ? f.add("n1") : MemberId{1}}}}));
  CHECK(f.ring.table().last_start == (has_restarted ? f.ring.version() : 0));
  CHECK(f.ring.table().last_setback == 0);
}

TEST_CASE("LastStart: a recovery sets it, and a snapshot keeps it", "[standby-kept]") {
  RingFixture f(1);
  f.place({1});
  RecoverEntry entry{.found = {}, .table = f.ring.table()};
  entry.found.cluster_id = f.ring.cluster_id();
  entry.found.generation = f.ring.generation() + 1;
  State state, restored;
  REQUIRE(state.apply(1, encode_entry(entry)).ok());
  REQUIRE(restored.restore(state.snapshot()).ok());
  const protocol::TableMessage table = restored.ring().table();
  CHECK(table.last_start > f.ring.version());
  CHECK(table.last_setback == table.last_start);
}

}  // namespace chainring::coordinator
