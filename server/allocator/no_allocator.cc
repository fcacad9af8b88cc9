// Stands in for server/allocator/allocator.cc in builds with sanitizers.
#include "server/allocator/allocator.h"

namespace chainring::server {

Allocator* program_allocator() { return nullptr; }

}  // namespace chainring::server
