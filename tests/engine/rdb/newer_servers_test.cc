// What Redis 8.8 and Valkey 9.1 wrote (testdata/newer/record.py), and the parts of their formats that only a module or
// a slot migration makes them write.
#include <charconv>
#include <fstream>
#include <map>
#include <numeric>
#include <sstream>

#include "base/text.h"
#include "engine/rdb/rdb_file.h"
#include "engine/rdb/rdb_writer.h"
#include "engine/script/rdb_libraries.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

#include "tests/support/source_path.h"

namespace chainring::engine {
namespace {

using namespace std::string_literals;

std::string newer_file(std::string_view name) {
  std::ostringstream bytes;
  bytes << std::ifstream(concat(testing::source_path("tests/engine/testdata/newer/"), name), std::ios::binary).rdbuf();
  return bytes.str();
}

struct HeldValue {
  std::string payload;
  std::string description;  // by describe.lua
  [[nodiscard]] bool is_ours() const { return description.starts_with('['); }
};

std::map<std::string, HeldValue> held_by(std::string_view server) {
  std::map<std::string, HeldValue> values;
  std::istringstream lines(newer_file(concat(server, ".tsv")));
  for (std::string key, digits; std::getline(lines, key, '\t') && std::getline(lines, digits, '\t');) {
    HeldValue& value = values[key];
    std::getline(lines, value.description);
    for (size_t i = 0; i + 1 < digits.size(); i += 2) {
      uint8_t byte = 0;
      std::from_chars(digits.data() + i, digits.data() + i + 2, byte, 16);
      value.payload.push_back(static_cast<char>(byte));
    }
  }
  REQUIRE(values.size() >= 19);
  return values;
}

std::string with_version(std::string body, uint16_t version) {
  write_footer(body, version);
  return body;
}

struct Importer : Session {
  std::string saved() {
    std::vector<Slot> all(kSlotCount);
    std::iota(all.begin(), all.end(), Slot{0});
    return saved_slots(database, all);
  }
  std::string restore(std::string_view key, std::string_view payload, std::string_view deadline = "0") {
    return Run({"restore", key, deadline, payload, "absttl", "replace"});
  }
  std::string bulk(std::initializer_list<std::string_view> words) {
    std::string reply = Run(words);
    if (!reply.starts_with('$')) return reply;
    return reply.erase(reply.size() - 2).erase(0, reply.find('\n') + 1);
  }
  std::string describe(std::string_view key) {
    std::string description = bulk({"eval", newer_file("describe.lua"), "1", key});
    REQUIRE_THAT(description, Catch::StartsWith("["));
    return description;
  }
  // Returns a line for each record that it cannot take.
  std::string import(std::string_view file) {
    std::string left_out;
    const Status status = read_records(source_of(file, 3), {.payloads = true}, [&](const RdbRecord& record) {
      using enum RdbRecord::Kind;
      if (record.kind == unsupported) append_text(left_out, record.db, ' ', record.key, ": ", record.text, '\n');
      if (record.kind == module_aux) append_text(left_out, "data of ", record.text, '\n');
      if (record.kind != key) return;
      CHECK(restore(record.key, record.payload, concat(record.deadline == kNoDeadline ? 0 : record.deadline)) ==
            "+OK\r\n");
    });
    return concat(left_out, status.message());
  }
  // The pending entries of the first group that have no consumer, as "id@rank".
  std::string released(std::string_view key) {
    RdbValue value;
    REQUIRE(read_payload(bulk({"dump", key}), SIZE_MAX, value) == RdbFault::none);
    std::string ids;
    for (const RdbStream::Pending& one : value.stream.groups.at(0).pending) {
      if (one.consumer == RdbStream::kNoConsumer) append_text(ids, one.id.ms, '@', one.delivered_at, ' ');
    }
    return ids;
  }
};

// A file without a checksum.
std::string file_with(std::string_view header, std::string_view records) {
  return concat(header, records, "\xff", std::string(8, '\0'));
}

// A number, a string, a compressed string, a string that is a number, floats of both sizes, and the end.
std::string module_items() {
  return "\x02\x05\x05\x02xy\x05\xc3\x02\x01\x00z\x05\xc1\x01\x02\x03wxyz\x04stuvwxyz\x00"s;
}

TEST_CASE("RdbFileReader: the files of Redis 8.8 and Valkey 9.1 give what these servers held") {
  for (const std::string_view server : {"redis-8.8", "valkey-9.1"}) {
    Importer importer;
    const std::string left_out = importer.import(newer_file(concat(server, ".rdb")));
    if (server == "redis-8.8") {
      CHECK_THAT(left_out, Catch::Contains("0 array: array\n") &&
                               Catch::Contains("0 vectors: vector set (module type 'vectorset')\n"));
    }
    CHECK(std::ranges::count(left_out, ':') == (server == "redis-8.8" ? 2 : 0));
    Importer restarted;
    REQUIRE(load_slots(restarted.database, source_of(importer.saved())).ok());
    for (const auto& [key, held] : held_by(server)) {
      if (!held.is_ours()) continue;
      CAPTURE(server, key);
      CHECK(importer.describe(key) == held.description);
      CHECK(restarted.describe(key) == held.description);
    }
  }
}

TEST_CASE("RESTORE: the payloads of Redis 8.8 and Valkey 9.1 give what these servers held, and so do ours",
          "[import-equal]") {
  for (const std::string_view server : {"redis-8.8", "valkey-9.1"}) {
    Importer importer;
    for (const auto& [key, held] : held_by(server)) {
      CAPTURE(server, key);
      if (key == "library") {
        const auto libraries = read_libraries(held.payload);
        REQUIRE(libraries.ok());
        CHECK(libraries->at(0).starts_with("#!lua name=library"));
      }
      if (!held.is_ours()) continue;
      std::string type;
      int64_t deadline = 0;
      std::istringstream(held.description) >> type >> deadline;
      const std::string expires = concat(std::max<int64_t>(deadline, 0));
      REQUIRE(importer.restore(key, held.payload, expires) == "+OK\r\n");
      CHECK(importer.describe(key) == held.description);
      REQUIRE(importer.restore(key, importer.bulk({"dump", key}), expires) == "+OK\r\n");
      CHECK(importer.describe(key) == held.description);
    }
  }
}

TEST_CASE("RESTORE: names a type that we lack, and a version that cannot exist") {
  Importer importer;
  auto held = held_by("redis-8.8");
  CHECK(importer.restore("k", held["array"].payload) == "-ERR the type of the value is not supported: array\r\n");
  CHECK_THAT(importer.restore("k", held["vectors"].payload), Catch::Contains("not supported: vector set"));
  for (const uint16_t version : {uint16_t{1000}, uint16_t{65535}}) {
    const std::string error =
        concat("ERR DUMP payload version or checksum are wrong: unsupported RDB version ", version, " (supported: ");
    CHECK_THAT(importer.restore("k", with_version("\x00\x01v"s, version)), Catch::Contains(error));
    CHECK(read_libraries(with_version("", version)).status().message().starts_with(error));
  }
  CHECK(importer.Line("exists k") == ":0\r\n");
}

TEST_CASE("RESTORE: reads the known types of a newer version, and names another by its number", "[reads-newer-rdb]") {
  Importer importer;
  const uint16_t version = GENERATE(uint16_t{16}, uint16_t{79}, uint16_t{81});
  CHECK(importer.restore("k", with_version("\x00\x01v"s, version)) == "+OK\r\n");
  CHECK(importer.restore("k", with_version("\x63\x01w", version)) ==
        concat("-ERR the type of the value is not supported: unknown type 99 of RDB version ", version, "\r\n"));
  CHECK(importer.Line("get k") == "$1\r\nv\r\n");
  CHECK(read_libraries(with_version("", version)).ok());
}

TEST_CASE("RdbFileReader: reads a newer version up to an unknown type or opcode", "[reads-newer-rdb]") {
  Importer importer;
  const char* const header = GENERATE("REDIS0016", "REDIS0099", "VALKEY081");
  CHECK(importer.import(file_with(header, "\x00\x01k\x01v"s)).empty());
  CHECK(importer.Line("get k") == "$1\r\nv\r\n");
  CHECK_THAT(importer.import(file_with(header, "\x63\x01k")),
             Catch::Contains("unknown type 99") && Catch::Contains("is newer than"));
  CHECK_THAT(importer.import(file_with(header, "\xf0\xff")), Catch::Contains("unknown type or opcode 240"));
}

TEST_CASE("RESTORE: only a payload of Redis 8 may lack its checksum") {
  Importer importer;
  for (const char version : {'\x0a', '\x0c', '\x0e', '\x50'}) {
    const std::string reply = importer.restore("k", concat("\x00\x01v"s, version, std::string(9, '\0')));
    CHECK((reply == "+OK\r\n") == (version == 12 || version == 14));
  }
}

TEST_CASE("RESTORE: type 22 is another hash in Valkey than in Redis", "[import-equal]") {
  Importer importer;
  std::string body = "\x16\x03";
  RdbWriter writer(body);
  for (const auto& [field, deadline] :
       {std::pair<const char*, int64_t>{"far", INT64_MAX}, {"gone", 0}, {"lasts", -1}}) {
    writer.string(field);
    writer.string("v");
    writer.little_endian(static_cast<uint64_t>(deadline), 8);
  }
  CHECK(importer.restore("k", with_version(body, 12)) == "-ERR Bad data format\r\n");
  CHECK(importer.restore("k", with_version(body, 80)) == "+OK\r\n");
  CHECK(importer.describe("k") == "[hash -1 [[far v 70368744177663] [lasts v -1]]]");
  const std::string of_redis(without_footer(held_by("redis-8.8")["timed-table"].payload));
  CHECK(importer.restore("k", with_version(of_redis, 80)) == "-ERR Bad data format\r\n");
}

// No server has written these bytes. They follow the layouts in engine/rdb/hash_templates.h.
TEST_CASE("RdbFileReader: the hash templates of Redis 8.10 give ordinary hashes", "[import-equal]") {
  const std::string names = "\2\1f\1g", packed_names = "\15\15\0\0\0\2\0\201f\2\201g\2\377"s;
  const std::string values = "\1x\300\5", packed_values = "\16\16\0\0\0\3\0\7\1\201x\2\5\1\377"s;
  const std::string known = "\362\7" + names;
  const std::pair<char, std::string> forms[] = {
      {29, concat('\0', packed_names, packed_values)}, {29, concat('\1', names, packed_values)}, {30, packed_values},
      {31, concat('\0', packed_names, values)},        {31, concat('\1', names, values)},        {32, "\7" + values}};
  Importer importer;
  for (const auto& [form, body] : forms) {
    const std::string record = concat(form, "\1k", body);
    CHECK(importer.import(file_with("REDIS0015", known + record)).empty());
    CHECK(importer.describe("k") == "[hash -1 [[f x -1] [g 5 -1]]]");
    CHECK(importer.Line("del k") == ":1\r\n");
    for (size_t size = 0; size < body.size(); ++size) {
      CHECK(importer.restore("p", with_version(form + body.substr(0, size), 15)) == "-ERR Bad data format\r\n");
    }
    if (form % 2 == 0) {
      CHECK_THAT(importer.import(file_with("REDIS0015", record)), Catch::Contains("template of Redis 8.10 is missing"));
    } else {
      CHECK(importer.restore("p", with_version(form + body, 15)) == "+OK\r\n");
      CHECK(importer.describe("p") == "[hash -1 [[f x -1] [g 5 -1]]]");
    }
  }
  for (const std::string& bad : {known + known, "\362\7\0"s, "\362\7\1\1f\36\1k" + packed_values, "\37\1k\2"s}) {
    CHECK_THAT(importer.import(file_with("REDIS0015", bad)), Catch::Contains("template of Redis 8.10 is malformed"));
  }
}

TEST_CASE("RdbFileReader: goes on behind the data of modules") {
  const std::string json = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03"s + module_items();
  const std::string other = "\x81"s + std::string(8, '\0') + module_items();
  Importer importer;
  CHECK(importer.import(file_with(
            "REDIS0009", concat("\xf7", json, "\xfe\x03\x07\x01j", json, "\x07\x01o", other, "\x00\x01k\x01v"s))) ==
        "data of ReJSON-RL\n3 j: JSON (module type 'ReJSON-RL')\n3 o: module type 'AAAAAAAAA'\n");
  CHECK(importer.bulk({"get", "k"}) == "v");
  CHECK_THAT(importer.import("REDIS0009\x07\x01j" + json.substr(0, 12)),
             Catch::Contains("truncated, at byte 24, in the key 'j'"));
  CHECK_FALSE(load_slots(importer.database, source_of(as_slot_file(5, "\x07\x01j" + json))).ok());
}

TEST_CASE("RdbFileReader: a key is loaded without the metadata of a module only if the module allows that",
          "[import-equal]") {
  const std::string optional = "\xf3\x01\x01\x83\x10\x00"s + module_items();
  const std::string required = "\xf3\x01\x00\x83\x10\x00"s + module_items();
  Importer importer;
  CHECK(importer.import(
            file_with("REDIS0013", concat(required, "\x01\x01l\x02\x01x\x01y", optional, "\x00\x01k\x01v"s))) ==
        "0 l: value with the module metadata 'ABCD'\n");
  CHECK(importer.bulk({"get", "k"}) == "v");
  CHECK(importer.restore("k", with_version(optional + "\x00\x01w"s, 13)) == "+OK\r\n");
  CHECK_THAT(importer.restore("k", with_version(required + "\x00\x01x"s, 13)), Catch::Contains("metadata 'ABCD'"));
  CHECK(importer.bulk({"get", "k"}) == "w");
}

TEST_CASE("RdbFileReader: refuses the file of a node that was receiving slots") {
  Importer importer;
  CHECK_THAT(importer.import(file_with("VALKEY080", "\xf3\x03job\x01\x00\x09"s)), Catch::Contains("receiving slots"));
  const std::string task = concat("\xfa\x10", kAuxRedisSlotTask, "\x15i:s:t:");
  CHECK_THAT(importer.import(file_with("REDIS0014", task + "import:init:0-9")), Catch::Contains("receiving slots"));
  CHECK(importer.import(file_with("REDIS0014", task + "migrate:end:0-9")).empty());
}

TEST_CASE("RdbFileReader: a file of a newer server that is cut or damaged at any byte is refused") {
  for (const std::string& file : {newer_file("redis-8.8.rdb"), newer_file("valkey-9.1.rdb")}) {
    for (size_t at = 0; at < file.size(); ++at) {
      CAPTURE(at);
      std::string damaged = file;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << (at % 8)));
      for (const std::string& bytes : {file.substr(0, at), damaged}) {
        REQUIRE_FALSE(read_records(source_of(bytes, 64), {}, [](const RdbRecord&) {}).ok());
      }
    }
  }
}

