#include "node/keys/transaction_locks.h"

#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "base/random.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using Use = TransactionLocks::Use;
using Keys = std::vector<uint64_t>;

constexpr Slot kLockedSlot = 9;
const protocol::TransactionId kOne{1, 1, 1}, kTwo{1, 1, 2};

}  // namespace

TEST_CASE("TransactionLocks: a claim keeps writers and other transactions away, a recorded lock also readers",
          "[key-isolation]") {
  TransactionLocks locks;
  CHECK(locks.is_free(kLockedSlot, Keys{1}, Use::lock));
  locks.claim(kLockedSlot, kOne, Keys{1, 2});
  CHECK(locks.is_free(kLockedSlot, Keys{1}, Use::read));
  CHECK_FALSE(locks.is_free(kLockedSlot, Keys{1}, Use::write));
  CHECK_FALSE(locks.is_free(kLockedSlot, Keys{3, 2}, Use::lock));
  CHECK(locks.is_free(kLockedSlot, Keys{3}, Use::write));
  CHECK_FALSE(locks.is_free(kLockedSlot, Keys{}, Use::write));  // all keys of the slot
  CHECK(locks.is_free(kLockedSlot + 1, Keys{1}, Use::write));

  locks.set_recorded(kLockedSlot, {{kTwo, {5}}});
  CHECK_FALSE(locks.is_free(kLockedSlot, Keys{5}, Use::read));
  CHECK(locks.hides(kLockedSlot, Keys{5}));
  CHECK_FALSE(locks.hides(kLockedSlot, Keys{1}));
  CHECK(locks.is_recorded(kLockedSlot, kTwo));

  locks.release(kLockedSlot, kOne);
  CHECK(locks.is_free(kLockedSlot, Keys{1}, Use::write));
  locks.set_recorded(kLockedSlot, {});
  CHECK_FALSE(locks.any(kLockedSlot));
}

TEST_CASE("TransactionLocks: who needs the same keys goes in the order of arrival, others pass", "[key-queue]") {
  TransactionLocks locks;
  locks.claim(kLockedSlot, kOne, Keys{1});
  const uint64_t first = locks.join(kLockedSlot, Keys{1, 2}, Use::lock);
  const uint64_t second = locks.join(kLockedSlot, Keys{2}, Use::write);
  const uint64_t other = locks.join(kLockedSlot, Keys{3}, Use::write);
  CHECK_FALSE(locks.is_free(kLockedSlot, Keys{2}, Use::write));  // it would pass the first
  CHECK(locks.is_free(kLockedSlot, Keys{2}, Use::read));
  CHECK_FALSE(locks.may_go(kLockedSlot, first));
  CHECK_FALSE(locks.may_go(kLockedSlot, second));
  CHECK(locks.may_go(kLockedSlot, other));
  const uint64_t before = locks.changes();
  locks.release(kLockedSlot, kOne);
  CHECK(locks.changes() > before);
  CHECK(locks.may_go(kLockedSlot, first));
  CHECK_FALSE(locks.may_go(kLockedSlot, second));
  locks.leave(kLockedSlot, first);
  CHECK(locks.may_go(kLockedSlot, second));
  locks.forget(kLockedSlot);
  CHECK(locks.may_go(kLockedSlot, second));
}

TEST_CASE("TransactionLocks: a release wakes only the next transaction for each key", "[wake-next]") {
  TransactionLocks locks;
  std::string woken;
  const auto join = [&](char name, const Keys& keys) {
    return locks.join(kLockedSlot, keys, Use::lock, [&woken, name] { woken += name; });
  };
  locks.claim(kLockedSlot, kOne, Keys{1});
  locks.set_recorded(kLockedSlot, {{kTwo, Keys{2}}});
  const uint64_t first = join('a', Keys{1});
  join('b', Keys{1});
  join('c', Keys{1});
  join('d', Keys{2});
  join('e', Keys{2});
  locks.release(kLockedSlot, kOne);
  CHECK(std::exchange(woken, {}) == "a");
  locks.leave(kLockedSlot, first);
  CHECK(std::exchange(woken, {}) == "b");
  locks.set_recorded(kLockedSlot, {});
  CHECK(std::exchange(woken, {}) == "d");
  locks.forget(kLockedSlot);
  CHECK(woken == "bcde");
}

TEST_CASE("TransactionLocks: every transaction that may go has been woken", "[wake-next]") {
  struct InLine {
    uint64_t ticket = 0;
    bool sleeps = false;
  };
  SeededRandom random(1);
  const auto some_keys = [&] { return random.percent(10) ? Keys{} : Keys{random.below(3), 3 + random.below(3)}; };
  TransactionLocks locks;
  std::map<int, InLine> line;
  size_t gone = 0;
  for (int step = 0; step < 20'000; ++step) {
    const uint64_t action = random.below(7);
    const protocol::TransactionId id = random.percent(50) ? kOne : kTwo;
    if (action == 0) locks.claim(kLockedSlot, id, some_keys());
    if (action == 1) locks.release(kLockedSlot, id);
    if (action == 2) locks.set_recorded(kLockedSlot, {{id, some_keys()}});
    if (action == 3) locks.set_recorded(kLockedSlot, {});
    if (action == 4)
      line[step].ticket = locks.join(kLockedSlot, some_keys(), random.percent(50) ? Use::read : Use::write);
    if (action == 5) {
      const uint64_t ticket =
          locks.join(kLockedSlot, some_keys(), Use::lock, [&line, step] { line.at(step).sleeps = false; });
      line[step] = {ticket, !locks.may_go(kLockedSlot, ticket)};
    }
    if (line.size() > 4 || (action == 6 && !line.empty())) {
      const auto leaving = std::next(line.begin(), static_cast<std::ptrdiff_t>(random.below(line.size())));
      locks.leave(kLockedSlot, leaving->second.ticket);
      line.erase(leaving);
      ++gone;
    }
    for (const auto& [since, waiting] : line)
      REQUIRE_FALSE((waiting.sleeps && locks.may_go(kLockedSlot, waiting.ticket)));
  }
  CHECK(gone > 1000);
}

TEST_CASE("TransactionLocks: who has a claim in the slot passes the line, and nobody else a reader", "[no-deadlock]") {
  TransactionLocks locks;
  locks.claim(kLockedSlot, kOne, Keys{1});
  locks.hide(kLockedSlot, kOne);
  const uint64_t reader = locks.join(kLockedSlot, Keys{1, 2}, Use::read);
  CHECK_FALSE(locks.may_go(kLockedSlot, reader));
  CHECK(locks.may_claim(kLockedSlot, kOne, Keys{2}));
  CHECK_FALSE(locks.may_claim(kLockedSlot, kTwo, Keys{2}));
  locks.claim(kLockedSlot, kTwo, Keys{3});
  CHECK_FALSE(locks.may_claim(kLockedSlot, kOne, Keys{3}));
  CHECK_FALSE(locks.may_claim(kLockedSlot, kOne, Keys{}));
}

}  // namespace chainring::node
