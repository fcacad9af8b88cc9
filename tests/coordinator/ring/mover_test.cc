// How the table in force is brought to the target.
#include "coordinator/ring/mover.h"

#include "coordinator/ring/planner.h"
#include "ring/table.h"
#include "tests/coordinator/ring/mover_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// Beside the mover, chains do without those who are away.
struct RepairFixture : MoverFixture {
  static constexpr Micros kRepair = 5 * kMicrosPerSecond;

  using MoverFixture::MoverFixture;
  // Time passes while these have their leases.
  void pass(Micros length, std::initializer_list<MemberId> there) {
    for (const Micros until = now + length; now < until; now += Mover::kReadyWait) {
      grant(there);
      const Plan plan = planner.plan(ring, leases, now, lock_time());
      if (plan.states) ring.apply(*plan.states);
      if (plan.intention) ring.apply(*plan.intention);
      if (!plan.states && !plan.intention) step();
      learn();
      pass_barriers();
    }
  }
  // How many slots each number of copies has.
  std::map<size_t, uint32_t> copies(std::initializer_list<MemberId> among) const {
    std::map<size_t, uint32_t> slots;
    for (const protocol::TableRange& range : ring.ranges()) {
      const auto held =
          std::count_if(among.begin(), among.end(), [&](MemberId id) { return ring::contains(range.chain, id); });
      slots[static_cast<size_t>(held)] += slot_count(range);
    }
    return slots;
  }

  Planner planner{{0, kLease, kRepair}};
};

TEST_CASE("Mover.plan: slots stay with the last log that counts", "[log-behind]") {
  MoverFixture f(1, 1);
  const MemberId n2 = f.add("n2");
  f.grant_all();
  f.ring.apply(LogStateEntry{{1, 1, protocol::LogState::counts}});
  f.ring.apply(LogStateEntry{{n2, 1, protocol::LogState::behind}});
  REQUIRE(f.wish(ReshardVerb::add, "n2"));
  f.go_on();
  CHECK(f.slots_of(n2) == 0);
  CHECK(f.mover.progress().trouble == "waiting for the append-only log of node n2");
  f.ring.apply(LogStateEntry{{n2, 2, protocol::LogState::counts}});
  f.go_on();
  CHECK(f.slots_of(n2) > 0);
}

// Adds n2, which learns its first slots before any time has passed.
void copy_to_second_node_at_once(MoverFixture& f) {
  f.add("n2");
  f.grant_all();
  REQUIRE(f.wish(ReshardVerb::add, "n2"));
  REQUIRE(f.step().target);
  REQUIRE(f.step().goals);
  f.learn_at_once();
}

TEST_CASE("Mover.plan: only the first barrier of a node waits for the routers to connect", "[gap-closes]") {
  MoverFixture f(1, 1);
  copy_to_second_node_at_once(f);
  CHECK_FALSE(f.step().intention);
  f.now += Mover::kPatience;
  REQUIRE(f.step().intention);
  f.pass_barriers();
  f.learn_at_once();
  CHECK(f.step().intention);
}

TEST_CASE("Mover.plan: a new node serves only when the routers have found the new leader",
          "[one-barrier][gap-closes]") {
  MoverFixture f(1, 1);
  const Micros routers_follow_at = f.now + 2 * Mover::kPatience;
  f.mover = Mover(f.ring.members().last_id(), routers_follow_at);
  copy_to_second_node_at_once(f);
  f.now = routers_follow_at;
  CHECK_FALSE(f.step().intention);
  f.now += Mover::kPatience;
  CHECK(f.step().intention);
}

TEST_CASE("Mover.plan: copies that settle do not keep the next slots from being copied", "[logged-before-joining]") {
  MoverFixture f;
  const MemberId n4 = f.add("n4");
  f.grant_all();
  f.set_goals();
  protocol::Learned learned{.member = n4, .applied = f.ring.version(), .runs = {}};
  for (const protocol::TableRange& range : f.ring.ranges()) {
    if (ring::contains(range.goal, n4)) learned.settling.push_back({range.first, range.last, range.epoch});
  }
  CHECK(MoverFixture::idle(f.step()));
  f.mover.on_learned(learned);
  const Mover::Plan plan = f.step();
  CHECK(plan.goals);
  CHECK_FALSE(plan.intention);
}

}  // namespace