TEST_CASE("RdbFileReader: tells the version, the AUX fields and the end, and reads nothing behind the end") {
  const std::string file = newer_file("valkey-9.1.rdb");
  for (const std::string& behind : {""s, "*1\r\n"s}) {
    int reads = 0;
    RdbFileReader reader([&]() -> Result<std::string> { return ++reads == 1 ? file + behind : ""; },
                         {.allows_trailing_bytes = true});
    do {
      REQUIRE(reader.next().ok());
    } while (reader.record().kind != RdbRecord::Kind::end);
    CHECK((reader.version() == RdbVersion{RdbDialect::valkey, 80}));
    CHECK(reader.aux("valkey-ver").value_or("") == "9.1.0");
    CHECK(reader.aux("aof-base").value_or("") == "0");
    CHECK_FALSE(reader.aux("other").has_value());
    CHECK(reader.offset() == file.size());
    CHECK(reader.trailing_bytes() == behind);
    CHECK(reads == 1);
  }
}

TEST_CASE("RdbFileReader.aux: keeps a bounded number of short fields") {
  RdbFileWriter writer;
  writer.aux("long", std::string(kRdbKeptAuxBytesMax + 1, 'x'));
  for (size_t i = 1; i <= kRdbKeptAuxFieldsMax + 1; ++i) writer.aux(concat("field", i), "text");
  writer.finish();
  const std::string file = writer.take();
  RdbFileReader reader(source_of(file));
  do {
    REQUIRE(reader.next().ok());
  } while (reader.record().kind != RdbRecord::Kind::end);
  CHECK_FALSE(reader.aux("long").has_value());
  CHECK(reader.aux(concat("field", kRdbKeptAuxFieldsMax)).has_value());
  CHECK_FALSE(reader.aux(concat("field", kRdbKeptAuxFieldsMax + 1)).has_value());
}

