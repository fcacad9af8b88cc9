// What the files of the counter commands share. Thread-safety: none.
#pragma once

#include "engine/dispatch.h"

namespace chainring::engine {

void register_increx_command(Dispatch& dispatch);  // commands_increx.cc

}  // namespace chainring::engine