TEST_CASE("Mover.on_learned: asks for a plan, which later statements share") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.set_goals();
  REQUIRE(MoverFixture::idle(f.step()));
  REQUIRE(f.mover.next_check() == kNever);
  const Micros due = f.now + static_cast<Micros>(f.ring.ranges().size()) * Mover::kStatementWaitPerRange;
  f.learn();
  REQUIRE(f.mover.next_check() == due);
  ++f.now;
  f.learn();
  REQUIRE(f.mover.next_check() == due);
}

TEST_CASE("Mover.plan: who is set aside is not taught before its time is over", "[gray-failure]") {
  MoverFixture f(2);
  const MemberId third = f.add("n3");
  f.grant_all();
  REQUIRE(f.wish(ReshardVerb::add, "n3"));
  f.leases.exclude(third, f.now + 1000);
  REQUIRE(f.step().target);
  REQUIRE(MoverFixture::idle(f.step()));
  f.now += 1000;
  REQUIRE(f.step().goals);
}

TEST_CASE("Mover.plan: a repair does not wait for a node that was added and is away", "[repair-first]") {
  RepairFixture f;
  f.add("n4");
  REQUIRE(f.wish(ReshardVerb::add, "n4"));
  REQUIRE(f.step().target);
  f.pass(kMicrosPerSecond, {1, 3});
  REQUIRE(f.copies({1, 3}) == std::map<size_t, uint32_t>{{2, kSlotCount}});

  // A planner that never gives n4 up shows that nothing waits for repair-after-ms.
  f.planner = Planner({0, RingFixture::kLease, 1000 * RepairFixture::kRepair});
  const MemberId back = f.add("n2");
  f.pass(60 * kMicrosPerSecond, {1, 3, back});
  uint32_t wanted = 0;
  for (const IntendedRun& run : f.ring.target())
    wanted += ring::contains(run.chain, back) ? run.last - run.first + 1 : 0;
  REQUIRE(wanted > kSlotCount / 2);
  CHECK(f.copies({1, 3, back}) == std::map<size_t, uint32_t>{{2, kSlotCount - wanted}, {3, wanted}});
  CHECK(f.mover.progress().trouble == "waiting for node n4");

  f.pass(60 * kMicrosPerSecond, {1, 3, 4, back});
  CHECK(f.ring.slots_left() == 0);
}

TEST_CASE("Mover.plan: a node that is added learns its slots before it is in their chains, a batch at a time",
          "[one-barrier]") {
  MoverFixture f;
  const MemberId added = f.add("n4");
  f.grant_all();
  REQUIRE(MoverFixture::idle(f.step()));  // it has registered, and idles
  REQUIRE(f.wish(ReshardVerb::add, "n4"));
  REQUIRE(f.ring.reshard().change().text == "add n4");
  REQUIRE(f.step().target.has_value());
  const uint32_t to_move = f.ring.slots_left();
  REQUIRE(to_move > 0);
  const Mover::Plan begun = f.step();
  REQUIRE(begun.goals.has_value());
  for (int i = 0; i < 5; ++i) REQUIRE_FALSE(f.step().intention.has_value());  // nobody has learned anything
  REQUIRE(f.slots_of(added) == 0);

  f.learn();
  const Mover::Plan taken = f.step();
  REQUIRE(taken.intention.has_value());
  REQUIRE(taken.intention->planned);
  uint32_t slots = 0;
  for (const IntendedRun& run : taken.intention->runs) slots += run.last - run.first + 1u;
  REQUIRE(slots <= Mover::kSlotsPerBarrier);
  f.pass_barriers();
  REQUIRE(f.ring.slots_left() == to_move - slots);

  f.run();
  REQUIRE(f.slots_of(added) >= 3 * kSlotCount / 4 * 97 / 100);
  REQUIRE(f.ring.reshard().change().text.empty());
  REQUIRE(f.ring.member(added)->listed.state == protocol::MemberState::up);
}

TEST_CASE("Mover.plan: what was learned for goals that were taken back counts no more when they are set again",
          "[copy-stream]") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.set_goals();
  f.learn();
  const TableVersion before = f.ring.version();
  f.cancel();
  f.set_goals();
  CHECK_FALSE(f.step().intention);
  f.learn(before);  // it was on its way
  CHECK_FALSE(f.step().intention);
  f.learn();
  CHECK(f.step().intention);
}

