// The ops of hashes. Texts in payloads have a varint length before them.
// Thread-safety: constants.
#pragma once

#include "engine/ops.h"

namespace chainring::engine {

inline constexpr OpCode kHashSet = element_op(ValueType::hash, 0);     // field, value ...: without a deadline
inline constexpr OpCode kHashRemove = element_op(ValueType::hash, 1);  // field ...
// deadline i64, field, value ...
inline constexpr OpCode kHashSetUntil = element_op(ValueType::hash, 2);
// deadline i64 or kNoDeadline, field ...: those that are there have this deadline
inline constexpr OpCode kHashExpireAt = element_op(ValueType::hash, 3);
// field, value ...: each keeps its deadline
inline constexpr OpCode kHashSetKeeping = element_op(ValueType::hash, 4);

}  // namespace chainring::engine
