// Finds the errors in a reply, also those inside the arrays that EXEC and scripts return.
//
// Thread-safety: a pure function.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/text.h"

namespace chainring::protocol {

// Removes all of `reply` up to the end of its next error, and returns the text of that error without the '-'. Returns
// nothing when no error is left. Lifetime of the text: that of the reply's bytes.
[[nodiscard]] inline std::optional<std::string_view> take_error(std::string_view& reply) {
  for (size_t end = 0; (end = reply.find("\r\n")) != std::string_view::npos;) {
    const std::string_view line = reply.substr(0, end);
    reply.remove_prefix(end + 2);
    if (line.starts_with('-')) return line.substr(1);
    if (!line.starts_with('$') && !line.starts_with('=')) continue;
    if (const auto size = parse_uint(line.substr(1))) reply.remove_prefix(std::min<size_t>(*size + 2, reply.size()));
  }
  return std::nullopt;
}

}  // namespace chainring::protocol
