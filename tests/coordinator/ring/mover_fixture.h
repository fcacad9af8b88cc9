// A ring state with a Mover, whose plans are applied at once.
#pragma once

#include "coordinator/ring/mover.h"
#include "ring/table.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

struct MoverFixture : RingFixture {
  // Without members, the test has to add some and give them the slots.
  explicit MoverFixture(int members = 3, uint32_t copies = 3) : RingFixture(members, copies) {
    if (members == 0) return;
    Chain all;
    for (int i = 1; i <= members; ++i) all.push_back(static_cast<MemberId>(i));
    place(all);
    grant_all();
    run();
  }
  void grant_all() {
    for (const Member& member : ring.members()) leases.grant(member.listed.id, now);
  }
  bool wish(ReshardVerb verb, std::string name = {}, uint32_t value = 0) {
    const ReshardEntry entry{verb, std::move(name), value};
    if (!ring.check(entry).ok()) return false;
    ring.apply(entry);
    return true;
  }
  // Plans, and applies what was planned; what it was.
  Mover::Plan step() {
    Mover::Plan plan = mover.plan(ring, leases, now);
    if (plan.target) ring.apply(*plan.target);
    if (plan.goals) ring.apply(*plan.goals);
    if (plan.spreading) ring.apply(*plan.spreading);
    if (plan.intention) ring.apply(*plan.intention);
    return plan;
  }
  // n4 is to be added, and its goals are set.
  void set_goals() {
    REQUIRE(wish(ReshardVerb::add, "n4"));
    REQUIRE(step().target);
    REQUIRE(step().goals);
  }
  void cancel() {
    REQUIRE(wish(ReshardVerb::cancel));
    go_on_untaught();
  }
  // As far as it goes while nobody learns anything: some chains only get another order.
  void go_on_untaught() {
    while (!idle(step())) pass_barriers();
  }
  static bool idle(const Mover::Plan& plan) { return !plan.target && !plan.goals && !plan.intention; }
  // Everybody learns what it is to learn, or says so by an earlier table. That takes as long as the routers get to
  // connect to a new node.
  void learn(TableVersion applied = 0) {
    const auto is_joining = [&](MemberId id) {
      return ring.member(id)->listed.state == protocol::MemberState::joining;
    };
    const auto has_newcomer = [&](const auto& range) { return std::ranges::any_of(range.goal, is_joining); };
    if (std::ranges::any_of(ring.ranges(), has_newcomer)) now += Mover::kPatience;
    learn_at_once(applied);
  }
  void learn_at_once(TableVersion applied = 0) {
    std::map<MemberId, protocol::Learned> learned;
    for (const protocol::TableRange& range : ring.ranges()) {
      for (const MemberId id : range.goal) {
        if (ring::contains(range.chain, id)) continue;
        learned[id].member = id;
        learned[id].runs.push_back({range.first, range.last, range.epoch});
      }
    }
    for (auto& [id, statement] : learned) {
      statement.applied = applied == 0 ? ring.version() : applied;
      mover.on_learned(statement);
    }
  }
  void pass_barriers() {
    Epoch open = 0;
    for (const protocol::TableRange& range : ring.ranges()) open = std::max(open, range.next_epoch);
    if (open != 0) activate(open);
  }
  // Goes on until nothing is left to do; how many barriers it took.
  int run() {
    int barriers = 0;
    for (int round = 0; round < 1000; ++round) {
      const Mover::Plan plan = step();
      if (idle(plan) && ring.slots_left() == 0) return barriers;
      barriers += plan.intention ? 1 : 0;
      learn();
      pass_barriers();
      now += Mover::kReadyWait;
      grant_all();
    }
    FAIL("it does not come to an end");
    return barriers;
  }
  // As far as it goes.
  void go_on() {
    for (int round = 0; round < 100; ++round) {
      step();
      learn();
      pass_barriers();
      now += Mover::kReadyWait;
      grant_all();
    }
  }
  uint32_t slots_of(MemberId id) const {
    uint32_t slots = 0;
    for (const protocol::TableRange& range : ring.ranges())
      slots += ring::contains(range.chain, id) ? slot_count(range) : 0;
    return slots;
  }

  Mover mover;
};

}  // namespace chainring::coordinator
