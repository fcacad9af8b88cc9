#include "engine/rdb/rdb_value.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_writer.h"
#include "engine/rdb/type_rdb.h"
#include "engine/rdb/unsupported.h"
#include "engine/rdb/value_builder.h"
#include "engine/rdb/value_writer.h"

namespace chainring::engine {
namespace {

constexpr size_t kVersionBytes = 2;
constexpr size_t kFooterBytes = kVersionBytes + 8;

std::optional<ValueType> type_of(RdbForm form, RdbDialect dialect) {
  if (form == RdbForm::string) return ValueType::string;
  if (dialect == RdbDialect::valkey && form > kValkeyHashExpiring) return std::nullopt;
  for (const ValueType type : kValueTypes) {
    if (type != ValueType::string && std::ranges::count(type_ops(type).rdb.forms.value, form) > 0) return type;
  }
  return std::nullopt;
}

}  // namespace

// A payload has no header, so its number also tells the dialect.
RdbVersion version_of_payload(std::string_view payload) {
  RdbReader footer(payload.substr(payload.size() - kFooterBytes), 0);
  const auto number = static_cast<uint16_t>(footer.little_endian(kVersionBytes));
  return {number >= kRdbValkeyVersion ? RdbDialect::valkey : RdbDialect::redis, number};
}

std::string newer_version_text(RdbVersion version) {
  return concat("RDB version ", version.number, " is newer than those that Chainring knows (", kRdbSupportedServers,
                ")");
}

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

bool RdbReading::read_texts(RdbValue& piece, int count) {
  for (; count > 0; --count) reader.string(piece.elements.emplace_back());
  return true;
}

bool RdbReading::read_packed(RdbValue& piece, const std::function<bool(std::string_view, Texts&)>& unpack,
                             bool may_keep) {
  reader.string(piece.packed, kRdbPackedBytesMax);
  if (may_keep && keeps_packed) return !piece.packed.empty();
  const size_t before = piece.elements.size();
  bool well_formed = unpack(piece.packed, piece.elements);
  piece.packed.clear();
  for (size_t i = before; i < piece.elements.size(); ++i, reader.steps().step()) {
    well_formed = well_formed && piece.elements[i].size() <= kStringBytesMax;
  }
  return well_formed;
}

bool RdbReading::read_listpack(RdbValue& piece, bool may_keep) {
  const auto unpack = [this](std::string_view bytes, Texts& out) {
    return engine::read_listpack(bytes, out, reader.steps());
  };
  return read_packed(piece, unpack, may_keep);
}

void RdbValueReader::begin(RdbValue& piece) {
  if (in_.form == RdbForm::module_first) {
    return in_.reader.fail("module values of a release candidate of Redis 4.0 are not supported",
                           ErrorCode::invalid_argument);
  }
  const std::optional<ValueType> type = type_of(in_.form, in_.dialect);
  if (!type) return in_.reader.fail(concat("a value has the unknown type ", static_cast<int>(in_.form)));
  piece.type = *type;
  piece.size = 0;
  if (*type == ValueType::string) {
    in_.left = in_.reader.begin_string(piece.text);
    piece.size = in_.left + piece.text.size();
    return;
  }
  type_ = &type_ops(*type).rdb;
  empty_ = !type_->may_be_empty;
  type_->begin_reading(in_, piece);
}

void RdbValueReader::read(RdbValue& piece, size_t bytes) {
  piece.clear_elements();
  if (!std::exchange(begun_, true)) begin(piece);
  if (in_.form == RdbForm::string) {
    const uint64_t part = std::min<uint64_t>(in_.left, std::max<size_t>(bytes, 1));
    in_.left -= in_.reader.continue_string(part, piece.text);
    return;
  }
  if (type_ == nullptr) return;  // the form is unknown, and the reader has failed
  const auto used = [&] {
    return in_.reader.produced() + in_.unpacked_bytes + piece.elements.size() * sizeof(std::string);
  };
  for (const uint64_t before = used(); !done() && used() - before <= bytes;) {
    --in_.left;
    if (!type_->read_part(in_, piece)) in_.reader.fail();
  }
  if (piece.elements.size() % type_->texts_per_element != 0) in_.reader.fail();
  empty_ = empty_ && piece.elements.empty() && piece.packed.empty();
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
      told == 0 && version.number >= kRdbFieldDeadlinesVersion && version.dialect == RdbDialect::redis;
  if (!has_none && told != crc64(payload.substr(0, payload.size() - 8), 0, footer.steps())) {
    return {ErrorCode::corrupt, std::string(kWrong)};
  }
  if (version.is_valid()) return {};
  return {ErrorCode::invalid_argument,
          concat(kWrong, ": unsupported RDB version ", version.number, " (supported: ", kRdbSupportedServers, ")")};
}

RdbFault read_payload(std::string_view payload, size_t inflated_bytes_max, RdbValue& value, Pacer* pacer,
                      const std::function<bool()>& take) {
  const RdbVersion version = version_of_payload(payload);
  const RdbDialect dialect = version.dialect;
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
  if (version.is_newer() && !type_of(form, dialect)) {
    value.text = concat("unknown type ", int{first}, " of RDB version ", version.number);
    return RdbFault::unknown;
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
