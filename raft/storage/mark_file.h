// The file `marks`, in which a server keeps the marks of the others. So it can tell after its own restart that one of
// their disks has gone back [rollback-noticed].
//
// The file has two slots, which are overwritten in turn, so a crash tears at most one. No message waits for it. A file
// that is missing, damaged or late only makes this server know less.
//
// Thread-safety: none; belongs to one Replica. The disks are not owned and outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "base/world/background_disk.h"
#include "base/world/disk.h"
#include "raft/types.h"

namespace chainring::raft {

class MarkFile {
 public:
  // Two writes begin at least `interval_us` apart.
  MarkFile(BackgroundDisk& thread, Micros interval_us) : thread_(thread), interval_us_(interval_us) {}

  // Returns the marks of both slots, so a server may appear twice.
  [[nodiscard]] Result<std::vector<Mark>> load(const Disk& directory);
  // Begins a write if one is due. `revision` grows when the marks change. An error is a failed disk; a write that lacks
  // space is tried again. REQUIRES: at most kMembersMax + 1 marks.
  [[nodiscard]] Status keep(std::span<const Mark> marks, uint64_t revision, Micros now);
  [[nodiscard]] Micros next_tick(uint64_t revision) const;  // when keep() has work

 private:
  BackgroundDisk& thread_;
  const Micros interval_us_;
  std::shared_ptr<const BackgroundDisk::Job> job_;
  uint64_t writes_ = 0;  // that have succeeded, in all lives; the next one takes the slot `writes_ % 2`
  bool is_name_durable_ = false;
  uint64_t offered_revision_ = 0;
  uint64_t saved_revision_ = 0;
  Micros next_write_at_ = 0;
};

}  // namespace chainring::raft
