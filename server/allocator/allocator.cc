// The options of jemalloc, with which the program is linked, and what a node may ask of it.
//
// A value of many megabytes is copied several times on its way through a chain, each time into memory that is new to
// the process. With pages of 4 KiB the page faults took longer than the copies, and longer than a lease. So large pages
// are on. jemalloc's separate arena for large blocks is off, because it returns memory to the system at once. With both
// options a SET of 32 MiB takes a fifth of the time.
//
// A thread of jemalloc gives freed memory back within five seconds, through server/allocator/large_pages.h.
#include "server/allocator/allocator.h"

#include <jemalloc/jemalloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstring>
#include <future>
#include <system_error>

#include "io/blocked_signals.h"
#include "io/tls/last_record.h"
#include "server/allocator/large_pages.h"

extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = "thp:always,oversize_threshold:0,background_thread:true,dirty_decay_ms:5000";
}

namespace chainring::server {
namespace {

constexpr std::chrono::milliseconds kPurgeWaitMax{50};

LargePages heap_pages(system_page_sizes());

// jemalloc "decommits" free memory that has not been used for a while, and "commits" it before it is used again. These
// functions return true when nothing was done.
bool decommit(extent_hooks_t*, void* extent, size_t, size_t offset, size_t length, unsigned) {
  return !heap_pages.release(static_cast<char*>(extent) + offset, length);
}

bool commit(extent_hooks_t*, void* extent, size_t, size_t offset, size_t length, unsigned) {
  heap_pages.reuse(static_cast<char*>(extent) + offset, length);
  return false;
}

// Unlike jemalloc's own hook, this keeps the mapping, and with it the advice to use large pages.
bool commit_with_access(extent_hooks_t* hooks, void* extent, size_t size, size_t offset, size_t length,
                        unsigned arena) {
  if (::mprotect(static_cast<char*>(extent) + offset, length, PROT_READ | PROT_WRITE) != 0) return true;
  return commit(hooks, extent, size, offset, length, arena);
}

// jemalloc reserves memory without access rights unless /proc/sys says that the system overcommits [any-overcommit].
// Only then does its own hook decommit anything.
bool reserves_without_access(extent_hooks_t* own) {
  const auto bytes = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  void* const page = ::mmap(nullptr, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return true;
  const bool decommits = own->decommit == nullptr || !own->decommit(own, page, bytes, 0, bytes, 0);
  ::munmap(page, bytes);
  return decommits;
}

// The first arena is that of the main thread, which keeps all data.
bool install_hooks() {
  static extent_hooks_t hooks;
  extent_hooks_t* present = nullptr;
  size_t size = sizeof present;
  if (mallctl("arena.0.extent_hooks", static_cast<void*>(&present), &size, nullptr, 0) != 0) return false;
  hooks = *present;
  hooks.decommit = decommit;
  hooks.commit = commit;
  if (reserves_without_access(present)) {
    hooks.commit = commit_with_access;
    heap_pages.keep_mappings();
  }
  extent_hooks_t* ours = &hooks;
  return mallctl("arena.0.extent_hooks", nullptr, nullptr, static_cast<void*>(&ours), sizeof ours) == 0;
}

[[maybe_unused]] const bool kHooked = install_hooks();
[[maybe_unused]] const bool kOpenSslHasOwnHeap = io::give_openssl_own_heap();

// Returns 0 if this jemalloc does not keep the figure.
size_t read_figure(const char* name) {
  size_t figure = 0;
  size_t size = sizeof figure;
  return mallctl(name, &figure, &size, nullptr, 0) == 0 ? figure : 0;
}

class Jemalloc final : public Allocator {
 public:
  Jemalloc() {
    if (mallctlnametomib("experimental.utilization.batch_query", query_.data(), &query_length_) != 0) query_length_ = 0;
  }

  uint64_t turnover() override { return read_figure("thread.allocated") + read_figure("thread.deallocated"); }

  Unused unused() override {
    uint64_t epoch = 1;  // writing it refreshes the figures
    mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch);
    const size_t active = read_figure("stats.active");
    return {active - std::min(active, read_figure("stats.allocated")),
            read_figure("stats.arenas.0.pdirty") * read_figure("arenas.page")};
  }

  // Without the thread's cache, jemalloc fills one slab after the other, and a slab is freed with its last block.
  void* repack(void* block) override {
    struct {
      size_t free_blocks, blocks, slab_bytes;
    } slab{};
    size_t size = sizeof slab;
    if (query_length_ == 0 ||
        mallctlbymib(query_.data(), query_length_, &slab, &size, static_cast<void*>(&block), sizeof block) != 0 ||
        slab.free_blocks <= slab.blocks / 8) {
      return block;
    }
    const size_t bytes = slab.slab_bytes / slab.blocks;
    void* const moved = mallocx(bytes, MALLOCX_TCACHE_NONE);
    if (moved == nullptr) return block;
    std::memcpy(moved, block, bytes);
    dallocx(block, MALLOCX_TCACHE_NONE);
    return moved;
  }

  // Giving back gigabytes can take longer than a lease, so another thread does it.
  void purge(bool wait) override {
    mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
    // Only the call that starts a purge waits, so that a pipeline of such commands cannot add up the waits.
    if (purging_.valid() && purging_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
    try {
      const io::BlockedSignals blocked;
      static_assert(MALLCTL_ARENAS_ALL == 4096);
      purging_ = std::async(std::launch::async, [] { mallctl("arena.4096.purge", nullptr, nullptr, nullptr, 0); });
    } catch (const std::system_error&) {
      return;  // there is no thread to be had, and jemalloc's own one frees the memory a little later
    }
    if (wait) purging_.wait_for(kPurgeWaitMax);
  }

 private:
  std::array<size_t, 3> query_{};
  size_t query_length_ = query_.size();
  std::future<void> purging_;
};

}  // namespace

Allocator* program_allocator() {
  static Jemalloc allocator;
  return &allocator;
}

}  // namespace chainring::server
