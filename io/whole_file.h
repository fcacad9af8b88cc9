// Reads and replaces whole files. These functions block. Thread-safety: safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"

namespace chainring::io {

// The path of the running program; empty when the system does not know it.
[[nodiscard]] std::string own_executable();

// The contents of a file; not_found when it does not exist. A broken symbolic link is another error.
// It stops reading as soon as it has more than `enough_bytes`, so that the caller can refuse an endless file.
[[nodiscard]] Result<std::string> read_file(const std::string& path, size_t enough_bytes = SIZE_MAX);

// Returns a function that gives the file's next piece each time, and none at the end. It keeps the file open.
using FilePieces = std::function<Result<std::string>()>;
[[nodiscard]] Result<FilePieces> read_pieces(const std::string& path);

// Replaces the file atomically: after a crash it has either the old or the new contents. Only its owner can read it.
// After a successful call, the new contents survive a power cut.
[[nodiscard]] Status write_file(const std::string& path, std::string_view contents);

enum class ReadableBy { as_before, group };

// The same for a file that exists: it keeps its permissions, but for those of all others with ReadableBy::group, and
// its owner as far as the system allows. A symbolic link stays, and the file is replaced to which it leads.
[[nodiscard]] Status replace_file(const std::string& path, std::string_view contents,
                                  ReadableBy readers = ReadableBy::as_before);

// Whether users other than the owner and its group can read the file.
[[nodiscard]] bool all_can_read(const std::string& path);

}  // namespace chainring::io
