// How the program's allocator gives memory back (server/allocator/allocator.cc). The test links it as the program does.
#include <jemalloc/jemalloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <latch>
#include <memory>
#include <vector>

#include "base/random.h"
#include "io/log_queue.h"
#include "server/allocator/allocator.h"
#include "server/allocator/large_pages.h"

#include <catch2/catch.hpp>

namespace chainring::server::test {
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

  // It compares each byte with the next one, because a loop over the bytes is slow in a test that is not optimized.
  [[nodiscard]] bool is_intact() const {
    return size == 0 || (memory[0] == value && std::memcmp(memory, memory + 1, size - 1) == 0);
  }
};

}  // namespace

TEST_CASE("the allocator: memory of many small blocks is given back, though it was free in parts for a while",
          "[any-overcommit]") {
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
          "[resident-follows][any-overcommit]") {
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

TEST_CASE("LargePages: tracks the holes with pages of the system's size, of 16 KiB and of 64 KiB") {
  const PageSizes sizes = GENERATE(system_page_sizes(), PageSizes{16 << 10, 32 * kMegabyte},
                                   PageSizes{64 << 10, 512 * kMegabyte}, PageSizes{64 << 10, 2 * kMegabyte});
  const size_t small = std::max(sizes.small_bytes, system_page_sizes().small_bytes);
  const size_t large = sizes.large_bytes;
  CAPTURE(small, large);
  size_t space = 3 * large;
  void* const mapped =
      ::mmap(nullptr, space, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  REQUIRE(mapped != MAP_FAILED);
  void* aligned = mapped;
  auto* const first = static_cast<unsigned char*>(std::align(large, 2 * large, aligned, space));
  unsigned char* const second = first + large;
  const auto fill = [small](unsigned char* page) {
    return Block{static_cast<unsigned char*>(std::memset(page, 7, small)), small, 7};
  };
  LargePages pages({small, large});

  SECTION("a hole across a boundary excludes both large pages until it is filled") {
    const Block before = fill(second - 2 * small), after = fill(second + small);
    fill(second);
    REQUIRE(pages.release(second - small, 2 * small));
    CHECK(Block{second - small, 2 * small, 0}.is_intact());
    CHECK(before.is_intact());
    CHECK(after.is_intact());
    CHECK(pages.excluded_count() == 2);
    pages.reuse(second - small, 2 * small);
    CHECK(pages.excluded_count() == 0);
  }
  SECTION("a large page is mapped again only when its last small page is free") {
    const Block last = fill(second - small), neighbour = fill(second);
    REQUIRE(pages.release(first, small));
    REQUIRE(pages.release(first, large - small));
    CHECK(last.is_intact());
    CHECK(pages.excluded_count() == 1);
    REQUIRE(pages.release(last.memory, small));
    CHECK(neighbour.is_intact());
    CHECK(pages.excluded_count() == 0);
  }
  SECTION("older holes are released again, up to the end of the large page") {
    REQUIRE(pages.release(first, large));
    pages.reuse(first, 2 * small);
    const Block used = fill(first);
    fill(second - small);  // it is resident now, as after a fault that brings in the whole large page
    REQUIRE(pages.release(first + small, small));
    CHECK(used.is_intact());
    CHECK(Block{second - small, small, 0}.is_intact());
  }
  ::munmap(mapped, 3 * large);
}

// The writer frees each line. A long line has an extent of its own, which jemalloc merges with its free neighbours.
TEST_CASE("the allocator: the thread of the log does not deadlock, although it only frees memory") {
  constexpr int kLines = 16;
  std::latch written(kLines);
  std::vector<std::string> lines(kLines, std::string(io::kLogQueueBytesMax / kLines / 2, 'x'));
  io::LogQueue queue({});
  for (std::string& line : lines) queue.push(std::move(line), [&](std::string_view) { written.count_down(); });
  written.wait();  // a deadlock ends at the timeout of the test
  CHECK(written.try_wait());
}

}  // namespace chainring::server::test
