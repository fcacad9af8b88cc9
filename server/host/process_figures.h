// Reads what the system knows about this process, for INFO and the metrics.
// Thread-safety: only the thread of the event loop calls these functions.
#pragma once

#include "session/client/role_facts.h"

namespace chainring::server {

// The CPU time that the event loop has used or waited for. On a crowded host, a loop that is never idle may get only a
// part of a core [overload-named]. Some kernels do not report the waits.
[[nodiscard]] Micros read_wanted_cpu();

// Updates the CPU time and the memory.
void refresh_figures(session::ProcessFigures& figures);
// Updates the open files. It looks at each of them, so call it only when somebody asks.
void count_files(session::ProcessFigures& figures);

// Each call draws another run id. `figures` outlives the result.
[[nodiscard]] session::RoleFacts facts_of_this_process(const session::ProcessFigures& figures);

}  // namespace chainring::server
