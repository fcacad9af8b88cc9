// Thread-safety: a pure function.
#pragma once

#include <string>
#include <utility>

#include "base/result.h"

namespace chainring::coordinator {

// A change that the state does not take, with the reason for the operator.
[[nodiscard]] inline Status refused(std::string why) { return {ErrorCode::invalid_argument, std::move(why)}; }

}  // namespace chainring::coordinator
