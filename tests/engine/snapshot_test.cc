// A snapshot must give what RING EXPORT gave at its cut, whatever happens to the keys while it is read.
#include "engine/snapshot/snapshot.h"

#include <list>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/keyspace/key_store.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

const Slot kFrozenSlot = protocol::slot_of("{t}");

// The records of one slot, and what they become when they are loaded.
struct SlotRecords {
  void add(const Snapshot::Piece& piece) {
    bytes += piece.records;
    long_bytes += piece.long_part;
    keys += piece.keys;
    hashes_with_deadlines += piece.hashes_with_deadlines;
  }
  [[nodiscard]] std::string summary() const {
    Database loaded({.hash_seed = 7});
    const std::string file = as_slot_file(kFrozenSlot, bytes + long_bytes);
    const Status status = load_slots(loaded, source_of(file));
    if (!status) FAIL(status.message());
    return concat(keys, " records, ", loaded.counts().keys, " keys, ", hashes_with_deadlines,
                  " with deadlines, digest ", loaded.digest(kFrozenSlot));
  }

  std::string bytes;
  std::string long_bytes;
  uint64_t keys = 0;
  uint64_t hashes_with_deadlines = 0;
};

SlotRecords export_frozen_slot(Session& session) {
  SlotRecords all;
  std::string cursor = "0";
  do {
    const std::string reply = session.Run({"ring", "export", concat(kFrozenSlot), cursor});
    size_t at = reply.find('\n') + 1;
    const auto number = [&] { return std::stoull(reply.substr(std::exchange(at, reply.find('\n', at) + 1) + 1, 20)); };
    const auto bulk = [&] {
      const size_t size = number();
      return reply.substr(std::exchange(at, at + size + 2), size);
    };
    cursor = bulk();
    all.bytes += bulk();
    all.keys += number();
    all.hashes_with_deadlines += number();
  } while (cursor != "0");
  return all;
}

Snapshot::Start at_next_cut(Session& session, Snapshot::Start start) {
  KeyStore& store = session.database.store();
  store.set_cut(store.cut() + 1);
  start.cut = store.cut();
  start.slots = kAllSlots;
  start.expired_by = session.now;
  return start;
}

struct CheckedSnapshot {
  CheckedSnapshot(Session& session, const Snapshot::Start& start, SlotRecords at_cut)
      : expected(std::move(at_cut)), snapshot(session.database.store(), at_next_cut(session, start)) {}
  explicit CheckedSnapshot(Session& session) : CheckedSnapshot(session, {}, export_frozen_slot(session)) {}

  // Returns the size of the piece.
  size_t step(size_t bytes) {
    if (snapshot.fault() != Snapshot::Fault::none) FAIL("the snapshot has a fault");
    Snapshot::Piece piece;
    snapshot.read(bytes, piece);
    if (snapshot.has_long()) snapshot.read_long(bytes, piece);
    read.add(piece);
    return piece.records.size() + piece.long_part.size();
  }
  void finish() {
    while (!snapshot.is_done()) step(50'000);
    REQUIRE(snapshot.held_bytes() == 0);
    REQUIRE(read.summary() == expected.summary());
  }

  SlotRecords expected;
  SlotRecords read;
  Snapshot snapshot;
};

// K is a key of the type, S one of many short strings, and D a database. M is a member, T a text, I an index, N a small
// number, and X the id of a recent stream entry.
struct TypeLines {
  std::string_view type;
  std::vector<std::string_view> filling;
  std::vector<std::string_view> changing;
};
// clang-format off
const TypeLines kLinesOfTypes[] = {
    {"string", {"append K T"}, {"setrange K IN T", "setbit K II 1", "bitfield K incrby u8 II 1", "get K",
      "set S TTTTTT", "setrange S I M", "get S", "pfadd S M"}},
    {"list", {"rpush K M M T", "lpush K M I"}, {"lpop K", "rpop K", "lpop K N", "rpop K N", "lset K I M", "lset K -I T",
      "linsert K before M M", "lrem K 0 M", "lrem K -2 M", "ltrim K N -2", "lmove K K left right"}},
    {"set", {"sadd K M M I T"}, {"srem K M M I", "spop K N", "smove K K M"}},
    {"zset", {"zadd K I M I M I T"}, {"zincrby K N M", "zrem K M M", "zpopmin K N", "zremrangebyrank K N 1N"}},
    {"hash", {"hset K M T T I", "hsetex K px I1 fields 1 M T"}, {"hdel K M M", "hincrby K M 1",
      "hpexpire K I fields 2 M M", "hpersist K fields 2 M M", "hsetex K keepttl fields 1 M T"}},
    {"stream", {"xadd K * a T", "xgroup create K gD 0", "xreadgroup group gD cD count 3 streams K >",
      "xnack K gD fail ids 1 X"},
     {"xdel K X X", "xtrim K minid X", "xadd K maxlen ~ 1I * a M", "xsetid K X", "xadd K X-* a M", "xack K gD X X X",
      "xclaim K gD cD 0 X X force", "xautoclaim K gD cD 0 X count 3", "xgroup setid K gD X", "xgroup destroy K gN",
      "xgroup delconsumer K gD cN", "xackdel K gD delref ids 2 X X", "xnack K gD fail ids 2 X X force"}},
};
const std::vector<std::string_view> kLinesOfKeys = {
    "rename K K", "rename K S", "rename S K", "copy K K replace", "copy K S db D replace", "move K D", "del K",
    "set K T", "pexpire K I", "pexpire K 900000", "pexpire K 900000", "persist K", "swapdb D D",
};
const std::vector<std::string_view> kLinesOfShortKeys = {
    "set S T", "set S M px I1", "set S I nx", "del S", "incr S", "hset S M T M T", "rpush S T T", "rename S S",
};
// clang-format on

struct RandomWriter {
  RandomWriter(const TypeLines& of_type, uint64_t seed) : lines(of_type), session(seed) {
    session.slots = {{kFrozenSlot, kFrozenSlot}};
  }