TEST_CASE("Mover.plan: a new leader believes nothing that was learned for goals that were taken back before",
          "[copy-stream][one-barrier]") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.set_goals();
  const TableVersion before = f.ring.version();
  f.cancel();
  f.set_goals();
  f.mover = Mover(f.ring.members().last_id());
  f.learn(before);  // it was on its way
  CHECK_FALSE(f.step().intention);
  f.learn(before);
  CHECK_FALSE(f.step().intention);
  f.learn();
  CHECK(f.step().intention);
}

TEST_CASE("Mover.copied: what a member copied under an earlier leader is not counted, and told of") {
  Mover mover(4);
  const auto hear = [&](MemberId member, uint64_t keys) { mover.on_learned({member, 1, keys, 10 * keys, {}}); };
  hear(5, 7);
  CHECK(mover.copied().bytes == 70);
  CHECK(mover.copied().earlier_learners == 0);
  hear(4, 100);
  hear(4, 103);
  hear(4, 102);  // by an earlier link
  CHECK(mover.copied().keys == 10);
  CHECK(mover.copied().bytes == 100);
  CHECK(mover.copied().earlier_learners == 1);
}

TEST_CASE("Mover.plan: when goals were to be taken back and it came to nothing, what is learned for them counts on") {
  MoverFixture f;
  const MemberId added = f.add("n4");
  f.grant_all();
  f.set_goals();
  f.leases.exclude(added, f.now + 1);
  REQUIRE(f.mover.plan(f.ring, f.leases, f.now).goals);  // is lost
  f.now += 1;
  CHECK_FALSE(f.step().intention);
  f.learn();
  CHECK(f.step().intention);
}

TEST_CASE("Mover.plan: a removed node gives all its slots away and is idle then") {
  MoverFixture f(4);
  REQUIRE(f.wish(ReshardVerb::remove, "n2"));
  REQUIRE(f.ring.members().newest("n2")->listed.state == protocol::MemberState::leaving);
  f.run();
  REQUIRE(f.slots_of(2) == 0);
  REQUIRE(f.ring.members().newest("n2")->listed.state == protocol::MemberState::joining);
  REQUIRE_FALSE(f.wish(ReshardVerb::remove, "n2"));
  REQUIRE(f.wish(ReshardVerb::add, "n2"));
}

TEST_CASE("Mover.plan: a planned change that stays open is taken back, and tried again with more time",
          "[reshard-ends]") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.wish(ReshardVerb::add, "n4");
  f.step();
  f.step();
  f.learn();
  REQUIRE(f.step().intention.has_value());
  f.step();
  f.now += Mover::kPatience;
  f.grant_all();
  const Mover::Plan back = f.step();
  REQUIRE(back.withdraws);
  for (const IntendedRun& run : back.intention->runs) REQUIRE(run.chain == f.ring.range_of(run.first).chain);
  f.pass_barriers();
  f.run();
  REQUIRE(f.ring.slots_left() == 0);
}

TEST_CASE("Mover.plan: no planned barrier follows a failover at once", "[only-a-pause]") {
  RepairFixture f;
  f.add("n4");
  f.grant_all();
  f.set_goals();
  f.now += 2 * RepairFixture::kLease;
  f.grant({1, 2, 4});
  for (int round = 0; round < 2; ++round) {
    const Plan plan = f.planner.plan(f.ring, f.leases, f.now, f.lock_time());
    if (plan.states) f.ring.apply(*plan.states);
    if (plan.intention) f.ring.apply(*plan.intention);
  }
  f.step();
  f.pass_barriers();
  for (int round = 0; round < 5; ++round) {
    CHECK_FALSE(f.step().intention.has_value());
    f.learn_at_once();
  }
  f.now += Mover::kPatience;
  CHECK(f.step().intention.has_value());
}

