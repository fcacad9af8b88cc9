#include "engine/rdb/rdb_value.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "base/text.h"
#include "engine/hash/hash_value.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/hash_templates.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_writer.h"
#include "engine/rdb/unsupported.h"
#include "engine/rdb/value_builder.h"
#include "engine/rdb/value_writer.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

constexpr size_t kVersionBytes = 2;
constexpr size_t kFooterBytes = kVersionBytes + 8;

std::optional<ValueType> type_of(RdbForm form, RdbDialect dialect) {
  using enum RdbForm;
  if (dialect == RdbDialect::valkey && form > kValkeyHashExpiring) return std::nullopt;
  if (has_template(form)) return ValueType::hash;
  switch (form) {
    case string:
      return ValueType::string;
    case list:
    case list_ziplist:
    case list_ziplists:
    case list_listpacks:
      return ValueType::list;
    case set:
    case set_intset:
    case set_listpack:
      return ValueType::set;
    case zset:
    case zset_text_scores:
    case zset_ziplist:
    case zset_listpack:
      return ValueType::zset;
    case hash:
    case hash_zipmap:
    case hash_ziplist:
    case hash_listpack:
    case hash_expiring_first:
    case hash_expiring_listpack_first:
    case hash_expiring:
    case hash_expiring_listpack:
      return ValueType::hash;
    case stream_first:
    case stream_with_counters:
    case stream_with_active_times:
    case stream_with_producers:
    case stream_with_released:
      return ValueType::stream;
    default:
      return std::nullopt;
  }
}

bool add_deadline(RdbValue& piece, uint64_t deadline) {  // 0 for none
  piece.deadlines.push_back(deadline == 0 ? kNoDeadline : static_cast<Millis>(deadline));
  return deadline <= static_cast<uint64_t>(kFieldDeadlineMax);
}

// Valkey writes -1 for none. Its deadlines may lie behind our latest, which is in the year 4199.
bool add_valkey_deadline(RdbValue& piece, int64_t deadline) {
  piece.deadlines.push_back(deadline == -1 ? kNoDeadline : std::clamp<Millis>(deadline, 1, kFieldDeadlineMax));
  return deadline >= -1;
}

bool add_score(RdbValue& piece, double score) {
  piece.scores.push_back(score);
  return !std::isnan(score);
}

// Takes out what a listpack has behind each member or field: its score, or its deadline.
bool split_numbers(RdbValue& piece) {
  const size_t each = piece.type == ValueType::zset ? 2 : 3;
  Texts texts = std::exchange(piece.elements, {});
  for (size_t i = 0; i < texts.size(); ++i) {
    if ((i + 1) % each != 0) {
      piece.elements.push_back(std::move(texts[i]));
    } else if (piece.type == ValueType::zset) {
      if (!add_score(piece, parse_score(texts[i]).value_or(std::nan("")))) return false;
    } else if (!add_deadline(piece, parse_uint(texts[i]).value_or(UINT64_MAX))) {
      return false;
    }
  }
  return texts.size() % each == 0;
}

// A payload has no header, so its number also tells the dialect.
RdbVersion version_of_payload(std::string_view payload) {
  RdbReader footer(payload.substr(payload.size() - kFooterBytes), 0);
  const auto number = static_cast<uint16_t>(footer.little_endian(kVersionBytes));
  return {number >= kRdbValkeyVersion ? RdbDialect::valkey : RdbDialect::redis, number};
}

}  // namespace

void RdbValue::clear_elements() {
  text.clear();
  if (type == ValueType::string) return;
  elements.clear();
  scores.clear();
  deadlines.clear();
  packed.clear();
  stream.entries.clear();
  stream.blocks.clear();
  stream.groups.clear();
  stream.active_times.clear();
}

