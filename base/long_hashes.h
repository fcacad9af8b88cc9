// xxHash for inputs that may be long. Where the library offers it, the usual functions are redirected to ones that
// choose their vector instructions at run time. The hashes are the same.
#pragma once

#include <xxhash.h>  // IWYU pragma: export

#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h>  // IWYU pragma: export
#endif
