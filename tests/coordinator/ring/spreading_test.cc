#include "coordinator/ring/spreading.h"

#include "coordinator/status/reshard_plan.h"
#include "tests/coordinator/ring/mover_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr uint64_t kData = 100'000'000;

protocol::HomeCensus::Kind kind_of(std::string pattern, uint32_t percent, bool has_collections = false) {
  const uint32_t part = protocol::HomeCensus::kWhole / 100 * percent;
  return {std::move(pattern), part, part, has_collections};
}

// Three nodes hold all keys at home, and n4 has registered.
struct UnshardedFixture : MoverFixture {
  UnshardedFixture() {
    ring.apply(RulesEntry{RulesVerb::add, "**"});
    ring.apply(rules_outcome());
    add("n4");
    grant_all();
    report(kData, 0);
  }
  // The heartbeats of all members, with so many bytes at home and in the other slots.
  void report(uint64_t home, uint64_t spread) {
    for (const Member& member : ring.members()) {
      const bool has_home = ring::contains(ring.range_of(0).chain, member.listed.id);
      protocol::NodeLoad load;
      load.traits = traits;
      load.keys = ring.heads_home(member.listed.id) ? home / 100 : 0;
      load.stored.all = (has_home ? home : 0) + spread * slots_of(member.listed.id) / kSlotCount;
      if (has_home) load.stored.largest = {{0, home, 0, 0}};
      mover.on_load(member.listed.id, load);
    }
  }
  // The head of the home answers, if the leader wants a census.
  bool count() {
    step();
    const auto wanted = mover.spreader().census_wanted_of(ring, ring.range_of(0).chain.front());
    return wanted && mover.spreader().on_census({*wanted, kinds}, now);
  }
  void grow() {
    REQUIRE(wish(ReshardVerb::add, "n4"));
    step();
    count();
    go_on();
  }
  void pass(Micros time) {
    now += time;
    grant_all();
  }
  [[nodiscard]] bool is_preparing() const { return ring.key_move().phase == protocol::RulesPhase::prepare; }
  [[nodiscard]] std::vector<std::string> next_kinds() const { return protocol::spread_kinds(ring.rules_change().next); }

  uint8_t traits = 0;
  Spreading::Kinds kinds = {kind_of("cache:#", 80)};
};

using Patterns = std::vector<std::string>;

TEST_CASE("Spreading: the largest kinds leave until the home fits its share", "[spread-by-size]") {
  UnshardedFixture f;
  f.kinds = {kind_of("cache:#", 40), kind_of("session:#", 30), kind_of("small:#", 10)};
  f.grow();
  CHECK(f.next_kinds() == Patterns{"cache:#", "session:#"});
  CHECK(protocol::has_home_rule(f.ring.rules_change().next));
}

TEST_CASE("Spreading: collections are only suggested", "[collections-by-consent]") {
  UnshardedFixture f;
  f.kinds = {kind_of("bull:mail:#", 90, true), kind_of("session:#", 5)};
  REQUIRE(f.wish(ReshardVerb::add, "n4"));
  f.step();
  REQUIRE(f.count());
  CHECK_FALSE(f.step().spreading);
  CHECK_FALSE(ring::contains(f.ring.target().front().chain, 4));  // [home-is-pinned]
  CHECK(f.mover.spreader().finding().suggested.at(0).pattern == "bull:mail:#");
  f.run();
  CHECK(f.ring.is_unsharded());
  CHECK(f.slots_of(4) > kSlotCount / 2);
}

