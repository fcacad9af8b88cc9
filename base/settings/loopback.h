// Recognizes addresses that only the local host can reach. Thread-safety: a pure function.
#pragma once

#include <string_view>

namespace chainring {

[[nodiscard]] inline bool is_loopback(std::string_view host) {
  if (host == "localhost" || host == "::1") return true;
  return host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace chainring
