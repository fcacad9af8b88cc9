#include "coordinator/locks/lock_waiters.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("LockWaiters: an owner counts once, until it gets the lock or asks no more") {
  using Words = std::vector<std::string_view>;
  const auto command = [](const Words& words) { return LockCommand{protocol::find_command(words), words}; };
  const Words ann{"SET", "lock:a", "ann", "NX"}, bob{"LOCK", "ACQUIRE", "lock:a", "bob", "TTL", "9"};
  LockWaiters waiters;
  waiters.tick(0);
  for (const Words& words : {ann, ann, bob, Words{"GET", "lock:a"}, Words{"SET", "lock:b", "cy", "XX"}}) {
    waiters.note_unchanged(command(words));
  }
  waiters.tick(LockWaiters::kPeriod);
  waiters.note_unchanged(command(ann));
  CHECK(waiters.count() == 2);
  waiters.tick(2 * LockWaiters::kPeriod);
  CHECK(waiters.count() == 1);
  waiters.note_proposed(command(ann));
  CHECK(waiters.count() == 0);
}

}  // namespace chainring::coordinator
