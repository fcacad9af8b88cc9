// The types of values. Bitmaps and HyperLogLogs are strings, and geo indexes are sorted sets.
//
// Thread-safety: constants.
#pragma once

#include <cstdint>
#include <iterator>

namespace chainring::protocol {

enum class ValueType : uint8_t {
#define VALUE_TYPE(NAME, NUMBER) NAME = (NUMBER),
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE
};

inline constexpr ValueType kValueTypes[] = {
#define VALUE_TYPE(NAME, NUMBER) ValueType::NAME,
#include "protocol/command/value_type_rows.inc"
#undef VALUE_TYPE
};
inline constexpr uint8_t kValueTypeCount = std::size(kValueTypes);

}  // namespace chainring::protocol
