// Measures the heap of each simulated process, without trusting the process's own accounting. What a process allocates
// in its turns comes from an arena of jemalloc that is its own. In a program without jemalloc, all figures are 0.
//
// Thread-safety: none, and only one may exist at a time. The world outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "tests/sim/world.h"

namespace chainring::sim {

class HeapMeter {
 public:
  // REQUIRES: World::code_ended is set, and World::code_begins is not.
  HeapMeter(World& world, std::vector<HostId> hosts);
  ~HeapMeter();
  HeapMeter(const HeapMeter&) = delete;
  HeapMeter& operator=(const HeapMeter&) = delete;

  // The bytes of each of the hosts. Only differences count, because an earlier world may have left some. The call takes
  // about half a millisecond.
  [[nodiscard]] std::vector<int64_t> read() const;

 private:
  World& world_;
  const std::vector<HostId> hosts_;
  const std::function<void(HostId)> code_ended_;  // the hook that the world had before
};

}  // namespace chainring::sim
