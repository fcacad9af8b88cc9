// Options of jemalloc, with which the program is linked, and how it gives memory back to the system.
//
// A value of many megabytes is copied several times on its way through a chain, each time into memory that is new to
// the process. With pages of 4 KiB the page faults took longer than the copies, and longer than a lease. So large pages
// are on. jemalloc's separate arena for large blocks is off, because it returns memory to the system at once. With both
// options a SET of 32 MiB takes a fifth of the time.
//
// Memory that was freed is given back by a thread of its own, over a minute, and only where a large page is free, or
// nearly. jemalloc by itself gives back any page of 4 KiB, and so cuts large pages into small ones. What comes into
// that memory later is slow: a hash of ten million fields took three times as long to fill as in a new process.
#include <jemalloc/jemalloc.h>
#include <sys/mman.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = "thp:always,oversize_threshold:0,background_thread:true,dirty_decay_ms:60000";
}

namespace {

constexpr uintptr_t kLargePage = uintptr_t{2} << 20;
constexpr uintptr_t kNearlyAll = kLargePage / 8 * 7;

uintptr_t address_of(const void* memory) { return reinterpret_cast<uintptr_t>(memory); }
uintptr_t page_at_or_before(uintptr_t address) { return address & ~(kLargePage - 1); }
uintptr_t page_at_or_behind(uintptr_t address) { return page_at_or_before(address + kLargePage - 1); }

void clear(uintptr_t begin, uintptr_t end) {
  if (begin < end) std::memset(std::bit_cast<void*>(begin), 0, end - begin);
}

// Gives back the large pages in this free memory, and what it has of those that reach beyond it, if that is nearly all:
// else a few small blocks would keep much memory. It is read as zeros from now on.
void give_back(uintptr_t begin, uintptr_t end) {
  if (page_at_or_behind(begin) - begin < kNearlyAll) begin = page_at_or_behind(begin);
  if (end - page_at_or_before(end) < kNearlyAll) end = page_at_or_before(end);
  if (begin >= end) return;
  if (::madvise(std::bit_cast<void*>(begin), end - begin, MADV_DONTNEED) != 0) clear(begin, end);
}

// jemalloc "decommits" free memory that has not been used for a while, merges it with its neighbours, and "commits" a
// part of it before that is used again. Then it must have zeros. So large pages that lie whole in decommitted memory
// have been given back, and of others nothing is known. These functions return true when nothing was done.

bool decommit(extent_hooks_t*, void* extent, size_t, size_t offset, size_t length, unsigned) {
  const uintptr_t begin = address_of(extent) + offset;
  give_back(begin, begin + length);
  return false;
}

bool commit(extent_hooks_t*, void* extent, size_t, size_t offset, size_t length, unsigned) {
  const uintptr_t begin = address_of(extent) + offset;
  const uintptr_t end = begin + length;
  const uintptr_t first_page = std::min(page_at_or_behind(begin), end);
  clear(begin, first_page);
  clear(std::max(page_at_or_before(end), first_page), end);
  return false;
}

extent_hooks_t defaults;

bool merge(extent_hooks_t* hooks, void* first, size_t first_size, void* second, size_t second_size, bool committed,
           unsigned arena) {
  if (defaults.merge(hooks, first, first_size, second, second_size, committed, arena)) return true;
  const uintptr_t page = page_at_or_before(address_of(second));
  const bool shared_a_page = page != address_of(second);
  if (!committed && shared_a_page) {
    give_back(std::max(page, address_of(first)), std::min(page + kLargePage, address_of(second) + second_size));
  }
  return false;
}

// The first arena is that of the main thread, which keeps all data.
bool give_back_large_pages_only() {
  static extent_hooks_t hooks;
  extent_hooks_t* present = nullptr;
  size_t size = sizeof present;
  if (mallctl("arena.0.extent_hooks", static_cast<void*>(&present), &size, nullptr, 0) != 0) return false;
  defaults = *present;
  hooks = *present;
  hooks.decommit = decommit;
  hooks.commit = commit;
  hooks.merge = merge;
  extent_hooks_t* ours = &hooks;
  return mallctl("arena.0.extent_hooks", nullptr, nullptr, static_cast<void*>(&ours), sizeof ours) == 0;
}

[[maybe_unused]] const bool kHooked = give_back_large_pages_only();

}  // namespace
