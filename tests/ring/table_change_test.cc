#include "ring/table_change.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/random.h"
#include "base/text.h"

#include <catch2/catch.hpp>

namespace chainring::ring {
namespace {

// Members 1 to 100, and 256 ranges.
protocol::TableMessage long_table() {
  protocol::TableMessage table;
  table.version = 7;
  for (MemberId id = 1; id <= 100; ++id) {
    table.members.emplace_back().id = id;
    table.members.back().name = concat("n", id);
  }
  for (uint32_t first = 0; first < kSlotCount; first += 64) {
    table.ranges.push_back({static_cast<Slot>(first), static_cast<Slot>(first + 63), 1, {first % 100 + 1}, 0, {}, {}});
  }
  return table;
}

// Changes, splits or joins ranges, or changes, adds or removes a member.
void change_somewhere(protocol::TableMessage& table, Random& random) {
  const auto range = table.ranges.begin() + static_cast<ptrdiff_t>(random.below(table.ranges.size()));
  const auto member = table.members.begin() + static_cast<ptrdiff_t>(random.below(table.members.size()));
  const uint64_t kind = random.below(6);
  if (kind == 0) ++range->epoch;
  if (kind == 1 && range->first < range->last) {
    protocol::TableRange rest = *range;
    range->last = range->first;
    ++rest.first;
    table.ranges.insert(range + 1, rest);
  }
  if (kind == 2 && range + 1 != table.ranges.end()) {
    range->last = (range + 1)->last;
    table.ranges.erase(range + 1);
  }
  if (kind == 3) ++member->weight;
  if (kind == 4 && table.members.size() > 1) table.members.erase(member);
  if (kind == 5) {
    const MemberId id = table.members.back().id + 1;
    table.members.emplace_back().id = id;
  }
}

std::string decoded(std::string_view payload, const protocol::TableMessage& present) {
  const auto table = decode_table(payload, kWireVersion, present);
  return table ? encode(*table, kWireVersion) : "malformed";
}

}  // namespace

TEST_CASE("decode_table: a change is short, and gives exactly the next map") {
  SeededRandom random(1);
  protocol::TableMessage base = long_table();
  for (int step = 0; step < 200; ++step) {
    protocol::TableMessage next = base;
    ++next.version;
    for (uint64_t changes = random.below(6); changes > 0; --changes) change_somewhere(next, random);
    const std::string whole = encode(next, kWireVersion);
    const std::string payload = encode_table_change(base, next, whole, kWireVersion);
    REQUIRE(payload.size() < whole.size() / 10);
    REQUIRE(decoded(payload, base) == whole);
    base = next;
  }
}

TEST_CASE("decode_table: a change from another map leaves the present one", "[intention-first]") {
  const protocol::TableMessage base = long_table();
  protocol::TableMessage next = base, other = base;
  ++next.version;
  ++next.ranges[3].epoch;
  ++other.ranges[9].epoch;
  const std::string payload = encode_table_change(base, next, encode(next, kWireVersion), kWireVersion);
  CHECK(decoded(payload, other) == encode(other, kWireVersion));
  CHECK(decoded(payload, {}) == encode(protocol::TableMessage(), kWireVersion));
}

TEST_CASE("decode_table: a whole map needs no earlier one, and a truncated change is malformed") {
  const protocol::TableMessage table = long_table();
  const std::string whole = encode(table, kWireVersion);
  CHECK(encode_table_change({}, table, whole, kWireVersion) == whole);
  CHECK(decoded(whole, {}) == whole);
  std::string change = encode_table_change(table, table, whole, kWireVersion);
  change.pop_back();
  CHECK(decoded(change, table) == "malformed");
}

}  // namespace chainring::ring