TEST_CASE("Spreading: all keys stay at home if they are few, or if the operator says so", "[home-stays]") {
  UnshardedFixture f;
  const Chain home = f.ring.range_of(0).chain;
  SECTION("few") { f.report(100'000, 0); }
  SECTION("auto-spread no") {
    f.traits = protocol::kSpreadsNothing;
    f.report(kData, 0);
  }
  f.grow();
  CHECK(f.ring.is_unsharded());
  CHECK(f.ring.rules_change().since == 0);
  CHECK(f.slots_of(4) > kSlotCount / 2);
  CHECK(f.ring.range_of(0).chain == home);
}

TEST_CASE("Spreading: cluster clients and an unfinished upgrade need all keys spread", "[cluster-clients-spread]") {
  UnshardedFixture f;
  SECTION("cluster clients") { f.traits = protocol::kWasAskedForSlots | protocol::kServesDirectKeys; }
  SECTION("an upgrade") { f.mover.follow_version(kGrowthVersion - 1); }
  f.report(kData, 0);
  f.grow();
  REQUIRE(f.is_preparing());
  CHECK_FALSE(protocol::has_home_rule(f.ring.rules_change().next));
}

TEST_CASE("Spreading: a later cache is announced, and then spread", "[spread-again]") {
  UnshardedFixture f;
  f.report(100'000, 0);
  f.grow();
  f.report(kData, 0);
  f.pass(Spreader::kLookEvery);
  while (!f.count()) f.pass(Spreader::kLookEvery);
  const Micros counted_at = f.now;
  while (!f.is_preparing() && f.now < counted_at + 2 * Spreader::kNotice) {
    f.step();
    f.pass_barriers();
    CHECK(f.mover.spreader().finding().moves_keys());
    f.pass(Spreader::kLookEvery / 4);
  }
  CHECK(f.now >= counted_at + Spreader::kNotice);
  CHECK(f.next_kinds() == Patterns{"cache:#"});
}

TEST_CASE("Spreading: the members of the home get fewer other slots", "[home-is-pinned]") {
  UnshardedFixture f;
  const Chain home = f.ring.range_of(0).chain;
  f.grow();
  f.ring.apply(f.rules_outcome());
  f.step();
  f.report(kData / 5, kData * 4 / 5);
  f.ring.apply(f.rules_outcome());
  f.run();
  CHECK(f.ring.range_of(0).chain == home);
  for (MemberId id = 1; id <= 4; ++id) {
    const double part = (id == 4 ? 0 : 0.2) + 0.8 * f.slots_of(id) / kSlotCount;
    CHECK(1 / part >= 1.3);
  }
}

TEST_CASE("Spreading: a growth does not wait for keys that cannot move because slots are lost", "[growth-spreads]") {
  UnshardedFixture f;
  for (const char* const name : {"n5", "n6", "n7"}) f.add(name);
  f.grant_all();
  for (const char* const name : {"n4", "n5", "n6", "n7"}) REQUIRE(f.wish(ReshardVerb::add, name));
  for (const MemberId id : {1U, 2U, 3U}) {
    CHECK(f.mover.spreader().holds_slots(f.ring, {}));
    f.set_state(id, protocol::MemberState::gone);
  }
  CHECK_FALSE(f.mover.spreader().holds_slots(f.ring, {}));
}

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
  f.report(kData / 5, kData * 4 / 5);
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
  REQUIRE(f.count());
  f.go_on();
  CHECK(f.is_preparing());
  CHECK(f.ring.range_of(0).chain.size() == 2);
}

TEST_CASE("Spreading: a refusal is shown, and the leader tries again", "[growth-spreads]") {
  UnshardedFixture f;
  f.grow();
  f.mover.spreader().on_key_move_decided("too large", f.now);
  f.ring.apply(f.rules_outcome("too large"));
  CHECK_FALSE(f.step().spreading);
  CHECK(f.mover.spreader().refusal() == "too large");
  f.pass(Spreader::kAgainAfter);
  CHECK(f.mover.next_check() <= f.now);
  REQUIRE(f.count());
  f.pass(Spreader::kLookEvery);
  CHECK(f.step().spreading);
}

TEST_CASE("Spreading: a ring that does not outgrow one chain stays unsharded", "[growth-spreads]") {
  UnshardedFixture f;
  REQUIRE(f.wish(ReshardVerb::add, "n4"));
  REQUIRE(outgrows_one_chain(f.ring, {}));
  SECTION("a node is dead") { f.set_state(3, protocol::MemberState::absent); }
  SECTION("a node is removed") { REQUIRE(f.wish(ReshardVerb::remove, "n3")); }
  SECTION("there are more copies") { REQUIRE(f.wish(ReshardVerb::copies, "", 4)); }
  SECTION("the change is cancelled") { REQUIRE(f.wish(ReshardVerb::cancel)); }
  CHECK_FALSE(outgrows_one_chain(f.ring, {}));
}

TEST_CASE("Spreading: fewer copies and a second worker need it too", "[growth-spreads]") {
  UnshardedFixture f;
  SECTION("copies") { REQUIRE(f.wish(ReshardVerb::copies, "", 2)); }
  SECTION("workers") {
    f.add("n1-1");
    f.add("n1-2");
    REQUIRE(f.wish(ReshardVerb::add_workers, "n1", 2));
  }
  CHECK(outgrows_one_chain(f.ring, {}));
}

TEST_CASE("Spreading: the plan has its duration, and the memory afterwards", "[growth-spreads]") {
  UnshardedFixture f;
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

TEST_CASE("Spreading: a host that has not started has a plan, which names the kinds", "[spread-by-size]") {
  UnshardedFixture f;
  Spreader spreader;
  spreader.want_census(f.now);
  static_cast<void>(spreader.plan(f.ring, f.mover.targets(), f.now));
  spreader.want_census(f.now);
  REQUIRE(spreader.on_census({static_cast<uint64_t>(f.now), f.kinds}, f.now));
  const auto forecast = [&](const RingState& after, const TargetPlanner& targets) {
    return spreader.forecast(after, targets, f.now);
  };
  const ReshardEntry change{ReshardVerb::add, "unheard"};
  const Result<std::string> plan = plan_json(f.ring, &change, f.mover.targets(), forecast);
  REQUIRE(plan.ok());
  CHECK_THAT(*plan, Catch::Contains(R"({"pattern":"cache:#","keys":800000,"bytes":80000000})"));
  CHECK_THAT(*plan, Catch::Contains(R"("capacity_percent":13)") && Catch::Contains(R"("is_unstarted":true)"));
}

TEST_CASE("Mover.plan: no planned barrier begins while a flush waits", "[flush-holds-moves]") {
  MoverFixture f;
  f.add("n4");
  f.grant_all();
  f.set_goals();
  f.learn();
  f.now += Mover::kReadyWait;
  f.grant_all();
  f.mover.hold_barriers(f.now + kMicrosPerSecond);
  for (int i = 0; i < 4; ++i, f.now += kMicrosPerSecond / 4) {
    f.grant_all();
    CHECK_FALSE(f.step().intention);
  }
  CHECK(f.run() > 0);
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
