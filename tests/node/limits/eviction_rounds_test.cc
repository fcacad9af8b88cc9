// The pure parts of eviction: how a member divides its excess, what a head owes, and when requests wait.
#include "node/limits/eviction_rounds.h"

#include "engine/eviction/coldness.h"
#include "node/limits/member_levels.h"
#include "node/limits/memory_ceiling.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using protocol::MemoryLevel;
constexpr engine::Coldness kCold = 60 * engine::kColdnessPerDoubling;

struct ThreeHeads {
  ThreeHeads() { rounds.set_heads({1, 2, 3}, 1); }
  std::map<MemberId, MemoryLevel> round() {
    now = std::max(now, rounds.due(level));
    const auto said = rounds.begin(level, now);
    return {said.begin(), said.end()};
  }

  EvictionRounds rounds;
  MemoryLevel level{.capacity = 1'000'000, .excess = 9000};
  Micros now = kMicrosPerSecond;
};

const protocol::TableRange kOfOneAndTwo{0, 99, 1, {1, 2}, 0, {}, {}};

}  // namespace

TEST_CASE_METHOD(ThreeHeads, "EvictionRounds: equally cold heads share by bytes, and a hot one is spared",
                 "[heads-evict]") {
  CHECK(round()[1].share == 0);  // the first round collects offers
  rounds.on_offer(1, {3000, kCold}, now);
  rounds.on_offer(2, {1000, kCold}, now);
  rounds.on_offer(3, {1'000'000, kCold - 8 * engine::kColdnessPerDoubling}, now);
  const auto said = round();
  CHECK(said.at(1).share == MemoryLevel::kWhole / 4 * 3);
  CHECK(said.at(2).share == MemoryLevel::kWhole / 4);
  CHECK(said.at(3).share == 0);
  CHECK(said.at(3).least_coldness == kCold - engine::kColdnessPerDoubling);
}

TEST_CASE_METHOD(ThreeHeads, "EvictionRounds: a round waits for all heads, but not twice for a silent one") {
  round();
  rounds.on_offer(1, {1000, kCold}, now);
  rounds.on_offer(2, {1000, kCold}, now);
  CHECK(rounds.due(level) == now + EvictionRounds::kAnswerTimeout);
  CHECK(round()[1].share == MemoryLevel::kWhole / 2);
  rounds.on_offer(1, {1000, kCold}, now);
  rounds.on_offer(2, {1000, kCold}, now);
  CHECK(rounds.due(level) == now + EvictionRounds::kRoundInterval);
  level.excess = 0;
  CHECK(rounds.due(level) <= now);  // the heads hear at once that their debts are void
  round();
  now += EvictionRounds::kLevelHeededFor;
  round();
  CHECK(rounds.due(level) == now + EvictionRounds::kRestateInterval);
}

TEST_CASE_METHOD(ThreeHeads, "EvictionRounds: the end of a limit is repeated until heads have forgotten the limit") {
  round();
  level = {};
  const Micros lifted_at = now;
  int rounds_since = 0;
  for (; rounds.due(level) != kNever; ++rounds_since) round();
  CHECK(rounds_since > 10);
  CHECK(now - lifted_at >= EvictionRounds::kLevelHeededFor);
}

TEST_CASE("MemberLevels: statements do not add up, and an eviction counts for its whole chain", "[heads-evict]") {
  MemberLevels levels;
  const MemoryLevel level{.excess = 1000, .share = MemoryLevel::kWhole / 2};
  for (const MemberId member : {1U, 1U, 2U, 3U}) levels.on_level(member, level, 0);
  levels.note_eviction(kOfOneAndTwo, 400);
  levels.end_batch({{5, 1}}, 0);
  CHECK(levels.members()[1].debt == 100);
  CHECK(levels.members()[2].debt == 100);
  CHECK(levels.members()[3].debt == 500);

  levels.forget_past([](const MemberLevels::Record&) { return false; }, 1);
  levels.on_level(2, level, 1);  // the member may not have applied the eviction yet
  CHECK(levels.members()[2].debt == 100);
  levels.forget_past([](const MemberLevels::Record&) { return true; }, 2);
  levels.on_level(2, level, 2);
  CHECK(levels.members()[2].debt == 500);
}

TEST_CASE("MemberLevels: a member that has fallen silent holds and refuses nothing", "[writes-wait]") {
  MemberLevels levels;
  levels.on_level(2, {.capacity = 1000, .need = protocol::MemoryNeed::wait}, 0);
  CHECK(levels.any_waits());
  CHECK(levels.refuses({1, 2}, 1000));
  CHECK_FALSE(levels.refuses({1, 2}, 999));
  CHECK_FALSE(levels.refuses({1, 3}, 1000));
  levels.forget_past([](const MemberLevels::Record&) { return true; }, kMicrosPerSecond);
  CHECK_FALSE(levels.any_waits());
  CHECK_FALSE(levels.may_refuse(1000));
}

TEST_CASE("MemberLevels: a head owes its offer although the excess has gone meanwhile", "[heads-evict]") {
  MemberLevels levels;
  protocol::MemoryLevel level;
  level.excess = 100;
  levels.on_level(2, level, 0);
  level.excess = 0;
  levels.on_level(2, level, 0);
  CHECK(levels.members().at(2).awaits_offer);
}

TEST_CASE("MemoryCeiling: it follows a level down to maxmemory, and notices when no room comes", "[writes-wait]") {
  MemoryCeiling ceiling;
  ceiling.update(2000, 1000, 10, 0);
  CHECK_FALSE(ceiling.is_exceeded_by(2010));
  ceiling.update(1500, 1000, 10, 0);
  CHECK(ceiling.is_exceeded_by(1511));
  ceiling.update(900, 1000, 10, 0);
  CHECK_FALSE(ceiling.is_exceeded_by(1000));
  ceiling.update(1100, 1000, 10, MemoryCeiling::kPatience - 1);
  CHECK_FALSE(ceiling.is_stalled());
  ceiling.update(1100, 1000, 10, MemoryCeiling::kPatience);
  CHECK(ceiling.is_stalled());
  ceiling.update(1099, 1000, 10, MemoryCeiling::kPatience);
  CHECK_FALSE(ceiling.is_stalled());
}

}  // namespace chainring::node
