// Runs the commands of clients that have CLIENT NO-TOUCH [no-touch].
//
// Every member marks a key as used when it applies an op to it. So the ops of such a command end with one `used` for
// each key that existed before, which gives the key its earlier mark back.
//
// Thread-safety: that of the Call.
#pragma once

#include "engine/call.h"
#include "engine/dispatch.h"

namespace chainring::engine {

// Calls run(call, handler).
void run_untouched(Call& call, Handler handler, void (*run)(Call&, Handler));

}  // namespace chainring::engine
