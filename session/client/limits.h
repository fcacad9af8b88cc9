// Limits that several files of the Session share.
#pragma once

#include <cstddef>

#include "base/time.h"

namespace chainring::session {

// While a client leaves so many bytes of replies unread, none of its requests are executed, whatever
// client-output-buffer-limit allows.
inline constexpr size_t kOutputBytesSoftMax = size_t{32} * 1024 * 1024;

// While a password is needed, a client that has not logged in is closed when it leaves so many bytes of replies unread,
// and after this time. kUnauthenticatedLimits bounds its requests.
inline constexpr size_t kOutputBeforeLoginMax = size_t{16} * 1024;
inline constexpr Micros kLoginTimeout = 60 * kMicrosPerSecond;

}  // namespace chainring::session
