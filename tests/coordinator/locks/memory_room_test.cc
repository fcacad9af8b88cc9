// What counts in the memory of a coordinator, and what is refused at its limit [state-fits].

#include "coordinator/locks/memory_room.h"

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/text.h"
#include "coordinator/locks/disk_room.h"
#include "coordinator/state/entries/shared_entries.h"
#include "coordinator/state/script_space.h"
#include "coordinator/state/user_book.h"
#include "engine/script/catalogue.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr uint64_t kRoomLimit = 16 << 20, kRoomMargin = 1 << 20;

TEST_CASE("MemoryRoom.admits: new locks are refused first, and releases last", "[state-fits]") {
  MemoryRoom room;
  room.follow(0, kRoomLimit);
  const Growth fresh{.memory_bytes = 1}, of_holder{.may_serve_holder = true, .memory_bytes = 1};
  const Growth release{.memory_bytes = 1, .gives_up = true};
  CHECK(room.admits(kRoomLimit - 1, kRoomLimit, fresh));
  CHECK_FALSE(room.admits(kRoomLimit, kRoomLimit, fresh));
  CHECK(room.admits(kRoomLimit + kRoomMargin - 1, kRoomLimit, of_holder));
  CHECK_FALSE(room.admits(kRoomLimit + kRoomMargin, kRoomLimit, of_holder));
  CHECK(room.admits(kRoomLimit + 2 * kRoomMargin - 1, kRoomLimit, release));
  CHECK_FALSE(room.admits(kRoomLimit + 2 * kRoomMargin, kRoomLimit, release));
  CHECK(room.admits(10 * kRoomLimit, kRoomLimit, {}));
}

TEST_CASE("MemoryRoom.follow: the margins of a state that is too large only move down", "[state-fits]") {
  MemoryRoom room;
  const auto admits_at = [&](uint64_t used) {
    room.follow(used, kRoomLimit);
    return room.admits(used, kRoomLimit, {.may_serve_holder = true, .memory_bytes = 1});
  };
  CHECK(admits_at(3 * kRoomLimit));
  CHECK_FALSE(admits_at(3 * kRoomLimit + kRoomMargin));
  CHECK(admits_at(2 * kRoomLimit));
  CHECK_FALSE(admits_at(2 * kRoomLimit + kRoomMargin));
}

TEST_CASE("State.memory_bytes: tiny locks and their replies count with what surrounds them", "[state-fits]") {
  LockFixture f;
  const uint64_t empty = f.state.memory_bytes();
  for (int i = 0; i < 1000; ++i) f.run(concat("SET lock:{a}", i, " x"));
  const uint64_t with_locks = f.state.memory_bytes();
  CHECK(with_locks - empty > 300'000);
  for (uint64_t number = 1; number <= 1000; ++number) f.run("SET lock:{a}0 x", number);
  CHECK(f.state.memory_bytes() - with_locks > 100'000);
  CHECK(f.state.memory_bytes(2000) <= with_locks + 2000);  // replies alone never fill the memory
}

TEST_CASE("LockService: waiters and queued requests fit into the budget", "[state-fits]") {
  LockFixture f;
  f.memory_budget.in_flight = 100'000;
  f.run("LOCK ACQUIRE lock:a me TTL 60000");
  int waiters = 0;
  while (f.reply(f.wait(concat("LOCK ACQUIRE lock:a w", waiters, " TTL 60000 WAIT 60000"))) == "none")
    REQUIRE(++waiters < 100);
  CHECK(waiters > 30);
  CHECK_THAT(f.reply(f.requests), Catch::StartsWith("-TRYAGAIN"));
  int queued = 0;
  while (f.reply(f.submit("GET lock:a")) == "none") REQUIRE(++queued < 200);
  f.settle();
  CHECK(f.run("LOCK RELEASE lock:a me") == ":1\r\n");
  CHECK(f.reply(f.wait("LOCK ACQUIRE lock:a late TTL 60000 WAIT 60000")) == "none");
}

TEST_CASE("LockService: waiters and walks that have ended leave nothing in the budget", "[state-fits]") {
  LockFixture f;
  f.memory_budget.in_flight = 100'000;
  f.run("LOCK ACQUIRE lock:a w0 TTL 60000");
  for (int holder = 0; holder < 300; ++holder) {
    const uint64_t next = f.wait(concat("LOCK ACQUIRE lock:a w", holder + 1, " TTL 60000 WAIT 60000"));
    REQUIRE(f.run(concat("LOCK RELEASE lock:a w", holder)) == ":1\r\n");
    REQUIRE(f.reply(next) == granted(static_cast<uint64_t>(holder) + 2, 60000));
    REQUIRE_THAT(f.run("LOCK LIST"), Catch::Contains("lock:a"));
  }
}

TEST_CASE("ScriptSpace.memory_for: a library counts with its functions, and only what is new", "[state-fits]") {
  ScriptSpace space;
  ScriptsEntry entry;
  entry.verb = ScriptsVerb::load_library;
  entry.replace = true;
  entry.contents = encode(engine::FunctionLibrary{"lib", "short", {{"f", std::string(100'000, 'd'), 0}}});
  const uint64_t expected = space.memory_for(entry);
  CHECK(expected > 100'000);
  space.apply(entry);
  CHECK(space.memory_bytes() == expected);
  CHECK(space.memory_for(entry) == 0);
  entry.verb = ScriptsVerb::flush_libraries;
  space.apply(entry);
  CHECK(space.memory_bytes() == 0);
}

TEST_CASE("UserBook.memory_for: patterns count, and switching off or deleting adds nothing", "[state-fits]") {
  UserBook book;
  const UsersEntry entry{.lines = {"user a on ~a ~b ~c ~d +get"}};
  const uint64_t expected = book.memory_for(entry);
  CHECK(expected > book.memory_for({.lines = {"user a on ~a:b:c:d:e: +get"}}) + 1000);
  book.apply(entry, 1);
  CHECK(book.memory_bytes() == expected);
  CHECK(book.memory_for({.lines = {"user a off ~a ~b ~c ~d +get"}}) == 0);
  CHECK(book.memory_for({.deleted = {"a"}}) == 0);
}

}  // namespace
}  // namespace chainring::coordinator
