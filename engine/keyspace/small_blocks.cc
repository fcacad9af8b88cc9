#include "engine/keyspace/small_blocks.h"

#include <array>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <new>

namespace chainring::engine {
namespace {

#if defined(__SANITIZE_ADDRESS__)
#define CHAINRING_CHECKS_ADDRESSES 1
#elif defined(__has_feature)
#define CHAINRING_CHECKS_ADDRESSES __has_feature(address_sanitizer)
#else
#define CHAINRING_CHECKS_ADDRESSES 0
#endif
constexpr size_t kPagedBytesMax = CHAINRING_CHECKS_ADDRESSES ? 0 : kSmallBlockBytesMax;

// This is the alignment too, so that a block's address tells its page. jemalloc pads blocks with a greater alignment.
// The size is that of the largest pages that the processor's kernels use, so that an empty page can be given back.
#if defined(__x86_64__)
constexpr size_t kBlockPageBytes = 4 << 10;
#else
constexpr size_t kBlockPageBytes = 64 << 10;
#endif

struct BlockPage {
  // Pages with free blocks form a ring for each size.
  BlockPage* next;
  BlockPage* previous;
  void* freed;        // a list through the blocks that were freed
  uint16_t fresh_at;  // the offset of the first block that has never been used, as long as there is one
  uint16_t used;
  uint16_t capacity;

  [[nodiscard]] static BlockPage* of(void* block) {
    return std::bit_cast<BlockPage*>(std::bit_cast<uintptr_t>(block) & ~(kBlockPageBytes - 1));
  }
};

class BlockPages {
 public:
  void* allocate(size_t size) {
    BlockPage*& page = open_[size / 8];
    if (page == nullptr) add_page(size);
    void* block = page->freed;
    if (block != nullptr) {
      std::memcpy(static_cast<void*>(&page->freed), block, sizeof(void*));
    } else {
      block = reinterpret_cast<char*>(page) + page->fresh_at;
      page->fresh_at = static_cast<uint16_t>(page->fresh_at + size);
    }
    unused_ -= size;
    if (++page->used == page->capacity) unlink(page, size);
    return block;
  }

  void free(void* block, size_t size) {
    BlockPage* const page = BlockPage::of(block);
    std::memcpy(block, static_cast<const void*>(&page->freed), sizeof(void*));
    page->freed = block;
    unused_ += size;
    if (page->used-- == page->capacity) link_last(page, size);
    // The last open page stays, so that a key that comes and goes does not allocate a page each time.
    if (page->used == 0 && page->next != page) remove_page(page, size);
  }

  // Blocks move into the first open page until that is full. So one pass over all blocks leaves few sparse pages.
  [[nodiscard]] bool is_sparse(void* block, size_t size) const {
    const BlockPage* const page = BlockPage::of(block);
    return page != open_[size / 8] && page->used < page->capacity - page->capacity / 8;
  }
  [[nodiscard]] uint64_t unused() const { return unused_; }

 private:
  [[gnu::noinline]] void add_page(size_t size) {
    void* const memory = std::aligned_alloc(kBlockPageBytes, kBlockPageBytes);
    if (memory == nullptr) throw std::bad_alloc();
    const auto capacity = static_cast<uint16_t>((kBlockPageBytes - sizeof(BlockPage)) / size);
    link_last(new (memory) BlockPage{nullptr, nullptr, nullptr, sizeof(BlockPage), 0, capacity}, size);
    unused_ += capacity * size;
  }
  [[gnu::noinline]] void remove_page(BlockPage* page, size_t size) {
    unlink(page, size);
    unused_ -= page->capacity * size;
    std::free(page);
  }
  void link_last(BlockPage* page, size_t size) {
    BlockPage*& first = open_[size / 8];
    if (first == nullptr) {
      first = page->next = page->previous = page;
      return;
    }
    page->next = first;
    page->previous = first->previous;
    page->previous->next = page->next->previous = page;
  }
  void unlink(BlockPage* page, size_t size) {
    page->previous->next = page->next;
    page->next->previous = page->previous;
    if (BlockPage*& first = open_[size / 8]; first == page) first = page->next == page ? nullptr : page->next;
  }

  std::array<BlockPage*, kSmallBlockBytesMax / 8 + 1> open_{};
  uint64_t unused_ = 0;
};

constinit thread_local BlockPages block_pages;

}  // namespace

void* allocate_block(size_t bytes) {
  return bytes <= kPagedBytesMax ? block_pages.allocate(block_bytes(bytes)) : ::operator new(block_bytes(bytes));
}

void free_block(void* block, size_t bytes) {
  bytes <= kPagedBytesMax ? block_pages.free(block, block_bytes(bytes)) : ::operator delete(block);
}

void* repack_block(void* block, size_t bytes, Allocator& allocator) {
  if (bytes > kPagedBytesMax) return allocator.repack(block);
  const size_t size = block_bytes(bytes);
  if (!block_pages.is_sparse(block, size)) return block;
  void* const moved = std::memcpy(block_pages.allocate(size), block, size);
  block_pages.free(block, size);
  return moved;
}

uint64_t unused_block_bytes() { return block_pages.unused(); }

}  // namespace chainring::engine
