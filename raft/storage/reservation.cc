#include "raft/storage/reservation.h"

#include <algorithm>

namespace chainring::raft {
namespace {

constexpr Micros kFreeSpaceInterval = 50 * kMicrosPerMilli;
// A byte of state takes less than so many bytes in the four files together.
constexpr uint64_t kFileBytesPerStateByte = 8;

// A missing file has the size 0.
Result<std::array<uint64_t, 2>> sizes_of(Disk& disk, const FilePair& names) {
  const auto present = disk.list();
  if (!present) return present.status();
  std::array<uint64_t, 2> sizes{};
  for (size_t side = 0; side < names.size(); ++side) {
    if (std::ranges::find(*present, names[side]) == present->end()) continue;
    const auto file = disk.open(names[side]);
    if (!file) return file.status();
    const auto size = (*file)->size();
    if (!size) return size.status();
    sizes[side] = *size;
  }
  return sizes;
}

// It checks the free space first, because a part of the space would be of no use. `other_bytes` have to stay free.
Status reserve_pair(Disk& disk, const FilePair& names, uint64_t bytes, uint64_t other_bytes) {
  const auto sizes = sizes_of(disk, names);
  if (!sizes) return sizes.status();
  uint64_t missing = other_bytes;
  for (const uint64_t size : *sizes) missing += bytes - std::min(bytes, size);
  if (Status status = check_room(disk, missing); !status) return status;
  for (const std::string_view name : names) {
    const auto file = disk.open(name);
    if (!file) return file.status();
    if (Status status = (*file)->reserve(bytes); !status) return status;
  }
  return disk.sync_directory();
}

}  // namespace

Status Reservation::measure() {
  for (Pair* const pair : {&logs_, &snapshots_}) {
    const auto sizes = sizes_of(directory_, pair->names);
    if (!sizes) return sizes.status();
    pair->bytes = std::ranges::min(*sizes);
    if (pair->bytes == 0) continue;
    // A copy of the directory may have holes in place of the unused space.
    Status filled = reserve_pair(directory_, pair->names, pair->bytes, 0);
    if (!filled.ok() && !lacks_space(filled)) return filled;
  }
  return {};
}

Status Reservation::collect(Micros now) {
  if (now >= measure_free_at_) {
    free_bytes_ = directory_.free_bytes();
    measure_free_at_ = now + kFreeSpaceInterval;
  }
  for (Pair* const pair : {&logs_, &snapshots_}) {
    if (!pair->has_finished_job()) continue;
    Status status = std::exchange(pair->job, nullptr)->status;
    if (!status.ok() && !lacks_space(status)) return status;
    pair->is_refused = !status.ok();
    if (status.ok()) pair->bytes = pair->asked_bytes;
    pair->retry_at = status.ok() ? now : now + kNoSpaceRetryInterval;
  }
  return {};
}

// A larger state has a longer log, so that its snapshots take no greater share of the time.
void Reservation::grow(uint64_t state_bytes, uint64_t log_bytes, Micros now, uint64_t useful_log_bytes) {
  grow(snapshots_, state_bytes + state_bytes / 4 + unit_ / 4 * 3, now);
  const uint64_t for_state = std::min({2 * state_bytes, useful_log_bytes, kLogBytesMax});
  if (snapshots_.bytes > 0) grow(logs_, std::max({unit_, log_bytes, for_state}), now);
}

void Reservation::grow(Pair& pair, uint64_t bytes, Micros now) const {
  if (bytes <= pair.bytes) pair.is_refused = false;
  if (bytes <= pair.bytes || pair.job || now < pair.retry_at) return;
  pair.asked_bytes = (bytes + unit_ - 1) / unit_ * unit_;
  const uint64_t for_logs = &pair == &snapshots_ && logs_.bytes == 0 ? 2 * unit_ : 0;
  pair.job = pair.thread.submit([names = pair.names, asked = pair.asked_bytes, for_logs](Disk& disk) {
    return reserve_pair(disk, names, asked, for_logs);
  });
}

// The margin is for what the state machine does not count or cannot refuse.
DiskSpace Reservation::space() const {
  const bool is_full = logs_.is_refused || snapshots_.is_refused || free_bytes_ < 2 * unit_;
  if (log_bytes() == 0) return {.is_full = is_full};
  const uint64_t margin = std::min(snapshots_.bytes, unit_ / 4 + snapshots_.bytes / 16);
  return {is_full, snapshots_.bytes - margin + (is_full ? 0 : free_bytes_ / kFileBytesPerStateByte)};
}

}  // namespace chainring::raft
