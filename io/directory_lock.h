// Locks a directory for one process, and creates it when it is missing. The system releases the lock when the process
// ends, also after a crash.
// Thread-safety: a value type with one owner.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "io/fd.h"

namespace chainring::io {

inline constexpr char kLockFileName[] = ".lock";

class DirectoryLock {
 public:
  // Fails when another process holds the directory, or when it cannot be created or written. The message says which of
  // these it was, and what to do; the code of the first case is already_exists. Locks with different file names are
  // independent.
  [[nodiscard]] static Result<DirectoryLock> take(const std::string& directory,
                                                  std::string_view file_name = kLockFileName);

  // Child processes that are started from now on hold the lock too. The system releases it when the last holder exits.
  void share_with_children();

 private:
  explicit DirectoryLock(Fd file) : file_(std::move(file)) {}
  Fd file_;
};

}  // namespace chainring::io
