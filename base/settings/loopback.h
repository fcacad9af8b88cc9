// Recognizes the special addresses of the local host. Thread-safety: pure functions.
#pragma once

#include <string_view>

namespace chainring {

[[nodiscard]] inline bool is_loopback(std::string_view host) {
  if (host == "localhost" || host == "::1") return true;
  return host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string_view::npos;
}

// Whether a socket that is bound to this host listens on all addresses.
[[nodiscard]] inline bool is_wildcard_host(std::string_view host) {
  return host == "0.0.0.0" || host == "::" || host == "*";
}

}  // namespace chainring
