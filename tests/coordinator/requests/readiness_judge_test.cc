// When the leader calls a node or a router ready.
#include "coordinator/requests/readiness_judge.h"

#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using ReadinessState = protocol::Readiness::State;

// Three nodes that hold all slots, and have leases.
struct JudgedRing : RingFixture {
  JudgedRing() : RingFixture(3) {
    place({1, 2, 3});
    aim_at({1, 2, 3});
    grant({1, 2, 3});
  }
  void aim_at(const Chain& chain) { ring.apply(TargetEntry{ring.placement_revision(), {{0, kSlotCount - 1, chain}}}); }
  void change(Slot last, const Chain& chain) { activate(intend({{0, last, chain}})); }
  protocol::Readiness node(MemberId id, ReadinessJudge::NodeFacts facts = {}) {
    return judge.judge_node(*ring.member(id), facts, now);
  }
  protocol::Readiness router(ConnId link, std::vector<MemberId> unlinked, bool serves = true) {
    protocol::Subscribe report;
    report.version = ring.version();
    report.serves = serves;
    report.unlinked_members = std::move(unlinked);
    return judge.judge_router(link, report, now);
  }

  ReadinessJudge judge{ring, leases};
};

}  // namespace

TEST_CASE("ReadinessJudge: a restarted node is ready when it has all its slots", "[ready-with-copies]") {
  JudgedRing f;
  CHECK(f.node(3).state == ReadinessState::ready);
  f.change(kSlotCount - 1, {1, 2});
  const MemberId again = f.add("n3");
  f.grant({again});
  CHECK(f.node(again).state == ReadinessState::undecided);  // the old target gives it no slot
  f.aim_at({1, 2, again});
  CHECK(f.node(again) == protocol::Readiness{ReadinessState::copies, kSlotCount, kSlotCount});
  f.change(kSlotCount - 2, {1, 2, again});
  CHECK(f.node(again) == protocol::Readiness{ReadinessState::copies, 1, kSlotCount});
  CHECK(f.node(again, {.lacks_room = true}).state == ReadinessState::lacks_room);
  f.ring.apply(ReshardEntry{ReshardVerb::pause, "", 0});
  CHECK(f.node(again).state == ReadinessState::copies_paused);
  f.change(kSlotCount - 1, {1, 2, again});
  CHECK(f.node(again).state == ReadinessState::ready);
}

TEST_CASE("ReadinessJudge: a node outside the ring waits only if it is about to join") {
  JudgedRing f;
  const MemberId spare = f.add("n4");
  CHECK(f.node(spare).state == ReadinessState::outside);
  CHECK(f.node(spare, {.is_about_to_join = true}).state == ReadinessState::awaits_place);
}

TEST_CASE("ReadinessJudge: a node that is restarted during a scale-down waits for the copies that ended with it") {
  JudgedRing f;
  const MemberId leaving = f.add("n4");
  f.change(99, {1, 2, leaving});
  CHECK(f.node(leaving, {.joins = true}) == protocol::Readiness{ReadinessState::outside});
  const MemberId again = f.add("n4");
  CHECK(f.node(again, {.joins = true}) == protocol::Readiness{ReadinessState::outside, 100});
  CHECK(f.node(again) == protocol::Readiness{ReadinessState::outside});
  f.change(99, {1, 2, 3});
  CHECK(f.node(again, {.joins = true}) == protocol::Readiness{ReadinessState::outside});
}

TEST_CASE("ReadinessJudge: a node that was absent or is excluded is not ready") {
  JudgedRing f;
  f.set_state(2, protocol::MemberState::absent);
  f.leases.exclude(3, f.now + 1);
  CHECK(f.node(1).state == ReadinessState::ready);
  CHECK(f.node(2).state == ReadinessState::was_absent);
  CHECK(f.node(3).state == ReadinessState::excluded);
}

TEST_CASE("ReadinessJudge: one of the routers has to reach a node") {
  JudgedRing f;
  f.router(1, {3});
  CHECK(f.node(2).state == ReadinessState::ready);
  CHECK(f.node(3).state == ReadinessState::no_router_link);
  f.router(2, {});
  CHECK(f.node(3).state == ReadinessState::ready);
  f.change(0, {3, 2, 1});
  CHECK(f.node(3).state == ReadinessState::no_router_link);  // these reports are about an older cluster map
  f.judge.on_closed(1);
  f.now += RingFixture::kLease + 1;
  CHECK(f.node(3).state == ReadinessState::ready);  // no router is left
}

TEST_CASE("ReadinessJudge: a router is not ready if another one reaches more nodes", "[ready-router]") {
  JudgedRing f;
  CHECK(f.judge.judge_router(1, {}, f.now).state == ReadinessState::undecided);
  CHECK(f.router(1, {3}).state == ReadinessState::ready);
  CHECK(f.router(2, {3}).state == ReadinessState::ready);
  CHECK(f.router(2, {1}).state == ReadinessState::ready);  // neither is better, so both stay in service
  CHECK(f.router(1, {3, 1}) == protocol::Readiness{.state = ReadinessState::misses_node, .member = 3});
  f.router(2, {}, false);
  CHECK(f.router(1, {3}).state == ReadinessState::ready);  // the better one drains
  f.router(2, {});
  CHECK(f.router(1, {3}).state == ReadinessState::misses_node);
  f.let_leases_end();
  f.grant({1, 2});
  f.router(2, {});
  CHECK(f.router(1, {3}).state == ReadinessState::ready);  // that node is dead
}

}  // namespace chainring::coordinator
