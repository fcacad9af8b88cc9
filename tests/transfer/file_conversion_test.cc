#include "transfer/file_conversion.h"

#include <set>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/rdb/rdb_file.h"
#include "protocol/error_kind.h"

#include <catch2/catch.hpp>

namespace chainring::transfer {
namespace {

// Databases 0 and 2 have a hash with these deadlines of its fields. The hash in database 1 has none.
std::string file_with_hashes(const std::vector<Millis>& deadlines) {
  engine::RdbFileWriter file;
  for (uint8_t db = 0; db < 3; ++db) {
    engine::RdbValue hash;
    hash.type = engine::ValueType::hash;
    hash.elements = {"a", "1", "b", "2", "c", "3"};
    if (db != 1) hash.deadlines = deadlines;
    REQUIRE(file.key(db, "h", db == 0 ? 9000 : engine::kNoDeadline, write_payload(hash)).status().ok());
  }
  file.finish();
  return file.take();
}

engine::RdbSource single_bytes_of(const std::string& file) {
  return
      [&file, at = size_t{0}]() mutable -> Result<std::string> { return at < file.size() ? file.substr(at++, 1) : ""; };
}

}  // namespace

TEST_CASE("convert_file: the deadlines of fields move into their hashes") {
  const engine::RdbVersion version =
      GENERATE(engine::RdbVersion{engine::RdbDialect::redis, engine::kRdbFieldDeadlinesVersion},
               engine::RdbVersion{engine::RdbDialect::valkey, engine::kRdbValkeyVersion});
  const std::vector<Millis> deadlines = {5000, 7000, engine::kNoDeadline};
  const std::string file = file_with_hashes(deadlines);
  std::string converted;
  const RdbSink keep = [&](std::string_view piece) {
    converted.append(piece);
    return Status();
  };
  REQUIRE(convert_file(single_bytes_of(file), version, keep).ok());
  engine::RdbFileReader reader(single_bytes_of(converted));
  const engine::RdbRecord& record = reader.record();
  for (uint64_t db = 0; db < 3; ++db) {
    REQUIRE(reader.next().ok());
    CHECK(record.db == db);
    CHECK(record.deadline == (db == 0 ? 9000 : engine::kNoDeadline));
    CHECK(record.value.elements == engine::Texts{"a", "1", "b", "2", "c", "3"});
    CHECK(record.value.deadlines == (db == 1 ? std::vector<Millis>() : deadlines));
  }
  REQUIRE(reader.next().ok());
  CHECK(record.kind == engine::RdbRecord::Kind::end);
  CHECK(reader.version() == version);
}

TEST_CASE("convert_file: a hash that exceeds the memory keeps each value and deadline") {
  const bool has_deadlines = GENERATE(false, true);
  engine::RdbValue hash;
  hash.type = engine::ValueType::hash;
  for (Millis i = 1; i <= 9000; ++i) {
    hash.elements.insert(hash.elements.end(), {concat("field", i), concat("value", i)});
    if (has_deadlines) hash.deadlines.push_back(i % 3 == 0 ? engine::kNoDeadline : i);
  }
  engine::RdbFileWriter writer;
  REQUIRE(writer.key(0, "h", engine::kNoDeadline, write_payload(hash)).status().ok());
  writer.finish();
  const std::string file = writer.take();
  std::string converted;
  const RdbSink keep = [&](std::string_view piece) {
    converted.append(piece);
    return Status();
  };
  REQUIRE(
      convert_file(single_bytes_of(file), {engine::RdbDialect::redis, engine::kRdbFieldDeadlinesVersion}, keep, 50'000)
          .ok());
  engine::RdbFileReader reader(single_bytes_of(converted), {.piece_bytes = SIZE_MAX});
  REQUIRE(reader.next().ok());
  const auto fields_of = [](const engine::RdbValue& value) {
    std::multiset<std::string> fields;
    for (size_t i = 0; i < value.elements.size(); i += 2)
      fields.insert(
          concat(value.elements[i], value.elements[i + 1], ' ', value.deadlines.empty() ? 0 : value.deadlines[i / 2]));
    return fields;
  };
  CHECK((fields_of(reader.record().value) == fields_of(hash)));
  CHECK(reader.next().ok());
}

TEST_CASE("convert_file: fails if the sink does, or if the file is incomplete") {
  constexpr engine::RdbVersion kVersion{engine::RdbDialect::valkey, engine::kRdbValkeyVersion};
  std::string file = file_with_hashes({1, 2, 3});
  const RdbSink full = [](std::string_view) { return Status(ErrorCode::io_error, "full"); };
  CHECK(convert_file(single_bytes_of(file), kVersion, full).code() == ErrorCode::io_error);
  file.pop_back();
  CHECK(convert_file(single_bytes_of(file), kVersion, full).code() == ErrorCode::corrupt);
}

TEST_CASE("convert_file: an error of the source keeps its kind", "[backup-begins-again]") {
  const engine::RdbSource source = []() -> Result<std::string> {
    return Status(ErrorCode::unavailable, "a node is gone", ErrorKind::try_again);
  };
  const RdbSink sink = [](std::string_view) { return Status(); };
  CHECK(convert_file(source, {engine::RdbDialect::valkey, engine::kRdbValkeyVersion}, sink).is(ErrorKind::try_again));
}

}  // namespace chainring::transfer