TEST_CASE("Mover.plan: slots that stand still in the midst of a change hold up the moves of no others") {
  MoverFixture f(4, 2);
  f.activate(f.intend({{0, 99, {1, 2}}, {100, kSlotCount - 1, {3}}}));
  f.intend({{0, 99, {1}}});
  f.let_leases_end();
  REQUIRE(f.wish(ReshardVerb::remove, "n1"));
  REQUIRE(f.wish(ReshardVerb::remove, "n2"));
  std::optional<IntentionEntry> move;
  for (int round = 0; round < 10 && !move; ++round) {
    f.grant({3, 4});
    move = f.step().intention;
    f.learn();
    f.now += Mover::kReadyWait;
  }
  REQUIRE(move);
  CHECK(move->runs.front().first == 100);
  CHECK(move->runs.front().chain.size() == 2);
}

TEST_CASE("Mover.plan: slots that stand still for good leave no others short of copies", "[last-copy]") {
  RepairFixture f(5, 2);
  const uint32_t only_theirs = f.copies({1, 2})[2];
  REQUIRE(only_theirs > 0);
  f.let_leases_end();
  f.pass(RepairFixture::kRepair / 2, {3, 4, 5});
  REQUIRE(f.copies({3, 4, 5})[1] > 0);
  f.pass(RepairFixture::kRepair + 20 * kMicrosPerSecond, {3, 4, 5});
  CHECK(f.copies({3, 4, 5}) == std::map<size_t, uint32_t>{{0, only_theirs}, {2, kSlotCount - only_theirs}});
  CHECK(f.copies({1, 2})[2] == only_theirs);
  CHECK(f.ring.slots_left() == only_theirs);
  CHECK(f.mover.progress().trouble == "waiting for node n1, node n2");

  // One of the two was only cut off: it serves what it alone has, others get copies of that, and it has its place.
  f.pass(30 * kMicrosPerSecond, {1, 3, 4, 5});
  CHECK(f.copies({1, 3, 4, 5}) == std::map<size_t, uint32_t>{{2, kSlotCount}});
  CHECK(f.ring.slots_left() == 0);
  CHECK(f.slots_of(1) > 0);
  CHECK(f.ring.member(2)->gone());  // nobody needs it any more
}

TEST_CASE("RingState.check: who is struck from the target can be removed, and needs not be added") {
  MoverFixture f(2);
  f.set_state(1, protocol::MemberState::absent);
  f.ring.apply(MemberStatesEntry{{}, {1}});
  REQUIRE(f.ring.member(1)->dropped_from_target);
  REQUIRE_FALSE(f.wish(ReshardVerb::add, "n1"));
  REQUIRE_FALSE(f.wish(ReshardVerb::remove, "n2"));  // it is the last
  REQUIRE(f.wish(ReshardVerb::remove, "n1"));
  f.set_state(1, protocol::MemberState::up);
  for (const ring::Candidate& candidate : placed_candidates(f.ring)) REQUIRE(candidate.id == 2);
  REQUIRE(f.wish(ReshardVerb::add, "n1"));
  f.ring.apply(MemberStatesEntry{{}, {1}});
  REQUIRE_FALSE(f.ring.member(1)->dropped_from_target);  // it is there
}

TEST_CASE("Mover.plan: CANCEL takes back the adding of a node that came when the change had begun") {
  MoverFixture f;
  REQUIRE(f.wish(ReshardVerb::weight, "n1", 200));
  f.step();
  f.add("n4");
  f.grant_all();
  REQUIRE(f.wish(ReshardVerb::add, "n4"));
  REQUIRE(f.ring.reshard().change().text == "weight n1 200, add n4");
  REQUIRE(f.wish(ReshardVerb::cancel));
  REQUIRE_FALSE(f.ring.members().newest("n4")->placed);
  REQUIRE(f.ring.members().newest("n1")->listed.weight == 100);
  f.run();
  REQUIRE(f.slots_of(4) == 0);
}

TEST_CASE("RingState.apply: a change that does not end keeps the latest of its wishes in words") {
  MoverFixture f;
  REQUIRE(f.wish(ReshardVerb::pause));
  for (uint32_t i = 0; i < 1000; ++i) REQUIRE(f.wish(ReshardVerb::weight, "n1", 101 + i % 100));
  const std::string& text = f.ring.reshard().change().text;
  REQUIRE(text.size() <= kChangeTextBytesMax);
  REQUIRE(text.size() > kChangeTextBytesMax - 100);
  REQUIRE(text.starts_with("..., weight n1 "));
  REQUIRE(text.ends_with(", weight n1 199, weight n1 200"));
  REQUIRE(f.wish(ReshardVerb::cancel));
  REQUIRE(f.ring.members().newest("n1")->listed.weight == 100);
}

