// The answer to `RING LOST` (docs/status.md), and the slots in it that an operator can give up.
// Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "coordinator/report/reports.h"

namespace chainring::cli {

using coordinator::LostReport;

// As parse_status().
[[nodiscard]] Result<LostReport> parse_lost(std::string_view json);

// Lists for people the nodes that held the slots that are not served.
[[nodiscard]] std::string to_text(const LostReport& report);

// The slots that can be served empty: each member of their chains is gone, or is absent and listed in `gone`.
struct SlotsToEmpty {
  std::vector<std::string> slots;  // "0-5460", "7"
  int64_t count = 0;
  int64_t saved = 0;  // of these slots; they are loaded instead, and keep their keys
};
[[nodiscard]] SlotsToEmpty slots_to_empty(const LostReport& report, const std::vector<std::string>& gone);

// The first name in `gone` that is no node of the report, or an empty text.
[[nodiscard]] std::string_view first_unknown_name(const std::vector<std::string>& gone, const LostReport& report);

}  // namespace chainring::cli
