#include "server/allocator/large_pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <fstream>

namespace chainring::server {
namespace {

// Each excluded page may add two mappings to the process, and Linux allows 65,530 by default.
constexpr size_t kExcludedPagesMax = 16384;

void* map_zeros(void* at, size_t bytes) {
  return ::mmap(at, bytes, PROT_READ | PROT_WRITE,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | (at != nullptr ? MAP_FIXED : 0), -1, 0);
}

// Advice is a hint, so its failure is no error.
void advise(uintptr_t begin, size_t bytes, int advice) {
  static_cast<void>(::madvise(std::bit_cast<void*>(begin), bytes, advice));
}

}  // namespace

PageSizes system_page_sizes() {
  const auto small = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  size_t large = 0;
  std::ifstream("/sys/kernel/mm/transparent_hugepage/hpage_pmd_size") >> large;
  // Without that file: a large page usually replaces one page of a page table, whose entries have eight bytes.
  return {small, large > small && std::has_single_bit(large) ? large : small / 8 * small};
}

// The record of a large page. A bitmap of its released small pages follows it in memory.
struct alignas(uint64_t) LargePages::Page {
  uint32_t released_count;
  bool is_excluded;

  static size_t bytes_for(size_t small_pages) { return sizeof(Page) + (small_pages + 63) / 64 * sizeof(uint64_t); }
  uint64_t& word_of(size_t index) { return reinterpret_cast<uint64_t*>(this + 1)[index / 64]; }
  bool is_released(size_t index) { return (word_of(index) >> (index % 64) & 1) != 0; }
  void set_released(size_t index, bool released) {
    if (is_released(index) == released) return;
    word_of(index) ^= uint64_t{1} << (index % 64);
    released ? ++released_count : --released_count;
  }
};

LargePages::LargePages(PageSizes sizes) : sizes_(sizes), small_per_large_(sizes.large_bytes / sizes.small_bytes) {}

void LargePages::keep_mappings() {
  const std::scoped_lock lock(mutex_);
  keeps_mappings_ = true;
}

LargePages::Page* LargePages::page_at(uintptr_t address) {
  const uintptr_t number = address / sizes_.large_bytes;
  if (number / kPagesPerGroup >= kGroups) return nullptr;
  const size_t record_bytes = Page::bytes_for(small_per_large_);
  std::byte*& group = groups_[number / kPagesPerGroup];
  if (group == nullptr) {
    void* const zeros = map_zeros(nullptr, kPagesPerGroup * record_bytes);
    if (zeros == MAP_FAILED) return nullptr;
    group = static_cast<std::byte*>(zeros);
  }
  return reinterpret_cast<Page*>(group + number % kPagesPerGroup * record_bytes);
}

void LargePages::set_excluded(Page& page, uintptr_t start, bool excluded) {
  if (page.is_excluded == excluded || (excluded && excluded_count_ == kExcludedPagesMax)) return;
  page.is_excluded = excluded;
  excluded ? ++excluded_count_ : --excluded_count_;
  advise(start, sizes_.large_bytes, excluded ? MADV_NOHUGEPAGE : MADV_HUGEPAGE);
}

// A fault that brought in the whole large page has made its older holes resident again.
void LargePages::release_holes(Page& page, uintptr_t start) const {
  for (size_t first = 0; first < small_per_large_;) {
    size_t end = first;
    while (end < small_per_large_ && page.is_released(end)) ++end;
    if (end > first) advise(start + first * sizes_.small_bytes, (end - first) * sizes_.small_bytes, MADV_DONTNEED);
    first = end + 1;
  }
}

// Marks the memory, and calls changed(page, start) for each large page that it touches. The lock is held for one page
// at a time, so that the event loop never waits long for a thread that purges.
template <class Changed>
void LargePages::mark(void* memory, size_t bytes, bool released, const Changed& changed) {
  const auto begin = std::bit_cast<uintptr_t>(memory);
  for (uintptr_t start = begin & ~(sizes_.large_bytes - 1); start < begin + bytes; start += sizes_.large_bytes) {
    const std::scoped_lock lock(mutex_);
    Page* const page = page_at(start);
    if (page == nullptr) continue;
    const size_t first = (std::max(begin, start) - start) / sizes_.small_bytes;
    const size_t end = std::min((begin + bytes - start) / sizes_.small_bytes, small_per_large_);
    for (size_t index = first; index < end; ++index) page->set_released(index, released);
    changed(*page, start);
  }
}

bool LargePages::release(void* begin, size_t bytes) {
  if (::madvise(begin, bytes, MADV_DONTNEED) != 0) return false;
  mark(begin, bytes, true, [this](Page& page, uintptr_t start) {
    const bool is_free = page.released_count == small_per_large_;
    if (page.is_excluded && is_free) {
      if (keeps_mappings_ || map_zeros(std::bit_cast<void*>(start), sizes_.large_bytes) != MAP_FAILED)
        set_excluded(page, start, false);
    } else if (!page.is_excluded && !is_free) {
      set_excluded(page, start, true);
      release_holes(page, start);
    }
  });
  return true;
}

void LargePages::reuse(void* begin, size_t bytes) {
  mark(begin, bytes, false, [this](Page& page, uintptr_t start) {
    if (page.released_count == 0) set_excluded(page, start, false);
  });
}

size_t LargePages::excluded_count() {
  const std::scoped_lock lock(mutex_);
  return excluded_count_;
}

}  // namespace chainring::server
