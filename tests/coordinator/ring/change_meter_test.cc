// What operators are told of a change of the ring.
#include "coordinator/ring/change_meter.h"

#include "coordinator/status/status.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Slot kLast = kSlotCount - 1;

// All slots are where they belong, at n1 and n2.
struct MeterFixture : RingFixture {
  MeterFixture() : RingFixture(2) {
    place({1, 2});
    target({{0, kLast, {1, 2}}});
    meter = ChangeMeter();
  }
  void follow() {
    timer.follow(ring, now);
    meter.follow(timer.last_step(), copied);
  }
  void wish(std::string name, uint32_t weight) {
    ring.apply(ReshardEntry{ReshardVerb::weight, std::move(name), weight});
    follow();
  }
  void target(std::vector<IntendedRun> runs) {
    TargetEntry entry;
    entry.placement_revision = ring.placement_revision();
    entry.runs = std::move(runs);
    ring.apply(entry);
    follow();
  }
  void move(Slot first, Slot last) {
    const Epoch epoch = intend({{first, last, {2, 1}}});
    follow();
    activate(epoch);
    follow();
  }

  ChangeTimer timer;
  ChangeMeter meter;
  Mover::Copied copied{70, 7000, 1};
};

TEST_CASE("ChangeMeter.last: slots, bytes and time of the whole change, and none of the one before") {
  MeterFixture f;
  for (const uint32_t slots : {100u, 300u}) {
    const auto all = static_cast<Slot>(slots - 1);
    const Slot done = f.ring.range_of(0).chain == Chain{2, 1} ? 100 : 0;
    f.wish("n1", slots);
    CHECK(f.meter.copied(f.copied).bytes == 0);
    f.now += kMicrosPerSecond;
    f.target({{0, all, {2, 1}}, {static_cast<Slot>(slots), kLast, {1, 2}}});
    f.copied.bytes += slots;
    CHECK(f.timer.running(f.now) == kMicrosPerSecond);
    f.move(done, all);
    REQUIRE(f.meter.last());
    CHECK(f.meter.last()->change == concat("weight n1 ", slots));
    CHECK(f.meter.last()->slots == slots - done);
    CHECK(f.meter.last()->bytes == slots);
    CHECK(f.meter.last()->took == kMicrosPerSecond);
    CHECK(f.timer.running(f.now) == 0);
  }
}

TEST_CASE("ChangeMeter.last: a change that another one became part of counts with it") {
  MeterFixture f;
  f.wish("n1", 300);
  f.target({{0, 99, {2, 1}}, {100, kLast, {1, 2}}});
  f.move(0, 49);
  f.wish("n2", 50);
  f.target({{0, 199, {2, 1}}, {200, kLast, {1, 2}}});
  f.move(50, 199);
  CHECK(f.meter.last()->change == "weight n1 300, weight n2 50");
  CHECK(f.meter.last()->slots == 200);
}

// n1 has the only copy of all slots, and n2 and n3 are to get one.
struct RepairMeter : MeterFixture {
  static constexpr uint64_t kData = 1'000'000'000;

  RepairMeter() {
    ring.count_setbacks();
    add("n3");
    activate(intend({{0, kLast, {1}}}));
    target({{0, kLast, {1, 2, 3}}});
    memory[1].stored = kData;
    pass_second();
  }
  void pass_second(bool waits = false) {
    meter.sample(ring, memory, copied, waits, now += kMicrosPerSecond);
    ring.apply(ProgressEntry{ring.placement_revision(), meter.progress()});
  }
  void join(Slot last, const Chain& chain) {
    activate(intend({{0, last, chain}}));
    follow();
  }
  [[nodiscard]] ReshardReport report() const {
    StatusFacts facts;
    facts.progress = ring.reshard().done().progress;
    facts.pace = meter.pace();
    return reshard_report(ring, facts);
  }

  MemoryByMember memory;
};

TEST_CASE("ChangeMeter.pace: second copies count, with or without bytes, and a wait does not", "[time-left-by-bytes]") {
  RepairMeter f;
  const int64_t bytes = GENERATE(0, 5000);
  for (int i = 0; i < 7; ++i) f.pass_second(true);
  CHECK_FALSE(f.report().bytes_per_s);
  f.copied.bytes += static_cast<uint64_t>(bytes);
  f.join(kLast / 2, {1, 2});
  f.pass_second();
  CHECK(f.report().slots_left == kSlotCount);
  CHECK(f.report().left_ms == Approx(3000).margin(5));
  CHECK(f.report().bytes_per_s == bytes);
  CHECK(f.report().slots_per_s == kSlotCount / 2);
  for (int i = 0; i < 11; ++i) f.pass_second();
  CHECK(f.report().bytes_per_s == 0);
  CHECK(f.report().left_ms == -1);
}

