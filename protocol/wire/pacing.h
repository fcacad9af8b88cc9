// The limits on which a process with subscribers and the heads of their channels agree [bursts-paced].
//
// Thread-safety: constants.
#pragma once

#include <cstddef>

#include "base/time.h"

namespace chainring::protocol {

// A reader that pauses for so long is not prompt. A head paces a channel for so long after a process has named it.
inline constexpr Micros kPaceInterval = 200 * kMicrosPerMilli;
inline constexpr size_t kPacedChannelsMax = 1024;  // of one process

}  // namespace chainring::protocol
