// The clauses of [lease-grant, new-incarnation] about leases, one by one.

#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

constexpr Micros kPatience = 1234;

TEST_CASE("LeaseBook.lapsed: not before the lease and the margin for drift have passed since the grant",
          "[lease-grant]") {
  RingFixture f(1);
  f.grant({1});
  f.now += RingFixture::kLease + RingFixture::kMargin - 1;
  REQUIRE_FALSE(f.leases.lapsed(1, f.now));
  REQUIRE(f.leases.next_end(f.now) == f.now + 1);
  f.now += 1;
  REQUIRE(f.leases.lapsed(1, f.now));
  REQUIRE(f.leases.next_end(f.now) == kNever);
}

TEST_CASE("LeaseBook.grant: prolongs, and an earlier grant does not shorten") {
  RingFixture f(1);
  f.grant({1});
  const Micros end = f.leases.ends(1);
  f.leases.grant(1, f.now + 100);
  REQUIRE(f.leases.ends(1) == end + 100);
  f.leases.grant(1, f.now);
  REQUIRE(f.leases.ends(1) == end + 100);
}

TEST_CASE("LeaseBook.end_early: shortens a lease, and never prolongs or creates one", "[early-failover]") {
  RingFixture f(2);
  f.grant({1});
  REQUIRE(f.leases.end_early(1, f.now + 10));
  CHECK(f.leases.next_end(f.now) == f.now + 10);
  CHECK_FALSE(f.leases.end_early(1, f.now + 20));
  CHECK(f.leases.lapsed(1, f.now + 10));
  CHECK_FALSE(f.leases.end_early(2, f.now + 10));
  CHECK(f.leases.lapsed(2, f.now));
}

TEST_CASE("LeaseBook.lapsed: a member that was never granted a lease has none") {
  RingFixture f(1);
  REQUIRE(f.leases.lapsed(1, f.now));
  REQUIRE(f.leases.ends(1) == 0);
}

TEST_CASE("LeaseBook: a new leader counts everybody's lease as granted when it began to lead, and then is patient",
          "[lease-grant]") {
  RingFixture f(3);
  f.set_state(3, protocol::MemberState::gone);
  f.inherit_leases(kPatience);
  REQUIRE_FALSE(f.leases.lapsed(1, f.now + RingFixture::kLease));
  const Micros end = f.now + RingFixture::kLease + kPatience + RingFixture::kMargin;
  REQUIRE(f.leases.ends(1) == end);
  REQUIRE_FALSE(f.leases.lapsed(2, end - 1));
  REQUIRE(f.leases.lapsed(2, end));
  REQUIRE(f.leases.lapsed(3, f.now));
}

TEST_CASE("LeaseBook.renewed_at: when the lease was granted, however patient the new leader is", "[new-incarnation]") {
  RingFixture f(2);
  f.inherit_leases(kPatience);
  CHECK(f.leases.renewed_at(1) == 0);
  f.leases.grant(1, f.now + 10);
  CHECK(f.leases.renewed_at(1) == f.now + 10);  // a later time would make a dead holder of a name look alive
}

TEST_CASE("LeaseBook.standing: fresh for half a lease, and silent after two thirds") {
  LeaseBook leases(600, 20);
  leases.grant(1, 1000);
  CHECK(leases.standing(1, 1299) == LeaseStanding::fresh);
  CHECK(leases.standing(1, 1300) == LeaseStanding::late);
  CHECK(leases.standing(1, 1400) == LeaseStanding::late);
  CHECK(leases.standing(1, 1401) == LeaseStanding::silent);
  leases.grant(1, 1401);
  CHECK(leases.standing(1, 1401) == LeaseStanding::fresh);
}

TEST_CASE("LeaseBook.standing: an inherited or prolonged lease is no renewal") {
  RingFixture f(1);
  f.inherit_leases(kPatience);
  CHECK(f.leases.standing(1, f.now) == LeaseStanding::silent);
  f.leases.grant(1, f.now);
  f.leases.move_end(1, f.now + 3 * RingFixture::kLease);
  CHECK(f.leases.standing(1, f.now + RingFixture::kLease) == LeaseStanding::silent);
}

TEST_CASE("may_be_granted: not while a stopped is owed for a change that names the member", "[lease-grant]") {
  RingFixture f(3);
  f.place({1, 2});
  const TableVersion placed = f.ring.version();
  const auto may = [&](MemberId member, TableVersion applied) {
    return may_be_granted(f.ring, *f.ring.member(member), applied);
  };
  REQUIRE(may(1, placed));
  f.intend({{5, 5, {2}}});
  REQUIRE_FALSE(may(1, placed));
  REQUIRE_FALSE(may(2, placed));
  REQUIRE(may(1, f.ring.version()));
  REQUIRE(may(3, 0));  // named by nothing
}

TEST_CASE("is_being_left: from the intention to do without a member until that is in force", "[gray-failure]") {
  RingFixture f(3);
  f.place({1, 2, 3});
  CHECK_FALSE(is_being_left(f.ring, 1));
  const Epoch epoch = f.intend({{0, 1, {2, 3}}});
  CHECK(is_being_left(f.ring, 1));
  CHECK_FALSE(is_being_left(f.ring, 2));
  f.activate(epoch);
  CHECK_FALSE(is_being_left(f.ring, 1));
}

TEST_CASE("may_be_granted: one that missed a change owes its promise also after the change is active") {
  RingFixture f(2);
  f.place({1, 2});
  const TableVersion before = f.ring.version();
  const Epoch epoch = f.intend({{0, kSlotCount - 1, {2}}});
  const TableVersion intended = f.ring.version();
  f.activate(epoch);
  REQUIRE_FALSE(may_be_granted(f.ring, *f.ring.member(1), before));
  REQUIRE(may_be_granted(f.ring, *f.ring.member(1), intended));
}

TEST_CASE("may_be_granted: never to an incarnation that a later one has replaced, or that is gone",
          "[new-incarnation]") {
  RingFixture f(2);
  f.place({1, 2});
  f.add("n1");
  REQUIRE_FALSE(may_be_granted(f.ring, *f.ring.member(1), f.ring.version()));
  REQUIRE(may_be_granted(f.ring, *f.ring.member(3), 0));
  f.set_state(2, protocol::MemberState::gone);
  REQUIRE_FALSE(may_be_granted(f.ring, *f.ring.member(2), f.ring.version()));
}

}  // namespace
}  // namespace chainring::coordinator