TEST_CASE("ChangeMeter.pace: a trickle gives an estimate only when it has lasted", "[time-left-by-bytes]") {
  RepairMeter f;
  for (int i = 0; i < 12; ++i) f.pass_second();
  for (Slot last = 0; last < 10; ++last) {
    CHECK(f.report().left_ms == -1);
    f.join(last, {1, 2, 3});
    f.pass_second();
  }
  CHECK(f.report().left_ms == Approx((kSlotCount - 10) * 1000.0).epsilon(0.01));
}

TEST_CASE("ChangeMeter.pace: the time before the first advance is not in the estimate", "[time-left-by-bytes]") {
  RepairMeter f;
  for (int i = 0; i < 8; ++i) f.pass_second();
  f.join(kLast / 2, {1, 2, 3});
  f.pass_second();
  CHECK(f.report().left_ms == Approx(1000).margin(5));
}

TEST_CASE("reshard_report: a repair that has copied all says that it waits for the logs") {
  RepairMeter f;
  StatusFacts facts;
  facts.pace = ChangeMeter::Pace{.left = 0};
  CHECK(reshard_report(f.ring, facts).trouble.empty());
  f.ring.apply(LogStateEntry{{1, 2, protocol::LogState::counts}});
  CHECK_THAT(reshard_report(f.ring, facts).trouble, Catch::Contains("until the logs have the new copies"));
}

TEST_CASE("ChangeMeter.pace: follows the copy of a slot that has all data", "[time-left-by-bytes]") {
  RepairMeter f;
  f.memory[1].largest = {{kLast, RepairMeter::kData}};
  f.join(kLast - 1, {1, 2, 3});
  f.memory[2] = {.stored = RepairMeter::kData / 5, .largest = {{kLast, RepairMeter::kData / 5}}};
  f.pass_second();
  CHECK(f.report().percent == 10);
  CHECK(f.report().left_ms == Approx(9000).epsilon(0.02));
  f.ring.apply(GoalsEntry{{{kLast, kLast, {1, 2}}}, f.ring.ranges_version()});
  f.meter.on_learned({.member = 2, .runs = {}, .settling = {{kLast, kLast, f.ring.range_of(kLast).epoch}}});
  f.pass_second();
  CHECK(f.report().percent == 50);
}

TEST_CASE("ChangeMeter.progress: outlasts a restarted node, a new target and a new leader", "[progress-never-falls]") {
  RepairMeter f;
  f.copied.bytes += 500;
  f.join(8199, {1, 2, 3});
  f.pass_second();
  f.join(kLast, {1, 2});
  const MemberId restarted = f.add("n3");
  f.target({{0, kLast, {1, 2, restarted}}});
  if (GENERATE(false, true)) {
    f.meter = ChangeMeter();
    f.copied = {};
  }
  f.pass_second();
  CHECK(f.report().percent == 50);
  CHECK(f.report().slots_total - f.report().slots_left == 8200);
  f.copied.bytes += 100;
  f.join(8199, {1, 2, restarted});
  f.pass_second();
  CHECK(f.report().percent == 75);
  CHECK(f.report().bytes_copied == 600);
  f.join(kLast, {1, 2, restarted});
  f.pass_second();
  CHECK(f.report().slots_total == 0);
  CHECK(f.ring.reshard().done().progress == MoveProgress());
}

TEST_CASE("ChangeMeter.progress: spreading the keys is the first half", "[progress-never-falls]") {
  RepairMeter f;
  const auto percent_after = [&](uint64_t moved, uint64_t keys) {
    f.meter.on_keys_spread(moved, keys);
    f.pass_second(true);
    return f.report().percent.value_or(-1);
  };
  CHECK(percent_after(0, 0) == 0);
  CHECK(percent_after(400, 1000) == 20);
  CHECK(percent_after(100, 1000) == 20);  // the count of a node that has died is lost
  CHECK(percent_after(1000, 1000) == 50);
  f.join(8199, {1, 2, 3});
  f.pass_second();
  CHECK(f.report().percent == 75);
}

TEST_CASE("ChangeTimer.running: a repair counts without the wait for the node") {
  MeterFixture f;
  f.move(0, 99);
  f.now += 60 * kMicrosPerSecond;
  f.add("n2");
  f.target({{0, kLast, {1, 3}}});
  f.now += kMicrosPerSecond;
  CHECK(f.timer.running(f.now) == kMicrosPerSecond);
}

TEST_CASE("ChangeMeter.last: a leader says nothing of what it cannot know") {
  MeterFixture f;
  const std::vector<IntendedRun> some = {{0, 99, {2, 1}}, {100, kLast, {1, 2}}};
  f.wish("n1", 300);
  f.target(some);
  f.move(0, 49);
  f.copied = {};
  f.meter = ChangeMeter();
  f.move(50, 99);
  CHECK_FALSE(f.meter.last());

  f.wish("n1", 100);
  f.copied = {5, 500, 1};  // it copied before, perhaps for this change
  f.target(some);
  REQUIRE(f.meter.last());
  CHECK(f.meter.last()->slots == 0);
  CHECK_FALSE(f.meter.last()->bytes);
}

}  // namespace
}  // namespace chainring::coordinator
