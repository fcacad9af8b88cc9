#include "node/transaction/key_locks.h"

#include "node/transaction/placement_hint.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

using Use = KeyLocks::Use;
using Keys = std::vector<uint64_t>;

constexpr Slot kSlot = 9;
const protocol::TransactionId kOne{1, 1, 1}, kTwo{1, 1, 2};

}  // namespace

TEST_CASE("KeyLocks: a claim keeps writers and other transactions away, a recorded lock also readers (T8, T11)",
          "[T8]") {
  KeyLocks locks;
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

TEST_CASE("KeyLocks: who needs the same keys goes in the order of arrival, others pass (T12)", "[T12]") {
  KeyLocks locks;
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

TEST_CASE("common_rule: gives both keys one tag, where a rule can") {
  CHECK(common_rule("cart:17:items", "cart:17:sum") == "cart:(*):**");
  CHECK(common_rule("shop:cart:17:items", "shop:cart:17:sum") == "shop:cart:(*):**");
  CHECK(common_rule("cart:17", "cart:18").empty());
  CHECK(common_rule("a", "b").empty());
}

}  // namespace chainring::node
