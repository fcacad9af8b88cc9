// The Redis version that clients and scripts are told.
#pragma once

#include <string_view>

namespace chainring::protocol {

inline constexpr std::string_view kRedisVersion = "7.4.6";
inline constexpr int kRedisVersionNumber = 0x00070406;  // a byte for each part

}  // namespace chainring::protocol
