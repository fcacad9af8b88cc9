// bench/count.py preloads this library to count the bytes that a process passes to memcpy() and memmove().
//
// The process maps the file copied.PID in its first working directory, and keeps the sum there as a 64-bit number.

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

// These have other names in C++ than for the linker, so that the compiler does not treat them as its built-in
// functions.
extern "C" {
void* checked_move(void* to, const void* from, size_t bytes, size_t room) asm("__memmove_chk");
void* counted_move(void* to, const void* from, size_t bytes) asm("memmove");
void* counted_copy(void* to, const void* from, size_t bytes) asm("memcpy");
}

namespace {

uint64_t* sum = nullptr;  // Other libraries may copy before this one is initialized.

[[gnu::constructor]] void map_sum() {
  const int file = open(("copied." + std::to_string(getpid())).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0 || ftruncate(file, sizeof *sum) != 0) std::abort();
  void* page = mmap(nullptr, sizeof *sum, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (page == MAP_FAILED) std::abort();
  close(file);
  sum = static_cast<uint64_t*>(page);
}

}  // namespace

void* counted_move(void* to, const void* from, size_t bytes) {
  if (sum != nullptr) std::atomic_ref(*sum).fetch_add(bytes, std::memory_order_relaxed);
  return checked_move(to, from, bytes, bytes);
}

void* counted_copy(void* to, const void* from, size_t bytes) { return counted_move(to, from, bytes); }
