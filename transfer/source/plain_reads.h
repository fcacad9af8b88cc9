// Reads values from the old server with ordinary commands such as HGETALL. One command reads a whole value, so the
// value is consistent.
//
// **[scan-reads-plainly]** The import reads a value in this way if Chainring cannot read its payload, or the server has
// no DUMP. So a new RDB version or encoding does not prevent a migration.
//
// Thread-safety: none; the calls block. Memory: a few copies of the values of one call.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/redis_client.h"

namespace chainring::transfer {

// Whether the import can read the payload, or at least name its type as one that Chainring lacks.
[[nodiscard]] bool is_readable_payload(std::string_view payload);

// Both are empty if the key is gone.
struct PlainValue {
  std::string payload;           // as our DUMP would return it
  std::string unsupported_type;  // the reply to TYPE
};

// Returns one value for each name. After an error, the client must not be used again.
[[nodiscard]] Result<std::vector<PlainValue>> read_plain_values(client::RedisClient& server,
                                                                std::span<const std::string_view> names);

}  // namespace chainring::transfer
