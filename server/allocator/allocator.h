// The allocator that the program is linked with.
#pragma once

#include "base/world/allocator.h"

namespace chainring::server {

// Returns nullptr in a build with sanitizers, which bring their own allocator. Lifetime: that of the process.
[[nodiscard]] Allocator* program_allocator();

}  // namespace chainring::server
