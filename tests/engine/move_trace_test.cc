// The traces of moved keys in one database.
#include "engine/change/move_trace.h"

#include "base/text.h"
#include "engine/change/told_changes.h"
#include "engine/keyspace/key_store.h"
#include "engine/step.h"
#include "tests/engine/rdb/slot_files.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

// A slot with a fallback of `k` in each of the databases 0 and 1, and with an arrival note of `came`.
struct TracedSlot : Session {
  using Kind = protocol::Step::Kind;
  static constexpr Slot kTraced = 5;
  static constexpr uint64_t kEra = 3;

  TracedSlot() {
    slot = kTraced;
    Line("set k owner nx px 900");
    db = 1;
    Run({"rpush", "k", "short", std::string(3'000'000, 'x')});
    for (uint8_t in = 0; in < 2; ++in) run(Kind::keep_fallback, in, {"k", ""});
    run(Kind::note_arrival, 0, {"came", ""});
  }

  std::string run(Kind kind, uint8_t in, std::vector<std::string_view> args, uint64_t era = kEra) {
    protocol::Step step{kind, kTraced, in, std::move(args)};
    step.hashes = {era};
    const protocol::SlotRange here[] = {{kTraced, kTraced}};
    ExecContext context;
    context.slot = kTraced;
    context.slots = here;
    std::string result;
    REQUIRE(run_step(database, step, parse_step(step).value(), context, result, made).ok());
    return result;
  }

  // The databases that have a fallback of `k`, each with the size of its value.
  std::string fallbacks(uint64_t era = kEra) {
    std::string text;
    const auto found = decode<std::vector<FoundKey>>(run(Kind::find, 0, {"k"}, era)).value();
    for (const FoundKey& one : found)
      append_text(text, one.db - FoundKey::kFallback, one.bytes > 1000 ? " long," : " short,");
    return text;
  }

  Ops made;
};

TEST_CASE("MoveTrace: neither clients, expiry nor eviction see a trace", "[moved-keys-durable]") {
  TracedSlot traced;
  CHECK(traced.fallbacks() == "0 short,1 long,");
  CHECK(traced.fallbacks(TracedSlot::kEra + 2).empty());
  CHECK(traced.database.counts().keys == 0);
  CHECK(traced.database.protected_keys().bytes == 0);
  CHECK(traced.database.earliest_deadline() == kNoDeadline);
  CopyCursor cursor;
  CHECK(traced.database.walk(TracedSlot::kTraced, cursor, SIZE_MAX, [](std::string_view) {}) == 0);
  for_each_told_change(
      traced.made.bytes_of(TracedSlot::kTraced), [](uint8_t, std::string_view key) { CHECK(key == "k"); }, [] {});
  traced.database.clear_slot(TracedSlot::kTraced);
  CHECK(traced.database.store().in_flight_bytes() == 0);
}

TEST_CASE("MoveTrace: commands on whole databases apply to fallbacks, and spare arrival notes",
          "[moved-keys-durable]") {
  TracedSlot traced;
  const auto after = [&](std::vector<std::string_view> command) {
    traced.run(TracedSlot::Kind::run, 0, std::move(command));
    return traced.fallbacks();
  };
  CHECK(after({"FLUSHALL", "wrong"}) == "0 short,1 long,");
  CHECK(after({"SWAPDB", "1", "1"}) == "0 short,1 long,");
  CHECK(after({"SWAPDB", "0", "1"}) == "0 long,1 short,");
  CHECK(after({"FLUSHDB"}) == "1 short,");
  CHECK(after({"FLUSHALL"}).empty());
  CHECK(traced.database.store().trace_bytes(kFallbackDatabase) == 0);
  CHECK(traced.database.store().trace_bytes(kArrivalDatabase) != 0);
}

TEST_CASE("MoveTrace: copies and saved slots have the traces", "[moved-keys-durable]") {
  constexpr Slot kSaved[] = {TracedSlot::kTraced};
  TracedSlot traced;
  Session other;
  SECTION("a copy") {
    for (CopyCursor cursor; !cursor.at_end();) {
      std::string ops;
      static_cast<void>(traced.database.copy_out(kSaved[0], cursor, 1000, ops));
      REQUIRE(other.database.apply(kSaved[0], ops).ok());
    }
  }
  SECTION("a file") { REQUIRE(load_slots(other.database, source_of(saved_slots(traced.database, kSaved))).ok()); }
  CHECK(other.database.keys_in(kSaved[0], kFallbackDatabase, SIZE_MAX).size() == 2);
  CHECK(other.database.digest(kSaved[0]) == traced.database.digest(kSaved[0]));
}

TEST_CASE("MoveTrace.name: its form never changes", "[log-format]") {
  CHECK(MoveTrace{3, 7, "k"}.name() == std::string("\3\0\0\0\0\0\0\0\7\1k", 11));
}

}  // namespace
}  // namespace chainring::engine
