// Snapshots of the locks: in pieces while locks change, and as the start of another coordinator [snapshot-pieces].

#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

using Piece = raft::StateMachine::Piece;

constexpr uint64_t kBusyNames = 40;

// A request on one or two of kBusyNames locks.
std::string random_lock_line(Random& random) {
  static constexpr std::string_view kLines[] = {"SET %k %v PX %t",
                                                "SET %k %v NX",
                                                "APPEND %k %v",
                                                "DEL %k %k",
                                                "PEXPIRE %k %t",
                                                "PERSIST %k",
                                                "RENAME %k %k",
                                                "COPY %k %k REPLACE",
                                                "COPY %k %k DB 2",
                                                "MOVE %k 2",
                                                "HINCRBY %k %v 1",
                                                "HPEXPIRE %k %t FIELDS 1 %v",
                                                "HDEL %k %v",
                                                "HGETALL %k",
                                                "RPUSH %k %v",
                                                "LMOVE %k %k LEFT RIGHT",
                                                "LOCK ACQUIRE %k %v TTL %t",
                                                "LOCK ACQUIRE %k %v TTL %t WITH %k",
                                                "LOCK ACQUIRE %k %v TTL %t SHARED",
                                                "LOCK ACQUIRE %k %v TTL %t SHARED MOST 2",
                                                "LOCK RENEW %k %v TTL %t",
                                                "LOCK RELEASE %k %v",
                                                "LOCK TOKEN %k %v",
                                                "LOCK BREAK %k"};
  std::string line(kLines[random.below(std::size(kLines))]);
  for (size_t at = line.find('%'); at != std::string::npos; at = line.find('%')) {
    const char kind = line[at + 1];
    line.replace(at, 2,
                 kind == 'k' ? concat("lock:", random.below(kBusyNames))
                             : concat(kind == 'v' ? random.below(3) : 1 + random.below(100)));
  }
  return line;
}

void change_at_random(LockFixture& f, Random& random, int requests) {
  for (int i = 0; i < requests; ++i) {
    f.submit(random_lock_line(random), f.requests + 1, f.requests < 50 ? 0 : f.requests - 50);
    if (random.percent(20)) f.settle();
    if (random.percent(10)) f.advance(static_cast<Millis>(random.below(20)));
  }
  f.settle();
}

// The snapshot as a coordinator writes it that has restored it, so that the order of its records does not matter.
std::string normalized(std::string_view snapshot) {
  State state;
  const Status restored = state.restore(snapshot);
  INFO(restored.message());
  REQUIRE(restored.ok());
  return state.snapshot();
}

TEST_CASE("LockSpace.continue_snapshot: the pieces show the locks as they were at the beginning", "[snapshot-pieces]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 25));
  CAPTURE(seed);
  SeededRandom random(seed);
  LockFixture f;
  for (int snapshots = 0; snapshots < 3; ++snapshots) {
    change_at_random(f, random, 150);
    if (random.percent(30)) f.state.begin_snapshot();  // one that is given up
    change_at_random(f, random, 10);
    std::string expected, pieces, rewritten;
    ByteWriter whole(expected), head(pieces), again(rewritten);
    f.locks().write(whole);
    f.state.locks().begin_snapshot(head);
    do {
      change_at_random(f, random, 15);
    } while (!f.state.locks().continue_snapshot(pieces, 2));
    LockSpace restored;
    ByteReader in(pieces);
    restored.read(in);
    REQUIRE(in.complete());
    restored.write(again);
    REQUIRE((rewritten == expected));
  }
}

TEST_CASE("State.continue_snapshot: a large state takes several pieces, and LOCK FLUSH abandons them",
          "[snapshot-pieces]") {
  SeededRandom random(1);
  LockFixture f;
  f.limit_locks(100'000);
  for (int i = 0; i < 10'000; ++i) f.submit(concat("SET lock:many", i, " me PX ", 1000 + i % 7 * 1000));
  change_at_random(f, random, 100);
  const std::string expected = f.state.snapshot();
  std::string written;
  f.state.begin_snapshot();
  REQUIRE(f.state.continue_snapshot(written) == Piece::more);
  change_at_random(f, random, 100);
  f.apply(encode_entry(register_entry("n1", 101)));
  f.pass(2000);
  REQUIRE(f.locks().count() < 9'000);
  SECTION("to the end") {
    Piece piece = Piece::more;
    while (piece == Piece::more) piece = f.state.continue_snapshot(written);
    REQUIRE(piece == Piece::last);
    CHECK((normalized(written) == expected));
  }
  SECTION("LOCK FLUSH") {
    f.run("LOCK FLUSH");
    f.run("SET lock:a me");
    REQUIRE(f.state.continue_snapshot(written) == Piece::abandoned);
    written.clear();
    f.state.begin_snapshot();
    REQUIRE(f.state.continue_snapshot(written) == Piece::last);
    CHECK((written == f.state.snapshot()));
  }
}

TEST_CASE("Locks: a follower that begins with any snapshot has the leader's state after every entry",
          "[deterministic-apply][one-entry]") {
  const uint64_t seed = GENERATE(range<uint64_t>(1, 25));
  CAPTURE(seed);
  SeededRandom random(seed);
  LockFixture leader, follower;
  for (int round = 0; round < 20; ++round) {
    change_at_random(leader, random, 60);
    for (const std::string& entry : std::exchange(leader.log, {})) follower.apply(entry);
    const std::string snapshot = follower.state.snapshot();
    REQUIRE((snapshot == leader.state.snapshot()));
    REQUIRE(follower.locks().bytes() == leader.locks().bytes());
    if (random.percent(30)) follower.restore(snapshot);
  }
}

}  // namespace
}  // namespace chainring::coordinator
