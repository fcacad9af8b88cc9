// The checksum behind payloads and files: CRC-64 with Jones' polynomial, bits reflected, beginning with 0.
// Thread-safety: a pure function.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/rdb/rdb_steps.h"

namespace chainring::engine {

// `crc`: that of the bytes before these.
[[nodiscard]] uint64_t crc64(std::string_view bytes, uint64_t crc = 0);
// The same, giving way.
[[nodiscard]] uint64_t crc64(std::string_view bytes, uint64_t crc, RdbSteps& steps);

}  // namespace chainring::engine
