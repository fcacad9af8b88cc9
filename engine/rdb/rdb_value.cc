#include "engine/rdb/rdb_value.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "base/text.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_writer.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

constexpr uint16_t kReadVersionMax = 12;         // Redis 7.4
constexpr uint16_t kWrittenVersion = 10;         // Redis 7.0
constexpr uint16_t kExpiringFieldsVersion = 12;  // only then a hash can say when its fields expire
constexpr size_t kVersionBytes = 2;
constexpr size_t kFooterBytes = kVersionBytes + 8;

// How a value is written, by Redis' numbers.
enum class Form : uint8_t {
  string = 0,
  list = 1,
  set = 2,
  zset_text_scores = 3,
  hash = 4,
  zset = 5,
  hash_zipmap = 9,
  list_ziplist = 10,
  set_intset = 11,
  zset_ziplist = 12,
  hash_ziplist = 13,
  list_ziplists = 14,
  stream_first = 15,
  hash_listpack = 16,
  zset_listpack = 17,
  list_listpacks = 18,
  stream_with_counters = 19,
  set_listpack = 20,
  stream_with_active_times = 21,
  hash_expiring = 24,
  hash_expiring_listpack = 25,
};

using ReadTexts = bool (*)(std::string_view, Texts&);

// Reads the value of one payload.
class ValueReader {
 public:
  ValueReader(RdbReader& reader, RdbValue& value) : reader_(reader), value_(value) {}

  [[nodiscard]] bool read() {
    const auto form = static_cast<Form>(reader_.byte());
    return !reader_.failed() && read(form) && reader_.at_end() && is_whole();
  }

 private:
  bool read(Form form) {
    using enum Form;
    switch (form) {
      case string:
        value_.type = ValueType::string;
        value_.text = reader_.string();
        return true;
      case list:
      case list_ziplist:
      case list_ziplists:
      case list_listpacks:
        value_.type = ValueType::list;
        return read_list(form);
      case set:
      case set_intset:
      case set_listpack:
        value_.type = ValueType::set;
        if (form == set) return read_texts(1);
        return packed(form == set_intset ? read_intset : read_listpack);
      case zset:
      case zset_text_scores:
      case zset_ziplist:
      case zset_listpack:
        value_.type = ValueType::zset;
        return read_zset(form);
      case hash:
      case hash_zipmap:
      case hash_ziplist:
      case hash_listpack:
      case hash_expiring:
      case hash_expiring_listpack:
        value_.type = ValueType::hash;
        return read_hash(form);
      case stream_first:
      case stream_with_counters:
      case stream_with_active_times:
        value_.type = ValueType::stream;
        return read_stream(reader_,
                           form == stream_first           ? StreamForm::first
                           : form == stream_with_counters ? StreamForm::with_counters
                                                          : StreamForm::with_active_times,
                           value_.stream);
    }
    return false;
  }

  // A number of elements, and so many times `each` strings.
  bool read_texts(size_t each) {
    for (uint64_t left = reader_.count(each) * each; left > 0 && !reader_.failed(); --left) {
      value_.elements.push_back(reader_.string());
    }
    return true;
  }

  bool packed(ReadTexts read_all) {
    const size_t before = value_.elements.size();
    const bool well_formed = read_all(reader_.string(), value_.elements);
    reader_.steps().step((value_.elements.size() - before) * kBytesPerElement);
    return well_formed;
  }

  bool read_list(Form form) {
    if (form == Form::list) return read_texts(1);
    if (form == Form::list_ziplist) return packed(read_ziplist);
    for (uint64_t nodes = reader_.count(1); nodes > 0 && !reader_.failed(); --nodes) {
      constexpr uint64_t kPlain = 1, kPacked = 2;  // a node has one long element, or a listpack
      const uint64_t kind = form == Form::list_ziplists ? kPacked : reader_.length();
      if (kind == kPlain) {
        value_.elements.push_back(reader_.string());
      } else if (kind != kPacked || !packed(form == Form::list_ziplists ? read_ziplist : read_listpack)) {
        return false;
      }
    }
    return true;
  }

  bool read_zset(Form form) {
    if (form == Form::zset || form == Form::zset_text_scores) {
      for (uint64_t left = reader_.count(2); left > 0 && !reader_.failed(); --left) {
        value_.elements.push_back(reader_.string());
        value_.scores.push_back(form == Form::zset ? reader_.binary_double() : reader_.text_double());
      }
      return true;
    }
    Texts pairs;
    if (!(form == Form::zset_ziplist ? read_ziplist : read_listpack)(reader_.string(), pairs)) return false;
    if (pairs.size() % 2 != 0) return false;
    for (size_t i = 0; i < pairs.size(); i += 2) {
      value_.elements.push_back(std::move(pairs[i]));
      value_.scores.push_back(parse_score(pairs[i + 1]).value_or(std::nan("")));
    }
    return true;
  }

