// In which order restarted nodes get which slots back, and how large the cluster map becomes.
#include "coordinator/ring/next_chain.h"
#include "coordinator/ring/range_merger.h"
#include "protocol/wire/runs.h"
#include "tests/coordinator/ring/mover_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct RestartFixture : MoverFixture {
  using MoverFixture::MoverFixture;
  enum class Copy { unfinished, settling, ready };

  // The chains go on without these members, if they have others.
  void lose(const Chain& members) {
    std::vector<IntendedRun> runs;
    for (const protocol::TableRange& range : ring.ranges()) {
      const Chain left = newcomers_of(range.chain, members);
      if (!left.empty() && left != range.chain) append_run(runs, range.first, range.last, left);
    }
    activate(intend(runs));
    for (const MemberId id : members) {
      set_state(id, protocol::MemberState::absent);
      leases.exclude(id, kNever);
    }
  }
  MemberId start(const std::string& name, const std::string& host) {
    RegisterEntry entry = register_entry(name, 100 + ++added);
    entry.failure_host = host;
    ring.apply(entry);
    grant_all();
    return ring.members().last_id();
  }
  MemberId restart(MemberId id) {
    const protocol::TableMember before = ring.member(id)->listed;
    const MemberId heir = start(before.name, before.failure_host);
    set_state(id, protocol::MemberState::gone);
    return heir;
  }
  // Member 1 has the only copies, and members 4 and 5 are to get the others.
  void restart_two() {
    lose({2, 3});
    restart(2);
    restart(3);
  }
  // The learners report state_of(member, slot), and the leader does all that follows from it at once.
  void report(const std::function<Copy(MemberId, Slot)>& state_of) {
    for (int round = 0; round < 1000; ++round) {
      for (const Member& member : ring.members()) mover.on_learned(statement(member.listed.id, state_of));
      if (idle(step())) return;
      ranges_max = std::max(ranges_max, ring.ranges().size());
      pass_barriers();
    }
    FAIL("the leader does not come to rest");
  }
  protocol::Learned statement(MemberId id, const std::function<Copy(MemberId, Slot)>& state_of) const {
    protocol::Learned learned{.member = id, .applied = ring.version(), .runs = {}};
    for (const protocol::TableRange& range : ring.ranges()) {
      if (!ring::contains(range.goal, id) || ring::contains(range.chain, id)) continue;
      for (Slot slot = range.first; slot <= range.last; ++slot) {
        const Copy copy = state_of(id, slot);
        if (copy == Copy::unfinished) continue;
        protocol::append_run(copy == Copy::ready ? learned.runs : learned.settling, {slot, slot, range.epoch});
      }
    }
    return learned;
  }
  void wait(Micros length) {
    now += length;
    grant_all();
  }
  // The number of slots whose chain or goal has this length.
  uint32_t slots_with(Chain protocol::TableRange::* which, size_t length) const {
    uint32_t slots = 0;
    for (const protocol::TableRange& range : ring.ranges())
      slots += (range.*which).size() == length ? slot_count(range) : 0;
    return slots;
  }
  uint32_t chains_of(size_t length) const { return slots_with(&protocol::TableRange::chain, length); }
  uint32_t goals_of(size_t length) const { return slots_with(&protocol::TableRange::goal, length); }
  std::string target_by_names() const {
    std::string text;
    for (const IntendedRun& run : ring.target()) {
      append_text(text, "; ", run.first);
      for (const MemberId id : run.chain) append_text(text, " ", ring.member(id)->listed.name);
    }
    return text;
  }

  size_t ranges_max = 0;
};
using CopyState = RestartFixture::Copy;

TEST_CASE("Mover.plan: every slot gets its second copy before any gets its third", "[second-before-third]") {
  RestartFixture f;
  f.restart_two();
  const auto all_but_one = [](MemberId, Slot slot) { return slot == 9000 ? CopyState::unfinished : CopyState::ready; };
  for (int round = 0; round < 40; ++round) {
    f.report(all_but_one);
    f.wait(Mover::kReadyWait);
  }
  CHECK(f.chains_of(2) == kSlotCount - 1);
  CHECK(f.goals_of(3) == 0);
  CHECK(std::max(f.slots_of(4), f.slots_of(5)) == kSlotCount / 2);

  f.report([](MemberId, Slot) { return CopyState::settling; });
  CHECK(f.goals_of(3) == kSlotCount - 1);
  f.run();
}

TEST_CASE("Mover.plan: quick third copies settle together with the second ones", "[second-before-third]") {
  RestartFixture f;
  f.restart_two();
  f.report([](MemberId, Slot) { return CopyState::settling; });
  REQUIRE(f.goals_of(3) == kSlotCount);
  f.wait(Mover::kPatience);
  SECTION("a finished third copy is kept") {
    f.report([](MemberId id, Slot) { return id == 4 ? CopyState::ready : CopyState::settling; });
    CHECK(f.goals_of(3) == kSlotCount);
    CHECK(f.run() == kSlotCount / Mover::kSlotsPerBarrier);
  }
  SECTION("an unfinished third copy is not waited for") {
    f.report([](MemberId id, Slot) { return id == 4 ? CopyState::ready : CopyState::unfinished; });
    CHECK(f.chains_of(2) == kSlotCount);
  }
}