TEST_CASE("Mover.plan: nothing begins while moves are paused, and CANCEL takes everything back") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.wish(ReshardVerb::add, "n4");
  f.step();
  REQUIRE(f.wish(ReshardVerb::pause));
  REQUIRE(MoverFixture::idle(f.step()));
  REQUIRE(f.wish(ReshardVerb::resume));
  REQUIRE(f.step().goals.has_value());
  f.learn();
  f.step();
  f.pass_barriers();
  REQUIRE(f.slots_of(4) > 0);
  REQUIRE(f.wish(ReshardVerb::cancel));
  REQUIRE_FALSE(f.wish(ReshardVerb::cancel));
  f.run();
  REQUIRE(f.slots_of(4) == 0);
  REQUIRE_FALSE(f.ring.members().newest("n4")->placed);
  REQUIRE(f.ring.reshard().change().text.empty());
}

TEST_CASE("Mover.plan: a goal that names somebody who lapsed is given up, and says for whom it waits") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.wish(ReshardVerb::add, "n4");
  f.step();
  f.step();
  f.now += RingFixture::kLease + RingFixture::kMargin;
  f.grant({1, 2, 3});
  const Mover::Plan plan = f.step();
  REQUIRE(plan.goals.has_value());
  for (const IntendedRun& run : plan.goals->runs) REQUIRE(run.chain.empty());
  f.go_on_untaught();
  REQUIRE(f.mover.progress().trouble == "waiting for node n4");
}

TEST_CASE("Mover.plan: who has no room is taught nothing, holds up no others, and is told of",
          "[memory-backpressure]") {
  MoverFixture f;
  const MemberId full = f.add("n4");
  f.grant_all();
  f.set_goals();
  CHECK(f.mover.on_room_report(full, protocol::CopyRoom::none));
  CHECK_FALSE(f.mover.on_room_report(full, protocol::CopyRoom::none));
  const Mover::Plan plan = f.step();
  REQUIRE(plan.goals);
  for (const IntendedRun& run : plan.goals->runs) REQUIRE(run.chain.empty());
  f.now += Mover::kPatience;
  f.go_on_untaught();
  CHECK(f.mover.progress().trouble == "waiting for node n4 to have free memory");

  const MemberId roomy = f.add("n5");
  f.grant_all();
  REQUIRE(f.wish(ReshardVerb::add, "n5"));
  f.go_on();
  CHECK(f.slots_of(roomy) > kSlotCount / 4);
  CHECK(f.slots_of(full) == 0);

  CHECK(f.mover.on_room_report(full, protocol::CopyRoom::any));
  f.run();
  CHECK(f.slots_of(full) > kSlotCount / 3);
}

TEST_CASE("Mover.plan: a slot gets the copies that there is room for, and never has fewer than before",
          "[memory-backpressure]") {
  MoverFixture f(1);
  const MemberId full = f.add("n2"), roomy = f.add("n3");
  f.grant_all();
  f.mover.on_room_report(full, protocol::CopyRoom::none);
  REQUIRE(f.wish(ReshardVerb::add, "n2"));
  REQUIRE(f.wish(ReshardVerb::add, "n3"));
  f.go_on();
  CHECK(f.slots_of(roomy) == kSlotCount);
  CHECK(f.slots_of(full) == 0);
  REQUIRE(f.wish(ReshardVerb::remove, "n3"));  // which only the full one could replace
  f.go_on();
  CHECK(f.slots_of(roomy) == kSlotCount);
  f.mover.on_room_report(full, protocol::CopyRoom::any);
  f.go_on();
  CHECK(f.slots_of(roomy) == 0);
  CHECK(f.slots_of(full) == kSlotCount);
}

TEST_CASE("Mover.plan: a node that is back gets as many slots as it had, with room for its own alone",
          "[memory-backpressure]") {
  RepairFixture f(4);
  const uint32_t before = f.slots_of(1);
  f.pass(RepairFixture::kRepair / 5, {2, 3, 4});
  REQUIRE(f.slots_of(1) == 0);
  const MemberId again = f.add("n1");
  f.mover.on_room_report(again, protocol::CopyRoom::own);
  f.mover.on_room_report(2, protocol::CopyRoom::own);
  f.pass(4 * RepairFixture::kRepair, {again, 2, 3, 4});
  CHECK(f.slots_of(again) == before);
  CHECK(f.copies({again, 2, 3, 4}) == std::map<size_t, uint32_t>{{3, kSlotCount}});
}

