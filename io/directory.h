// Makes, syncs and lists directories. Thread-safety: safe; the calls block.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace chainring::io {

// Creates the directory and its missing parents, so that they survive a power cut.
[[nodiscard]] Status make_directory(const std::string& directory, mode_t permissions = 0700);

// Syncs the directory that contains `path`. Until then, a power cut may undo the creation or renaming of `path`. It
// does nothing if the file system cannot sync directories, or if this user may not read that directory.
[[nodiscard]] Status sync_parent(const std::string& path);

// Sorted names. A symbolic link counts as what it leads to. An entry that cannot be examined counts as a file, so that
// its reader gets an error and does not take it for missing. Sockets, pipes and devices are left out.
struct DirectoryListing {
  std::vector<std::string> files, subdirectories;
};
// Fails with not_found if there is no such directory.
[[nodiscard]] Result<DirectoryListing> list_directory(const std::string& directory);

// The error for a `dir` that cannot be used. `what` is a verb, and `error` is an errno.
[[nodiscard]] Status directory_error(const std::string& directory, std::string_view what, int error);

}  // namespace chainring::io
