// The two clocks of the system. Only the event loop reads them, once in each turn after its sockets [lease-check].
// Thread-safety: safe.
#pragma once

#include "base/time.h"

namespace chainring::io {

// mono is CLOCK_MONOTONIC_RAW, whose pace NTP does not change: chrony slews the other clocks by up to 8 %, and leases
// are compared with margins below that. The time that the machine was suspended is added, so a lease can end meanwhile.
// mono never goes back. Waits of the system go by CLOCK_MONOTONIC, and may end that much too early or too late. wall is
// CLOCK_REALTIME.
[[nodiscard]] Now read_clocks();
[[nodiscard]] Micros read_mono();

// The same as read_mono() with a third of the work. It misses a suspension of the machine since the last read_mono(),
// so no lease may depend on it.
[[nodiscard]] Micros read_mono_for_wait();
// The time at which read_mono() has last noticed a suspension of the machine; 0: never.
[[nodiscard]] Micros resumed_at();

// The CPU time that the calling thread has used. It takes a system call.
[[nodiscard]] Micros read_thread_cpu();

}  // namespace chainring::io
