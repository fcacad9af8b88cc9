#include "coordinator/group/table_history.h"

#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "ring/table_change.h"

namespace chainring::coordinator {

void TableHistory::add(protocol::TableMessage table, WireVersion wire_version) {
  if (tables_.size() == kTablesMax) tables_.pop_front();
  for (Kept& kept : tables_) kept.change.clear();
  wire_version_ = wire_version;
  whole_ = encode(table, wire_version);
  tables_.push_back({std::move(table), {}});
}

const std::string& TableHistory::payload_for(TableVersion base) {
  ASSERT(!tables_.empty(), "there is a map to send");
  for (Kept& kept : tables_) {
    if (kept.table.version != base) continue;
    if (kept.change.empty())
      kept.change = ring::encode_table_change(kept.table, tables_.back().table, whole_, wire_version_);
    return kept.change;
  }
  return whole_;
}

}  // namespace chainring::coordinator
