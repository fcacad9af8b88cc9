// Where the workers of a router post their statistics for each other [workers-count-together]. Each worker has one
// place. What it has posted stays there when it exits, and its next process gets the same place.
//
// Thread-safety: none within a process. No call waits for another worker.
#pragma once

#include <string>
#include <string_view>

#include "base/time.h"

namespace chainring::session {

class WorkerBoard {
 public:
  static constexpr size_t kPostBytesMax = size_t{1} << 20;

  struct Facts {
    uint32_t places = 0;
    uint32_t own_place = 0;
    std::string run_id = {};  // of all workers
    Micros started_at = 0;    // of their parent; monotonic
    void fields(auto& a) { a(places, own_place, run_id, started_at); }
  };

  virtual ~WorkerBoard() = default;
  [[nodiscard]] virtual const Facts& facts() const = 0;
  // Replaces this worker's post at once. REQUIRES: there are at most kPostBytesMax bytes.
  virtual void post(std::string_view bytes) = 0;
  // The last post at that place; empty if there is none. REQUIRES: place < facts().places.
  [[nodiscard]] virtual std::string read(uint32_t place) const = 0;
};

}  // namespace chainring::session
