// The answer to `RING LOST` (docs/status.md), and the slots in it that an operator can give up.
// Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "coordinator/report/reports.h"

namespace chainring::client {

using coordinator::LostReport;

// As parse_status().
[[nodiscard]] Result<LostReport> parse_lost(std::string_view json);

// Lists for people the nodes that held the slots that are not served, and their append-only logs.
[[nodiscard]] std::string to_text(const LostReport& report);

// Whether one of the names that an operator has given stands for this member [name-covers-workers].
[[nodiscard]] bool is_declared_gone(const LostReport& report, const std::vector<std::string>& gone,
                                    std::string_view member);
// The names in `gone` for the leader, which need not give up a node that has only kept older copies.
[[nodiscard]] std::vector<std::string> gone_holders(std::vector<std::string> gone, const LostReport& report);
// The sentence that says how to declare these members gone.
[[nodiscard]] std::string gone_advice(const LostReport& report, const std::vector<std::string>& members);

// The slots that can be served empty: each member of their chains is gone, or is absent and listed in `gone`.
struct SlotsToEmpty {
  std::vector<std::string> slots;  // "0-5460", "7"
  int64_t count = 0;
  // The next two count those of these slots that are loaded instead.
  int64_t saved = 0;    // from files, with all their keys
  int64_t in_logs = 0;  // from append-only logs, if one counts

  [[nodiscard]] int64_t emptied() const { return count - saved - in_logs; }
};
[[nodiscard]] SlotsToEmpty slots_to_empty(const LostReport& report, const std::vector<std::string>& gone);

// The slots whose members have written append-only logs.
[[nodiscard]] int64_t logged_slots(const LostReport& report);
// The nodes of those slots that may still come back, and that are not in `gone`.
[[nodiscard]] std::vector<std::string> awaited_nodes(const LostReport& report, const std::vector<std::string>& gone);

// The first name in `gone` that is no node of the report, or an empty text.
[[nodiscard]] std::string_view first_unknown_name(const std::vector<std::string>& gone, const LostReport& report);

}  // namespace chainring::client
