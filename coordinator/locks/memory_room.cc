#include "coordinator/locks/memory_room.h"

#include <algorithm>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {

void MemoryRoom::follow(uint64_t used, uint64_t limit) {
  least_used_ = std::exchange(limit_, limit) == limit ? std::min(least_used_, used) : used;
}

bool MemoryRoom::admits(uint64_t used, uint64_t limit, const Growth& growth) const {
  const uint64_t after = used + growth.memory_bytes;
  if (growth.memory_bytes == 0 || after <= limit) return true;
  if (!growth.may_serve_holder && !growth.gives_up) return false;
  const uint64_t margin = std::max(limit / 16, kMarginBytesMin);
  const uint64_t base = std::max(limit, limit == limit_ ? least_used_ : used);
  return after <= base + (growth.gives_up ? 2 * margin : margin);
}

std::string full_memory_error(const MemoryLimit& limit) {
  return concat("OOM command not allowed: locks, scripts and users fill the ",
                bytes_text(static_cast<int64_t>(limit.bytes)), " that coordinator ", limit.coordinator,
                " has for them; release locks, use SCRIPT FLUSH, or give the coordinators more memory "
                "(coordinator-share). Locks can still be renewed and released");
}

}  // namespace chainring::coordinator
