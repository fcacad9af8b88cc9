#include "node/limits/copy_room.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

constexpr uint64_t kMax = 800;

constexpr auto kAny = protocol::CopyRoom::any, kOwn = protocol::CopyRoom::own, kNone = protocol::CopyRoom::none;

TEST_CASE("CopyRoom: from 7/8 of maxmemory on for a node's own slots alone, until a quarter is free again",
          "[memory-backpressure]") {
  CopyRoom room;
  Micros now = 0;
  CHECK(room.update(700, kMax, now) == kAny);
  CHECK(room.update(701, kMax, now) == kOwn);
  now += CopyRoom::kFirstWait;
  CHECK(room.update(601, kMax, now) == kOwn);
  CHECK(room.update(600, kMax, now) == kAny);
  CHECK(room.update(700, kMax, now) == kAny);
}

TEST_CASE("CopyRoom: none just before writes are refused, and again when a little more is free",
          "[memory-backpressure]") {
  CopyRoom room;
  Micros now = 0;
  const uint64_t most = kMax - CopyRoom::kept_free(kMax);
  CHECK(most < kMax - kMax / kNearLimitParts);
  CHECK(room.update(most, kMax, now) == kOwn);
  CHECK(room.update(most + 1, kMax, now) == kNone);
  CHECK(room.update(most - kMax / 16, kMax, now) == kNone);
  now += CopyRoom::kFirstWait;
  CHECK(room.update(most, kMax, now) == kNone);
  CHECK(room.update(most - kMax / 64, kMax, now) == kOwn);
}

TEST_CASE(
    "CopyRoom: who is soon full again waits longer each time, up to a minute, and without a limit there is always "
    "room") {
  CopyRoom room;
  Micros now = 0;
  const auto wait = [&] {
    const Micros since = now;
    CHECK(room.update(kMax, kMax, now) == kNone);
    while (room.update(0, kMax, now) != kAny) now += CopyRoom::kFirstWait;
    return now - since;
  };
  CHECK(wait() == CopyRoom::kFirstWait);
  CHECK(wait() == 2 * CopyRoom::kFirstWait);
  CHECK(wait() == 4 * CopyRoom::kFirstWait);
  for (int i = 0; i < 10; ++i) CHECK(wait() <= CopyRoom::kWaitMax);
  CHECK(wait() == CopyRoom::kWaitMax);
  now += 10 * CopyRoom::kWaitMax;
  CHECK(wait() == CopyRoom::kFirstWait);
  CHECK(room.update(UINT64_MAX, 0, now) == kAny);
}

}  // namespace
}  // namespace chainring::node