  void run(std::string_view form) {
    std::string line;
    for (const char c : form) line += expand(c);
    ++session.now;
    session.Line(line);
  }
  std::string expand(char c) {
    if (c == 'K') return concat("{t}k", random.below(keys));
    if (c == 'S') return concat("{t}s", random.below(200));
    if (c == 'M') return concat('m', random.below(200));
    if (c == 'T') return concat(random.next(), std::string(random.below(text_bytes), 't'));
    if (c == 'X') return concat(session.now - static_cast<Millis>(random.below(random.percent(50) ? 30 : 600)));
    if (c == 'I') return concat(random.below(200));
    if (c == 'N') return concat(random.below(10));
    return c == 'D' ? concat(random.below(3)) : std::string(1, c);
  }
  void run_one_of(const std::vector<std::string_view>& forms) { run(forms[random.below(forms.size())]); }
  void fill(int rounds) {
    for (int i = 0; i < rounds; ++i) {
      for (const std::string_view form : lines.filling) run(form);
    }
  }

  void write(uint32_t flush_permille = 2) {
    session.db = random.percent(90) ? 0 : static_cast<uint8_t>(random.below(3));
    if (random.below(1000) < flush_permille) return run(random.percent(50) ? "flushdb" : "flushall");
    if (random.percent(3)) return run_one_of(kLinesOfKeys);
    if (random.percent(25)) return run_one_of(kLinesOfShortKeys);
    run_one_of(random.percent(40) ? lines.filling : lines.changing);
  }
  void write_into(Undo& undo) {
    session.database.record(&undo);
    for (uint64_t left = 1 + random.below(6); left > 0; --left) write(20);
    session.database.record(nullptr);
  }
  void work_in_background() {
    session.database.expire(session.slots, session.now, 2, session.ops);
    session.database.compress(session.slots, 8, random);
    session.database.free_some(100);
  }

