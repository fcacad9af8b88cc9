// Runs the commands of clients that have CLIENT NO-TOUCH.
//
// **[no-touch]** Their commands leave the marks of existing keys as they are, except for TOUCH. Every member marks a
// key as used when it applies an op to it. So the ops of such a command end with one `used` for each key that existed
// before, which gives the key its earlier mark back. The same op carries the options IDLETIME and FREQ of RESTORE.
// Before cluster version 36, CLIENT NO-TOUCH has no effect at routers.
//
// Thread-safety: that of the Call.
#pragma once

#include "engine/call.h"
#include "engine/dispatch.h"

namespace chainring::engine {

// Calls run(call, handler).
void run_untouched(Call& call, Handler handler, void (*run)(Call&, Handler));

}  // namespace chainring::engine
