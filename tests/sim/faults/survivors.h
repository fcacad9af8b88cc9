// What faults may take from chains.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <vector>

#include "protocol/wire/messages.h"
#include "ring/table.h"

namespace chainring::sim {

using Ranges = std::vector<protocol::TableRange>;

// Whether each chain, also one that is intended, has a healthy member.
inline bool keep_one(const Ranges& ranges, const std::vector<MemberId>& healthy) {
  const auto has_one = [&](const std::vector<MemberId>& chain) {
    return std::any_of(chain.begin(), chain.end(), [&](MemberId member) { return ring::contains(healthy, member); });
  };
  return std::all_of(ranges.begin(), ranges.end(), [&](const protocol::TableRange& range) {
    return has_one(range.chain) && (range.next_epoch == 0 || has_one(range.next_chain));
  });
}

// Whether all chains in force consist of members that are alive.
inline bool name_only(const Ranges& ranges, const std::vector<MemberId>& alive) {
  return std::all_of(ranges.begin(), ranges.end(), [&](const protocol::TableRange& range) {
    return std::all_of(range.chain.begin(), range.chain.end(),
                       [&](MemberId member) { return ring::contains(alive, member); });
  });
}

}  // namespace chainring::sim
