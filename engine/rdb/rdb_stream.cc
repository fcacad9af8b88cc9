#include "engine/rdb/rdb_stream.h"

namespace chainring::engine {

void RdbStream::add_without_entries(const RdbStream& piece) {
  last = piece.last;
  max_deleted = piece.max_deleted;
  entries_added = piece.entries_added;
  groups.insert(groups.end(), piece.groups.begin(), piece.groups.end());
  active_times.insert(active_times.end(), piece.active_times.begin(), piece.active_times.end());
}

}  // namespace chainring::engine
