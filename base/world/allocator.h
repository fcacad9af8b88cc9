// The memory allocator of the process, as far as a node has to know it to keep its resident memory small.
//
// Thread-safety: none; only the thread of the event loop calls it. Units: bytes.
#pragma once

#include <cstdint>

namespace chainring {

class Allocator {
 public:
  struct Unused {
    uint64_t in_sparse_pages = 0;  // only moving the blocks beside it can free this memory
    uint64_t in_free_pages = 0;    // the system gets this memory back within seconds
  };

  virtual ~Allocator() = default;

  // Resident memory that holds no block. The call takes about 0.1 ms.
  [[nodiscard]] virtual Unused unused() = 0;
  // The bytes that the calling thread has allocated and freed so far. unused() changes little while they do.
  [[nodiscard]] virtual uint64_t turnover() = 0;
  // Moves a block out of a sparse page, and returns its new address. Other blocks stay, and their address is returned.
  // REQUIRES: the block came from malloc() or operator new, and its bytes may be copied to move it.
  [[nodiscard]] virtual void* repack(void* block) = 0;
  // Starts to give all free pages back to the system. With `wait` it waits until that is done, but only for so short a
  // time that no lease lapses.
  virtual void purge(bool wait) = 0;
};

}  // namespace chainring
