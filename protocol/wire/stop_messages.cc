#include "protocol/wire/stop_messages.h"

#include <tuple>

namespace chainring::protocol {

const DiskCopy* log_that_ends_first(const std::set<const DiskCopy*>& logs) {
  if (logs.size() < 2) return nullptr;
  Cut lowest = 0;
  for (const DiskCopy* const log : logs) lowest = std::max(lowest, log->lowest_cut);
  const DiskCopy* first = nullptr;
  for (const DiskCopy* const log : logs) {
    if (log->is_closed || log->last_mark < lowest) continue;
    if (first == nullptr || std::tie(log->last_mark, log->marked_at) < std::tie(first->last_mark, first->marked_at))
      first = log;
  }
  return first;
}

}  // namespace chainring::protocol
