// Decompresses gzip as it is read. Memory use is constant, however much the input expands.
//
// Thread-safety: none.
#pragma once

#include "io/whole_file.h"

namespace chainring::transfer {

// Returns the decompressed bytes of `source` if it begins as gzip does, and otherwise its bytes as they are. Several
// gzip members in a row are joined. Input that is damaged or cut short is an error.
// REQUIRES: the first piece of `source` has at least two bytes, unless it is the only one.
[[nodiscard]] io::FilePieces gunzip_if_compressed(io::FilePieces source);

}  // namespace chainring::transfer
