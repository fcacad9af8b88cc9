// Formats what `chainring top` has measured, as tables and as JSON (docs/status.md). In both, names are printable text
// from which their bytes can be restored.
//
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "protocol/wire/usage_messages.h"

namespace chainring::cli {

// Each list has at most `count` rows, except that the text has up to `prefixes` prefixes.
[[nodiscard]] std::string top_text(const protocol::TopReport& report, size_t count, size_t prefixes);
[[nodiscard]] std::string top_json(const protocol::TopReport& report, size_t count);

}  // namespace chainring::cli
