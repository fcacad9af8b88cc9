// Who is near its memory limit says so with its acknowledgements, and all before it in its chains hear of it
// [memory-backpressure].
#include "node/chain/memory_pressure.h"
#include "tests/node/chain/chain_world.h"

#include <catch2/catch.hpp>

namespace chainring::node::chain_tests {
namespace {

constexpr Slot kPressedSlot = 5;

// Three members in one chain, of which some are near their limit.
struct MemoryWorld : ChainWorld {
  explicit MemoryWorld(std::vector<MemberId> chain = {1, 2, 3}) : ChainWorld(3) { found(std::move(chain)); }
  void set_near_limit(MemberId id, bool near_limit) {
    member(id).chains.acknowledgements().set_near_limit(near_limit);
    pump(id);
  }
  void say_near_limit(MemberId id, bool near_limit) {
    set_near_limit(id, near_limit);
    deliver_all();
  }
  bool pressure_behind(MemberId id, Slot slot = kPressedSlot) {
    return member(id).chains.acknowledgements().pressure_behind(slot);
  }
  // Everybody promises the next chain, then takes it up, `late` last of all.
  void change_chain(std::vector<MemberId> next, MemberId late) {
    const protocol::TableRange before = range();
    publish(before.epoch, before.chain, before.epoch + 1, next);
    show_all();
    deliver_all();
    publish(before.epoch + 1, std::move(next));
    for (MemberId id = 1; id <= size(); ++id) {
      if (id != late) show(id);
    }
    deliver_all();
    show(late);
    deliver_all();
  }
};

}  // namespace

TEST_CASE("MemoryPressure: the newest word of each member counts, in the epoch of which it was said",
          "[memory-backpressure]") {
  MemoryPressure members;
  members.update(kPressedSlot, 2, 7, true);
  CHECK(members.any(kPressedSlot, 7));
  CHECK_FALSE(members.any(kPressedSlot, 6));
  CHECK_FALSE(members.any(kPressedSlot, 8));
  CHECK_FALSE(members.any(kPressedSlot + 1, 7));
  members.update(kPressedSlot, 2, 6, false);  // comes late
  CHECK(members.any(kPressedSlot, 7));
  members.update(kPressedSlot, 3, 7, true);
  members.update(kPressedSlot, 2, 7, false);
  CHECK(members.any(kPressedSlot, 7));
  members.update(kPressedSlot, 3, 8, false);
  CHECK_FALSE(members.any(kPressedSlot, 7));
  CHECK(members.empty());
}

TEST_CASE("MemoryPressure: forgets a member, or what was said of a slot under earlier epochs") {
  MemoryPressure members;
  for (const MemberId member : {2u, 3u}) {
    for (const Slot slot : {Slot{4}, kPressedSlot, Slot{6}}) members.update(slot, member, member == 3 ? 2 : 1, true);
  }
  members.forget_before(kPressedSlot, 2);
  std::vector<Slot> lost;
  members.forget(3, [&](Slot slot) { lost.push_back(slot); });
  CHECK(lost == std::vector<Slot>{4, kPressedSlot, 6});
  CHECK_FALSE(members.any(kPressedSlot, 1));
  CHECK_FALSE(members.any(kPressedSlot, 2));
  CHECK(members.any(4, 1));
  CHECK(members.any(6, 1));
}

TEST_CASE("Chains: of a tail near its memory limit all before it hear at once, and when it is not any more",
          "[memory-backpressure]") {
  MemoryWorld world;
  world.say_near_limit(3, true);  // nothing is written
  for (const Slot slot : {Slot{0}, kPressedSlot, Slot{kSlotCount - 1}}) {
    CHECK(world.pressure_behind(1, slot));
    CHECK(world.pressure_behind(2, slot));
    CHECK_FALSE(world.pressure_behind(3, slot));
  }
  world.execute(1, kPressedSlot, "del");
  world.deliver_all();
  CHECK(world.member(1).chains.committed(kPressedSlot) == 1);
  CHECK(world.pressure_behind(1));
  world.say_near_limit(2, true);
  world.say_near_limit(3, false);
  CHECK(world.pressure_behind(1));  // for the middle
  CHECK_FALSE(world.pressure_behind(2));
  world.say_near_limit(2, false);
  CHECK_FALSE(world.pressure_behind(1));
}

TEST_CASE("Chains: what was said of memory is of its epoch, also before its hearer has taken that up",
          "[memory-backpressure]") {
  MemoryWorld world;
  world.say_near_limit(3, true);
  world.change_chain({1, 2}, 1);
  CHECK_FALSE(world.pressure_behind(1));
  CHECK_FALSE(world.pressure_behind(2));
  world.say_near_limit(1, true);  // to nobody: it heads the chain
  CHECK_FALSE(world.pressure_behind(2));
  world.change_chain({2, 1}, 2);
  CHECK(world.pressure_behind(2));
  CHECK_FALSE(world.pressure_behind(1));
  world.say_near_limit(1, false);
  CHECK_FALSE(world.pressure_behind(2));
}

TEST_CASE("Chains: what was said of memory goes with the link, and is said again on the next",
          "[memory-backpressure]") {
  MemoryWorld world;
  world.say_near_limit(3, true);
  world.set_near_limit(3, false);
  world.break_link(2, 3);  // with the word on it
  world.deliver_all();
  CHECK_FALSE(world.pressure_behind(2));
  CHECK_FALSE(world.pressure_behind(1));
  world.set_near_limit(3, true);
  world.break_link(2, 3);
  world.deliver_all();
  CHECK(world.pressure_behind(2));
  CHECK(world.pressure_behind(1));
  world.break_link(1, 2);
  CHECK_FALSE(world.pressure_behind(1));
  world.deliver_all();
  CHECK(world.pressure_behind(1));
}

TEST_CASE("Chains: nobody refuses writes for a learner near its memory limit before it is in the chain",
          "[memory-backpressure]") {
  MemoryWorld world({1, 2});
  world.set_near_limit(3, true);
  world.publish(1, {1, 2}, 0, {}, {1, 2, 3});
  world.show_all();
  const auto learned = [&] {
    const std::vector<protocol::LearnedRun> runs = world.member(3).chains.learner().learned().runs;
    return !runs.empty() && runs[0].first == 0 && runs[0].last == kSlotCount - 1;
  };
  for (int round = 0; round < 200 && !learned(); ++round) {
    world.member(3).chains.learner().ask();
    for (MemberId id = 1; id <= 3; ++id) world.pump(id);
    world.deliver_all();
  }
  REQUIRE(learned());
  world.execute(1, kPressedSlot, "set");
  world.deliver_all();
  CHECK(world.member(3).chains.applied(kPressedSlot) == 1);
  CHECK_FALSE(world.pressure_behind(2));
  CHECK_FALSE(world.pressure_behind(1));
  world.change_chain({1, 2, 3}, 1);
  CHECK(world.pressure_behind(2));
  CHECK(world.pressure_behind(1));
}

}  // namespace chainring::node::chain_tests
