// What RING STATUS says about secrets and TLS. No text has the value of a setting or the name of a user.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <vector>

#include "coordinator/status/status_problems.h"

namespace chainring::coordinator {

// Both append to the list.
void find_security_problems(const StatusFacts& facts, std::vector<StatusProblem>& problems);
void find_security_warnings(const StatusFacts& facts, std::vector<StatusProblem>& warnings);

}  // namespace chainring::coordinator
