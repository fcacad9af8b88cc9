// The checksum of DUMP payloads and RDB files: CRC-64 with the Jones polynomial, reflected bits and initial value 0.
//
// The RDB format dictates this variant, and none of the libraries that we link has a fast version of it. Boost.CRC can
// compute it, but only one byte per step. This code takes eight, or 64 on x86-64, which matters because whole files
// pass through it.
//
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