TEST_CASE("Mover.plan: who has room for its own slots alone takes over from others only what has one copy left",
          "[memory-backpressure]") {
  RepairFixture f(3, 2);
  const uint32_t before = f.slots_of(1);
  for (const MemberId id : {1, 2}) f.mover.on_room_report(id, protocol::CopyRoom::own);
  f.pass(8 * RepairFixture::kRepair, {1, 2});  // 3 never comes back
  CHECK(f.copies({1, 2}) == std::map<size_t, uint32_t>{{2, kSlotCount}});
  CHECK(f.slots_of(1) > before);

  RepairFixture g(4);
  const uint32_t held = g.slots_of(1);
  for (const MemberId id : {1, 2, 3}) g.mover.on_room_report(id, protocol::CopyRoom::own);
  g.pass(8 * RepairFixture::kRepair, {1, 2, 3});
  CHECK(g.slots_of(1) == held);
  CHECK(g.mover.progress().trouble ==
        "waiting for node n1 to have free memory, node n2 to have free memory, node n3 to have free memory");
  const std::map<MemberId, uint32_t> missing = g.mover.progress().without_room;
  CHECK(missing.at(1) + missing.at(2) + missing.at(3) == 3 * kSlotCount - 3 * held);
}

TEST_CASE("Mover.plan: copies that are complete join their chains when the room is used up", "[memory-backpressure]") {
  MoverFixture f;
  const MemberId full = f.add("n4");
  f.grant_all();
  f.set_goals();
  protocol::Learned some;
  some.member = full;
  some.applied = f.ring.version();
  for (const protocol::TableRange& range : f.ring.ranges()) {
    if (!ring::contains(range.goal, full)) continue;
    some.runs.push_back({range.first, range.first, range.epoch});
    break;
  }
  f.mover.on_learned(some);
  f.mover.on_room_report(full, protocol::CopyRoom::none);
  for (int round = 0; round < 10; ++round) {
    f.step();
    f.pass_barriers();
    some.applied = f.ring.version();
    f.mover.on_learned(some);
    f.now += Mover::kReadyWait;
    f.grant_all();
  }
  CHECK(f.slots_of(full) == 1);
}

TEST_CASE("Mover.plan: says for whom slots wait that stand still in the midst of a change") {
  MoverFixture f(2, 2);
  f.activate(f.intend({{0, 9, {2}}}));
  f.intend({{0, 9, {2, 1}}});
  f.let_leases_end();
  f.grant({1});
  f.step();
  REQUIRE(f.ring.slots_left() == 10);
  REQUIRE(f.mover.progress().trouble == "waiting for node n2");
}

TEST_CASE("RingState: a node that comes back has its place and its weight again, one that was removed has not") {
  MoverFixture f(4);
  REQUIRE(f.wish(ReshardVerb::weight, "n2", 300));
  f.run();
  f.set_state(2, protocol::MemberState::gone);
  const MemberId again = f.add("n2");
  REQUIRE(f.ring.member(again)->placed);
  REQUIRE(f.ring.member(again)->listed.weight == 300);
  f.wish(ReshardVerb::remove, "n3");
  f.set_state(3, protocol::MemberState::gone);
  REQUIRE_FALSE(f.ring.member(f.add("n3"))->placed);
}

TEST_CASE("RingState: who ends alone with a slot is moved away from, elsewhere its place is kept") {
  MoverFixture f(3, 2);
  const uint64_t placement_revision = f.ring.placement_revision();
  f.set_state(1, protocol::MemberState::leaving);
  REQUIRE(f.ring.placement_revision() == placement_revision);
  f.set_state(2, protocol::MemberState::leaving);  // now some chains have nobody else
  REQUIRE(f.ring.placement_revision() > placement_revision);
  for (const ring::Candidate& candidate : placed_candidates(f.ring)) REQUIRE(candidate.id == 3);
}

}  // namespace chainring::coordinator
