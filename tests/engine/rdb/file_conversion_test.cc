#include "engine/rdb/file_conversion.h"

#include <string>
#include <vector>

#include "engine/rdb/rdb_file.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// Databases 0 and 2 have a hash with these deadlines of its fields. The hash in database 1 has none.
std::string file_with_hashes(const std::vector<Millis>& deadlines) {
  RdbFileWriter file;
  for (uint8_t db = 0; db < 3; ++db) {
    RdbValue hash;
    hash.type = ValueType::hash;
    hash.elements = {"a", "1", "b", "2", "c", "3"};
    if (db != 1) hash.deadlines = deadlines;
    REQUIRE(file.key(db, "h", db == 0 ? 9000 : kNoDeadline, write_payload(hash)).status().ok());
  }
  file.finish();
  return file.take();
}

RdbSource single_bytes_of(const std::string& file) {
  return
      [&file, at = size_t{0}]() mutable -> Result<std::string> { return at < file.size() ? file.substr(at++, 1) : ""; };
}

}  // namespace

TEST_CASE("convert_file: the deadlines of fields move into their hashes") {
  const RdbVersion version = GENERATE(RdbVersion{RdbDialect::redis, kRdbFieldDeadlinesVersion},
                                      RdbVersion{RdbDialect::valkey, kRdbValkeyVersion});
  const std::vector<Millis> deadlines = {5000, 7000, kNoDeadline};
  const std::string file = file_with_hashes(deadlines);
  std::string converted;
  const RdbSink keep = [&](std::string_view piece) {
    converted.append(piece);
    return Status();
  };
  REQUIRE(convert_file(single_bytes_of(file), version, keep).ok());
  RdbFileReader reader(single_bytes_of(converted));
  const RdbRecord& record = reader.record();
  for (uint64_t db = 0; db < 3; ++db) {
    REQUIRE(reader.next().ok());
    CHECK(record.db == db);
    CHECK(record.deadline == (db == 0 ? 9000 : kNoDeadline));
    CHECK(record.value.elements == Texts{"a", "1", "b", "2", "c", "3"});
    CHECK(record.value.deadlines == (db == 1 ? std::vector<Millis>() : deadlines));
  }
  REQUIRE(reader.next().ok());
  CHECK(record.kind == RdbRecord::Kind::end);
  CHECK(reader.version() == version);
}

TEST_CASE("convert_file: fails if the sink does, or if the file is incomplete") {
  constexpr RdbVersion kVersion{RdbDialect::valkey, kRdbValkeyVersion};
  std::string file = file_with_hashes({1, 2, 3});
  const RdbSink full = [](std::string_view) { return Status(ErrorCode::io_error, "full"); };
  CHECK(convert_file(single_bytes_of(file), kVersion, full).code() == ErrorCode::io_error);
  file.pop_back();
  CHECK(convert_file(single_bytes_of(file), kVersion, full).code() == ErrorCode::corrupt);
}

}  // namespace chainring::engine
