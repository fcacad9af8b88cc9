// What operators are told of a change of the ring that has ended.
#include "coordinator/ring/change_meter.h"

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

TEST_CASE("ChangeMeter.moving: a pause is no time in which slots move") {
  MeterFixture f;
  const auto ask = [&](ReshardVerb verb) {
    f.ring.apply(ReshardEntry{verb, "", 0});
    f.follow();
  };
  f.wish("n1", 300);
  f.now += 2 * kMicrosPerSecond;
  ask(ReshardVerb::pause);
  f.now += 60 * kMicrosPerSecond;
  CHECK(f.timer.moving(f.now) == 2 * kMicrosPerSecond);
  ask(ReshardVerb::resume);
  f.now += kMicrosPerSecond;
  CHECK(f.timer.moving(f.now) == 3 * kMicrosPerSecond);
  CHECK(f.timer.running(f.now) == 63 * kMicrosPerSecond);
}

TEST_CASE("ChangeMeter.moving: a repair has a pace, too, without the wait for the node") {
  MeterFixture f;
  f.move(0, 99);
  f.now += 60 * kMicrosPerSecond;
  f.add("n2");
  f.target({{0, kLast, {1, 3}}});
  f.now += kMicrosPerSecond;
  CHECK(f.timer.moving(f.now) == kMicrosPerSecond);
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
