// The allocator that the program is linked with.
//
// **[any-overcommit]** A process runs with every value of vm.overcommit_memory, and where /proc/sys is hidden. With the
// value 2, memory that it gives back leaves its resident size, but still counts against the system's commit limit.
#pragma once

#include "base/world/allocator.h"

namespace chainring::server {

// Returns nullptr in a build with sanitizers, which bring their own allocator. Lifetime: that of the process.
[[nodiscard]] Allocator* program_allocator();

}  // namespace chainring::server
