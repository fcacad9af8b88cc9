// Slots that come back from what nodes have saved without a leader (docs/design/persistence.md).
#include "coordinator/requests/lost_slots.h"
#include "coordinator/ring/start_planner.h"
#include "coordinator/state/state.h"
#include "coordinator/status/stop_status.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

// Members 1 to 3 held the slots 0 to 9, and have ended. Member 4 serves the other slots under the same epoch.
struct EndedChain : RingFixture {
  EndedChain() : RingFixture(4) {
    activate(intend({{0, 9, {1, 2, 3}}, {10, kSlotCount - 1, {4}}}, true));
    for (const MemberId id : {1, 2, 3}) set_state(id, protocol::MemberState::absent);
    grant({4});
  }
  // The next process with the member's name registers. It has found the member's log, unless `log_ends_at` is 0.
  MemberId restart(MemberId id, Millis log_ends_at) {
    if (log_ends_at != 0) ring.apply(LogsFoundEntry{{{id, log_ends_at}}});
    const MemberId heir = add(concat("n", id));
    set_state(id, protocol::MemberState::gone);
    grant({heir});
    seals.on_report(heir, {}, now);
    return heir;
  }
  void report_loaded(MemberId heir, Slot first, Slot last, Millis ends_at = 5) {
    const Epoch epoch = ring.range_of(0).epoch;
    seals.on_report(heir, {.copies = {{.ends_at = ends_at, .complete = {{first, last, epoch}}}}, .searched = {epoch}},
                    now);
  }

  SealPlanner seals{ring, leases};
  StartPlanner planner{ring, leases, seals};
};

TEST_CASE("copies_to_note: takes the saves of the node's own earlier processes that a chain names",
          "[log-of-the-chain]") {
  EndedChain f;
  const auto noted = [&](std::string_view node, Incarnation writer) {
    return !copies_to_note(f.ring, node, {.copies = {{.writer = writer, .is_log = false}}})
                .value()
                .final_saves.logs.empty();
  };
  CHECK(noted("n1", 101));
  CHECK_FALSE(noted("n2", 101));
  CHECK_FALSE(noted("n1", 999));
  f.ring.apply(LogsFoundEntry{{{1, 5}}});
  CHECK_FALSE(noted("n1", 101));
  f.activate(f.intend({{0, 9, {2, 3}}}));
  CHECK(f.ring.stop().final_saves.all().empty());
  CHECK_FALSE(noted("n1", 101));
}

TEST_CASE("copies_to_note: a process waits for its disk until another copy of its slots is known", "[stalled-disk]") {
  EndedChain f;
  f.restart(1, 0);
  CHECK_FALSE(copies_to_note(f.ring, "n3", {.is_stalled = true}));
  f.restart(2, 5);
  CHECK(copies_to_note(f.ring, "n3", {.is_stalled = true}));
}

TEST_CASE("CrashSealEntry: waits for a member that is only absent", "[memory-before-disk]") {
  EndedChain f;
  f.restart(1, 5);
  f.restart(2, 5);
  f.ring.apply(CrashSealEntry{});
  CHECK(f.ring.stop().seals.empty());
  CHECK_THAT(stop_status(f.ring, f.planner).text, Catch::StartsWith("10 saved") && Catch::EndsWith("for n3"));
}

TEST_CASE("CrashSealEntry: seals the slots that have a log, and no others", "[crash-seal]") {
  EndedChain f;
  const Millis log_ends_at = GENERATE(0, 5);
  const protocol::TableRange served = f.ring.range_of(10);
  f.restart(1, 0);
  f.restart(2, log_ends_at);
  f.restart(3, 0);
  CHECK(f.ring.lost(f.ring.range_of(0)) == (log_ends_at == 0));
  f.ring.apply(CrashSealEntry{});
  CHECK((f.ring.stop().seal_of(f.ring.range_of(0)) != nullptr) == (log_ends_at != 0));
  CHECK(f.ring.lost(f.ring.range_of(0)) == (log_ends_at == 0));
  CHECK(f.ring.range_of(0).chain == Chain{1, 2, 3});
  CHECK(f.ring.range_of(10) == served);
  CHECK(f.ring.stop().seal_of(served) == nullptr);
  CHECK(stop_status(f.ring, f.planner).missing == 0);  // the nodes have not looked yet
}

TEST_CASE("StartPlanner.plan: after a crash seal, the latest log that has a slot is its only source",
          "[one-log-wins]") {
  EndedChain f;
  const MemberId n1 = f.restart(1, 5), n2 = f.restart(2, 5), n3 = f.restart(3, 6);
  f.ring.apply(CrashSealEntry{});
  f.report_loaded(n1, 0, 9);
  f.report_loaded(n2, 0, 9);
  CHECK_FALSE(f.planner.plan(f.now).intention);
  f.report_loaded(n3, 3, 6, 6);
  const std::optional<IntentionEntry> first = f.planner.plan(f.now).intention;
  REQUIRE(first);
  CHECK(first->runs == std::vector<IntendedRun>{{0, 2, {n1}}, {3, 6, {n3}}, {7, 9, {n1}}});
  f.activate(f.intend(first->runs));
  CHECK(encode(f.ring.stop().final_saves) == encode(FinalSaves()));
}

TEST_CASE("plan_serve_empty: slots with a log are not emptied when their last member is declared gone") {
  EndedChain f;
  f.restart(1, 5);
  f.restart(2, 0);
  const std::vector<std::string_view> args = {"0-9", "GONE", "n3"};
  const Result<ServeEmptyEntry> planned = plan_serve_empty(f.ring, f.leases, f.now, args);
  REQUIRE(planned.ok());
  CHECK(planned->runs.empty());
  f.ring.apply(*planned);
  CHECK(f.ring.needs_crash_seal(f.ring.range_of(0)));
  CHECK_FALSE(plan_serve_empty(f.ring, f.leases, f.now, args).ok());
}

TEST_CASE("State.restore: keeps logs and crash seals") {
  State state;
  uint64_t index = 0;
  const auto apply = [&](const auto& entry) { REQUIRE(state.apply(++index, encode_entry(entry)).ok()); };
  apply(found_entry());
  apply(register_entry("n1", 5));
  apply(IntentionEntry{{{0, kSlotCount - 1, {1}}}, true, state.ring().ranges_version()});
  apply(ActivationEntry{state.ring().last_epoch()});
  apply(LogsFoundEntry{{{1, 77}}});
  apply(MemberStatesEntry{{{1, protocol::MemberState::gone}}});
  apply(CrashSealEntry{});
  State restored;
  REQUIRE(restored.restore(state.snapshot()).ok());
  CHECK(restored.ring().stop().time_on_disks() == 77);
  CHECK(restored.ring().stop().final_saves.is_crash_seal(restored.ring().range_of(0).epoch));
}

}  // namespace
}  // namespace chainring::coordinator