TEST_CASE("DUMP: released entries keep their order, also beside a consumer with the name of their stand-in",
          "[import-equal]") {
  Importer importer;
  REQUIRE(importer.restore("k", held_by("redis-8.8")["released"].payload) == "+OK\r\n");
  importer.Run({"xgroup", "createconsumer", "k", "group", kRdbStandInPrefix});
  const std::string before = importer.describe("k");
  const std::string payload = importer.bulk({"dump", "k"});
  CHECK(payload[payload.size() - 10] == kRdbVersion);
  REQUIRE(importer.restore("k", payload) == "+OK\r\n");
  CHECK(importer.describe("k") == before);
  CHECK(importer.released("k") == "1@1 2@2 3@0 ");
}

TEST_CASE("load_slot_file: released entries keep their ranks, which the ops of other members refer to") {
  Importer head;
  REQUIRE(head.restore("k", held_by("redis-8.8")["released"].payload) == "+OK\r\n");
  head.Line("xack k group 3-0 1-0");
  Importer restarted;
  REQUIRE(load_slots(restarted.database, source_of(head.saved())).ok());
  CHECK(restarted.released("k") == "2@2 ");
}

TEST_CASE("RESTORE: a pending entry has either one consumer, or is released once") {
  const std::string id = std::string(15, '\0') + '\x01';
  const auto stream = [&](int owned, int released) {
    std::string body = concat('\x1b', std::string(9, '\0'), "\x01\x01g\x00\x00\x00\x01"s, id, std::string(9, '\x01'),
                              "\x01\x01n", std::string(16, '\x01'));
    for (const int count : {owned, released}) {
      body.push_back(static_cast<char>(count));
      for (int i = 0; i < count; ++i) body += id;
    }
    return with_version(body + std::string(5, '\0'), 14);
  };
  Importer importer;
  for (int owned = 0; owned <= 2; ++owned) {
    for (int released = 0; released <= 2; ++released) {
      CHECK((importer.restore("k", stream(owned, released)) == "+OK\r\n") == (owned + released == 1));
    }
  }
}