TEST_CASE("Mover.plan: a node that loads its log holds up only its own copies", "[repair-first][tail-stays]") {
  RestartFixture f;
  f.restart_two();
  CHECK(f.mover.on_reload_report(5, true));
  CHECK(f.mover.on_reload_report(1, true));  // it serves its slots all the same
  CHECK_FALSE(f.mover.on_reload_report(5, true));
  f.go_on();
  for (const protocol::TableRange& range : f.ring.ranges()) REQUIRE(range.chain == Chain{4, 1});
  CHECK(f.goals_of(0) == kSlotCount);
  CHECK(f.mover.progress().trouble == "waiting for node n3 to load its log");
  CHECK(f.mover.on_reload_report(5, false));
  f.run();
}

TEST_CASE("Mover.plan: a stopping last holder hands over to the node that is not loading", "[repair-first]") {
  RestartFixture f;
  f.restart_two();
  f.mover.on_reload_report(5, true);
  f.set_state(1, protocol::MemberState::leaving);
  f.go_on();
  CHECK(f.slots_of(1) == 0);
  CHECK(f.slots_of(4) == kSlotCount);
}

TEST_CASE("Mover.plan: a learner keeps its goal when another node returns or fails", "[goals-carry-over]") {
  const int nodes = GENERATE(3, 4);
  RestartFixture f(nodes, nodes);
  f.lose({2, 3});
  const MemberId learner = f.restart(2);
  f.go_on_untaught();
  const auto keeps_goals = [&] {
    for (int round = 0; round < 5; ++round) {
      f.step();
      for (const Slot slot : {0, 1000}) REQUIRE(ring::contains(f.ring.range_of(slot).goal, learner));
    }
  };
  const MemberId other = f.restart(3);
  keeps_goals();
  f.lose({other});
  keeps_goals();
}

TEST_CASE("TargetPlanner: restarted nodes get exactly their former slots back", "[same-slots-back]") {
  const auto [nodes, workers] = GENERATE(table<int, int>({{3, 1}, {4, 1}, {10, 1}, {5, 2}}));
  CAPTURE(nodes, workers);
  RestartFixture f(0);
  Chain all;
  for (int i = 0; i < nodes * workers; ++i)
    all.push_back(f.start(concat("n", i / workers, "-", i % workers + 1), concat("host", i / workers)));
  f.place(all);
  f.run();
  const std::string before = f.target_by_names();
  Chain down = all;
  down.resize(2 * static_cast<size_t>(workers));
  SECTION("two nodes crash") {}
  SECTION("two nodes stop gracefully") {
    for (const MemberId id : down) f.set_state(id, protocol::MemberState::leaving);
  }
  SECTION("all nodes crash") { down = all; }
  f.lose(down);
  for (const MemberId id : down) {
    f.restart(id);
    for (int round = 0; round < 4; ++round) {
      f.step();
      f.learn();
      f.pass_barriers();
    }
    REQUIRE(f.target_by_names() == before);
  }
}

TEST_CASE("Mover.plan: a shattered map is merged by a few short barriers", "[small-map]") {
  RestartFixture f;
  std::vector<IntendedRun> runs;
  for (Slot slot = 0; slot < kSlotCount; slot += 5) runs.push_back({slot, slot, f.ring.range_of(slot).chain});
  f.activate(f.intend(runs));
  f.leases.exclude(2, f.now + 1);
  CHECK(MoverFixture::idle(f.step()));
  f.wait(1);
  for (uint32_t block = 0; block < kSlotCount / kSlotsPerBlock; ++block) {
    const Mover::Plan plan = f.step();
    REQUIRE(plan.intention);
    CHECK(slot_count(plan.intention->runs) <= Mover::kSlotsPerBarrier);
    CHECK(MoverFixture::idle(f.step()));
    f.pass_barriers();
  }
  CHECK(MoverFixture::idle(f.step()));
  CHECK(f.ring.slots_left() == 0);
  CHECK(f.ring.ranges().size() <= f.ring.target().size() + kSeamsMax);
}

TEST_CASE("Mover.plan: the map stays small while copies finish slowly and out of order", "[small-map]") {
  RestartFixture f;
  f.lose({3});
  f.restart(3);
  for (int front = 0; f.ring.slots_left() > 0; front += 20) {
    REQUIRE(front < 2 * int{kSlotCount});
    f.report(
        [&](MemberId, Slot slot) { return slot < front || slot % 2 == 0 ? CopyState::ready : CopyState::unfinished; });
    f.wait(Mover::kReadyWait);
  }
  CHECK(f.ranges_max < 300);
  CHECK(f.ring.ranges().size() <= f.ring.target().size() + kSeamsMax);
}

}  // namespace
}  // namespace chainring::coordinator
