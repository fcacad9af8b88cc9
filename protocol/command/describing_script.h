// What DEBUG OBJECT tells. As a script it finds its key wherever that is. Its calls do not count as uses of the key.
//
// Thread-safety: a constant.
#pragma once

#include <string_view>

namespace chainring::protocol {

inline constexpr std::string_view kDescribingScript = R"(
local encoding = redis.pcall('object', 'encoding', KEYS[1])
if not encoding then return redis.error_reply('ERR no such key') end
if encoding.err then return encoding end
local idle = redis.pcall('object', 'idletime', KEYS[1])
local dump = redis.pcall('dump', KEYS[1])
return redis.status_reply('Value at:0x0 refcount:1 encoding:' .. encoding ..
  ' serializedlength:' .. (type(dump) == 'string' and #dump - 11 or 0) ..
  ' lru:0 lru_seconds_idle:' .. (type(idle) == 'number' and idle or 0)))";

}  // namespace chainring::protocol
