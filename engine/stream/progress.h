// How many entries a consumer group has read, and how many it has not, as Redis 8 reckons it without counting them.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/stream/stream.h"

namespace chainring::engine {

// The entries that were ever added up to this id; StreamGroup::kReadUnknown when that cannot be told.
[[nodiscard]] int64_t entries_added_up_to(const Stream& stream, const StreamId& id);
// What a group's counter becomes when it is given the entry with this id, after the one with `last_id`.
[[nodiscard]] int64_t entries_read_with(const Stream& stream, const StreamId& last_id, int64_t entries_read,
                                        const StreamId& id);
// The entries that the group was not given yet.
[[nodiscard]] std::optional<int64_t> lag_of(const Stream& stream, const StreamGroup& group);

}  // namespace chainring::engine
