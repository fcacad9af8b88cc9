// What RING STATUS says about secrets and TLS. No text has the value of a setting or the name of a user.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include "coordinator/status/status.h"

namespace chainring::coordinator {

void find_security_problems(const StatusFacts& facts, Findings& found);

}  // namespace chainring::coordinator
