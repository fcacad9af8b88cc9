#include "node/keys/transaction_locks.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using Use = TransactionLocks::Use;
using Keys = std::vector<uint64_t>;

constexpr Slot kSlot = 9;
const protocol::TransactionId kOne{1, 1, 1}, kTwo{1, 1, 2};

}  // namespace

TEST_CASE("TransactionLocks: a claim keeps writers and other transactions away, a recorded lock also readers",
          "[key-isolation]") {
  TransactionLocks locks;
  CHECK(locks.is_free(kSlot, Keys{1}, Use::lock));
  locks.claim(kSlot, kOne, Keys{1, 2});
  CHECK(locks.is_free(kSlot, Keys{1}, Use::read));
  CHECK_FALSE(locks.is_free(kSlot, Keys{1}, Use::write));
  CHECK_FALSE(locks.is_free(kSlot, Keys{3, 2}, Use::lock));
  CHECK(locks.is_free(kSlot, Keys{3}, Use::write));
  CHECK_FALSE(locks.is_free(kSlot, Keys{}, Use::write));  // all keys of the slot
  CHECK(locks.is_free(kSlot + 1, Keys{1}, Use::write));

  locks.set_recorded(kSlot, {{kTwo, {5}}});
  CHECK_FALSE(locks.is_free(kSlot, Keys{5}, Use::read));
  CHECK(locks.hides(kSlot, Keys{5}));
  CHECK_FALSE(locks.hides(kSlot, Keys{1}));
  CHECK(locks.is_recorded(kSlot, kTwo));

  locks.release(kSlot, kOne);
  CHECK(locks.is_free(kSlot, Keys{1}, Use::write));
  locks.set_recorded(kSlot, {});
  CHECK_FALSE(locks.any(kSlot));
}

TEST_CASE("TransactionLocks: who needs the same keys goes in the order of arrival, others pass", "[key-queue]") {
  TransactionLocks locks;
  locks.claim(kSlot, kOne, Keys{1});
  const uint64_t first = locks.join(kSlot, Keys{1, 2}, Use::lock);
  const uint64_t second = locks.join(kSlot, Keys{2}, Use::write);
  const uint64_t other = locks.join(kSlot, Keys{3}, Use::write);
  CHECK_FALSE(locks.is_free(kSlot, Keys{2}, Use::write));  // it would pass the first
  CHECK(locks.is_free(kSlot, Keys{2}, Use::read));
  CHECK_FALSE(locks.may_go(kSlot, first));
  CHECK_FALSE(locks.may_go(kSlot, second));
  CHECK(locks.may_go(kSlot, other));
  const uint64_t before = locks.changes();
  locks.release(kSlot, kOne);
  CHECK(locks.changes() > before);
  CHECK(locks.may_go(kSlot, first));
  CHECK_FALSE(locks.may_go(kSlot, second));
  locks.leave(kSlot, first);
  CHECK(locks.may_go(kSlot, second));
  locks.forget(kSlot);
  CHECK(locks.may_go(kSlot, second));
}

TEST_CASE("TransactionLocks: who has a claim in the slot passes the line, and nobody else a reader", "[no-deadlock]") {
  TransactionLocks locks;
  locks.claim(kSlot, kOne, Keys{1});
  locks.hide(kSlot, kOne);
  const uint64_t reader = locks.join(kSlot, Keys{1, 2}, Use::read);
  CHECK_FALSE(locks.may_go(kSlot, reader));
  CHECK(locks.may_claim(kSlot, kOne, Keys{2}));
  CHECK_FALSE(locks.may_claim(kSlot, kTwo, Keys{2}));
  locks.claim(kSlot, kTwo, Keys{3});
  CHECK_FALSE(locks.may_claim(kSlot, kOne, Keys{3}));
  CHECK_FALSE(locks.may_claim(kSlot, kOne, Keys{}));
}

}  // namespace chainring::node
