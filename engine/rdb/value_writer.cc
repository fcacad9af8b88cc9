#include "engine/rdb/value_writer.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/text.h"
#include "engine/compression/compressed_value.h"
#include "engine/hash/hash_value.h"
#include "engine/list/list.h"
#include "engine/set/intset.h"
#include "engine/set/set_value.h"
#include "engine/stream/stream.h"
#include "engine/zset/zset.h"

namespace chainring::engine {
namespace {

// Any number of items, in AUX fields of a bounded length.
class AuxItems {
 public:
  AuxItems(RdbWriter& writer, std::string_view name) : writer_(writer), name_(name) {}

  void add(std::initializer_list<std::string_view> names, Millis time) {
    for (const std::string_view name : names) {
      ByteWriter{text_}.varint(name.size());
      writer_.steps().append(text_, name);
    }
    ByteWriter{text_}(time);
    if (text_.size() >= kFieldBytes) flush();
  }
  void flush() {
    if (!text_.empty()) write_aux(writer_, name_, text_);
    text_.clear();
  }

 private:
  static constexpr size_t kFieldBytes = size_t{32} << 10;

  RdbWriter& writer_;
  std::string_view name_;
  std::string text_;
};

void write_id(RdbWriter& writer, const StreamId& id) {
  writer.big_endian(id.ms, 8);
  writer.big_endian(id.seq, 8);
  writer.raw({});  // lets it drain, and give way
}

void write_lengths(RdbWriter& writer, const StreamId& id) {
  writer.length(id.ms);
  writer.length(id.seq);
}

// See kRdbStandInPrefix.
void write_stand_in(RdbWriter& writer, const StreamGroup& group) {
  std::string name(kRdbStandInPrefix);
  for (size_t number = 2; group.find(name) != nullptr; ++number) {
    name = concat(kRdbStandInPrefix, '-', number);
    writer.steps().step(RdbSteps::kElement);
  }
  writer.string(name);
  writer.little_endian(0, 8);
  const auto& released = group.released();
  writer.length(released.size());
  for (auto at = released.first(); at != released.end(); at = released.next(at))
    write_id(writer, released[at].id.entry);
}

void write_group(RdbWriter& writer, const StreamGroup& group) {
  writer.string(group.name);
  write_lengths(writer, group.last_id);
  writer.length(static_cast<uint64_t>(group.entries_read));
  const auto& pending = group.pending();
  writer.length(pending.size());
  for (auto at = pending.first(); at != pending.end(); at = pending.next(at)) {
    write_id(writer, pending[at].id);
    writer.little_endian(static_cast<uint64_t>(pending[at].delivered), 8);
    writer.length(pending[at].deliveries);
  }
  writer.length(group.consumers().size() + (group.released().empty() ? 0 : 1));
  for (const auto& consumer : group.consumers()) {
    writer.string(consumer->name);
    writer.little_endian(static_cast<uint64_t>(consumer->seen), 8);
    const auto& owned = consumer->pending;
    writer.length(owned.size());
    for (auto at = owned.first(); at != owned.end(); at = owned.next(at)) write_id(writer, owned[at].id);
  }
  if (!group.released().empty()) write_stand_in(writer, group);
}

// Blocks go as they are, so that a member which loads them trims like one that has kept them.
void write_stream(RdbWriter& writer, const Stream& stream) {
  const auto& blocks = stream.blocks();
  writer.length(blocks.size());
  Rope block;
  for (auto at = blocks.first(); at != blocks.end(); at = blocks.next(at)) {
    writer.length(sizeof(StreamId));
    write_id(writer, blocks[at].id);
    block.clear();
    blocks[at].view().write_to(block);
    writer.length(block.size());
    block.for_each_run([&](std::string_view run) { writer.raw(run); });
  }
  writer.length(stream.size());
  write_lengths(writer, stream.counters.last_id);
  write_lengths(writer, stream.first_id());
  write_lengths(writer, stream.counters.max_deleted_id);
  writer.length(stream.counters.entries_added);
  writer.length(stream.groups().size());
  for (const auto& group : stream.groups()) write_group(writer, *group);
}

// Without them, a consumer was active when it was seen.
void write_active_times(RdbWriter& writer, const Stream& stream) {
  AuxItems times(writer, kAuxActiveTimes);
  for (const auto& group : stream.groups()) {
    for (const auto& consumer : group->consumers()) {
      writer.steps().step();
      if (consumer->active != consumer->seen) times.add({group->name, consumer->name}, consumer->active);
    }
  }
  times.flush();
}

// Writes one value.
class ValueWriter {
 public:
  ValueWriter(RdbWriter& writer, const Entry& entry, const FieldClock& clock)
      : writer_(writer),
        entry_(entry),
        value_(entry.type() == ValueType::string ? Value{Encoding::raw} : entry.value()),
        clock_(clock) {
    if (entry.type() == ValueType::hash) count_fields();
  }

  [[nodiscard]] bool fields_expire() const { return earliest_ != kNoDeadline; }