void RdbValueReader::begin(RdbValue& piece) {
  using enum RdbForm;
  if (form_ == module_first) {
    return reader_.fail("module values of a release candidate of Redis 4.0 are not supported",
                        ErrorCode::invalid_argument);
  }
  const std::optional<ValueType> type = type_of(form_, dialect_);
  if (!type) return reader_.fail(concat("a value has the unknown type ", static_cast<int>(form_)));
  piece.type = *type;
  piece.size = 0;
  empty_ = type != ValueType::string && type != ValueType::stream;
  if (form_ == hash_expiring || form_ == hash_expiring_listpack) earliest_ = reader_.little_endian(8);
  if (earliest_ > INT64_MAX) return reader_.fail();
  if (has_template(form_)) {
    const HashTemplates none;
    templated_ = (templates_ != nullptr ? *templates_ : none).read_hash(reader_, form_);
    piece.size = left_ = templated_->size() / 2;
    return;
  }
  switch (form_) {
    case string:
      left_ = reader_.begin_string(piece.text);
      piece.size = left_ + piece.text.size();
      break;
    case list:
    case set:
    case zset:
    case zset_text_scores:
    case hash:
    case hash_expiring_first:
    case hash_expiring:
      piece.size = left_ = reader_.length();
      break;
    case list_ziplists:
    case list_listpacks:
      left_ = reader_.length();
      keeps_packed_ = keeps_packed_ && left_ == 1;
      break;
    default:
      left_ = 1;
  }
}

void RdbValueReader::read(RdbValue& piece, size_t bytes) {
  piece.clear_elements();
  if (!std::exchange(begun_, true)) begin(piece);
  if (form_ == RdbForm::string) {
    const uint64_t part = std::min<uint64_t>(left_, std::max<size_t>(bytes, 1));
    left_ -= part;
    return reader_.append_raw(part, piece.text);
  }
  const auto used = [&] { return reader_.produced() + unpacked_bytes_ + piece.elements.size() * sizeof(std::string); };
  for (const uint64_t before = used(); !done() && used() - before <= bytes;) {
    --left_;
    if (!read_part(piece)) reader_.fail();
  }
  if (piece.type == ValueType::hash && piece.elements.size() % 2 != 0) reader_.fail();
  empty_ = empty_ && piece.elements.empty() && piece.packed.empty();
}

bool RdbValueReader::read_part(RdbValue& piece) {
  using enum RdbForm;
  const auto read_texts = [&](int count) {
    for (; count > 0; --count) reader_.string(piece.elements.emplace_back());
    return true;
  };
  const auto listpack = [this](std::string_view bytes, Texts& out) {
    return read_listpack(bytes, out, reader_.steps());
  };
  if (dialect_ == RdbDialect::valkey && form_ == kValkeyHashExpiring) {
    return read_texts(2) && add_valkey_deadline(piece, static_cast<int64_t>(reader_.little_endian(8)));
  }
  switch (form_) {
    case list:
    case set:
      return read_texts(1);
    case hash:
      return read_texts(2);
    case zset:
    case zset_text_scores:
      return read_texts(1) && add_score(piece, form_ == zset ? reader_.binary_double() : reader_.text_double());
    case hash_expiring_first:
    case hash_expiring: {
      const uint64_t after = reader_.length();
      return add_deadline(piece, after == 0 || after > INT64_MAX ? after : after - 1 + earliest_) && read_texts(2);
    }
    case hash_template_listpack:
    case hash_template_listpack_ref:
    case hash_template_array:
    case hash_template_array_ref:
      for (int i = 0; i < 2; ++i, templated_->pop_front()) {
        unpacked_bytes_ += piece.elements.emplace_back(std::move(templated_->front())).size();
      }
      return true;
    case list_listpacks: {
      const uint64_t kind = reader_.length();
      return kind == kRdbPlainNode ? read_texts(1) : kind == kRdbPackedNode && read_packed(piece, listpack, true);
    }
    case list_ziplist:
    case list_ziplists:
    case hash_ziplist:
      return read_packed(piece, read_ziplist);
    case hash_zipmap:
      return read_packed(piece, read_zipmap);
    case set_intset:
      return read_packed(piece, read_intset, true);
    case set_listpack:
    case hash_listpack:
      return read_packed(piece, listpack, form_ == hash_listpack);
    case zset_ziplist:
      return read_packed(piece, read_ziplist) && split_numbers(piece);
    case zset_listpack:
    case hash_expiring_listpack_first:
    case hash_expiring_listpack:
      return read_packed(piece, listpack, form_ == zset_listpack) && split_numbers(piece);
    default:
      if (!stream_.read_part(piece.stream, unpacked_bytes_)) return false;
      left_ = stream_.done() ? 0 : 1;
      return true;
  }
}

