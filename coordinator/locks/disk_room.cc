#include "coordinator/locks/disk_room.h"

#include "base/text.h"

namespace chainring::coordinator {

bool DiskRoom::admits(uint64_t state_bytes, const Growth& growth) const {
  if (is_full && growth.entry_bytes > kEntryBytesMax) return false;
  const uint64_t after = state_bytes + growth.state_bytes;
  if (growth.state_bytes == 0 || after <= state_bytes_max) return true;
  return growth.may_serve_holder && after - state_bytes_max <= kHoldersBytes;
}

std::string full_disk_error(std::string_view coordinator) {
  return concat("OOM command not allowed: the disk of coordinator ", coordinator,
                " is full; free some space there. Locks can still be renewed and released");
}

}  // namespace chainring::coordinator
