// Finds the secrets among the program's arguments, which `ps` must not show [no-secret-logged].
// Thread-safety: a pure function.
#pragma once

#include <string>
#include <vector>

namespace chainring::server {

// Returns the arguments with asterisks in place of the values of --password and of secret settings, of the credentials
// in the URL of `chainring import`, and of all arguments of `chainring ask`. Each argument keeps its length.
// `arguments` does not include the program's name.
[[nodiscard]] std::vector<std::string> without_secrets(std::vector<std::string> arguments);

}  // namespace chainring::server
