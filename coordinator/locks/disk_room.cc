#include "coordinator/locks/disk_room.h"

#include "base/text.h"

namespace chainring::coordinator {
namespace {

// A large entry may need larger log files, also at other coordinators on the same disk, and all later entries would
// wait with it. So the state must have room for this many times its size.
constexpr uint64_t kRoomPerEntryByte = 4;

}  // namespace

bool DiskRoom::admits(uint64_t state_bytes, const Growth& growth) const {
  const bool has_ample_room = !is_full && state_bytes + kRoomPerEntryByte * growth.entry_bytes <= state_bytes_max;
  if (!has_ample_room && growth.entry_bytes > kEntryBytesMax) return false;
  const uint64_t after = state_bytes + growth.state_bytes;
  if (growth.state_bytes == 0 || after <= state_bytes_max) return true;
  return growth.may_serve_holder && after - state_bytes_max <= kHoldersBytes;
}

std::string full_disk_error(std::string_view coordinator) {
  return concat("OOM command not allowed: the disk of coordinator ", coordinator,
                " is full; free some space there. Locks can still be renewed and released");
}

}  // namespace chainring::coordinator
