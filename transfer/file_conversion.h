// Rewrites a file of kRdbVersion for a server whose hash fields can expire. Such a file has the deadlines of fields in
// AUX fields, which other servers skip. The conversion moves them into their hashes, and copies all other records.
//
// Thread-safety: no shared state. The call blocks while the source or the sink does.
#pragma once

#include <functional>
#include <string_view>

#include "base/result.h"
#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_reader.h"

namespace chainring::transfer {

// Takes the next bytes of a file.
using RdbSink = std::function<Status(std::string_view)>;

inline constexpr size_t kConversionBytes = size_t{8} << 20;

// It needs a few times `memory_bytes`, and a few copies of the longest element. A larger hash waits in temporary files.
// After an error, the sink has not received the end of the file.
// REQUIRES: `version` is kRdbFieldDeadlinesVersion of Redis, or kRdbValkeyVersion of Valkey.
[[nodiscard]] Status convert_file(const engine::RdbSource& source, engine::RdbVersion version, const RdbSink& sink,
                                  size_t memory_bytes = kConversionBytes);

// Gives the sink all bytes of the source.
[[nodiscard]] Status pass_unchanged(const engine::RdbSource& source, const RdbSink& sink);

}  // namespace chainring::transfer