bool RdbValueReader::read_packed(RdbValue& piece, const std::function<bool(std::string_view, Texts&)>& unpack,
                                 bool may_keep) {
  reader_.string(piece.packed, kRdbPackedBytesMax);
  if (may_keep && keeps_packed_) return !piece.packed.empty();
  const size_t before = piece.elements.size();
  bool well_formed = unpack(piece.packed, piece.elements);
  piece.packed.clear();
  for (size_t i = before; i < piece.elements.size(); ++i, reader_.steps().step()) {
    well_formed = well_formed && piece.elements[i].size() <= kStringBytesMax;
  }
  return well_formed;
}

std::string quoted_key(std::string_view key) {
  constexpr size_t kShownBytesMax = 100;
  std::string shown(key.substr(0, kShownBytesMax));
  std::ranges::replace_if(shown, [](char one) { return one < ' ' || one > '~'; }, '?');
  return concat("'", shown, key.size() > kShownBytesMax ? "...'" : "'");
}

std::string write_payload(const RdbValue& value) {
  std::string payload;
  RdbWriter writer(payload);
  if (const OwnedEntry entry = build_entry({}, value, kNoDeadline))
    write_footer(payload, write_dumped(writer, *entry, {}));
  return payload;
}

void write_footer(std::string& payload, uint16_t version, uint64_t crc) {
  RdbWriter writer(payload);
  writer.little_endian(version, kVersionBytes);
  writer.little_endian(crc64(payload, crc), 8);
}

std::string_view without_footer(std::string_view payload) { return payload.substr(0, payload.size() - kFooterBytes); }

Status verify_payload(std::string_view payload, Pacer* pacer) {
  constexpr std::string_view kWrong = "DUMP payload version or checksum are wrong";
  if (payload.size() < kFooterBytes) return {ErrorCode::corrupt, std::string(kWrong)};
  const RdbVersion version = version_of_payload(payload);
  RdbReader footer(payload.substr(payload.size() - 8), 0, pacer);
  const uint64_t told = footer.little_endian(8);
  // Redis 8 leaves the checksum out when it moves slots, and such a RESTORE reaches its replicas and append-only files.
  const bool has_none =
      told == 0 && version.number >= kRdbFieldDeadlinesVersion && version.number <= kRdbRedisVersionMax;
  if (!has_none && told != crc64(payload.substr(0, payload.size() - 8), 0, footer.steps())) {
    return {ErrorCode::corrupt, std::string(kWrong)};
  }
  if (version.is_supported()) return {};
  return {ErrorCode::invalid_argument,
          concat(kWrong, ": unsupported RDB version ", version.number, " (supported: ", kRdbSupportedServers, ")")};
}

RdbFault read_payload(std::string_view payload, size_t inflated_bytes_max, RdbValue& value, Pacer* pacer,
                      const std::function<bool()>& take) {
  const RdbDialect dialect = version_of_payload(payload).dialect;
  RdbReader reader(without_footer(payload), inflated_bytes_max, pacer);
  uint8_t first = reader.byte();
  std::string unsupported;
  if (dialect == RdbDialect::redis && RdbOpcode{first} == RdbOpcode::key_metadata) {
    unsupported = skip_key_metadata(reader);
    first = reader.byte();
  }
  const RdbForm form{first};
  if (is_unsupported(form, dialect)) unsupported = skip_unsupported_value(reader, form);
  if (!unsupported.empty()) {
    value.text = std::move(unsupported);
    return reader.failed() ? RdbFault::malformed : RdbFault::unsupported;
  }
  RdbValueReader pieces(reader, form, dialect);
  const bool in_pieces = take && form != RdbForm::string;
  while (!pieces.done()) {
    pieces.read(value, in_pieces ? kBytesPerPace : SIZE_MAX);
    if (in_pieces && !reader.failed() && !take()) reader.fail();
  }
  if (reader.at_end() && !pieces.is_empty()) return RdbFault::none;
  return reader.too_long() ? RdbFault::too_long : RdbFault::malformed;
}

}  // namespace chainring::engine