  const TypeLines& lines;
  Session session;
  Random& random = session.random;
  uint64_t keys = 2;
  uint64_t text_bytes = 80;
};

// Half of the snapshots begin while an undo log is open.
void add_random_snapshot(RandomWriter& writer, std::list<CheckedSnapshot>& all) {
  Snapshot::Start start;
  start.copied_bytes_max = 1 + writer.random.below(200);
  start.whole_bytes_max = start.copied_bytes_max + writer.random.below(writer.random.percent(80) ? 500 : 50'000);
  SlotRecords expected = export_frozen_slot(writer.session);
  const Millis now = writer.session.now;
  Undo undo;
  if (writer.random.percent(50)) {
    start.unsettled = {&kFrozenSlot, 1};
    writer.write_into(undo);
    writer.session.now = now;
  }
  all.emplace_back(writer.session, start, std::move(expected));
  if (!undo.empty()) writer.write_into(undo);
  writer.session.database.roll_back(undo);
}

void free_all_garbage(Database& database) {
  while (database.free_some(1000)) continue;
  REQUIRE(database.garbage_bytes() == 0);
}

void check_random_snapshots(RandomWriter& writer) {
  Database& database = writer.session.database;
  Random& random = writer.random;
  std::list<CheckedSnapshot> all;
  const uint64_t piece_bytes = uint64_t{100} << random.below(6);
  const auto read_some = [&] {
    for (CheckedSnapshot& one : all) {
      if (random.percent(5)) one.snapshot.settle(kFrozenSlot);
      one.step(1 + random.below(piece_bytes));
    }
  };
  for (int step = 0; step < 300; ++step) {
    if (step % 80 == 0) add_random_snapshot(writer, all);
    if (step == 200 && random.percent(30)) all.pop_back();
    writer.write();
    read_some();
    if (random.percent(10)) writer.work_in_background();
    if (random.percent(90)) continue;
    Undo undo;
    writer.write_into(undo);
    if (random.percent(30)) database.forget(undo);
    while (database.roll_back_some(undo, 2)) read_some();
  }
  if (random.percent(30)) database.clear_slot(kFrozenSlot);
  for (CheckedSnapshot& one : all) {
    one.snapshot.settle(kFrozenSlot);
    one.finish();
  }
}

}  // namespace

TEST_CASE("Snapshot: frees a flushed table while it reads it", "[freed-in-steps]") {
  Session session;
  for (int i = 0; i < 5000; ++i) session.Run({"set", concat("{t}", i), "value"});
  CheckedSnapshot checked(session);
  checked.step(4000);
  session.Run({"flushall"});
  const uint64_t whole = checked.snapshot.held_bytes();
  while (checked.read.keys < 4000) checked.step(4000);
  CHECK(checked.snapshot.held_bytes() < whole / 2);
  checked.finish();
}

TEST_CASE("Snapshot: it has the keys of its cut under random writes", "[old-state-first][long-values-stream]") {
  for (const TypeLines& lines : kLinesOfTypes) {
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      CAPTURE(lines.type, seed);
      RandomWriter writer(lines, seed + uint64_t{4} * Catch::rngSeed());
      Database& database = writer.session.database;
      database.set_encoding_limits({.list_max_listpack_size = 8, .stream_node_max_entries = 4});
      database.set_compression(seed % 2 == 0, true);
      for (int round = 0; round < 3; ++round) {
        writer.session.db = 0;
        for (int i = 0; i < 150; ++i) writer.run_one_of(kLinesOfShortKeys);
        writer.fill(150);
        check_random_snapshots(writer);
        free_all_garbage(database);
      }
    }
  }
}

