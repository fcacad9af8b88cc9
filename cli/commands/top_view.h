// Formats what `chainring top` has measured, as tables and as JSON (docs/status.md). In both, names are printable text
// from which their bytes can be restored, unless they are marked as cut.
//
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "coordinator/report/reports.h"
#include "protocol/wire/usage_messages.h"

namespace chainring::cli {

// What helps transactions that lose time.
enum class TopRemedy : uint8_t { rules, no_sharding, none };

struct TopFormat {
  size_t count = 10;                           // the most rows of each list; at least 1
  std::string cluster_options = {};            // with which a suggested command finds the cluster
  size_t width = SIZE_MAX, height = SIZE_MAX;  // of the terminal; at least 1
  bool moves_unasked = false;                  // a suggested rule gets --move
  TopRemedy remedy = TopRemedy::rules;
  std::optional<coordinator::HomeReport> home = {};
};

// The lists get shorter until the text and the cursor fit the terminal. A command wraps, so that it can be copied.
[[nodiscard]] std::string top_text(const protocol::TopReport& report, const TopFormat& format);
[[nodiscard]] std::string top_json(const protocol::TopReport& report, const TopFormat& format);

}  // namespace chainring::cli
