// An interface to the disk, so that tests can make writes fail, tear them, and drop data that was not synced.
//
// Names are relative to the directory that the Disk was made for and hold no '/'. All calls block.
// Thread-safety: none; one owner each.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace chainring {

// An open file. Closing it (by destruction) does not sync. After a failed sync() the contents on disk are unknown. The
// process must then end [cluster-identity], because a second sync would report success although pages were lost. Only
// bytes that are written again become durable by a later sync.
class DiskFile {
 public:
  virtual ~DiskFile() = default;
  // Appends all of `bytes`, or fails. After a failure the file may end with a part of them.
  [[nodiscard]] virtual Status append(std::string_view bytes) = 0;
  // Writes in place, and lengthens the file if necessary. REQUIRES: append() is not called on this object afterwards.
  [[nodiscard]] virtual Status write_at(uint64_t offset, std::string_view bytes) = 0;
  // Allocates the first `size` bytes, so that write_at() needs no free space there, unless the file system copies on
  // write. A shorter file is lengthened with zeros.
  [[nodiscard]] virtual Status reserve(uint64_t size) = 0;
  // Makes all that was written durable (fdatasync).
  [[nodiscard]] virtual Status sync() = 0;
  [[nodiscard]] virtual Status truncate(uint64_t size) = 0;
  [[nodiscard]] virtual Result<uint64_t> size() const = 0;
};

// Whether a call has failed for lack of disk space, inodes or file descriptors, so that it may succeed later.
[[nodiscard]] inline bool lacks_space(const Status& status) {
  return !status.ok() && status.code() == ErrorCode::resource_exhausted;
}

class Disk {
 public:
  virtual ~Disk() = default;
  // Opens for appending, and creates the file when it is missing. A new name is durable only after sync_directory().
  [[nodiscard]] virtual Result<std::unique_ptr<DiskFile>> open(std::string_view name) = 0;
  // Fewer bytes only at the end of the file.
  [[nodiscard]] virtual Result<std::string> read_part(std::string_view name, uint64_t offset,
                                                      size_t bytes_max) const = 0;
  [[nodiscard]] Result<std::string> read(std::string_view name) const { return read_part(name, 0, SIZE_MAX); }
  [[nodiscard]] virtual Result<std::vector<std::string>> list() const = 0;              // sorted
  [[nodiscard]] virtual Status rename(std::string_view from, std::string_view to) = 0;  // replaces `to`
  [[nodiscard]] virtual Status remove(std::string_view name) = 0;
  [[nodiscard]] virtual Status sync_directory() = 0;
  [[nodiscard]] virtual uint64_t free_bytes() const = 0;
  [[nodiscard]] virtual bool is_writable() const = 0;  // whether files may be created, given enough room
};

}  // namespace chainring
