#include "router/export/spool.h"

#include <catch2/catch.hpp>

#include "tests/support/sim_disk.h"

namespace chainring::router {
namespace {

constexpr size_t kSpooledPiece = 300 << 10;

// Pushes pieces until there are so many bytes or the spool is full, and returns them.
std::string fill_spool(Spool& spool, size_t bytes) {
  std::string pushed;
  for (char letter = 0; pushed.size() < bytes && !spool.is_full(); ++letter) {
    if (spool.has_room()) {
      const std::string piece(kSpooledPiece, letter);
      spool.push(piece, false);
      pushed += piece;
    }
    REQUIRE(spool.work().ok());
  }
  return pushed;
}

std::string drain_spool(Spool& spool) {
  std::string popped;
  while (!spool.empty()) {
    if (const auto chunk = spool.pop()) popped += chunk->bytes;
    REQUIRE(spool.work().ok());
  }
  return popped;
}

TEST_CASE("Spool: the bytes keep their order whatever the disk can take, and no file stays") {
  testing::SimDisk disk;
  ImmediateDisk background(disk);
  Spool spool(&background, "spool", Spool::kMemoryMin);
  const bool fails = GENERATE(false, true);
  std::string pushed = fill_spool(spool, 2 * Spool::kMemoryMin);
  CHECK(!disk.files().empty());
  disk.set_full(fails);
  pushed += fill_spool(spool, 2 * Spool::kMemoryMin);
  CHECK(spool.is_full() == fails);
  CHECK((drain_spool(spool) == pushed));
  CHECK(disk.files().empty());
}

TEST_CASE("Spool: it takes at most half of the space above the coordinator's reserve") {
  constexpr uint64_t kSpace = 24 << 20;
  testing::SimDisk disk;
  disk.set_capacity(coordinators_reserve(0) + kSpace);
  ImmediateDisk background(disk);
  {
    Spool spool(&background, "spool", Spool::kMemoryMin);
    CHECK(fill_spool(spool, 2 * kSpace).size() > 2 * Spool::kMemoryMin);
    CHECK(disk.free_bytes() >= coordinators_reserve(0) + kSpace / 2);
  }
  CHECK(disk.files().empty());
}

TEST_CASE("Spool: a chunk ends where a long key ends") {
  Spool spool(nullptr, "spool", Spool::kMemoryMin);
  spool.push("a", true);
  spool.push("b", false);
  spool.push("c", true);
  const Spool::Chunk first = spool.pop().value_or(Spool::Chunk{});
  CHECK(first.bytes == "ab");
  CHECK(!first.continues);
  CHECK(spool.pop().value_or(Spool::Chunk{}).continues);
}

TEST_CASE("Spool: a file that has vanished is an error") {
  testing::SimDisk disk;
  ImmediateDisk background(disk);
  Spool spool(&background, "spool", Spool::kMemoryMin);
  fill_spool(spool, 2 * Spool::kMemoryMin);
  Spool::remove_files(background, "spool");
  while (!spool.empty() && spool.work().ok()) static_cast<void>(spool.pop());
  CHECK(!spool.empty());
}

}  // namespace
}  // namespace chainring::router
