// Writes an address as the settings and the messages for people have it. Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/text.h"

namespace chainring {

// "10.0.0.1:7379", or "[::1]:7379".
[[nodiscard]] inline std::string host_port(std::string_view host, int port) {
  return host.contains(':') ? concat('[', host, "]:", port) : concat(host, ':', port);
}

}  // namespace chainring
