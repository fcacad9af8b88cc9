// Sets in Redis' RDB format.
#include <algorithm>

#include "engine/rdb/type_rdb.h"
#include "engine/set/intset.h"
#include "engine/set/set_value.h"
#include "engine/snapshot/frozen_table.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kSetForms[] = {RdbForm::set, RdbForm::set_intset, RdbForm::set_listpack};

void begin_reading_set(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::set) piece.size = in.left = in.reader.length();
}

bool read_set_part(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::set) return in.read_texts(piece, 1);
  return in.form == RdbForm::set_intset ? in.read_packed(piece, read_intset, true) : in.read_listpack(piece);
}

bool add_to_set(RdbBuilding& to, const RdbValue& piece) {
  if (!piece.packed.empty()) return to.adopt({Encoding::intset, Intset::make(piece.packed)}, 2 * piece.packed.size());
  to.make_if_missing(ValueType::set);
  if (piece.elements.empty()) return true;
  SetValue set(to.context, to.value);
  if (set.size() == 0) set.expect(std::max<uint64_t>(piece.size, piece.elements.size()), piece.elements.front());
  to.value = set.value();  // a step may throw
  for (const std::string& member : piece.elements) {
    set.add(Storable(member, to.steps).text());
    to.value = set.value();
    to.step_after_search(member.size());
  }
  return true;
}

void write_set(RdbWriting& out, const Value& value) {
  if (out.in_file && value.encoding == Encoding::intset) {
    out.begin(RdbForm::set_intset);
    return out.writer.string(Intset(value.data).bytes());
  }
  out.begin(RdbForm::set);
  out.writer.length(out.entry.elements());
  SetIterator all(value);
  for (std::string_view member; all.next(member); out.writer.steps().step()) out.writer.string(member);
}

void each_changed_set_member(const Entry&, const ValueChange& change, const NameVisitor& visit) {
  for (ByteReader reader(change.payload); !reader.rest().empty() && !reader.failed();) {
    std::string_view member;
    reader(member);
    visit(member);
  }
}

std::unique_ptr<FrozenValue> freeze_set(RdbWriting& out, QueuedTexts& texts) {
  if (out.entry.encoding() != Encoding::hashtable) return nullptr;
  out.begin(RdbForm::set);
  out.writer.length(out.entry.elements());
  const auto write = [](RdbWriter& writer, const SetMember& member) { writer.string(member.key()); };
  const auto& table = static_cast<const SetTable*>(out.entry.value().data)->members;
  return std::make_unique<FrozenTable<SetMember>>(table, texts, each_changed_set_member, write);
}

}  // namespace

extern constexpr TypeRdb kSetRdb = {
    .forms = std::span<const RdbForm>(kSetForms),
    .may_be_empty = false,
    .texts_per_element = 1,
    .begin_reading = begin_reading_set,
    .read_part = read_set_part,
    .add_piece = add_to_set,
    .add_deadlines = nullptr,
    .finish = nullptr,
    .write = write_set,
    .freeze = freeze_set,
    .append_command = "SADD",
    .length_command = "SCARD",
    .read_request = "SMEMBERS key",
};

}  // namespace chainring::engine
