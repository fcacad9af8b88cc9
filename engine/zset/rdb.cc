// Sorted sets in Redis' RDB format.
#include <cmath>
#include <memory>

#include "engine/rdb/type_rdb.h"
#include "engine/snapshot/frozen_table.h"
#include "engine/zset/score.h"
#include "engine/zset/zset.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kZsetForms[] = {RdbForm::zset, RdbForm::zset_text_scores, RdbForm::zset_ziplist,
                                  RdbForm::zset_listpack};

bool add_score(RdbValue& piece, double score) {
  piece.scores.push_back(score);
  return !std::isnan(score);
}

void begin_reading_zset(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::zset || in.form == RdbForm::zset_text_scores) piece.size = in.left = in.reader.length();
}

bool read_zset_part(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::zset) return in.read_texts(piece, 1) && add_score(piece, in.reader.binary_double());
  if (in.form == RdbForm::zset_text_scores) return in.read_texts(piece, 1) && add_score(piece, in.reader.text_double());
  const bool is_read =
      in.form == RdbForm::zset_ziplist ? in.read_packed(piece, read_ziplist) : in.read_listpack(piece, true);
  const auto take = [&](std::string_view text) { return add_score(piece, parse_score(text).value_or(std::nan(""))); };
  return is_read && split_numbers(piece, 2, take);
}

bool add_to_zset(RdbBuilding& to, const RdbValue& piece) {
  if (!piece.packed.empty()) return to.adopt(make_zset_value(to.context, piece.packed), 16 * piece.packed.size());
  if (to.value.data == nullptr) to.value = {Encoding::skiplist, new LargeZset(to.context.hash_seed)};
  for (size_t i = 0; i < piece.elements.size(); ++i) {
    static_cast<LargeZset*>(to.value.data)->set(Storable(piece.elements[i], to.steps).text(), piece.scores[i]);
    to.step_after_search(piece.elements[i].size() + RdbSteps::kElement);
  }
  return true;
}

// A sorted set is packed only in the end: inserting into a listpack reads all scores before the place.
Value finish_zset(const ValueContext& context, Value value) {
  if (value.encoding != Encoding::skiplist) return value;
  return make_zset_value(context, std::unique_ptr<LargeZset>(static_cast<LargeZset*>(value.data)));
}

void write_zset_member(RdbWriter& writer, std::string_view member, double score) {
  writer.string(member);
  writer.binary_double(score);
  writer.steps().step();
}

void write_zset(RdbWriting& out, const Value& value) {
  if (out.in_file && value.encoding == Encoding::listpack) {
    out.begin(RdbForm::zset_listpack);
    return out.writer.string(Listpack(value.data).bytes());
  }
  out.begin(RdbForm::zset);
  out.writer.length(out.entry.elements());
  Zset(value).visit_all([&](std::string_view member, double score) { write_zset_member(out.writer, member, score); });
}

void each_changed_zset_member(const Entry& entry, const ValueChange& change, const NameVisitor& visit) {
  ASSERT(change.code != kZsetPack, "a set is not frozen between its growth and the rollback of that");
  ByteReader reader(change.payload);
  const auto read_member = [&] {
    uint64_t bits = 0;
    std::string_view member;
    change.code == kZsetRemove ? reader(member) : reader(bits, member);
    return std::pair(std::bit_cast<double>(bits), member);
  };
  if (change.code != kZsetRemoveRange) {
    while (!reader.rest().empty() && !reader.failed()) visit(read_member().second);
    return;
  }
  const auto lowest = read_member();
  const auto highest = read_member();
  const Zset zset(&entry);
  const ScoreTree& tree = zset.large()->in_order();
  const uint64_t first =
      tree.count_while([&](const auto& one) { return std::pair(one.score, one.item->key()) < lowest; });
  const uint64_t end =
      tree.count_while([&](const auto& one) { return std::pair(one.score, one.item->key()) <= highest; });
  if (end > first) zset.visit({first, end - first}, false, [&](std::string_view member, double) { visit(member); });
}

std::unique_ptr<FrozenValue> freeze_zset(RdbWriting& out, QueuedTexts& texts) {
  if (out.entry.encoding() != Encoding::skiplist) return nullptr;
  out.begin(RdbForm::zset);
  out.writer.length(out.entry.elements());
  const auto write = [](RdbWriter& writer, const ZsetItem& item) {
    write_zset_member(writer, item.key(), item.score());
  };
  return std::make_unique<FrozenTable<ZsetItem>>(Zset(&out.entry).large()->table(), texts, each_changed_zset_member,
                                                 write);
}

}  // namespace

extern constexpr TypeRdb kZsetRdb = {
    .forms = std::span<const RdbForm>(kZsetForms),
    .may_be_empty = false,
    .texts_per_element = 1,
    .begin_reading = begin_reading_zset,
    .read_part = read_zset_part,
    .add_piece = add_to_zset,
    .add_deadlines = nullptr,
    .finish = finish_zset,
    .write = write_zset,
    .freeze = freeze_zset,
    .append_command = "ZADD",
    .length_command = "ZCARD",
    .read_request = "ZRANGE key 0 -1 WITHSCORES",
};

}  // namespace chainring::engine
