#include "engine/stream/progress.h"

namespace chainring::engine {
namespace {

// Whether XDEL may have removed an entry from this id on, so that the counters do not tell what lies there.
bool has_gap_from(const Stream& stream, const StreamId& id) {
  const StreamId& deleted = stream.counters.max_deleted_id;
  return stream.size() != 0 && deleted != StreamId{} && id <= deleted;
}

}  // namespace

int64_t entries_added_up_to(const Stream& stream, const StreamId& id) {
  const auto added = static_cast<int64_t>(stream.counters.entries_added);
  const auto left = static_cast<int64_t>(stream.size());
  if (added == 0) return 0;
  if (left == 0 && id <= stream.counters.last_id) return added;
  const StreamId& deleted = stream.counters.max_deleted_id;
  if (id > stream.counters.last_id || (id != StreamId{} && id < deleted)) return StreamGroup::kReadUnknown;
  if (id == stream.counters.last_id) return added;
  const bool is_whole = deleted == StreamId{} || deleted < stream.first_id();
  if (!is_whole || id > stream.first_id()) return StreamGroup::kReadUnknown;
  return id == stream.first_id() ? added - left + 1 : added - left;
}

int64_t entries_read_with(const Stream& stream, const StreamId& last_id, int64_t entries_read, const StreamId& id) {
  const bool follows = last_id >= stream.first_id() && !has_gap_from(stream, last_id);
  if (entries_read != StreamGroup::kReadUnknown && follows) return entries_read + 1;
  return stream.counters.entries_added == 0 ? entries_read : entries_added_up_to(stream, id);
}

std::optional<int64_t> lag_of(const Stream& stream, const StreamGroup& group) {
  const auto added = static_cast<int64_t>(stream.counters.entries_added);
  if (added == 0 || stream.size() == 0) return 0;
  // What was trimmed before the group could read it does not count.
  if (std::max(group.last_id, stream.counters.max_deleted_id) < stream.first_id()) {
    return static_cast<int64_t>(stream.size());
  }
  if (group.entries_read != StreamGroup::kReadUnknown && !has_gap_from(stream, group.last_id)) {
    return added - group.entries_read;
  }
  const int64_t read = entries_added_up_to(stream, group.last_id);
  return read == StreamGroup::kReadUnknown ? std::nullopt : std::optional(added - read);
}

}  // namespace chainring::engine