  bool read_hash(Form form) {
    using enum Form;
    if (form == hash) return read_texts(2);
    if (form == hash_zipmap) return packed(read_zipmap);
    if (form == hash_ziplist) return packed(read_ziplist);
    if (form == hash_listpack) return packed(read_listpack);
    // The deadlines of fields are counted from the earliest one.
    const auto earliest = static_cast<Millis>(reader_.little_endian(8));
    if (earliest < 0) return false;
    if (form == hash_expiring) {
      for (uint64_t left = reader_.count(3); left > 0 && !reader_.failed(); --left) {
        const uint64_t after = reader_.length();
        add_deadline(after == 0 || after > INT64_MAX ? after : after - 1 + static_cast<uint64_t>(earliest));
        value_.elements.push_back(reader_.string());
        value_.elements.push_back(reader_.string());
      }
      return !wrong_deadline_;
    }
    Texts triples;
    if (!read_listpack(reader_.string(), triples) || triples.size() % 3 != 0) return false;
    for (size_t i = 0; i < triples.size(); i += 3) {
      value_.elements.push_back(std::move(triples[i]));
      value_.elements.push_back(std::move(triples[i + 1]));
      const std::optional<int64_t> deadline = parse_int(triples[i + 2]);
      add_deadline(deadline ? static_cast<uint64_t>(*deadline) : UINT64_MAX);
    }
    return !wrong_deadline_;
  }
  void add_deadline(uint64_t deadline) {  // 0 for none
    wrong_deadline_ = wrong_deadline_ || deadline >= static_cast<uint64_t>(kNoDeadline);
    value_.deadlines.push_back(deadline == 0 ? kNoDeadline : static_cast<Millis>(deadline));
  }

  // Only streams may be empty.
  [[nodiscard]] bool is_whole() const {
    if (value_.type == ValueType::string || value_.type == ValueType::stream) return true;
    if (value_.elements.empty() || (value_.type == ValueType::hash && value_.elements.size() % 2 != 0)) return false;
    return std::none_of(value_.scores.begin(), value_.scores.end(), [](double score) { return std::isnan(score); });
  }

  RdbReader& reader_;
  RdbValue& value_;
  bool wrong_deadline_ = false;
};

void write_hash(const RdbValue& value, RdbWriter& writer) {
  const Millis earliest =
      value.deadlines.empty() ? 0 : *std::min_element(value.deadlines.begin(), value.deadlines.end());
  if (!value.deadlines.empty()) writer.little_endian(static_cast<uint64_t>(earliest), 8);
  writer.length(value.elements.size() / 2);
  for (size_t i = 0; i < value.elements.size(); i += 2) {
    if (!value.deadlines.empty()) {
      const Millis deadline = value.deadlines[i / 2];
      writer.length(deadline == kNoDeadline ? 0 : static_cast<uint64_t>(deadline - earliest) + 1);
    }
    writer.string(value.elements[i]);
    writer.string(value.elements[i + 1]);
  }
}

void write_value(const RdbValue& value, RdbWriter& writer) {
  const auto form = [&writer](Form written) { writer.byte(static_cast<uint8_t>(written)); };
  switch (value.type) {
    case ValueType::string:
      form(Form::string);
      return writer.string(value.text);
    case ValueType::list:
    case ValueType::set:
      form(value.type == ValueType::list ? Form::list : Form::set);
      writer.length(value.elements.size());
      for (const std::string& element : value.elements) writer.string(element);
      return;
    case ValueType::zset:
      form(Form::zset);
      writer.length(value.elements.size());
      for (size_t i = 0; i < value.elements.size(); ++i) {
        writer.string(value.elements[i]);
        writer.binary_double(value.scores[i]);
      }
      return;
    case ValueType::hash:
      form(value.deadlines.empty() ? Form::hash : Form::hash_expiring);
      return write_hash(value, writer);
    case ValueType::stream:
      form(Form::stream_with_counters);
      return write_stream(value.stream, writer);
  }
}

uint64_t checksum(std::string_view bytes, RdbSteps steps) {
  uint64_t crc = 0;
  for (size_t at = 0; at < bytes.size(); at += kBytesPerPace) {
    const std::string_view part = bytes.substr(at, kBytesPerPace);
    crc = crc64(part, crc);
    steps.step(part.size());
  }
  return crc;
}

void write_footer(std::string& payload, uint16_t version, RdbSteps steps) {
  RdbWriter writer(payload);
  writer.little_endian(version, kVersionBytes);
  writer.little_endian(checksum(payload, steps), 8);
}

}  // namespace

uint64_t RdbValue::bytes(RdbSteps steps) const {
  uint64_t bytes = text.size();
  for (const std::string& element : elements) {
    steps.step();
    bytes += element.size();
  }
  for (const RdbStream::Entry& entry : stream.entries) {
    steps.step();
    for (const std::string& field : entry.fields) bytes += field.size();
  }
  return bytes;
}

std::string write_payload(const RdbValue& value, RdbSteps steps) {
  std::string payload;
  RdbWriter writer(payload, steps);
  write_value(value, writer);
  write_footer(payload, value.deadlines.empty() ? kWrittenVersion : kExpiringFieldsVersion, steps);
  return payload;
}

void write_footer(std::string& payload) { write_footer(payload, kWrittenVersion, {}); }

std::string_view without_footer(std::string_view payload) { return payload.substr(0, payload.size() - kFooterBytes); }

bool verify_payload(std::string_view payload, RdbSteps steps) {
  if (payload.size() < kFooterBytes) return false;
  RdbReader footer(payload.substr(payload.size() - kFooterBytes), 0);
  if (footer.little_endian(kVersionBytes) > kReadVersionMax) return false;
  return footer.little_endian(8) == checksum(payload.substr(0, payload.size() - 8), steps);
}

RdbFault read_payload(std::string_view payload, size_t inflated_bytes_max, RdbValue& value, RdbSteps steps) {
  RdbReader reader(without_footer(payload), inflated_bytes_max, steps);
  if (ValueReader(reader, value).read()) return RdbFault::none;
  return reader.too_long() ? RdbFault::too_long : RdbFault::malformed;
}

}  // namespace chainring::engine
