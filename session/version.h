// The release of Chainring, and the Redis version that clients are told.
#pragma once

#include <string_view>

#include "protocol/redis_version.h"

namespace chainring::session {

inline constexpr std::string_view kChainringVersion = "0.2.0";
using protocol::kRedisVersion;

}  // namespace chainring::session
