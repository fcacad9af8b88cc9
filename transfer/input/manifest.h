// The append-only directory of Redis 7 and Valkey. Its manifest lists a base file, and the incremental files that hold
// the later writes.
//
// Thread-safety: safe. Only parse_manifest() is pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace chainring::transfer {

// Returns the names of the files in the order in which a server loads them. Files of type "history" are left out.
[[nodiscard]] Result<std::vector<std::string>> parse_manifest(std::string_view text);

// If `path` is a manifest, or a directory that has one, returns the paths of the files that it lists. Returns an empty
// list for any other path, but fails for an append-only directory that has lost its manifest.
[[nodiscard]] Result<std::vector<std::string>> files_of_manifest(const std::string& path);

// Whether the file is only one part of an append-only directory, judged by its name and by a manifest beside it.
[[nodiscard]] bool is_part_of_append_only_directory(const std::string& path);

}  // namespace chainring::transfer
