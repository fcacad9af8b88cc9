// Values in Redis' RDB format: recorded payloads of every encoding (testdata/record_payloads.py), older ones made here,
// and bytes that are no payload.
#include "engine/rdb/rdb_value.h"

#include <algorithm>
#include <charconv>
#include <fstream>

#include "base/random.h"
#include "base/text.h"
#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_writer.h"

#include <catch2/catch.hpp>

#include "tests/support/source_path.h"

namespace chainring::engine {
namespace {

constexpr size_t kInflatedMax = 1 << 20;

std::string unhexed(std::string_view hex) {
  std::string bytes;
  for (size_t i = 0; i + 1 < hex.size(); i += 2) {
    uint8_t byte = 0;
    std::from_chars(hex.data() + i, hex.data() + i + 2, byte, 16);
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

struct Recorded {
  std::string payload;
  std::string value;
};

std::vector<Recorded> recorded_payloads() {
  std::vector<Recorded> all;
  std::ifstream file(testing::source_path("tests/engine/testdata/payloads.tsv"));
  for (std::string line; std::getline(file, line);) {
    const size_t tab = line.find('\t');
    all.push_back({unhexed(std::string_view(line).substr(0, tab)), line.substr(tab + 1)});
  }
  return all;
}

std::string id_text(const RdbStreamId& id) { return concat(id.ms, "-", id.sequence); }

std::string stream_text(const RdbStream& stream) {
  std::string out;
  for (const RdbStream::Entry& entry : stream.entries) {
    append_text(out, " ", id_text(entry.id));
    for (const std::string& field : entry.fields) append_text(out, " ", field);
  }
  append_text(out, " last ", id_text(stream.last), " deleted ", id_text(stream.max_deleted), " added ",
              stream.entries_added);
  for (const RdbStream::Group& group : stream.groups) {
    append_text(out, " group ", group.name, " ", id_text(group.last), " ", group.entries_read);
    for (const RdbStream::Consumer& consumer : group.consumers) append_text(out, " ", consumer.name);
    for (const RdbStream::Pending& pending : group.pending) {
      const bool is_released = pending.consumer == RdbStream::kNoConsumer;
      append_text(out, " pending ", id_text(pending.id), " ", is_released ? "" : group.consumers[pending.consumer].name,
                  " ", pending.delivered_at, " ", pending.deliveries);
    }
  }
  return out;
}

// Elements of sets, sorted sets and hashes in the order of their texts, since payloads have them in any.
std::string text_of(const RdbValue& value) {
  if (value.type == ValueType::string) return concat("string ", value.text);
  if (value.type == ValueType::stream) return concat("stream", stream_text(value.stream));
  std::vector<std::string> parts;
  const size_t each = value.type == ValueType::hash ? 2 : 1;
  for (size_t i = 0; i < value.elements.size(); i += each) {
    std::string part = value.elements[i];
    if (value.type == ValueType::hash) append_text(part, " ", value.elements[i + 1]);
    if (!value.deadlines.empty() && value.deadlines[i / 2] != kNoDeadline) {
      append_text(part, "@", value.deadlines[i / 2]);
    }
    if (value.type == ValueType::zset) {
      char score[32];
      part.append(" ").append(score, std::to_chars(score, score + sizeof score, value.scores[i]).ptr);
    }
    parts.push_back(std::move(part));
  }
  if (value.type != ValueType::list) std::sort(parts.begin(), parts.end());
  std::string out(type_name(value.type));
  for (const std::string& part : parts) append_text(out, " ", part);
  return out;
}

std::string read_text(std::string_view payload) {
  if (!verify_payload(payload)) return "not verified";
  RdbValue value;
  const RdbFault fault = read_payload(payload, kInflatedMax, value);
  return fault == RdbFault::none ? text_of(value) : fault == RdbFault::too_long ? "too long" : "malformed";
}

// The value of an older server with a footer of its time.
std::string with_footer(std::string body, uint16_t version = 6) {
  RdbWriter writer(body);
  writer.little_endian(version, 2);
  writer.little_endian(crc64(body), 8);
  return body;
}

std::string packed_value(uint8_t form, std::string_view bytes) {
  std::string body;
  RdbWriter writer(body);
  writer.byte(form);
  writer.string(bytes);
  return with_footer(body);
}

TEST_CASE("crc64: of a known text, and of any length") {
  CHECK(crc64("123456789") == 0xe9c6d914c4b8d9ca);
  CHECK(crc64("") == 0);
  std::string bytes;
  for (uint64_t bytewise = 77; bytes.size() < 700;) {
    bytes.push_back(static_cast<char>(bytewise >> 20));
    bytewise = crc64(bytes.substr(bytes.size() - 1), bytewise);
    REQUIRE(crc64(bytes, 77) == bytewise);
  }
}

TEST_CASE("RdbValueReader: a long compressed string comes in short pieces") {
  std::string compressed, text;
  while (text.size() < 3'000'000) {
    const auto literal = static_cast<char>(text.size() % 251);
    compressed += {'\0', literal};
    text += literal;
    if (text.size() < 8192) continue;
    compressed += "\xff\xff\xff";  // the longest reference, from as far back as possible
    text += text.substr(text.size() - 8192, 264);
  }
  const bool is_damaged = GENERATE(false, true);
  std::string bytes = "\xc3", read;
  RdbWriter writer(bytes);
  writer.length(compressed.size());
  writer.length(text.size() + (is_damaged ? 1 : 0));
  writer.raw(compressed);
  RdbReader reader(bytes, kStringBytesMax);
  RdbValueReader pieces(reader, RdbForm::string, RdbDialect::redis);
  for (RdbValue piece; !pieces.done(); read += piece.text) {
    pieces.read(piece, 5000);
    REQUIRE(piece.text.size() < 6000);
  }
  CHECK(reader.failed() == is_damaged);
  CHECK((is_damaged || read == text));
}

TEST_CASE("read_payload: values that redis-server has dumped") {
  const std::vector<Recorded> all = recorded_payloads();
  CHECK(all.size() >= 20);
  for (const auto& [payload, value] : all) CHECK(read_text(payload) == value);
}

TEST_CASE("write_payload: reads back as the same value") {
  for (const auto& [payload, text] : recorded_payloads()) {
    RdbValue value;
    REQUIRE(read_payload(payload, kInflatedMax, value) == RdbFault::none);
    CHECK(read_text(write_payload(value)) == text);
  }
}

TEST_CASE("write_payload: long streams take several listpacks") {
  RdbValue value;
  value.type = ValueType::stream;
  for (uint64_t i = 1; i <= 250; ++i) {
    value.stream.entries.push_back({{i, 0}, {i % 7 == 0 ? "other" : "f", std::string(i, 'v')}});
  }
  value.stream.last = {250, 0};
  value.stream.entries_added = 250;
  CHECK(read_text(write_payload(value)) == text_of(value));
}

TEST_CASE("write_payload: fields that expire need the version of Redis 7.4") {
  RdbValue value;
  value.type = ValueType::hash;
  value.elements = {"f", "1", "g", "2", "h", "3"};
  value.deadlines = {kNoDeadline, 5000, 4000};
  const std::string payload = write_payload(value);
  CHECK(payload[payload.size() - 10] == 12);
  CHECK(read_text(payload) == "hash f 1 g 2@5000 h 3@4000");
}

TEST_CASE("read_payload: encodings of older servers") {
  using namespace std::string_literals;
  // A ziplist of a text, numbers of all sizes, and a long text.
  const std::string ziplist =
      "\x00\x01"s
      "a"
      "\x03\xf3"
      "\x02\xfe\x80"
      "\x03\xc0\x10\x27"
      "\x04\xf0\xa0\x86\x01"
      "\x05\xd0\x00\xca\x9a\x3b"
      "\x06\xe0\x35\x1c\xdc\xdf\x02\x00\x00\x00"
      "\x0a\x40\x05"
      "other"s;
  std::string bytes;
  RdbWriter writer(bytes);
  writer.little_endian(10 + ziplist.size() + 1, 4);
  writer.little_endian(0, 4);
  writer.little_endian(8, 2);
  writer.raw(ziplist);
  writer.byte(0xff);
  const std::string all = "a 2 -128 10000 100000 1000000000 12345678901 other";
  CHECK(read_text(packed_value(10, bytes)) == "list " + all);
  CHECK(read_text(packed_value(13, bytes)) == "hash -128 10000 100000 1000000000 12345678901 other a 2");
  const std::string zipmap = "\x02\x01\x66\x01\x00\x31\x02\x67\x68\x02\x01\x32\x33\x00\xff"s;
  CHECK(read_text(packed_value(9, zipmap)) == "hash f 1 gh 23");
  CHECK(read_text(with_footer("\x03\x02\x01"
                              "a\x03"
                              "1.5\x01"
                              "b\xff"s)) == "zset a 1.5 b -inf");
}

TEST_CASE("read_payload: compressed strings are bounded") {
  std::string body(1, '\0');
  RdbWriter writer(body);
  writer.byte(0xc3);
  // One literal, then references to it: 264 bytes each.
  std::string compressed("\0a", 2);
  for (int i = 0; i < 5000; ++i) compressed.append("\xe0\xff\x00", 3);
  writer.length(compressed.size());
  writer.length(1 + 5000 * 264);
  writer.raw(compressed);
  CHECK(read_text(with_footer(body)) == "too long");
  RdbValue value;
  CHECK(read_payload(with_footer(body), 2 << 20, value) == RdbFault::none);
  CHECK(value.text == std::string(1 + 5000 * 264, 'a'));
}

TEST_CASE("verify_payload: it takes a newer version, but no wrong checksum and nothing short") {
  CHECK(verify_payload(with_footer("x", 14)).ok());
  CHECK(verify_payload(with_footer("x", 16)).ok());
  CHECK_FALSE(verify_payload(with_footer("x", 0xffff)).ok());
  std::string changed = with_footer("x");
  changed[0] = 'y';
  CHECK_FALSE(verify_payload(changed).ok());
  CHECK_FALSE(verify_payload("123456789").ok());
  CHECK_FALSE(verify_payload("").ok());
}

TEST_CASE("read_payload: any bytes are read or refused, and what is read can be written") {
  constexpr uint64_t kSeed = 20240609;
  INFO("seed " << kSeed);
  const std::vector<Recorded> all = recorded_payloads();
  SeededRandom random(kSeed);
  size_t read = 0;
  for (int i = 0; i < 60'000; ++i) {
    std::string body = all[random.below(all.size())].payload;
    body.resize(std::min<size_t>(body.size() - 10, 600));
    for (uint64_t changes = 1 + random.below(4); changes > 0; --changes) {
      const size_t at = random.below(body.size());
      if (random.below(3) == 0) {
        body.erase(at, 1 + random.below(4));
      } else {
        body[at] = static_cast<char>(random.below(2) == 0 ? random.next() : body[at] ^ (1 << random.below(8)));
      }
      if (body.empty()) body = "x";
    }
    RdbValue value;
    if (read_payload(with_footer(body), kInflatedMax, value) != RdbFault::none) continue;
    ++read;
    // A key has no element twice, and its groups in order: only from then on the value stays the same.
    RdbValue stored;
    REQUIRE(read_payload(write_payload(value), kInflatedMax, stored) == RdbFault::none);
    REQUIRE(read_text(write_payload(stored)) == text_of(stored));
    if (value.type == ValueType::string || value.type == ValueType::list) REQUIRE(text_of(stored) == text_of(value));
  }
  CHECK(read > 1000);
}

}  // namespace
}  // namespace chainring::engine
