// The ops of sets. Payloads are members one behind the other, each as a varint length and its bytes.
// Thread-safety: constants.
#pragma once

#include "engine/ops.h"

namespace chainring::engine {

inline constexpr OpCode kSetAdd = element_op(ValueType::set, 0);     // these are members
inline constexpr OpCode kSetRemove = element_op(ValueType::set, 1);  // these are none

}  // namespace chainring::engine
