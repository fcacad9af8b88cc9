// Placement rules in the replicated state, and when the leader ends a change of them [agreed-slot].

#include "coordinator/ring/rules_check.h"
#include "coordinator/state/state.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

const RulesEntry kAdd{RulesVerb::add, "bull:(*):**"};
const RulesEntry kRemove{RulesVerb::remove, "bull:(*):**"};

bool contains_text(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

// A ring of three whose members all hold leases.
struct Fixture : RingFixture {
  explicit Fixture(bool placed = true) : RingFixture(3) {
    if (placed) place({1, 2, 3});
    grant({1, 2, 3});
  }
  // The member says that these slots, which it heads, are free of unsettled keys.
  void clean(MemberId member, std::vector<protocol::LearnedRun> runs) {
    check->on_statement({member, ring.rules_change().since, false, "", std::move(runs)});
  }
  void all_clean() {
    clean(1, {{0, kSlotCount - 1, ring.ranges()[0].epoch}});
    clean(2, {});
    clean(3, {});
  }
  std::optional<RulesOutcomeEntry> judge() { return check->decide(ring, leases, now); }

  SeenRulesChange seen;
  std::optional<RulesCheck> check{std::in_place, seen, now};
};

TEST_CASE("RingState: rules are taken at once while there are no chains") {
  Fixture f(false);
  f.ring.apply(kAdd);
  CHECK(f.ring.rules() == std::vector<std::string>{"bull:(*):**"});
  CHECK(f.ring.rules_change().since == 0);
  f.ring.apply(kRemove);
  CHECK(f.ring.rules().empty());
}

TEST_CASE("RingState: a change of the rules waits for its outcome, and members owe it their obedience",
          "[lease-grant]") {
  Fixture f;
  f.ring.apply(kAdd);
  const TableVersion change = f.ring.rules_change().since;
  CHECK(change == f.ring.version());
  CHECK(f.ring.rules().empty());
  CHECK(f.ring.table().rules_change == change);
  CHECK(f.ring.table().next_rules == std::vector<std::string>{"bull:(*):**"});
  for (const MemberId member : {1, 2, 3}) CHECK(f.ring.member(member)->must_apply == change);

  CHECK(f.ring.check(kAdd).ok());  // sent again
  CHECK(contains_text(f.ring.check({RulesVerb::add, "(*)"}).message(), "another change of the rules is under way"));
  f.ring.apply(RulesOutcomeEntry{change + 1, f.ring.ranges_version(), ""});
  f.ring.apply(RulesOutcomeEntry{change, f.ring.ranges_version() - 1, ""});
  CHECK(f.ring.rules_change().since == change);
  f.ring.apply(RulesOutcomeEntry{change, f.ring.ranges_version(), ""});
  CHECK(f.ring.rules_change().since == 0);
  CHECK(f.ring.rules() == std::vector<std::string>{"bull:(*):**"});
  CHECK(f.ring.table().rules == f.ring.rules());

  f.ring.apply(kRemove);
  f.ring.apply(RulesOutcomeEntry{f.ring.rules_change().since, 0, "there are keys"});
  CHECK(f.ring.rules_change().since == 0);
  CHECK(f.ring.rules().size() == 1);
}

TEST_CASE("RulesCheck.decide: a move begins only if every member has room for its gain", "[move-fits]") {
  const uint64_t free_bytes = GENERATE(999, 1000);
  Fixture f;
  f.ring.apply(RulesEntry{kAdd.verb, kAdd.pattern, protocol::RulesPhase::prepare});
  f.all_clean();
  const TableVersion change = f.ring.rules_change().since;
  f.check->on_statement({2, change, false, "", {}, {.keys = 3, .gains = {{3, 1200}}}});
  f.check->on_statement({3, change, false, "", {}, {.keys = 4, .gains = {{3, -200}}, .free_bytes = free_bytes}});
  const RulesOutcomeEntry outcome = f.judge().value();
  CHECK(outcome.estimate.keys == 7);
  f.ring.apply(outcome);
  CHECK(f.ring.is_moving_keys() == (free_bytes == 1000));
  CHECK(f.ring.rules().size() == (free_bytes == 1000 ? 1 : 0));
}

TEST_CASE("RulesCheck.decide: a move waits for the nodes' disks, from which a recovery begins it", "[move-on-disk]") {
  Fixture f;
  f.ring.apply(RulesEntry{kAdd.verb, kAdd.pattern, protocol::RulesPhase::prepare});
  f.all_clean();
  f.check->on_statement({2, f.ring.rules_change().since, false, "", {}, {.obstacle = "a slow disk"}});
  CHECK_FALSE(f.judge().has_value());
  f.now += RulesCheck::kPatience;
  CHECK(f.judge().value().refusal == "a slow disk; try again later");

  RecoverEntry recovery{{}, f.ring.table()};
  recovery.found.cluster_id = recovery.table.cluster_id;
  recovery.found.generation = recovery.table.generation + 1;
  recovery.found.copies = recovery.table.copies;
  RingState recovered;
  recovered.apply(recovery);
  CHECK(recovered.is_moving_keys());
  CHECK(recovered.rules() == std::vector<std::string>{kAdd.pattern});
}

TEST_CASE("RulesCheck.decide: a move has no time limit, and outlasts a recovery", "[move-ends]") {
  Fixture f;
  f.ring.apply(RulesEntry{kAdd.verb, kAdd.pattern, protocol::RulesPhase::prepare});
  f.all_clean();
  f.ring.apply(f.judge().value());
  CHECK_FALSE(f.ring.holds_keys_back());  // so slots are repaired
  CHECK_FALSE(f.ring.check(kRemove).ok());
  CHECK_FALSE(f.judge().has_value());
  f.now += 2 * RulesCheck::kPatience;
  CHECK_FALSE(f.judge().has_value());

  RecoverEntry recovery{{}, f.ring.table()};
  recovery.found.cluster_id = recovery.table.cluster_id;
  recovery.found.generation = recovery.table.generation + 1;
  recovery.found.copies = recovery.table.copies;
  RingState recovered;
  recovered.apply(decode<RecoverEntry>(encode(recovery, kWireVersion), kWireVersion).value());
  CHECK(recovered.is_moving_keys());

  f.all_clean();
  f.ring.apply(f.judge().value());
  CHECK(f.ring.rules_change().since == 0);
  CHECK(f.ring.key_move().era == 2);
}

TEST_CASE("RingState.check: what is wrong with a rule is said") {
  Fixture f;
  CHECK(contains_text(f.ring.check({RulesVerb::add, "bull:*"}).message(), "needs one part in parentheses"));
  CHECK(f.ring.check({RulesVerb::remove, "never added"}).ok());
}

TEST_CASE("RulesCheck.decide: new rules come into force when every head has looked and every member knows",
          "[agreed-slot]") {
  Fixture f;
  CHECK_FALSE(f.judge().has_value());
  f.ring.apply(kAdd);
  CHECK_FALSE(f.judge().has_value());
  const Epoch epoch = f.ring.ranges()[0].epoch;

  SECTION("all have") {
    f.all_clean();
    const auto outcome = f.judge();
    REQUIRE(outcome.has_value());
    CHECK(outcome->refusal.empty());
    f.ring.apply(*outcome);
    CHECK(f.ring.rules().size() == 1);
    CHECK_FALSE(f.judge().has_value());
  }
  SECTION("a slot is missing") {
    f.all_clean();
    f.clean(1, {{0, 99, epoch}, {101, kSlotCount - 1, epoch}});
    CHECK_FALSE(f.judge().has_value());
  }
  SECTION("a head speaks of an epoch that is not in force") {
    f.all_clean();
    f.clean(1, {{0, kSlotCount - 1, epoch + 1}});
    CHECK_FALSE(f.judge().has_value());
  }
  SECTION("somebody who reads for clients has not heard of it") {
    f.clean(1, {{0, kSlotCount - 1, epoch}});
    f.clean(2, {});
    CHECK_FALSE(f.judge().has_value());
    f.let_leases_end();
    f.grant({1, 2});
    CHECK(f.judge().has_value());  // it cannot read for anybody any more
  }
  SECTION("what was said of another change does not count") {
    f.all_clean();
    f.ring.apply(RulesOutcomeEntry{f.ring.rules_change().since, 0, "in vain"});
    f.ring.apply(kAdd);
    CHECK_FALSE(f.judge().has_value());
  }
  SECTION("a slot is between two epochs") {
    f.all_clean();
    f.intend({{0, 9, {1, 2}}});
    CHECK_FALSE(f.judge().has_value());
  }
}

TEST_CASE("RulesCheck.decide: a key that would be moved ends the change, and is named") {
  Fixture f;
  f.ring.apply(kAdd);
  f.all_clean();
  f.check->on_statement({2, f.ring.rules_change().since, true, "bull:q\n:1", {}});
  const auto outcome = f.judge();
  REQUIRE(outcome.has_value());
  CHECK(contains_text(outcome->refusal, "other slots, such as 'bull:q?:1'"));
  f.ring.apply(*outcome);
  CHECK(f.ring.rules_change().since == 0);
  CHECK(f.ring.rules().empty());
}

TEST_CASE("RulesCheck.decide: a lock pattern is refused for a key that a node has found", "[lock-patterns]") {
  Fixture f;
  f.ring.apply(RulesEntry{RulesVerb::add, protocol::kLockRuleMark + std::string("**:lock")});
  CHECK_FALSE(f.judge().has_value());
  CHECK(f.check->next_check() == f.now + RulesCheck::kPatience);
  f.check->on_statement({2, f.ring.rules_change().since, true, "job:lock", {}});
  CHECK(contains_text(f.judge().value().refusal, "still exists: 'job:lock'"));
}

TEST_CASE("RulesCheck.decide: a lock pattern is removed only when no lock matches it", "[lock-patterns]") {
  Fixture f(false);
  const std::string rule = protocol::kLockRuleMark + std::string("**:lock");
  f.ring.apply(RulesEntry{RulesVerb::add, rule});
  f.place({1, 2, 3});
  f.ring.apply(RulesEntry{RulesVerb::remove, rule});
  f.all_clean();
  CHECK_FALSE(f.check->decide(f.ring, f.leases, f.now, {true, std::nullopt}).has_value());
  CHECK(contains_text(f.check->decide(f.ring, f.leases, f.now, {false, "job:lock"}).value().refusal, "'job:lock'"));
  CHECK(f.judge().value().refusal.empty());
}

TEST_CASE("RulesCheck.decide: a change that cannot be judged is given up") {
  Fixture f;
  f.ring.apply(kAdd);
  CHECK_FALSE(f.judge().has_value());
  CHECK(f.check->next_check() == f.now + RulesCheck::kPatience);
  f.now += RulesCheck::kPatience;
  const auto outcome = f.judge();
  REQUIRE(outcome.has_value());
  CHECK(contains_text(outcome->refusal, "not served"));
}

TEST_CASE("RulesCheck.decide: a change that cannot be judged is given up also when no leader leads for so long") {
  Fixture f;
  f.ring.apply(kAdd);
  f.seen.follow(f.ring, f.now);
  const Micros began = f.now;
  while (!f.judge()) {
    REQUIRE(f.now < began + RulesCheck::kPatience + 2 * RulesCheck::kHearsAllWithin);
    f.check.emplace(f.seen, f.now);
    f.now += 2 * RulesCheck::kHearsAllWithin;
  }
  REQUIRE(f.now >= began + RulesCheck::kPatience);
  f.check.emplace(f.seen, f.now);
  CHECK_FALSE(f.judge().has_value());  // it has heard nobody yet
}

TEST_CASE("RulesCheck.decide: a change is given up at once when the copies of some slots are all lost") {
  Fixture f;
  f.activate(f.intend({{0, 9, {2}}}));
  f.ring.apply(kAdd);
  f.let_leases_end();
  f.grant({1, 3});
  CHECK_FALSE(f.judge().has_value());  // it may come back with what it holds
  f.add("n2");
  f.set_state(2, protocol::MemberState::gone);
  const auto outcome = f.judge();
  REQUIRE(outcome.has_value());
  CHECK(contains_text(outcome->refusal, "serve-empty"));
}

TEST_CASE("State.apply: only the entry that founds a cluster brings rules", "[founding-rules]") {
  const std::string with_rules = encode_entry(FoundWithRulesEntry{found_entry(), {kAdd.pattern}});
  State fresh, released;
  REQUIRE(fresh.apply(1, with_rules).ok());
  CHECK(fresh.ring().table().rules == std::vector{kAdd.pattern});
  REQUIRE(released.apply(1, encode_entry(found_entry())).ok());
  REQUIRE(released.apply(2, with_rules).ok());
  CHECK(released.ring().rules().empty());
}

TEST_CASE("State.apply: a wish for a rule is answered at once when there is nothing to change, or when it cannot be") {
  State state;
  uint64_t index = 0;
  const auto apply = [&](const auto& entry) {
    Result<Applied> applied = state.apply(++index, encode_entry(entry));
    REQUIRE(applied.ok());
    return *std::move(applied);
  };
  apply(found_entry());
  CHECK(apply(kAdd).ring_request->reply.resp == ":1\r\n");
  CHECK(apply(kAdd).ring_request->reply.resp == ":0\r\n");
  CHECK(apply(RulesEntry{RulesVerb::add, "x"}).ring_request->reply.resp.starts_with("-ERR the rule 'x' needs"));
  apply(register_entry("n1", 101));
  apply(IntentionEntry{{{0, kSlotCount - 1, {1}}}, true, 0});
  CHECK(apply(kRemove).ring_request->reply.resp.empty());  // the answer comes with the outcome
  State restored;
  REQUIRE(restored.restore(state.snapshot()).ok());
  CHECK(restored.ring().rules() == state.ring().rules());
  CHECK(restored.ring().rules_change().since == state.ring().rules_change().since);
  CHECK(apply(RulesOutcomeEntry{state.ring().rules_change().since, 0, "in vain"}).rules_outcome.has_value());
  CHECK(state.ring().rules().size() == 1);
}

}  // namespace
}  // namespace chainring::coordinator
