#include "coordinator/locks/lock_pollers.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("LockPollers: a client counts once, until it gets the lock or asks no more") {
  using Words = std::vector<std::string_view>;
  const auto command = [](const Words& words) { return LockCommand{protocol::find_command(words), words}; };
  const Words ann{"SET", "lock:a", "ann", "NX"}, bob{"LOCK", "ACQUIRE", "lock:a", "bob", "TTL", "9"};
  LockPollers pollers;
  pollers.tick(0);
  pollers.note(command({"SETNX", "lock:a", "another token"}), 0, 1, false);
  pollers.note(command(bob), 0, 2, false);
  pollers.note(command({"GET", "lock:a"}), 0, 3, false);
  pollers.note(command({"SET", "lock:b", "cy", "XX"}), 0, 4, false);
  pollers.tick(LockPollers::kPeriod);
  pollers.note(command(ann), 0, 1, false);
  CHECK(pollers.count() == 2);
  pollers.tick(2 * LockPollers::kPeriod);
  CHECK(pollers.count() == 1);
  pollers.note(command(ann), 0, 1, true);
  CHECK(pollers.count() == 0);
}

}  // namespace chainring::coordinator
