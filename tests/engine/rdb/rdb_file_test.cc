// RDB files: those that servers wrote (testdata/files/record.py), files of slots, and what RING EXPORT answers.
#include "engine/rdb/rdb_file.h"

#include <fstream>
#include <set>
#include <sstream>

#include "base/text.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

#include "tests/support/source_path.h"

namespace chainring::engine {
namespace {

using namespace std::string_literals;
using Catch::Contains;
using Kind = RdbRecord::Kind;

constexpr Slot kSlots[] = {5, 16383};

// Its keys are in a slot that their hashes do not name.
struct Member : Session {
  Member() { slot = kSlots[0]; }
  [[nodiscard]] uint64_t digest() const { return database.digest(kSlots[0]) + 3 * database.digest(kSlots[1]); }
  void note(std::string_view name, std::string_view text) {
    REQUIRE(database.apply(*slot, encode(Op{OpCode::set, kNotesDatabase, name, text})).ok());
  }
  void load(std::string_view file, size_t each = 100'000) {
    REQUIRE(std::string(load_slots(database, source_of(file, each)).message()) == "");
  }
};

std::string test_file(std::string_view name) {
  std::ostringstream bytes;
  bytes << std::ifstream(concat(testing::source_path("tests/engine/testdata/files/"), name), std::ios::binary).rdbuf();
  return bytes.str();
}

void run_recorded_commands(Member& member, int version) {
  std::istringstream lines(test_file("commands.txt"));
  std::string line;
  for (int needs = 0; std::getline(lines >> needs, line);) {
    if (needs <= version) REQUIRE_FALSE(member.Line(line.substr(1)).starts_with('-'));
  }
}

std::string fault_of(std::string_view file) {
  return std::string(read_records(source_of(file, 64), {}, [](const RdbRecord&) {}).message());
}

// N is a small number, V a value, T milliseconds.
void run_random_command(Member& member) {
  static constexpr std::string_view kLines[] = {"set sN V",
                                                "set sN V px T",
                                                "incr nN",
                                                "append sN V",
                                                "rpush lN V V V",
                                                "lpop lN",
                                                "pexpire lN T",
                                                "sadd iN T T",
                                                "sadd mN V T",
                                                "spop mN",
                                                "zadd zN T.5 V -inf V",
                                                "zpopmin zN",
                                                "hset hN N V T N",
                                                "hset hN N N",
                                                "hdel hN N",
                                                "hpexpire hN T fields 2 N N",
                                                "hpersist hN fields 1 N",
                                                "xadd xN * f V",
                                                "xadd xN * V V g N",
                                                "xtrim xN maxlen N",
                                                "xgroup create xN gN 0 mkstream",
                                                "xgroup createconsumer xN gN cN",
                                                "xreadgroup group gN cN count 2 streams xN >",
                                                "xautoclaim xN gN cN 0 - count 1"};
  Random& random = member.random;
  std::string line;
  for (const char c : kLines[random.below(std::size(kLines))]) {
    if (c == 'N' || c == 'T') {
      append_text(line, 1 + random.below(c == 'N' ? 3 : 900));
    } else if (c == 'V') {
      append_text(line, random.below(500), std::string(random.below(random.percent(5) ? 3000 : 3), 'v'));
    } else {
      line += c;
    }
  }
  ++member.now;
  member.db = random.percent(80) ? 0 : static_cast<uint8_t>(random.below(kDatabaseCount));
  member.slot = kSlots[random.below(2)];
  member.Line(line);
}

void add_long_values(Member& member) {
  member.Line("setrange text 3000000 end");
  member.note("note", std::string(600'000, 'n'));
  member.Line("xgroup create stream g 0 mkstream");
  for (int i = 1; i <= 20'000; ++i) {
    const std::string text = concat("an-element-of-the-value-", i);
    member.Run({"rpush", "list", text});
    member.Run({"sadd", "set", text});
    member.Run({"zadd", "zset", concat(i % 100), text});
    member.Run({"hsetex", "hash", "px", concat(i), "fields", "1", text, text});
    member.Run({"xadd", "stream", "*", "f", text});
  }
  member.Line("xreadgroup group g c streams stream >");
}

// Gathers the answers of RING EXPORT.
struct Export {
  // Returns whether more is to come.
  bool ask(Member& member) {
    std::istringstream reply(member.Run({"ring", "export", "5", cursor}));
    REQUIRE(member.ops.empty());
    std::string word;
    char mark = 0;
    size_t size = 0;
    reply >> word >> word >> cursor >> mark >> size;
    records += reply.view().substr(static_cast<size_t>(reply.tellg()) + 2, size);
    longest = std::max(longest, size);
    reply.ignore(static_cast<std::streamsize>(size) + 2);
    for (size_t* sum : {&keys, &timed_hashes}) {
      REQUIRE(static_cast<bool>(reply >> mark >> size));
      *sum += size;
    }
    return cursor != "0";
  }
  std::string cursor = "0";
  std::string records;
  size_t keys = 0;
  size_t timed_hashes = 0;
  size_t longest = 0;
};

TEST_CASE("RdbFileReader: the files of servers have what their commands made") {
  for (const auto& [name, version] :
       {std::pair{"redis-6.2", 9}, {"redis-7.0", 10}, {"redis-7.2", 11}, {"redis-7.4", 12}, {"valkey-8.0", 11}}) {
    const std::string file = test_file(concat(name, ".rdb"));
    INFO(name);
    Member expected;
    run_recorded_commands(expected, version);
    Member restored;
    int functions = 0;
    const Status status = read_records(source_of(file, 3), {.payloads = true}, [&](const RdbRecord& record) {
      functions += record.kind == Kind::function && record.text.starts_with("#!lua name=library");
      if (record.kind != Kind::key) return;
      const std::string deadline = concat(record.deadline == kNoDeadline ? 0 : record.deadline);
      CHECK(restored.Run({"restore", record.key, deadline, record.payload, "absttl"}) == "+OK\r\n");
    });
    REQUIRE(status.ok());
    CHECK(functions == (version >= 10 ? 1 : 0));
    for (const char* line : {"xrange stream - +", "xpending stream group", "del stream"}) {  // its times differ
      CHECK(restored.Line(line) == expected.Line(line));
    }
    CHECK(restored.digest() == expected.digest());
  }
}

TEST_CASE("RdbFileReader: an old file without a checksum, with seconds and an empty key") {
  std::string seen;
  const std::string file = "REDIS0003\xfe\x14\x01\x01l\x00\xfd\x02\x00\x00\x00\x00\x01k\x01v\xff"s;
  CHECK(read_records(source_of(file), {}, [&](const RdbRecord& one) {
          append_text(seen, one.offset, ' ', one.db, ' ', one.key, ' ', one.value.text, ' ', one.deadline);
        }).ok());
  CHECK(seen == "15 20 k v 2000");
}

TEST_CASE("RdbFileReader: says what it cannot read") {
  CHECK_THAT(fault_of("REDIS0008\x06\x01k"), Contains("not supported, at byte 12, in the key 'k'"));
  CHECK_THAT(fault_of("REDIS0009\x63\x01k"), Contains("unknown type 99"));
  for (const char* header : {"REDIS0000", "VALKEY011"}) {
    CHECK_THAT(fault_of(header), Contains(concat("unsupported RDB version '", header, "' (supported: ")));
  }
  CHECK_THAT(fault_of("some other text"), Contains("not an RDB file"));
  CHECK_THAT(fault_of(test_file("redis-7.0.rdb") + "*1\r\n$8\r\nFLUSHALL\r\n"), Contains("has extra data after"));
  CHECK(fault_of(test_file("redis-7.0.rdb") + std::string(40, 'a')).empty());
  RdbFileReader reader([] { return Result<std::string>(ErrorCode::io_error, "the disk is gone"); });
  CHECK(reader.next().code() == ErrorCode::io_error);
}

TEST_CASE("RdbFileReader: a file that is cut or damaged at any byte is refused with an offset") {
  Member member;
  run_recorded_commands(member, 12);
  member.Line("xgroup createconsumer stream group idle");
  member.note("name", "text");
  const std::string ours = saved_slots(member.database, kSlots);
  for (const std::string& file : {ours, test_file("redis-6.2.rdb"), test_file("redis-7.4.rdb")}) {
    for (size_t at = 0; at < file.size(); ++at) {
      CAPTURE(at);
      REQUIRE_THAT(fault_of(file.substr(0, at)), Contains(concat("truncated, at byte ", at)));
      for (const int bits : {0x01, 0x08, 0x80, 0xff}) {
        std::string damaged = file;
        damaged[at] = static_cast<char>(damaged[at] ^ bits);
        REQUIRE_THAT(fault_of(damaged), Contains("at byte "));
        if (file != ours) continue;
        for (const Slot slot : kSlots) member.database.clear_slot(slot);
        REQUIRE_THAT(std::string(load_slots(member.database, source_of(damaged)).message()), Contains("at byte "));
      }
    }
  }
  CHECK_THAT(fault_of(ours.substr(0, ours.size() - 8) + std::string(8, '\0')), Contains("checksum"));
}

TEST_CASE("RdbFileWriter.key: takes what DUMP gives, with the deadlines of fields") {
  Member from;
  from.db = 3;
  run_recorded_commands(from, 12);
  RdbFileWriter writer;
  writer.aux(kAuxHead, encode(kTestHead));
  writer.aux(kAuxSlot, encode(kSlots[0]));
  writer.function("code");
  CHECK_FALSE(writer.key(0, "k", kNoDeadline, "this is no payload").ok());
  std::string file;
  for (const std::string_view key : from.database.keys_in(kSlots[0], 3, 100)) {
    std::string payload = from.Run({"dump", key});
    payload.erase(payload.size() - 2).erase(0, payload.find('\n') + 1);
    const Millis deadline = key == "word" ? 4'000'000'000'000 : kNoDeadline;
    CHECK(*writer.key(3, key, deadline, payload) == (key == "fields" || key == "table"));
    file += writer.take();
  }
  writer.finish();
  Member to;
  to.load(file + writer.take());
  CHECK(to.digest() == from.digest());
}

TEST_CASE("load_slot_file: random slots come back exactly, and follow a member that has not stopped") {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Member head;
    head.random = SeededRandom(seed);
    for (uint64_t i = 0; i < 400 * seed; ++i) run_random_command(head);
    head.note("", "17");
    Member loaded;
    loaded.load(saved_slots(head.database, kSlots), seed * seed);
    REQUIRE(loaded.digest() == head.digest());
    CHECK(loaded.database.earliest_deadline() == head.database.earliest_deadline());
    for (int i = 0; i < 1000; ++i) {
      run_random_command(head);
      if (i % 50 == 0) head.database.expire(kAllSlots, head.now, 5, head.ops);
      for (const Ops::OfSlot& ops : head.ops.slots()) REQUIRE(loaded.database.apply(ops.slot, ops.bytes).ok());
    }
    REQUIRE(loaded.digest() == head.digest());
  }
}

TEST_CASE("load_slot_file: asks for the head and for each slot") {
  Member head;
  for (int i = 0; i < 2000; ++i) run_random_command(head);
  const std::string file = saved_slots(head.database, kSlots);
  Member loaded;
  CountingPacer pacer;
  Status verdict(ErrorCode::not_found, "another cluster's");
  const auto on_head = [&](const SlotFileHead& told) {
    CHECK((told == kTestHead));
    return verdict;
  };
  const auto on_slot = [](Slot slot, std::string_view state) { return slot == 16383 && state == "16383"; };
  CHECK(load_slot_file(loaded.database, pacer, source_of(file), on_head, on_slot).code() == ErrorCode::not_found);
  CHECK(loaded.digest() == 0);
  verdict = {};
  CHECK(load_slot_file(loaded.database, pacer, source_of(file), on_head, on_slot).ok());
  head.database.clear_slot(kSlots[0]);
  CHECK(loaded.digest() == head.digest());
  CHECK_FALSE(load_slots(loaded.database, source_of(test_file("redis-7.0.rdb"))).ok());
}

TEST_CASE("load_slot_file: compresses as in service, and compressed strings are saved") {
  Member head;
  for (int i = 0; i < 3000; ++i) {
    head.Line(
        concat("set k", i, " {id:", i, ",email:someone@example.com,plan:business,language:en,items:[],admin:no}"));
  }
  Member full;
  full.database.set_compression(true, false);
  full.load(saved_slots(head.database, kSlots));
  CHECK(full.database.strings_compressed() > 1000);
  Member again;
  again.load(saved_slots(full.database, kSlots));
  CHECK(again.digest() == head.digest());
}

TEST_CASE("load_slot_file: long values go in pieces, give way, and can be given up") {
  Member head;
  add_long_values(head);
  const std::string file = saved_slots(head.database, kSlots);
  CHECK(read_records(source_of(file), {.piece_bytes = 50'000, .payloads = true}, [](const RdbRecord& record) {
          REQUIRE(record.payload.empty());
          REQUIRE(record.value.text.size() <= 50'000);
          REQUIRE(record.value.elements.size() + record.value.stream.entries.size() < 2000);
        }).ok());
  Member loaded;
  CountingPacer whole;
  REQUIRE(load_slots(loaded.database, source_of(file), &whole).ok());
  CHECK(loaded.digest() == head.digest());
  CHECK(whole.paces > 1000);
  CHECK(whole.most < 2000);
  for (size_t part = 1; part < 6; ++part) {
    Member stopped;
    CountingPacer pacer;
    pacer.gives_up_at = whole.paces * part / 6;
    CHECK_THROWS_AS(load_slots(stopped.database, source_of(file), &pacer), GivenUp);
    stopped.database.clear_slot(kSlots[0]);
    while (stopped.database.free_some(10'000)) continue;
    CHECK(stopped.database.memory_bytes() == 0);
  }
}

TEST_CASE("RING EXPORT: has all databases, but not what has expired") {
  Member head;
  for (int i = 0; i < 5000; ++i) run_random_command(head);
  head.slot = kSlots[0];
  head.database.clear_slot(kSlots[1]);
  head.Line("hsetex timed px 9000 fields 1 f v");
  head.Line("hsetex timed px 1 fields 1 g v");
  head.now += 300;
  Export all;
  while (all.ask(head)) continue;
  const std::string file = as_slot_file(kSlots[0], all.records);
  Member loaded;
  loaded.load(file);
  CHECK(head.database.expire(kAllSlots, head.now, SIZE_MAX, head.ops) > 0);
  CHECK(loaded.digest() == head.digest());
  CHECK(read_records(source_of(file), {}, [&](const RdbRecord& record) {
          all.keys -= record.kind == Kind::key;
          all.timed_hashes -= record.kind == Kind::field_deadlines;
        }).ok());
  CHECK(all.keys == 0);
  CHECK(all.timed_hashes == 0);
}

TEST_CASE("RING EXPORT: each key comes once, from members whose tables differ") {
  Member members[2];
  for (int i = 0; i < 5000; ++i) {
    members[0].Line(concat("set passing", i, " v"));
    for (Member& member : members) member.Run({"set", concat("k", i % 400), std::string(5000, 'v')});
  }
  Export all;
  for (size_t i = 0; all.ask(members[i % 2]);) ++i;
  CHECK(all.longest < 72'000);
  std::set<std::string> lasting;
  CHECK(read_records(source_of(as_slot_file(0, all.records)), {}, [&](const RdbRecord& record) {
          if (record.key.starts_with('k')) REQUIRE(lasting.insert(record.key).second);
        }).ok());
  CHECK(lasting.size() == 400);
}

TEST_CASE("RING EXPORT: a long key gives way, and one that is too long is named") {
  Member head;
  head.Line("setrange text 3000000 end");
  CountingPacer pacer;
  head.pacer = &pacer;
  CHECK_FALSE(Export().ask(head));
  CHECK(pacer.paces > 10);
  head.reply_bytes_max = 1'000'000;
  CHECK(head.Line("ring export 5 0") ==
        "-ERR the key 'text' in database 0 is too long to be exported: more than 1000000 bytes\r\n");
  CHECK(head.Line("dump text").starts_with("-ERR"));
  CHECK(head.Line("ring export 5 4398046511104") == "-ERR invalid cursor\r\n");
  CHECK(head.Line("ring export 16384 0").starts_with("-ERR"));
}

}  // namespace
}  // namespace chainring::engine