TEST_CASE("Snapshot: a long value under writes comes in short pieces, and holds little", "[long-values-stream]") {
  for (const TypeLines& lines : kLinesOfTypes) {
    CAPTURE(lines.type);
    RandomWriter writer(lines, 1);
    writer.keys = 1;
    writer.text_bytes = 800;
    writer.fill(3000);
    const uint64_t bytes = writer.session.database.memory_bytes();
    CheckedSnapshot checked(writer.session);
    while (!checked.snapshot.is_done()) {
      writer.run(lines.filling[0]);
      writer.run(lines.changing[0]);
      REQUIRE(checked.snapshot.held_bytes() < bytes / 10);
      REQUIRE(checked.step(20'000) <= 20'000);
    }
    checked.finish();
  }
}

TEST_CASE("Snapshot: a list may change in thousands of places", "[long-values-stream]") {
  RandomWriter writer(kLinesOfTypes[1], 1);
  writer.keys = 1;
  writer.fill(5000);
  CheckedSnapshot checked(writer.session);
  for (int i = 0; i < 2000; ++i) {
    writer.run(i % 100 == 0 ? "lrem K 0 M" : "lset K INN M");
    writer.run(i % 2 == 0 ? "rpop K 9" : "lpush K M");
    checked.step(50);
  }
  checked.finish();
}

TEST_CASE("Snapshot: a long element is shared, and counts once its value has lost it", "[long-values-stream]") {
  const std::string text(kLongTextBytes + 1, 'x');
  const std::pair<std::string, std::string> changes[] = {
      {"rpush {t} a " + text, "rpop {t}"},       {"sadd {t} a " + text, "srem {t} " + text},
      {"zadd {t} 1 a 2 " + text, "zpopmax {t}"}, {"hsetex {t} ex 9 fields 2 a b " + text + " c", "hdel {t} " + text},
      {"xadd {t} 1 a " + text, "xdel {t} 1"},
  };
  for (const auto& [adding, removing] : changes) {
    CAPTURE(adding.substr(0, 6));
    Session session;
    session.Line(adding);
    CheckedSnapshot checked(session);
    for (int i = 0; i < 3; ++i) CHECK(checked.step(1000) <= 1000);
    CHECK(checked.snapshot.is_within_long());
    CHECK(checked.snapshot.held_bytes() < 5000);
    session.Line(removing);
    CHECK(checked.snapshot.held_bytes() / text.size() == 1);
    checked.finish();
  }
}

TEST_CASE("Snapshot: values of 100 kB come as whole records, one at a time") {
  Session session;
  for (int i = 0; i < 20; ++i) session.Run({"set", concat("{t}", i), std::string(100'000, 'v')});
  CheckedSnapshot checked(session);
  session.Line("setrange {t}1 50000 changed");
  CHECK(checked.snapshot.held_bytes() < 5000);
  session.Line("set {t}2 replaced");
  Snapshot::Piece saved;
  checked.snapshot.take_saved(SIZE_MAX, saved);
  CHECK(saved.keys >= 2);
  checked.read.add(saved);
  while (!checked.snapshot.is_done()) CHECK(checked.step(50'000) < 101'000);
  CHECK(checked.read.long_bytes.empty());
  checked.finish();
}

TEST_CASE("Snapshot: only an unsettled slot may get a change from before the cut", "[old-state-first]") {
  Session session;
  session.Line("mset {t}decided new {t}late old");
  const SlotRecords expected = export_frozen_slot(session);
  session.Line("set {t}decided old");
  Snapshot::Start start;
  start.unsettled = {&kFrozenSlot, 1};
  CheckedSnapshot unsettled(session, start, expected);
  const CheckedSnapshot settled(session);
  session.Line("mset {t}late new {t}added new");
  unsettled.step(1000);
  CHECK_FALSE(unsettled.snapshot.is_done());

  KeyStore& store = session.database.store();
  CHECK(store.has_snapshot_after(1));
  CHECK_FALSE(store.has_snapshot_after(2));
  store.set_cut(0);
  session.Line("set {t}decided new");
  store.set_cut(2);
  CHECK(settled.snapshot.fault() == Snapshot::Fault::early_change);
  unsettled.snapshot.settle(kFrozenSlot);
  session.Line("set {t}decided newer");
  unsettled.finish();
}

// A flush or a swap locks only its databases, so work in the others goes on beside it, on either side of the cut.
TEST_CASE("Snapshot: a change of whole databases settles no other database", "[backup-decided]") {
  using Lines = std::vector<std::string_view>;
  const std::string_view early =
      GENERATE("set {t}a dirty", "del {t}a", "move {t}a 3", "copy {t}a {t}c db 3", "flushdb", "swapdb 0 3");
  const Lines late = GENERATE(Lines{"flushdb"}, Lines{"swapdb 1 2", "set {t}a late"}, Lines{"swapdb 4 1", "flushdb"},
                              Lines{"del {t}a", "swapdb 1 2", "flushdb", "set {t}b late", "swapdb 2 1"});
  const bool was_decided = GENERATE(false, true);  // otherwise the early change is rolled back
  const bool late_commits = GENERATE(false, true);
  CAPTURE(early, late, was_decided, late_commits);
  const auto fill = [](Session& one) {
    one.slots = {{kFrozenSlot, kFrozenSlot}};
    for (const uint8_t db : {2, 1, 0}) {
      one.db = db;
      one.Run({"mset", "{t}a", concat("a", int{db}), "{t}b", concat("b", int{db})});
    }
  };
  Session at_cut, session;
  fill(at_cut);
  fill(session);
  if (was_decided) at_cut.Line(std::string(early));
  Undo early_undo, late_undo;
  session.database.record(&early_undo);
  if (!was_decided) session.Line(std::string(early));
  Snapshot::Start start;
  start.unsettled = {&kFrozenSlot, 1};
  CheckedSnapshot checked(session, start, export_frozen_slot(at_cut));

  session.database.record(late_commits ? nullptr : &late_undo);
  session.db = 1;
  for (const std::string_view line : late) REQUIRE_FALSE(session.Line(std::string(line)).starts_with('-'));
  session.database.record(nullptr);
  session.database.roll_back(late_undo);
  checked.step(50'000);
  CHECK_FALSE(checked.snapshot.is_done());

  session.database.roll_back(early_undo);
  session.db = 0;
  session.database.store().set_cut(0);
  if (was_decided) session.Line(std::string(early));
  session.database.store().set_cut(1);
  checked.snapshot.settle(kFrozenSlot);
  checked.finish();
}

TEST_CASE("Snapshot: it fails if a database gets an early change after a late swap", "[backup-decided]") {
  Session session;
  session.slots = {{kFrozenSlot, kFrozenSlot}};
  session.Line("set {t}a old");
  Snapshot::Start start;
  start.unsettled = {&kFrozenSlot, 1};
  const CheckedSnapshot checked(session, start, {});
  session.Line("swapdb 1 0");
  session.database.store().set_cut(0);
  session.Line("set {t}a early");
  CHECK(checked.snapshot.fault() == Snapshot::Fault::early_change);
}

TEST_CASE("Snapshot: it fails at its limit, and gives all memory back", "[backup-yields]") {
  Session session;
  const auto set_all = [&] {
    for (int i = 0; i < 300; ++i) session.Run({"set", concat(i), std::string(i % 100 == 0 ? 300'000 : 1000, 'v')});
  };
  set_all();
  const uint64_t bytes = session.database.memory_bytes();
  Snapshot granted(session.database.store(), at_next_cut(session, {}));
  Snapshot limited(session.database.store(), at_next_cut(session, {}));
  granted.set_limit(0, 2 * bytes);
  limited.set_limit(bytes + bytes / 2, 0);
  set_all();
  CHECK(limited.fault() == Snapshot::Fault::too_large);
  CHECK(limited.held_bytes() == 0);
  CHECK(session.database.memory_bytes() < bytes + 100);
  REQUIRE(granted.fault() == Snapshot::Fault::none);
  free_all_garbage(session.database);
  CHECK(session.database.memory_bytes() == bytes);
  Snapshot::Piece piece;
  while (!granted.is_done()) granted.has_long() ? granted.read_long(9000, piece) : granted.read(9000, piece);
  CHECK(piece.keys == 300);
}

TEST_CASE("Snapshot: the copies for one op count together, before the op has freed anything", "[backup-yields]") {
  using Words = std::pair<std::string_view, std::string_view>;
  const auto [adding, removing] =
      GENERATE(Words{"rpush k ", "ltrim k 0 0"}, Words{"zadd k 1 ", "zremrangebyrank k 1 -1"},
               Words{"xadd k * f ", "xtrim k maxlen 1"});
  Session session;
  for (int i = 0; i < 100; ++i) session.Line(concat(adding, i, std::string(1000, 'v')));
  Snapshot first(session.database.store(), at_next_cut(session, {}));
  Snapshot second(session.database.store(), at_next_cut(session, {}));
  for (Snapshot* snapshot : {&first, &second}) snapshot->set_limit(0, 150'000);
  session.Line(std::string(removing));
  CHECK(first.fault() == Snapshot::Fault::none);
  CHECK(second.fault() == Snapshot::Fault::too_large);
}

TEST_CASE("Undo.cut: a log has the number of its first step until it is empty") {
  Session session;
  KeyStore& store = session.database.store();
  const auto write = [&](Undo& undo, uint64_t cut) {
    store.set_cut(cut);
    store.record(&undo);
    session.Line("incr k");
    store.record(nullptr);
  };
  Undo first, second, both;
  write(first, 3);
  write(first, 4);
  second.follow(first);
  write(second, 5);
  CHECK(second.cut() == 3);
  both.append(first);
  both.append(second);
  CHECK(both.cut() == 3);
  CHECK(first.cut() == UINT64_MAX);
  store.roll_back(both);
  CHECK(both.cut() == UINT64_MAX);
  CHECK(store.cut() == 5);
}

}  // namespace chainring::engine
