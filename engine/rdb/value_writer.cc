#include "engine/rdb/value_writer.h"

#include "engine/compression/compressed_value.h"
#include "engine/rdb/type_rdb.h"

namespace chainring::engine {
namespace {

// Returns whether it has written deadlines of fields.
bool write_value(RdbWriting out) {
  const Entry& entry = out.entry;
  if (entry.type() != ValueType::string) {
    type_ops(entry.type()).rdb.write(out, PlainValue(entry.value()).get());
    return out.fields_expire;
  }
  out.begin(RdbForm::string);
  TextScratch scratch;
  const std::string_view text = entry.text(scratch);
  if (entry.encoding() == Encoding::compressed) out.writer.steps().step(2 * (RdbSteps::kElement + text.size()));
  out.writer.string(text);
  return false;
}

}  // namespace

uint16_t write_dumped(RdbWriter& writer, const Entry& entry, const FieldClock& clock) {
  const bool fields_expire = write_value({.writer = writer, .entry = entry, .clock = clock, .in_file = false});
  return fields_expire ? kRdbFieldDeadlinesVersion : kRdbVersion;
}

bool write_record(RdbWriter& writer, const Entry& entry, const FieldClock& clock) {
  return write_value({.writer = writer, .entry = entry, .clock = clock, .in_file = true});
}

void write_select(RdbWriter& writer, uint8_t db) {
  writer.opcode(RdbOpcode::select);
  writer.length(db);
}

void write_aux(RdbWriter& writer, std::string_view name, std::string_view text, std::string_view more) {
  writer.opcode(RdbOpcode::aux);
  writer.string(name);
  writer.length(text.size() + more.size());
  writer.raw(text);
  writer.raw(more);
}

uint64_t scan_ahead(const Table& table, uint64_t position, std::vector<Entry*>& found) {
  constexpr size_t kEntries = 32;
  found.clear();
  while (position != kEndPosition && found.size() < kEntries) position = table.scan(position, found);
  for (const Entry* entry : found) load_ahead(entry);
  for (const Entry* entry : found) {
    if (entry->encoding() >= Encoding::raw) {
      load_ahead(entry->value().data);
    } else if (entry->encoding() != Encoding::integer) {
      TextScratch unused;
      if (const std::string_view text = entry->text(unused); !text.empty()) load_ahead(&text.back());
    }
  }
  return position;
}

}  // namespace chainring::engine
