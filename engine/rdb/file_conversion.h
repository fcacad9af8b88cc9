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

namespace chainring::engine {

// Takes the next bytes of a file.
using RdbSink = std::function<Status(std::string_view)>;

// It keeps one hash in memory at a time. After an error, the sink has not received the end of the file.
// REQUIRES: `version` is kRdbFieldDeadlinesVersion of Redis, or kRdbValkeyVersion of Valkey.
[[nodiscard]] Status convert_file(const RdbSource& source, RdbVersion version, const RdbSink& sink);

}  // namespace chainring::engine
