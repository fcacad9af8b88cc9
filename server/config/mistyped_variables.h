// Finds variables such as CHAINRING_MAXMEMROY, which give no setting but were probably meant to.
//
// Thread-safety: safe, unless another thread changes the environment.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace chainring::server {

// Whether nothing reads a variable of this name, and the name is close to that of a setting or of an option of `up`.
[[nodiscard]] bool is_mistyped_variable(std::string_view name);

// One line for each such variable in the environment. No line has a value, because that may be a secret.
[[nodiscard]] std::vector<std::string> mistyped_variable_warnings();

}  // namespace chainring::server
