#include "transfer/import_requests.h"

#include "base/text.h"
#include "tests/support/fixtures.h"

namespace chainring::transfer {
namespace {

struct Requested {
  explicit Requested(ImportOptions given = {}) : options(std::move(given)) {
    record.kind = engine::RdbRecord::Kind::key;
  }
  void piece(const char* key, engine::ValueType type, engine::Texts elements, bool first, bool last) {
    record.key = key;
    record.value.type = type;
    record.value.elements = std::move(elements);
    record.first = first;
    record.last = last;
    requests.add(record, {});
  }
  void end() { requests.add(engine::RdbRecord(), {}); }
  void answer(int count, std::string_view reply) {
    for (int i = 0; i < count; ++i) REQUIRE(requests.on_reply(reply).ok());
  }

  engine::RdbRecord record;
  std::string sent;
  ImportOptions options;
  ImportTotals totals;
  ImportRequests requests{options, totals, [this](std::span<const std::string_view> words) {
                            for (const std::string_view word : words) append_text(sent, word, ' ');
                            sent.back() = ';';
                          }};
};

}  // namespace

TEST_CASE("ImportRequests.add: a key that matches a lock pattern does not replace a held lock", "[lock-patterns]") {
  ImportOptions options;
  const auto patterns = protocol::PlacementRules::compile({concat(protocol::kLockRuleMark, "job:*")});
  options.locks.placement = protocol::Placement(*patterns);
  Requested run(options);
  run.piece("job:1", engine::ValueType::list, {"x"}, true, true);
  run.piece("other", engine::ValueType::list, {"x"}, true, true);
  run.end();
  CHECK(run.sent.starts_with("RESTORE job:1 "));
  CHECK_FALSE(contains(run.sent.substr(0, run.sent.find("other")), "REPLACE"));
  run.answer(1, "-BUSYKEY Target key name already exists.\r\n");
}

TEST_CASE("ImportRequests.on_reply: a long value is done only when its length is right") {
  Requested run;
  for (const char* key : {"a", "b"}) {
    run.piece(key, engine::ValueType::list, {"x"}, true, false);
    run.piece(key, engine::ValueType::list, {"y"}, false, true);
  }
  CHECK(run.sent.starts_with("UNLINK a;RPUSH a x;RPUSH a y;LLEN a;UNLINK b;"));
  run.answer(3, ":1\r\n");
  CHECK(run.requests.acknowledged().keys == 0);
  run.answer(4, ":2\r\n");
  CHECK(contains(run.requests.on_reply(":1\r\n").message(), "'b' is incomplete"));
  CHECK(run.requests.acknowledged().keys == 1);
}

TEST_CASE("ImportRequests.add: a long hash keeps its deadlines, and its database while the progress is noted") {
  Requested run;
  run.record.db = 3;
  run.record.deadline = 900;
  run.record.value.deadlines = {engine::kNoDeadline, 500};
  run.piece("h", engine::ValueType::hash, {"f", "1", "g", "2"}, true, false);
  run.requests.note_progress();
  run.record.value.deadlines.clear();
  run.piece("h", engine::ValueType::hash, {"i", "3"}, false, true);
  CHECK(run.sent ==
        "SELECT 3;UNLINK h;HSET h f 1 g 2;HPEXPIREAT h 500 FIELDS 1 g;"
        "SELECT 0;SET chainring:import 0 0 0;SELECT 3;HSET h i 3;PEXPIREAT h 900;");
}

TEST_CASE("ImportRequests.add: other keys of a slot go in one script, before the deadlines of their fields") {
  Requested run;
  run.record.payload = "p";
  for (const char* key : {"{a}1", "b", "{a}2"}) run.piece(key, engine::ValueType::hash, {"f", "v"}, true, true);
  CHECK(run.sent.empty());
  run.record.kind = engine::RdbRecord::Kind::field_deadlines;
  run.record.value.elements = {"f"};
  run.record.value.deadlines = {500};
  run.requests.add(run.record, {});
  CHECK(run.sent.ends_with("end 2 {a}1 {a}2 RESTORE p 0 RESTORE p 0;HPEXPIREAT {a}2 500 FIELDS 1 f;"));
  CHECK(run.requests.on_reply("-OOM no\r\n").message() == "'{a}1': OOM no");
}

TEST_CASE("ImportRequests.add: keys are gathered by the slot that the placement rules give them") {
  ImportOptions options;
  options.locks.placement = protocol::Placement(*protocol::PlacementRules::compile({"bull:(*):**"}));
  Requested run(options);
  run.record.value.text = "v";
  for (const char* key : {"bull:a:1", "bull:b:1", "bull:a:2"})
    run.piece(key, engine::ValueType::string, {}, true, true);
  run.end();
  CHECK(run.sent == "MSET bull:a:1 v bull:a:2 v;MSET bull:b:1 v;");
}

TEST_CASE("ImportRequests.add: short strings of a slot go together, and the progress does not pass them before") {
  Requested run;
  run.record.value.text = "v";
  const std::string large(2000, 'p');
  run.record.payload = large;
  for (const char* key : {"{a}1", "b", "{a}2"}) run.piece(key, engine::ValueType::string, {}, true, true);
  run.piece("c", engine::ValueType::set, {"x"}, true, true);
  run.record.offset = uint64_t{1} << 30;
  run.piece("d", engine::ValueType::set, {"x"}, true, true);
  CHECK(run.sent == concat("RESTORE c 0 ", large, " ABSTTL REPLACE;MSET {a}1 v {a}2 v;MSET b v;RESTORE d 0 ", large,
                           " ABSTTL REPLACE;"));
  for (const uint64_t done : {0u, 0u, 1u, 4u}) {
    run.answer(1, "+OK\r\n");
    CHECK(run.requests.acknowledged().keys == done);
  }
}

TEST_CASE("parse_import_progress: only of the same files") {
  CHECK(parse_import_progress("ab 7 5", 0xab).value().keys == 7);
  for (const char* other : {"", "abc 7 5", "ab 7", "ab x 5", "ab 7 5 3"})
    CHECK_FALSE(parse_import_progress(other, 0xab));
}

}  // namespace chainring::transfer
