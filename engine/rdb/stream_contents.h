// Streams for DUMP and RESTORE. Thread-safety: none.
#pragma once

#include "engine/call.h"
#include "engine/rdb/rdb_stream.h"

namespace chainring::engine {

// REQUIRES: `entry` holds a stream.
void read_stream_contents(Call& call, const Entry& entry, RdbStream& stream);
// Gives the key the stream. Returns false when its entries do not fit one. REQUIRES: the key is absent.
[[nodiscard]] bool write_stream_contents(Call& call, const Key& key, const RdbStream& stream);

}  // namespace chainring::engine
