// Hashes in Redis' RDB format.
#include <algorithm>
#include <any>
#include <list>

#include "base/text.h"
#include "engine/hash/hash_ops.h"
#include "engine/hash/hash_value.h"
#include "engine/rdb/hash_templates.h"
#include "engine/rdb/type_rdb.h"
#include "engine/snapshot/frozen_table.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kHashForms[] = {RdbForm::hash,
                                  RdbForm::hash_zipmap,
                                  RdbForm::hash_ziplist,
                                  RdbForm::hash_listpack,
                                  RdbForm::hash_expiring_first,
                                  RdbForm::hash_expiring_listpack_first,
                                  RdbForm::hash_expiring,
                                  RdbForm::hash_expiring_listpack,
                                  RdbForm::hash_template_listpack,
                                  RdbForm::hash_template_listpack_ref,
                                  RdbForm::hash_template_array,
                                  RdbForm::hash_template_array_ref};

bool add_deadline(RdbValue& piece, uint64_t deadline) {  // 0 for none
  piece.deadlines.push_back(deadline == 0 ? kNoDeadline : static_cast<Millis>(deadline));
  return deadline <= static_cast<uint64_t>(kFieldDeadlineMax);
}

// Valkey writes -1 for none. Its deadlines may lie behind our latest, which is in the year 4199.
bool add_valkey_deadline(RdbValue& piece, int64_t deadline) {
  piece.deadlines.push_back(deadline == -1 ? kNoDeadline : std::clamp<Millis>(deadline, 1, kFieldDeadlineMax));
  return deadline >= -1;
}

void begin_reading_hash(RdbReading& in, RdbValue& piece) {
  if (has_template(in.form)) {
    const HashTemplates none;
    Texts texts = (in.templates != nullptr ? *in.templates : none).read_hash(in.reader, in.form);
    piece.size = in.left = texts.size() / 2;
    in.state = std::move(texts);  // the fields and values that are not returned yet
    return;
  }
  const bool has_earliest = in.form == RdbForm::hash_expiring || in.form == RdbForm::hash_expiring_listpack;
  const uint64_t earliest = has_earliest ? in.reader.little_endian(8) : 1;
  if (earliest > INT64_MAX) return in.reader.fail();
  in.state = earliest;  // the deadlines of fields are counted from it
  if (in.form == RdbForm::hash || in.form == RdbForm::hash_expiring_first || in.form == RdbForm::hash_expiring) {
    piece.size = in.left = in.reader.length();
  }
}

bool read_hash_part(RdbReading& in, RdbValue& piece) {
  if (in.dialect == RdbDialect::valkey && in.form == kValkeyHashExpiring) {
    return in.read_texts(piece, 2) && add_valkey_deadline(piece, static_cast<int64_t>(in.reader.little_endian(8)));
  }
  switch (in.form) {
    case RdbForm::hash:
      return in.read_texts(piece, 2);
    case RdbForm::hash_expiring_first:
    case RdbForm::hash_expiring: {
      const auto earliest = std::any_cast<uint64_t>(in.state);
      const uint64_t after = in.reader.length();
      return add_deadline(piece, after == 0 || after > INT64_MAX ? after : after - 1 + earliest) &&
             in.read_texts(piece, 2);
    }
    case RdbForm::hash_ziplist:
      return in.read_packed(piece, read_ziplist);
    case RdbForm::hash_zipmap:
      return in.read_packed(piece, read_zipmap);
    case RdbForm::hash_listpack:
      return in.read_listpack(piece, true);
    case RdbForm::hash_expiring_listpack_first:
    case RdbForm::hash_expiring_listpack:
      return in.read_listpack(piece) && split_numbers(piece, 3, [&](std::string_view text) {
               return add_deadline(piece, parse_uint(text).value_or(UINT64_MAX));
             });
    default: {  // it has a template
      auto& texts = std::any_cast<Texts&>(in.state);
      for (int i = 0; i < 2; ++i, texts.pop_front()) {
        in.unpacked_bytes += piece.elements.emplace_back(std::move(texts.front())).size();
      }
      return true;
    }
  }
}

