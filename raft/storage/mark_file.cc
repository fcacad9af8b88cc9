#include "raft/storage/mark_file.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/result.h"
#include "base/time.h"
#include "base/world/disk.h"
#include "raft/checksum.h"
#include "raft/types.h"

namespace chainring::raft {
namespace {

constexpr std::string_view kMarkFileName = "marks";
constexpr uint32_t kMarkFileFormat = 1;
constexpr uint64_t kMarkSlotBytes = 4096;

// On disk, its checksum follows it.
struct MarkSlot {
  uint32_t format = kMarkFileFormat;
  uint64_t writes = 0;  // including its own
  std::vector<Mark> marks;
  void fields(auto& a) { a(format, writes, marks); }
};

uint64_t checksum_of_slot(const MarkSlot& slot) {
  RunningChecksum checksum;
  checksum.add(encode(slot));
  return checksum.value();
}

Status write_mark_slot(Disk& disk, const MarkSlot& slot, bool syncs_name) {
  const std::string bytes = encode(slot) + encode(checksum_of_slot(slot));
  ASSERT(bytes.size() <= kMarkSlotBytes, "the marks of all members fit into a slot");
  const auto file = disk.open(kMarkFileName);
  if (!file) return file.status();
  if (Status status = syncs_name ? (*file)->reserve(2 * kMarkSlotBytes) : Status(); !status) return status;
  if (Status status = (*file)->write_at((slot.writes - 1) % 2 * kMarkSlotBytes, bytes); !status) return status;
  if (Status status = (*file)->sync(); !status) return status;
  return syncs_name ? disk.sync_directory() : Status();
}

}  // namespace

Result<std::vector<Mark>> MarkFile::load(const Disk& directory) {
  const auto names = directory.list();
  if (!names) return names.status();
  std::vector<Mark> marks;
  if (std::ranges::find(*names, kMarkFileName) == names->end()) return marks;
  for (const uint64_t offset : {uint64_t{0}, kMarkSlotBytes}) {
    const auto bytes = directory.read_part(kMarkFileName, offset, kMarkSlotBytes);
    if (!bytes) return bytes.status();
    MarkSlot slot;
    uint64_t checksum = 0;
    ByteReader reader(*bytes);
    reader(slot, checksum);
    if (reader.failed() || slot.format != kMarkFileFormat || checksum != checksum_of_slot(slot)) continue;
    writes_ = std::max(writes_, slot.writes);
    marks.insert(marks.end(), slot.marks.begin(), slot.marks.end());
  }
  return marks;
}

Status MarkFile::keep(std::span<const Mark> marks, uint64_t revision, Micros now) {
  if (job_ && job_->done) {
    const auto finished = std::exchange(job_, nullptr);
    if (!finished->status.ok()) return lacks_space(finished->status) ? Status() : finished->status;
    ++writes_;
    is_name_durable_ = true;
    saved_revision_ = offered_revision_;
  }
  if (job_ || revision == saved_revision_ || now < next_write_at_) return {};
  offered_revision_ = revision;
  next_write_at_ = now + interval_us_;
  job_ =
      thread_.submit([slot = MarkSlot{.writes = writes_ + 1, .marks = {marks.begin(), marks.end()}},
                      syncs_name = !is_name_durable_](Disk& disk) { return write_mark_slot(disk, slot, syncs_name); });
  return job_->done ? keep(marks, revision, now) : Status();
}

Micros MarkFile::next_tick(uint64_t revision) const {
  if (job_) return job_->done ? 0 : kNever;
  return revision == saved_revision_ ? kNever : next_write_at_;
}

}  // namespace chainring::raft
