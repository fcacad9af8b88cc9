// Commands that a client's own process answers (PING, TIME ...), for scripts.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>

#include "engine/call.h"
#include "protocol/command/command.h"

namespace chainring::engine {

[[nodiscard]] bool runs_in_session(protocol::CommandId id);
// SELECT changes the database in `context`; TIME tells `microseconds`. REQUIRES: runs_in_session().
void run_in_session(Call& call, ExecContext& context, uint64_t microseconds);

}  // namespace chainring::engine
