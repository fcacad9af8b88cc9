// How the program's allocator gives memory back (cli/host/allocator.cc). The test links it as the program does.
#include <jemalloc/jemalloc.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <vector>

#include "base/random.h"
#include "cli/host/allocator.h"

#include <catch2/catch.hpp>

namespace chainring::cli::test {
namespace {

constexpr size_t kMegabyte = size_t{1} << 20;

// Does what jemalloc's own thread does within seconds. That thread is stopped first, because a purge does nothing while
// another one is in progress.
void give_back_free_memory() {
  bool runs = false;
  REQUIRE(mallctl("background_thread", nullptr, nullptr, &runs, sizeof runs) == 0);
  REQUIRE(mallctl("arena.0.purge", nullptr, nullptr, nullptr, 0) == 0);
}

size_t resident_bytes() {
  std::FILE* const file = std::fopen("/proc/self/statm", "r");
  REQUIRE(file != nullptr);
  unsigned long all = 0;
  unsigned long resident = 0;
  REQUIRE(std::fscanf(file, "%lu %lu", &all, &resident) == 2);
  std::fclose(file);
  return resident * static_cast<size_t>(::sysconf(_SC_PAGESIZE));
}

// Memory whose every byte has one value.
struct Block {
  unsigned char* memory;
  size_t size;
  unsigned char value;

  [[nodiscard]] bool is_intact() const {
    return std::all_of(memory, memory + size, [this](unsigned char byte) { return byte == value; });
  }
};

}  // namespace

TEST_CASE("the allocator: memory of many small blocks is given back, though it was free in parts for a while") {
  std::vector<void*> blocks(256 * kMegabyte / 1024);
  for (void*& block : blocks) block = std::memset(std::malloc(1024), 1, 1024);
  const size_t full = resident_bytes();
  SeededRandom random(1);
  for (size_t i = blocks.size(); i > 1; --i) std::swap(blocks[i - 1], blocks[random.below(i)]);
  for (size_t i = 0; i < blocks.size(); ++i) {
    std::free(blocks[i]);
    if (i % (blocks.size() / 16) == 0) give_back_free_memory();
  }
  give_back_free_memory();
  CHECK(resident_bytes() < full - 200 * kMegabyte);
}

TEST_CASE("the allocator: a few blocks all over the heap keep little memory once they are repacked",
          "[resident-follows]") {
  const size_t empty = resident_bytes();
  std::vector<Block> blocks(128 * kMegabyte / 640);
  for (Block& block : blocks) {
    const auto value = static_cast<unsigned char>(&block - blocks.data());
    block = {static_cast<unsigned char*>(std::memset(std::malloc(640), value, 640)), 640, value};
  }
  SeededRandom random(3);
  std::erase_if(blocks, [&](const Block& block) {
    if (random.percent(10)) return false;
    std::free(block.memory);
    return true;
  });
  Allocator& allocator = *program_allocator();
  CHECK(allocator.unused().in_sparse_pages > 90 * kMegabyte);
  for (Block& block : blocks) block.memory = static_cast<unsigned char*>(allocator.repack(block.memory));
  CHECK(allocator.unused().in_sparse_pages < 4 * kMegabyte);
  give_back_free_memory();
  CHECK(resident_bytes() < empty + 32 * kMegabyte);
  for (const Block& block : blocks) {
    REQUIRE(block.is_intact());
    std::free(block.memory);
  }
}

TEST_CASE("the allocator: blocks keep their bytes, and cleared ones have zeros, while free memory is given back") {
  SeededRandom random(2);
  std::vector<Block> blocks;
  for (int step = 0; step < 40'000; ++step) {
    if (random.percent(2)) give_back_free_memory();
    const bool grows = step / 5000 % 2 == 0;
    if (blocks.empty() || random.percent(grows ? 65 : 35)) {
      const size_t size = 1 + random.below(random.percent(1) ? 6 * kMegabyte : random.percent(20) ? 100'000 : 5000);
      const bool cleared = random.percent(50);
      const Block block{static_cast<unsigned char*>(cleared ? std::calloc(1, size) : std::malloc(size)), size,
                        static_cast<unsigned char>(step)};
      REQUIRE(block.memory != nullptr);
      if (cleared) REQUIRE(Block{block.memory, size, 0}.is_intact());
      std::memset(block.memory, block.value, size);
      blocks.push_back(block);
    } else {
      std::swap(blocks[random.below(blocks.size())], blocks.back());
      REQUIRE(blocks.back().is_intact());
      std::free(blocks.back().memory);
      blocks.pop_back();
    }
  }
  for (const Block& block : blocks) {
    REQUIRE(block.is_intact());
    std::free(block.memory);
  }
}

}  // namespace chainring::cli::test
