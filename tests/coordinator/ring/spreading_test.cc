#include "coordinator/ring/spreading.h"

#include "coordinator/status/reshard_plan.h"
#include "tests/coordinator/ring/mover_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

// Three nodes hold all keys in one slot, and n4 has registered.
struct UnshardedFixture : MoverFixture {
  UnshardedFixture() {
    ring.apply(RulesEntry{RulesVerb::add, "**"});
    ring.apply(rules_outcome());
    add("n4");
    grant_all();
  }
  void grow() {
    REQUIRE(wish(ReshardVerb::add, "n4"));
    go_on();
  }
  [[nodiscard]] bool is_preparing() const { return ring.key_move().phase == protocol::RulesPhase::prepare; }
};

TEST_CASE("Spreading: slots move only after the keys, under any leader", "[growth-spreads]") {
  UnshardedFixture f;
  f.grow();
  REQUIRE(f.is_preparing());
  f.ring.apply(f.rules_outcome());
  CHECK_FALSE(f.ring.is_unsharded());
  f.mover = Mover(4);
  f.go_on();
  CHECK(f.slots_of(4) == 0);
  CHECK(f.mover.progress().awaits_spreading);
  f.ring.apply(f.rules_outcome());
  f.run();
  CHECK(f.slots_of(4) > kSlotCount / 2);
}

TEST_CASE("Spreading: a repair does not wait", "[growth-spreads]") {
  UnshardedFixture f;
  f.grow();
  f.activate(f.intend({{0, 99, {1, 2}}}));
  f.go_on();
  CHECK(f.is_preparing());
  CHECK(f.ring.range_of(0).chain.size() == 3);
  CHECK(f.slots_of(4) <= 100);
}

TEST_CASE("Spreading: a new worker gets no third copy of all keys", "[growth-spreads]") {
  UnshardedFixture f;
  f.activate(f.intend({{0, kSlotCount - 1, {2, 3}}}));
  f.add("n1-1");
  f.add("n1-2");
  f.grant_all();
  REQUIRE(f.wish(ReshardVerb::add_workers, "n1", 2));
  f.go_on();
  CHECK(f.is_preparing());
  CHECK(f.ring.range_of(0).chain.size() == 2);
}

TEST_CASE("Spreading: a refusal is shown, and the leader tries again", "[growth-spreads]") {
  UnshardedFixture f;
  f.grow();
  f.mover.on_key_move_decided("too large", f.now);
  f.ring.apply(f.rules_outcome("too large"));
  CHECK_FALSE(f.step().spreading);
  CHECK(f.mover.progress().spreading_refusal == "too large");
  f.now += Mover::kSpreadAgainAfter;
  f.grant_all();
  CHECK(f.mover.next_check() <= f.now);
  CHECK(f.step().spreading);
}

TEST_CASE("Spreading: a ring that does not outgrow one chain stays unsharded", "[growth-spreads]") {
  UnshardedFixture f;
  REQUIRE(f.wish(ReshardVerb::add, "n4"));
  REQUIRE(awaits_spreading(f.ring, {}));
  SECTION("a node is dead") { f.set_state(3, protocol::MemberState::absent); }
  SECTION("a node is removed") { REQUIRE(f.wish(ReshardVerb::remove, "n3")); }
  SECTION("there are more copies") { REQUIRE(f.wish(ReshardVerb::copies, "", 4)); }
  SECTION("the change is cancelled") { REQUIRE(f.wish(ReshardVerb::cancel)); }
  CHECK_FALSE(awaits_spreading(f.ring, {}));
}

TEST_CASE("Spreading: fewer copies and a second worker need it too", "[growth-spreads]") {
  UnshardedFixture f;
  SECTION("copies") { REQUIRE(f.wish(ReshardVerb::copies, "", 2)); }
  SECTION("workers") {
    f.add("n1-1");
    f.add("n1-2");
    REQUIRE(f.wish(ReshardVerb::add_workers, "n1", 2));
  }
  CHECK(awaits_spreading(f.ring, {}));
}

TEST_CASE("Spreading: the plan has its duration, and the memory afterwards", "[growth-spreads]") {
  UnshardedFixture f;
  constexpr uint64_t kData = 100'000'000;
  for (MemberId id = 1; id <= 4; ++id) {
    protocol::NodeLoad load;
    load.keys = id == 1 ? 1'000'000 : 0;
    load.memory_max = load.stored.usable = id == 4 ? kData * 8 / 10 : kData;
    load.stored.all = id == 4 ? 0 : kData;
    if (id != 4) load.stored.largest = {{0, kData, 0, 0}};
    f.mover.on_load(id, load);
  }
  const ReshardEntry change{ReshardVerb::add, "n4"};
  CHECK(check_fit(f.ring, change, f.mover.targets()).ok());
  const Result<std::string> plan = plan_json(f.ring, &change, f.mover.targets());
  REQUIRE(plan.ok());
  CHECK_THAT(*plan, Catch::Contains(R"("spreading":{"keys":1000000,"takes_ms":)"));
  CHECK_THAT(*plan, Catch::Contains(R"("memory_after":7)") && !Catch::Contains(R"("memory_after":1)"));
}

TEST_CASE("Mover.plan: the head of all keys stays when its predecessor returns", "[one-head-stays]") {
  UnshardedFixture f;
  Chain survivors = f.ring.range_of(0).chain;
  survivors.erase(survivors.begin());
  f.activate(f.intend({{0, 99, survivors}}));
  f.run();
  CHECK(f.ring.range_of(0).chain.size() == 3);
  CHECK(f.ring.range_of(0).chain.front() == survivors.front());
}

}  // namespace
}  // namespace chainring::coordinator
