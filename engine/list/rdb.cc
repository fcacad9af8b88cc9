// Lists in Redis' RDB format.
#include "engine/list/list.h"
#include "engine/rdb/type_rdb.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kListForms[] = {RdbForm::list, RdbForm::list_ziplist, RdbForm::list_ziplists,
                                  RdbForm::list_listpacks};

void begin_reading_list(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::list) {
    piece.size = in.left = in.reader.length();
  } else if (in.form != RdbForm::list_ziplist) {
    in.left = in.reader.length();
    in.keeps_packed = in.keeps_packed && in.left == 1;
  }
}

bool read_list_part(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::list) return in.read_texts(piece, 1);
  if (in.form != RdbForm::list_listpacks) return in.read_packed(piece, read_ziplist);
  const uint64_t kind = in.reader.length();
  return kind == kRdbPlainNode ? in.read_texts(piece, 1) : kind == kRdbPackedNode && in.read_listpack(piece, true);
}

bool add_to_list(RdbBuilding& to, const RdbValue& piece) {
  if (!piece.packed.empty())
    return to.adopt({Encoding::listpack, Listpack::make(piece.packed)}, 2 * piece.packed.size());
  to.make_if_missing(ValueType::list);
  if (piece.elements.empty()) return true;
  const auto payload = as_payload(list_size(to.value), piece.elements, to.steps);
  const Status status = type_ops(ValueType::list).run(to.context, to.value, kListInsert, *payload, nullptr);
  ASSERT(status.ok(), "elements can always be appended");
  return true;
}

void write_list(RdbWriting& out, const Value& value) {
  if (out.in_file && value.encoding == Encoding::listpack) {
    out.begin(RdbForm::list_listpacks);
    out.writer.length(1);
    out.writer.length(kRdbPackedNode);
    return out.writer.string(Listpack(value.data).bytes());
  }
  out.begin(RdbForm::list);
  out.writer.length(out.entry.elements());
  IntegerText scratch;
  for (ListReader all(value, 0); !all.at_end(); all.next()) out.writer.string(all.get().as_text(scratch));
}

}  // namespace

extern constexpr TypeRdb kListRdb = {
    .forms = std::span<const RdbForm>(kListForms),
    .may_be_empty = false,
    .texts_per_element = 1,
    .begin_reading = begin_reading_list,
    .read_part = read_list_part,
    .add_piece = add_to_list,
    .add_deadlines = nullptr,
    .finish = nullptr,
    .write = write_list,
    .append_command = "RPUSH",
    .length_command = "LLEN",
    .read_request = "LRANGE key 0 -1",
};

}  // namespace chainring::engine
