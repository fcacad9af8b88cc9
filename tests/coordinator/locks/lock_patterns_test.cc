// What the leader does with names while a lock pattern is added or removed [lock-patterns].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct Patterned : LockFixture {
  static protocol::PlacementRules rules(bool has_pattern) {
    if (!has_pattern) return {};
    return *protocol::PlacementRules::compile({protocol::kLockRuleMark + std::string("**:lock")});
  }
  // Whether the pattern is in force, and whether it will be after the change that is under way.
  void follow(bool in_force, bool next) {
    set_names(
        {state.ring().lock_prefixes(),
         in_force == next ? protocol::Placement(rules(in_force)) : protocol::Placement(rules(in_force), rules(next)),
         in_force && !next});
    settle();
  }
  [[nodiscard]] const PatternVerdict& verdict() const { return service->pattern_verdict(); }
};

TEST_CASE("Lock patterns: a name is a lock only while its pattern is in force", "[lock-patterns]") {
  Patterned f;
  const std::string refusal = protocol::error_reply(protocol::not_a_lock("job:lock"));
  f.follow(false, true);
  CHECK(f.run("SET job:lock me NX") == refusal);
  f.follow(true, true);
  CHECK(f.run("LOCK ACQUIRE job:lock me TTL 100") == granted(1, 100));
  CHECK(f.run("SET {job:lock}:queue me NX PX 100") == kOk);
  CHECK(f.run("GET job:locks").starts_with("-ERR"));
  const std::string mark = f.watch("other:lock");
  f.pass(100);
  f.follow(false, false);
  CHECK(f.run("LOCK ACQUIRE job:lock me TTL 100") == refusal);
  CHECK(f.exec({"SET lock:a me"}, {mark}) == "*-1\r\n");  // as data it may have changed
}

TEST_CASE("Lock patterns: a router with an older table takes its request elsewhere, before those behind it",
          "[lock-patterns][client-order]") {
  Patterned f;
  f.of_router = true;
  const uint64_t misplaced = f.submit("SET job:lock me NX", 1), behind = f.submit("SET lock:a me", 2);
  CHECK(f.await(misplaced) == "misplaced");
  CHECK(f.reply(behind) == "bounced");
  f.follow(true, true);
  CHECK(f.run("SET job:lock me NX", 1) == kOk);
}

TEST_CASE("Lock patterns: while one is removed its locks are renewed and released, but not granted",
          "[lock-patterns]") {
  Patterned f;
  f.follow(true, true);
  f.run("LOCK ACQUIRE job:lock me TTL 5000");
  const uint64_t waiter = f.wait("LOCK ACQUIRE job:lock you TTL 100 WAIT 9000");
  f.follow(true, false);
  for (const char* line : {"SET other:lock me NX", "LOCK ACQUIRE other:lock me TTL 5", "HSET other:lock field 1",
                           "COPY job:lock other:lock"}) {
    CAPTURE(line);
    CHECK(f.run(line).starts_with("-TRYAGAIN the pattern"));
  }
  CHECK(f.run("SET lock:also:lock me") == kOk);  // its prefix keeps it a lock
  CHECK(f.run("LOCK RENEW job:lock me TTL 6000") == granted(1, 6000));
  CHECK(f.exec({"PEXPIRE job:lock 7000", "SET {job:lock}:helper 1 PX 10"}) == "*2\r\n:1\r\n+OK\r\n");
  f.pass(10);
  CHECK(f.run("GET job:lock") == "$2\r\nme\r\n");
  CHECK(f.verdict() == PatternVerdict{true, std::nullopt});
  CHECK(f.run("LOCK RELEASE job:lock me") == ":1\r\n");
  CHECK(f.reply(waiter).starts_with("-TRYAGAIN the pattern"));
  f.pass(PatternRemoval::kRecheckInterval / kMicrosPerMilli);
  CHECK(f.verdict() == PatternVerdict{false, std::nullopt});
}

TEST_CASE("Lock patterns: a removal waits for locks that go soon, and is refused for others", "[lock-patterns]") {
  Patterned f;
  f.limit_locks(100'000);
  f.follow(true, true);
  for (uint64_t i = 0; i < LookBudget::kPerTurn / 2; ++i) f.submit(concat("SET lock:", i, " me"));  // for several turns
  f.db = 3;
  f.run("SET job:lock me PX 100");
  f.follow(true, false);
  CHECK(f.verdict() == PatternVerdict{true, std::nullopt});
  f.pass(100);
  f.pass(PatternRemoval::kRecheckInterval / kMicrosPerMilli);
  CHECK(f.verdict() == PatternVerdict{false, std::nullopt});

  f.follow(true, true);
  f.run(concat("SET job:lock me", GENERATE(false, true) ? " PX 3000" : ""));
  f.follow(true, false);
  f.pass(protocol::kHoldersWait / kMicrosPerMilli);
  CHECK(f.verdict() == PatternVerdict{false, "job:lock"});
}

TEST_CASE("Lock patterns: a removal sees the grant that was in flight when it began", "[lock-patterns]") {
  Patterned f;
  f.follow(true, true);
  f.submit("SET job:lock me");
  f.turn();
  f.set_names({{}, protocol::Placement(Patterned::rules(true), {}), true});
  f.turn();
  CHECK(f.verdict().is_open);
  f.settle();
  f.pass(protocol::kHoldersWait / kMicrosPerMilli);
  CHECK(f.verdict().in_the_way == "job:lock");
}

}  // namespace
}  // namespace chainring::coordinator
