// Moving entries out of sparse pages changes no value [resident-follows].

#include <vector>

#include "base/text.h"
#include "engine/keyspace/small_blocks.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// It finds no sparse page. AddressSanitizer would not let it move a block of operator new by malloc().
class CountingAllocator final : public Allocator {
 public:
  uint64_t turned_over = 0;
  uint64_t turnover() override { return turned_over += uint64_t{1} << 30; }
  Unused unused() override { return {}; }
  void* repack(void* block) override {
    ++blocks;
    return block;
  }
  void purge(bool) override {}

  size_t blocks = 0;
};

}  // namespace

TEST_CASE("small blocks: they keep their bytes, and one pass frees most sparse pages", "[resident-follows]") {
  CountingAllocator allocator;
  SeededRandom random(1);
  const uint64_t unused_at_first = unused_block_bytes();
  std::vector<std::pair<char*, std::string>> kept, freed;
  for (int i = 0; i < 400'000; ++i) {  // so many that each size fills many pages, even of 64 KiB
    const std::string text(9 + random.below(300), static_cast<char>(i));
    auto* const block = static_cast<char*>(allocate_block(text.size()));
    text.copy(block, text.size());
    (random.percent(10) ? kept : freed).emplace_back(block, text);
  }
  for (const auto& [block, text] : freed) free_block(block, text.size());
  const uint64_t sparse = unused_block_bytes();
  for (auto& [block, text] : kept) block = static_cast<char*>(repack_block(block, text.size(), allocator));
  CHECK(unused_block_bytes() <= unused_at_first + sparse / 20);
  for (const auto& [block, text] : kept) {
    REQUIRE(std::string_view(block, text.size()) == text);
    free_block(block, text.size());
  }
}

TEST_CASE("Database.repack: it visits every key in short steps, and changes none", "[resident-follows]") {
  Session session;
  const Slot slot = protocol::slot_of("{t}");
  for (int i = 0; i < 30'000; ++i) {
    session.db = static_cast<uint8_t>(i % 2 * 7);
    const std::string key = concat("{t}", i);
    i % 3 == 0 ? session.Run({"hset", key, "f", "v"}) : session.Run({"set", key, std::string(i % 400, 'v'), "ex", "9"});
  }
  for (int i = 0; i < 30'000; ++i) {
    session.db = static_cast<uint8_t>(i % 2 * 7);
    if (i % 5 != 0) session.Run({"del", concat("{t}", i)});
  }
  const uint64_t digest = session.database.digest(slot), bytes = session.database.memory_bytes();
  CountingAllocator allocator;
  size_t keys = 0;
  for (CopyCursor cursor; cursor.db < kDatabaseCount;) {
    const size_t step = session.database.repack(slot, cursor, 100, allocator);
    REQUIRE(step < 600);
    keys += step;
  }
  CHECK(keys == 6000);
  CHECK(allocator.blocks > 3000);  // listpacks, long strings and buckets
  CHECK(session.database.digest(slot) == digest);
  CHECK(session.database.memory_bytes() == bytes);
  Ops ops;
  CHECK(session.database.expire(kAllSlots, session.now + 10'000, SIZE_MAX, ops) == 4000);
}

}  // namespace chainring::engine
