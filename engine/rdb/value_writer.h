// Writes the keyspace's values in Redis' RDB format, straight from where they are stored.
//
// Thread-safety: none. REQUIRES: a value does not change while the writer gives way.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/keyspace/key_store.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::engine {

// A payload of DUMP without its footer, in the plainest form that can hold the value. Returns the version it needs.
[[nodiscard]] uint16_t write_dumped(RdbWriter& writer, const Entry& entry, const FieldClock& clock);

// A key as a file of kRdbVersion has it, with the AUX fields that it needs. Returns whether it is a hash with deadlines
// of fields. REQUIRES: it has not expired by clock.now.
bool write_record(RdbWriter& writer, const Entry& entry, const FieldClock& clock);
void write_select(RdbWriter& writer, uint8_t db);
// The field's text is `text` and `more`.
void write_aux(RdbWriter& writer, std::string_view name, std::string_view text, std::string_view more = {});

// Like Table::scan, but `found` becomes the entries of several buckets, whose waits for memory overlap.
[[nodiscard]] uint64_t scan_ahead(const Table& table, uint64_t position, std::vector<Entry*>& found);

}  // namespace chainring::engine
