// When slots restart empty without an operator. tests/sim/loss_test.cc plays the same with whole clusters.
#include "coordinator/ring/loss_planner.h"

#include "tests/coordinator/ring/power_cut.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr int kPatienceSeconds = 10;

// The member 1 holds the slots 0 to 9, and the member 2 the others.
struct LossRuleFixture : RingFixture {
  explicit LossRuleFixture(bool empty_on_loss)
      : RingFixture(2, 1), options{empty_on_loss, kPatienceSeconds * kMicrosPerSecond} {
    begin_term();
    activate(intend({{0, 9, {1}}, {10, kSlotCount - 1, {2}}}, true));
  }
  void begin_term() { losses.emplace(ring, leases, starts, kept, options); }
  MemberId restart(MemberId id) {
    const MemberId heir = add(concat("n", id));
    set_state(id, protocol::MemberState::gone);
    return heir;
  }
  Epoch seal() {
    const Epoch epoch = intend({{0, 9, {1}}, {10, kSlotCount - 1, {2}}});
    ring.apply(SealEntry{epoch});
    return epoch;
  }
  // These members renew their leases for so long. Returns how many slots restart empty meanwhile.
  uint32_t pass(int seconds, std::initializer_list<MemberId> running) {
    uint32_t emptied = 0;
    for (const Micros until = now + seconds * kMicrosPerSecond; now < until; now += kLease / 2) {
      grant(running);
      for (const MemberId id : running) kept.on_report(ring, id, ring.version(), {});
      if (const StartPlanner::Plan start = starts.plan(now); start.intention) {
        activate(intend(start.intention->runs));
        continue;
      }
      const LossPlanner::Plan plan = losses->plan(now);
      if (plan.given_up) ring.apply(*plan.given_up);
      if (!plan.empty) continue;
      emptied += slot_count(plan.empty->runs);
      activate(intend(plan.empty->runs, true));
    }
    return emptied;
  }

  SealPlanner seals{ring, leases};
  StartPlanner starts{ring, leases, seals};
  KeptBook kept;
  LossPlanner::Options options;
  std::optional<LossPlanner> losses;
};

TEST_CASE("LossPlanner: a chain that is lost while others serve restarts empty only with on-loss empty",
          "[last-copy][one-loss-rule]") {
  const bool empty_on_loss = GENERATE(false, true);
  LossRuleFixture f(empty_on_loss);
  for (const MemberId id : {1, 2}) f.set_state(id, protocol::MemberState::absent);  // an earlier outage does not count
  for (const MemberId id : {1, 2}) f.set_state(id, protocol::MemberState::up);
  const MemberId heir = f.restart(1);
  CHECK(f.pass(1, {heir, 2}) == (empty_on_loss ? 10 : 0));
}

TEST_CASE("LossPlanner: all slots restart empty when all members are gone, and an absent one is awaited",
          "[last-copy][one-loss-rule]") {
  LossRuleFixture f(false);
  f.set_state(2, protocol::MemberState::absent);
  const MemberId first = f.restart(1);
  CHECK(f.pass(2 * kPatienceSeconds, {first}) == 0);
  const MemberId second = f.restart(2);
  CHECK(f.pass(1, {first}) == 0);  // it has no lease yet
  CHECK(f.pass(1, {first, second}) == kSlotCount);
}

TEST_CASE("LossPlanner: a save that was cut short needs no operator, but missing files do", "[one-loss-rule]") {
  const bool empty_on_loss = GENERATE(false, true);
  const bool was_recorded = GENERATE(false, true);
  LossRuleFixture f(empty_on_loss);
  const Epoch epoch = f.seal();
  if (was_recorded) f.ring.apply(SavedEntry{{{.member = 1, .epoch = epoch}}});
  const MemberId first = f.restart(1), second = f.restart(2);
  const auto report_loaded = [&](MemberId id, Slot from, Slot to) {
    const protocol::DiskCopy save{.is_log = false, .complete = {{from, to, epoch}}};
    f.seals.on_report(id, {.copies = {save}, .searched = {epoch}}, f.now);
  };
  report_loaded(second, 10, kSlotCount - 1);
  f.seals.on_report(first, {.loading = true, .is_stalled = GENERATE(false, true)}, f.now);
  CHECK(f.pass(2 * kPatienceSeconds, {first, second}) == 0);
  report_loaded(first, 0, 3);
  CHECK(f.pass(1, {first, second}) == (empty_on_loss || !was_recorded ? 6 : 0));
}

TEST_CASE("LossPlanner: an absence counts only while the leader hears another node", "[loss-patience]") {
  LossRuleFixture f(true);
  if (GENERATE(false, true)) f.seal();
  f.seals.on_report(2, {}, f.now);
  CHECK(f.pass(kPatienceSeconds - 1, {2}) == 0);
  SECTION("no node is heard") { CHECK(f.pass(2 * kPatienceSeconds, {}) == 0); }
  SECTION("the node returns") { CHECK(f.pass(1, {1, 2}) == 0); }
  SECTION("the leader changes") { f.begin_term(); }
  CHECK(f.pass(kPatienceSeconds - 1, {2}) == 0);
  CHECK_FALSE(f.ring.member(1)->gone());
  CHECK(f.pass(3, {2}) == 10);
  CHECK(f.ring.member(1)->gone());
}

TEST_CASE("LossPlanner: with on-loss empty, logs that do not count are given up, except after a recovery",
          "[one-loss-rule][serve-older]") {
  const bool was_recovered = GENERATE(false, true);
  LossRuleFixture f(true);
  f.ring.apply(LogStateEntry{{1, was_recovered ? 0u : 1u, protocol::LogState::behind}});
  const MemberId heir = f.restart(1);
  f.ring.apply(CrashSealEntry{});
  const Epoch epoch = f.ring.range_of(0).epoch;
  f.seals.on_report(heir, {.copies = {PowerCut::log_of(1, 50)}, .searched = {epoch}, .has_surveyed = true}, f.now);
  f.seals.on_report(2, {.has_surveyed = true}, f.now);
  CHECK(f.pass(1, {heir, 2}) == (was_recovered ? 0 : 10));
  if (!was_recovered) return;
  f.ring.apply(f.losses->plan(f.now).recovered_logs.value());
  CHECK(f.starts.plan(f.now).start);
}

}  // namespace
}  // namespace chainring::coordinator
