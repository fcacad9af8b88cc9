// The settings that tell where small values stop to be stored compactly.
//
// Thread-safety: a pure function.
#pragma once

#include "base/settings/settings.h"
#include "engine/value.h"

namespace chainring::node {

[[nodiscard]] engine::EncodingLimits encoding_limits(const Settings& settings);

}  // namespace chainring::node
