// Gives free memory back to the system, and keeps track of which large pages have holes [resident-follows].
//
// The kernel's background thread joins small pages into large ones, and fills their holes with new memory when it does.
// That would undo all that was given back. So a large page with holes is excluded from joining until it is full again.
// One that is wholly free is mapped again, because only then does its next use get a large page at once.
//
// Thread-safety: safe. The methods run inside the allocator, and so never call it.
// Lifetime: the destructor frees nothing, because the allocator's thread runs until the process has exited.
// REQUIRES: the memory is private and anonymous, and is aligned to small pages.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace chainring::server {

// They are 4 KiB and 2 MiB on x86-64. A kernel for arm64 may also have 16 KiB and 32 MiB, or 64 KiB and 512 MiB.
struct PageSizes {
  size_t small_bytes;
  size_t large_bytes;
};

[[nodiscard]] PageSizes system_page_sizes();

class LargePages {
 public:
  // REQUIRES: both sizes are powers of two, and multiples of the system's small pages.
  explicit LargePages(PageSizes sizes);
  // Free large pages are not mapped again from now on. Without overcommit, the system may remove the old mapping and
  // then refuse the new one.
  void keep_mappings();

  // The memory reads as zeros afterwards. Returns false if it could not be given back, and is unchanged.
  [[nodiscard]] bool release(void* begin, size_t bytes);
  // Call it before released memory is used again.
  void reuse(void* begin, size_t bytes);
  // The number of large pages that are excluded from joining.
  [[nodiscard]] size_t excluded_count();

 private:
  struct Page;
  // With large pages of 2 MiB, the groups cover addresses of 48 bits.
  static constexpr size_t kPagesPerGroup = 8192, kGroups = 16384;

  Page* page_at(uintptr_t address);
  void set_excluded(Page& page, uintptr_t start, bool excluded);
  void release_holes(Page& page, uintptr_t start) const;
  template <class Changed>
  void mark(void* memory, size_t bytes, bool released, const Changed& changed);

  const PageSizes sizes_;
  const size_t small_per_large_;
  std::mutex mutex_;
  std::array<std::byte*, kGroups> groups_{};
  size_t excluded_count_ = 0;
  bool keeps_mappings_ = false;
};

}  // namespace chainring::server