TEST_CASE("RESTORE: a stream of Redis 8.6 has producers, but no released entries") {
  Importer importer;
  const std::string body = concat('\x1a', std::string(9, '\0'), "\x01\x01g", std::string(5, '\0'),
                                  "\x40\x64\x40\x64\x01\x01p\x01\x01i\x05\x00\x01\x00"s);
  CHECK(importer.restore("k", with_version(body, 13)) == "+OK\r\n");
  CHECK(importer.describe("k") == "[stream -1 [0-0 0-0 0 [] [g 0-0 0 []]]]");
}

// Redis 7.0 saves this after XADD k 5-5 a b, XDEL k 5-5 and XSETID k 0-0.
TEST_CASE("RESTORE: a stream whose last id was set back below a deleted entry") {
  Importer importer;
  REQUIRE(importer.restore("k", with_version("\x13\x00\x00\x00\x00\x00\x00\x05\x05\x01\x00"s, 10)) == "+OK\r\n");
  CHECK(importer.bulk({"xadd", "k", "1-1", "f", "v"}) == "1-1");
  REQUIRE(importer.restore("k", importer.bulk({"dump", "k"})) == "+OK\r\n");
  CHECK(importer.describe("k") == "[stream -1 [1-1 5-5 2 [[1-1 [f v]]]]]");
}

// The counters are those that Redis 7.0 and 8.8 give to the same payloads.
TEST_CASE("RESTORE: a group of Redis 5 or 6 gets its entries-read where the stream tells it") {
  Importer importer;
  for (const char* id : {"2-0", "3-0", "4-0"}) importer.Run({"xadd", "k", id, "f", "v"});
  const std::string dumped(without_footer(importer.bulk({"dump", "k"})));
  const std::string entries = dumped.substr(1, dumped.size() - 7);  // up to the last id
  for (const auto& [last, read] :
       {std::pair{'\x01', "0"}, {'\x02', "1"}, {'\x03', "false"}, {'\x04', "3"}, {'\x05', "false"}}) {
    const std::string body = concat('\x0f', entries, "\x01\x01g", last, std::string(3, '\0'));
    REQUIRE(importer.restore("k", with_version(body, 9)) == "+OK\r\n");
    CHECK_THAT(importer.describe("k"), Catch::Contains(concat("[g ", int{last}, "-0 ", read, " []]")));
  }
}

}  // namespace
}  // namespace chainring::engine
