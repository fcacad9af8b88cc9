#include "coordinator/locks/lock_waiters.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("LockWaiters: a client counts once, until it gets the lock or asks no more") {
  using Words = std::vector<std::string_view>;
  const auto command = [](const Words& words) { return LockCommand{protocol::find_command(words), words}; };
  const Words ann{"SET", "lock:a", "ann", "NX"}, bob{"LOCK", "ACQUIRE", "lock:a", "bob", "TTL", "9"};
  LockWaiters waiters;
  waiters.tick(0);
  waiters.note_unchanged(command({"SETNX", "lock:a", "another token"}), 1);
  waiters.note_unchanged(command(bob), 2);
  waiters.note_unchanged(command({"GET", "lock:a"}), 3);
  waiters.note_unchanged(command({"SET", "lock:b", "cy", "XX"}), 4);
  waiters.tick(LockWaiters::kPeriod);
  waiters.note_unchanged(command(ann), 1);
  CHECK(waiters.count() == 2);
  waiters.tick(2 * LockWaiters::kPeriod);
  CHECK(waiters.count() == 1);
  waiters.note_proposed(command(ann), 1);
  CHECK(waiters.count() == 0);
}

}  // namespace chainring::coordinator