bool add_to_hash(RdbBuilding& to, const RdbValue& piece) {
  if (!piece.packed.empty()) {
    return to.adopt({Encoding::listpack, Listpack::make(piece.packed)}, 2 * piece.packed.size()) &&
           Listpack(to.value.data).size() % 2 == 0;
  }
  to.make_if_missing(ValueType::hash);
  if (piece.elements.empty()) return true;
  HashValue hash(to.context, to.value);
  hash.expect(std::max<uint64_t>(piece.size, piece.elements.size() / 2));
  to.value = hash.value();  // a step may throw
  for (size_t i = 0; i < piece.elements.size(); i += 2) {
    Millis deadline = piece.deadlines.empty() ? kNoDeadline : piece.deadlines[i / 2];
    if (deadline != kNoDeadline) deadline -= to.clock.wall_ahead;
    const Storable field(piece.elements[i], to.steps);
    const Storable value(piece.elements[i + 1], to.steps);
    if (deadline > to.clock.now) hash.set(field.text(), value.text(), deadline);
    to.value = hash.value();
    to.step_after_search(piece.elements[i].size() + piece.elements[i + 1].size());
  }
  return true;
}

bool add_field_deadlines(RdbBuilding& to, const RdbValue& piece) {
  HashValue hash(to.context, to.value);
  for (size_t i = 0; i < piece.elements.size(); ++i) {
    if (!hash.set_deadline(piece.elements[i], piece.deadlines[i])) return false;
    to.value = hash.value();
    to.step_after_search(piece.elements[i].size() + RdbSteps::kElement);
  }
  return true;
}

template <class Visit>
void each_live_field(const RdbWriting& out, const Value& value, const Visit& visit) {
  HashIterator all(value);
  for (HashValue::Field field; all.next(field); out.writer.steps().step()) {
    if (field.deadline > out.clock.now) visit(field);
  }
}

struct FieldTotals {
  uint64_t count = 0;
  Millis earliest = kNoDeadline;
};

FieldTotals count_live_fields(const RdbWriting& out, const Value& value) {
  if (const Millis next = HashValue::next_deadline(value); next > out.clock.now) return {out.entry.elements(), next};
  FieldTotals live;
  each_live_field(out, value, [&](const HashValue::Field& field) {
    ++live.count;
    live.earliest = std::min(live.earliest, field.deadline);
  });
  return live;
}

// A payload has the deadlines of fields within the value. A file has them in AUX fields after it.
void write_hash(RdbWriting& out, const Value& value) {
  if (out.in_file && value.encoding == Encoding::listpack) {
    out.begin(RdbForm::hash_listpack);
    return out.writer.string(Listpack(value.data).bytes());
  }
  const FieldTotals live = count_live_fields(out, value);
  out.fields_expire = live.earliest != kNoDeadline;
  const bool with_deadlines = out.fields_expire && !out.in_file;
  out.begin(with_deadlines ? RdbForm::hash_expiring : RdbForm::hash);
  if (with_deadlines) out.writer.little_endian(static_cast<uint64_t>(live.earliest + out.clock.wall_ahead), 8);
  out.writer.length(live.count);
  each_live_field(out, value, [&](const HashValue::Field& field) {
    if (with_deadlines) {
      out.writer.length(field.deadline == kNoDeadline ? 0 : static_cast<uint64_t>(field.deadline - live.earliest) + 1);
    }
    out.writer.string(field.field);
    out.writer.string(field.value);
  });
  if (!out.fields_expire || !out.in_file) return;
  AuxItems deadlines(out.writer, kAuxFieldDeadlines);
  each_live_field(out, value, [&](const HashValue::Field& field) {
    if (field.deadline != kNoDeadline) deadlines.add({field.field}, field.deadline + out.clock.wall_ahead);
  });
  deadlines.flush();
}

