// How a chain gets a log again when all its disks are full of outdated logs [superseded-logs-go].
//
// Thread-safety: a pure function.
#pragma once

#include "node/member/node_view.h"

namespace chainring::node {

// When no disk of a chain has room for a new log beside the old one, its newest member removes its old log first. The
// others keep theirs until the new log of that member counts.
[[nodiscard]] inline bool makes_room_first(const NodeView& view) {
  const auto is_behind = [&](MemberId id) {
    return log_status_of(view.table.message().logs, id).state == protocol::LogState::behind;
  };
  bool is_needed = false;
  for (const protocol::TableRange& range : view.table.message().ranges) {
    if (!ring::contains(range.chain, view.self) || !std::ranges::all_of(range.chain, is_behind)) continue;
    if (range.chain.size() == 1 || std::ranges::max(range.chain) != view.self) return false;
    is_needed = true;
  }
  return is_needed;
}

}  // namespace chainring::node