  [[nodiscard]] RdbForm plain_form() const {
    using enum RdbForm;
    static constexpr RdbForm kByType[kValueTypeCount] = {string, list, set, zset, hash, stream_with_counters};
    return kByType[static_cast<size_t>(entry_.type())];
  }

  // A small value is written and loaded by copying it, where kRdbVersion has a form for that.
  [[nodiscard]] RdbForm stored_form() const {
    if (value_.get().encoding == Encoding::intset) return RdbForm::set_intset;
    if (value_.get().encoding != Encoding::listpack || entry_.type() == ValueType::set) return plain_form();
    if (entry_.type() == ValueType::list) return RdbForm::list_listpacks;
    return entry_.type() == ValueType::hash ? RdbForm::hash_listpack : RdbForm::zset_listpack;
  }

  void write(RdbForm form) {
    using enum RdbForm;
    switch (form) {
      case string:
        return write_string();
      case list:
        return write_list();
      case set:
        return write_set();
      case zset:
        return write_zset();
      case hash:
      case hash_expiring:
        return write_hash(form == hash_expiring);
      case stream_with_counters:
        write_stream(writer_, stream());
        return write_active_times(writer_, stream());
      case set_intset:
        return writer_.string(Intset(value_.get().data).bytes());
      case list_listpacks:
        writer_.length(1);
        writer_.length(kRdbPackedNode);
        [[fallthrough]];
      default:
        return writer_.string(Listpack(value_.get().data).bytes());
    }
  }

  void write_field_deadlines() {
    if (!fields_expire()) return;
    AuxItems deadlines(writer_, kAuxFieldDeadlines);
    each_field([&](const HashValue::Field& field) {
      if (field.deadline != kNoDeadline) deadlines.add({field.field}, field.deadline + clock_.wall_ahead);
    });
    deadlines.flush();
  }

 private:
  [[nodiscard]] const Stream& stream() const { return *static_cast<const Stream*>(value_.get().data); }

  template <class Visit>
  void each_field(const Visit& visit) {
    HashIterator all(value_.get());
    for (HashValue::Field field; all.next(field); writer_.steps().step()) {
      if (field.deadline > clock_.now) visit(field);
    }
  }

  void count_fields() {
    fields_ = entry_.elements();
    earliest_ = HashValue::next_deadline(value_.get());
    if (earliest_ > clock_.now) return;
    fields_ = 0;
    earliest_ = kNoDeadline;
    each_field([&](const HashValue::Field& field) {
      ++fields_;
      earliest_ = std::min(earliest_, field.deadline);
    });
  }

  void write_string() {
    TextScratch scratch;
    const std::string_view text = entry_.text(scratch);
    if (entry_.encoding() == Encoding::compressed) writer_.steps().step(2 * (RdbSteps::kElement + text.size()));
    writer_.string(text);
  }

  void write_list() {
    writer_.length(entry_.elements());
    IntegerText scratch;
    for (ListReader all(value_.get(), 0); !all.at_end(); all.next()) writer_.string(all.get().as_text(scratch));
  }

  void write_set() {
    writer_.length(entry_.elements());
    SetIterator all(value_.get());
    for (std::string_view member; all.next(member); writer_.steps().step()) writer_.string(member);
  }

  void write_zset() {
    writer_.length(entry_.elements());
    Zset(value_.get()).visit_all([&](std::string_view member, double score) {
      writer_.string(member);
      writer_.binary_double(score);
      writer_.steps().step();
    });
  }

  void write_hash(bool with_deadlines) {
    if (with_deadlines) writer_.little_endian(static_cast<uint64_t>(earliest_ + clock_.wall_ahead), 8);
    writer_.length(fields_);
    each_field([&](const HashValue::Field& field) {
      if (with_deadlines) {
        writer_.length(field.deadline == kNoDeadline ? 0 : static_cast<uint64_t>(field.deadline - earliest_) + 1);
      }
      writer_.string(field.field);
      writer_.string(field.value);
    });
  }

  RdbWriter& writer_;
  const Entry& entry_;
  const PlainValue value_;  // has no data for a string
  const FieldClock& clock_;
  uint64_t fields_ = 0;            // of a hash, that have not expired
  Millis earliest_ = kNoDeadline;  // of these
};

}  // namespace

uint16_t write_dumped(RdbWriter& writer, const Entry& entry, const FieldClock& clock) {
  ValueWriter value(writer, entry, clock);
  const RdbForm form = value.fields_expire() ? RdbForm::hash_expiring : value.plain_form();
  writer.form(form);
  value.write(form);
  return value.fields_expire() ? kRdbFieldDeadlinesVersion : kRdbVersion;
}

bool write_record(RdbWriter& writer, const Entry& entry, const FieldClock& clock) {
  ValueWriter value(writer, entry, clock);
  const RdbForm form = value.stored_form();
  if (entry.has_deadline()) {
    writer.opcode(RdbOpcode::deadline);
    writer.little_endian(static_cast<uint64_t>(entry.deadline()), 8);
  }
  writer.form(form);
  writer.string(entry.key());
  value.write(form);
  value.write_field_deadlines();
  return value.fields_expire();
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
