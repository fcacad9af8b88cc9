// How long one reply may grow in a node that has a memory budget [reply-fits].
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/settings/memory_budget.h"
#include "engine/database.h"

namespace chainring::node {

inline constexpr std::string_view kReplyNeverFits =
    "OOM the reply is larger than the memory that this node has for replies; nothing was changed, ask for less at once";

// The limit on the replies of one transaction, with or without a budget.
inline constexpr size_t kTransactionRepliesBytesMax = size_t{256} << 20;

// Half of the spare memory, because a reply is copied when it grows. Without a budget, no reply reaches it.
[[nodiscard]] inline uint64_t reply_bytes_max(const MemoryBudget& budget) {
  return 2 * static_cast<uint64_t>(budget.transactions);
}

// Gives the same limit to what scripts and SORT hold before they reply.
[[nodiscard]] inline engine::ExecContext within_budget(engine::ExecContext context, const MemoryBudget& budget) {
  context.script_bytes_max = std::min<uint64_t>(context.script_bytes_max, reply_bytes_max(budget));
  return context;
}

}  // namespace chainring::node
