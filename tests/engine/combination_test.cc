// Each member computes a long result of BITOP or COPY for itself [combined-everywhere].
#include "engine/string/combination.h"

#include <string>

#include "base/text.h"
#include "engine/change/pieces.h"
#include "engine/keyspace/key_store.h"
#include "engine/keyspace/undo.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

constexpr Slot kCombinedSlot = 7629;

void add_bitmaps(Session& session, size_t size) {
  session.slot = kCombinedSlot;
  std::string text;
  while (text.size() < size + 2) append_text(text, text.size() * text.size());
  session.Run({"set", "long", std::string_view(text).substr(0, size), "px", "9000"});
  session.Run({"set", "half", std::string_view(text).substr(1, size / 2 + 1), "px", "8000"});
  session.Line("set number 12345");
  session.Line("sadd members a");
}

std::string combining_ops(Session& session, std::string_view line) {
  session.members_may_compute = true;
  REQUIRE_FALSE(session.Line(line).starts_with('-'));
  return session.ops.slots().front().bytes;
}

TEST_CASE("combine_everywhere: short ops give the result that would have travelled", "[combined-everywhere]") {
  const std::string_view line =
      GENERATE("bitop and to long half", "bitop or half number half long", "bitop xor to to long", "bitop or long long",
               "bitop not members long", "bitop diff half half long", "bitop diff1 number number long half",
               "bitop andor long half none long", "bitop one to long half long number", "copy long half db 3",
               "copy long members replace");
  CAPTURE(line);
  Session sending, head, member;
  for (Session* const session : {&sending, &head, &member}) add_bitmaps(*session, 270'000);
  const uint64_t before = head.database.digest(kCombinedSlot);
  sending.Line(line);
  Undo undo;
  head.database.record(&undo);
  const std::string ops = combining_ops(head, line);
  head.database.record(nullptr);
  CHECK(ops.size() < 200);
  REQUIRE(member.database.apply(kCombinedSlot, ops).ok());
  CHECK(head.database.digest(kCombinedSlot) == sending.database.digest(kCombinedSlot));
  CHECK(member.database.digest(kCombinedSlot) == sending.database.digest(kCombinedSlot));
  head.database.roll_back(undo);
  CHECK(head.database.digest(kCombinedSlot) == before);
}

TEST_CASE("PFMERGE: each member computes a dense result", "[combined-everywhere]") {
  const std::string_view line =
      GENERATE("pfmerge new sparse none dense", "pfmerge sparse dense", "pfmerge dense sparse");
  Session sending, head;
  for (Session* const session : {&sending, &head}) {
    session->slot = kCombinedSlot;
    session->Run({"set", "dense", "HYLL" + std::string(12, '\0') + std::string(12288, '\x41')});
    session->Line("pfadd sparse a b c d e f");
    session->Line("expire sparse 100");
  }
  sending.Line(line);
  CHECK(combining_ops(head, line).size() < 100);
  CHECK(head.database.digest(kCombinedSlot) == sending.database.digest(kCombinedSlot));
}

TEST_CASE("combine_everywhere: the ops count as long as their work", "[combined-everywhere][short-records]") {
  Session head;
  head.Line("setbit k 50000000 1");
  CHECK(is_long(combining_ops(head, "bitop and k k k k")));
}

TEST_CASE("combine_everywhere: later results of a script count with their bytes", "[combined-everywhere]") {
  Session head;
  head.slot = kCombinedSlot;
  head.Line("setbit k 39999 1");
  const size_t bytes = combining_ops(head, "eval for\ti=1,3\tdo\tredis.call('bitop','not','{k}'..i,'k')end 1 k").size();
  CHECK(bytes / 5000 == 2);
}

TEST_CASE("COPY: a clone counts as work, and the list that it replaces is freed at once", "[combined-everywhere]") {
  Session member;
  member.slot = kCombinedSlot;
  const std::string element(1000, 'v');
  for (int i = 0; i < 800; ++i) member.Run({"rpush", "list", element});
  const KeyStore& store = member.database.store();
  for (int i = 0; i < 3; ++i) {
    const uint64_t before = store.combined_nanos();
    CHECK(combining_ops(member, "copy list to replace").size() < 50);
    CHECK(store.combined_nanos() - before > 100'000);
    CHECK(store.garbage_bytes() == 0);
  }
}

TEST_CASE("combine_everywhere: the previous release gets the result", "[new-behaviour-waits]") {
  const ClusterVersion version(Release(), kGrowthVersion - 1);
  Session head;
  head.database.follow(version);
  add_bitmaps(head, 5000);
  CHECK(combining_ops(head, "bitop not to long").size() > 5000);
}

TEST_CASE("copy_ops: a copy gets a combination whichever of its keys it has", "[combined-everywhere][copy-stream]") {
  const std::string_view then = GENERATE("get number", "setrange to 7 x", "set to 1", "del to", "rename to number",
                                         "swapdb 0 1", "bitop not long to");
  const int steps = GENERATE(range(0, 12));
  CAPTURE(then, steps);
  Session source, copy;
  add_bitmaps(source, 5000);
  source.Line("copy half to");
  CopyCursor cursor;
  cursor.piece_bytes = 2000;
  const auto walk = [&] {
    std::string ops;
    static_cast<void>(source.database.copy_out(kCombinedSlot, cursor, 1, ops));
    REQUIRE(copy.database.apply(kCombinedSlot, ops).ok());
  };
  for (int i = 0; i < steps; ++i) walk();
  std::string record = combining_ops(source, "bitop xor to to long half");
  source.Line(then);
  if (!source.ops.empty()) record += source.ops.bytes_of(kCombinedSlot);
  std::string told;
  source.database.copy_ops(kCombinedSlot, cursor, record, told);
  REQUIRE(copy.database.apply(kCombinedSlot, told).ok());
  while (!cursor.at_end()) walk();
  CHECK(copy.database.digest(kCombinedSlot) == source.database.digest(kCombinedSlot));
}

TEST_CASE("apply_combination: an op beyond the limits is refused") {
  Session session;
  add_bitmaps(session, 10);
  const auto applies = [&](const Combination& combination) {
    std::string op;
    append_op(op, {kStringCombine, 0, "long", encode(combination)});
    return session.database.apply(kCombinedSlot, op).ok();
  };
  CHECK(applies({BitOperation::invert, 0, 20, 5, {"half"}}));
  CHECK_FALSE(applies({static_cast<BitOperation>(8), 0, 0, 5, {"half"}}));
  CHECK_FALSE(applies({BitOperation::invert, kDatabaseCount, 0, 5, {"half"}}));
  CHECK_FALSE(applies({BitOperation::invert, 0, UINT32_MAX, 5, {"half"}}));
  CHECK_FALSE(applies({BitOperation::invert, 0, 0, 1 << 20, {"half"}}));
  CHECK_FALSE(applies({BitOperation::invert, 0, 0, 5, {}}));
  CHECK_FALSE(applies({BitOperation::invert, 0, 0, 5, std::vector<std::string_view>(17, "half")}));
  CHECK_FALSE(applies({BitOperation::invert, 0, 0, 5, {"members"}}));
  CHECK_FALSE(applies({std::nullopt, 0, 0, 5, {"half"}}));
  CHECK_FALSE(applies({std::nullopt, 0, 0, 5, {"none"}}));
}

}  // namespace
}  // namespace chainring::engine