void each_changed_field(const Entry&, const ValueChange& change, const NameVisitor& visit) {
  ByteReader reader(change.payload);
  Millis deadline = 0;
  if (change.code == kHashSetUntil || change.code == kHashExpireAt) reader(deadline);
  for (std::string_view field, value; !reader.rest().empty() && !reader.failed();) {
    reader(field);
    if (change.code != kHashRemove && change.code != kHashExpireAt) reader(value);
    visit(field);
  }
}

// It makes the same passes as write_hash(): for the number of live fields, for the fields, and for their deadlines.
class FrozenHash final : public FrozenValue {
 public:
  FrozenHash(const RdbWriting& out, QueuedTexts& texts) : clock_(out.clock), aux_writer_(aux_.writer(texts)) {
    const auto& fields = *static_cast<const HashFields*>(out.entry.value().data);
    const auto add_pass = [&](auto write) { passes_.emplace_back(fields.table, texts, each_changed_field, write); };
    if (fields.deadlines.earliest() > clock_.now) {
      out.writer.length(fields.table.size());
    } else {
      add_pass(
          [this, left = fields.table.size(), live = uint64_t{0}](RdbWriter& writer, const HashField& field) mutable {
            if (is_live(field)) ++live;
            if (--left == 0) writer.length(live);
          });
    }
    add_pass([this](RdbWriter& writer, const HashField& field) {
      if (!is_live(field)) return;
      writer.string(field.key());
      writer.string(field.value());
    });
    if (fields.deadlines.size() > 0) add_pass([this](RdbWriter&, const HashField& field) { write_deadline(field); });
  }

  void before_change(const Entry& entry, const ValueChange& change) override {
    for (FrozenValue& pass : passes_) pass.before_change(entry, change);
  }
  bool read(const Entry& entry, size_t work, RdbQueue& out) override {
    if (!passes_.front().read(entry, work, out)) passes_.pop_front();
    if (passes_.empty()) deadlines_.flush();
    if (passes_.size() <= 1) out.append(aux_);
    return !passes_.empty();
  }
  [[nodiscard]] uint64_t held_bytes() const override {
    uint64_t bytes = aux_.held_bytes();
    for (const FrozenValue& pass : passes_) bytes += pass.held_bytes();
    return bytes;
  }
  [[nodiscard]] bool has_written_deadlines() const override { return has_deadlines_; }
  bool free_some() override { return aux_.free_some() || std::ranges::any_of(passes_, &FrozenValue::free_some); }

 private:
  [[nodiscard]] bool is_live(const HashField& field) const { return field.deadline() > clock_.now; }
  void write_deadline(const HashField& field) {
    if (!field.timed() || !is_live(field)) return;
    has_deadlines_ = true;
    deadlines_.add({field.key()}, field.deadline() + clock_.wall_ahead);
  }

  const FieldClock clock_;
  std::list<FrozenTable<HashField>> passes_;  // that have not ended
  RdbQueue aux_;
  RdbWriter aux_writer_;
  AuxItems deadlines_{aux_writer_, kAuxFieldDeadlines};
  bool has_deadlines_ = false;
};

std::unique_ptr<FrozenValue> freeze_hash(RdbWriting& out, QueuedTexts& texts) {
  if (out.entry.encoding() != Encoding::hashtable) return nullptr;
  out.begin(RdbForm::hash);
  return std::make_unique<FrozenHash>(out, texts);
}

}  // namespace

extern constexpr TypeRdb kHashRdb = {
    .forms = std::span<const RdbForm>(kHashForms),
    .may_be_empty = false,
    .texts_per_element = 2,
    .begin_reading = begin_reading_hash,
    .read_part = read_hash_part,
    .add_piece = add_to_hash,
    .add_deadlines = add_field_deadlines,
    .finish = nullptr,
    .write = write_hash,
    .freeze = freeze_hash,
    .append_command = "HSET",
    .length_command = "HLEN",
    .read_request = "HGETALL key",
};

}  // namespace chainring::engine
