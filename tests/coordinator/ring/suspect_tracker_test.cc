// Who is set aside when members accuse each other [gray-failure].

#include "coordinator/ring/suspect_tracker.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct GrayFixture : RingFixture {
  explicit GrayFixture(int members) : RingFixture(members) {
    Chain all;
    for (int id = 1; id <= members; ++id) {
      all.push_back(static_cast<MemberId>(id));
      leases.grant(static_cast<MemberId>(id), now);
    }
    place(all);
    book.follow(ring);
    pass(3 * kLease);
  }
  void accuse(MemberId by, const std::vector<MemberId>& whom) { gray.accused({false, by}, whom, now); }
  void accuse_by_router(uint64_t incarnation, const std::vector<MemberId>& whom) {
    gray.accused({true, incarnation}, whom, now);
  }
  // Who is set aside now; kNoMember for nobody.
  MemberId decide() {
    const auto exclusion = gray.decide(ring, leases, now);
    if (!exclusion) return kNoMember;
    leases.exclude(exclusion->member, exclusion->until);
    wait = exclusion->until - now;
    return exclusion->member;
  }
  // Repeats the accusations for a lease, which is how long a link may take to recover, and then decides.
  MemberId insist(const std::function<void()>& accuse_again) {
    for (int third = 0; third < 3; ++third, pass(kLease / 3)) accuse_again();
    accuse_again();
    return decide();
  }
  MemberId insist(MemberId by, MemberId whom) {
    return insist([&] { accuse(by, {whom}); });
  }
  // Time passes, and all leases are renewed in it.
  void pass(Micros time) {
    for (const Micros end = now + time; now < end;) {
      now = std::min(end, now + kLease / 3);
      for (const Member& member : ring.members()) leases.grant(member.listed.id, now);
    }
  }

  WitnessBook book;
  SuspectTracker gray{book, kLease};
  Micros wait = 0;
};

TEST_CASE("SuspectTracker.decide: of a link with one accuser the accused end goes") {
  GrayFixture f(3);
  CHECK(f.decide() == kNoMember);
  f.accuse(1, {2});
  CHECK(f.decide() == kNoMember);
  CHECK(f.insist(1, 2) == 2);
  CHECK(f.wait == GrowingWaits::kFirst);
}

TEST_CASE("SuspectTracker.decide: the end of more accused links goes, also when it is the one who accuses",
          "[gray-failure]") {
  GrayFixture f(4);
  f.accuse(1, {2, 3});
  f.accuse(4, {1});
  CHECK(f.decide() == 1);

  GrayFixture g(4);
  g.accuse(1, {2, 3});  // whom nobody else accuses
  CHECK(g.decide() == 1);
}

TEST_CASE("SuspectTracker.decide: nobody when everybody accuses and no single member explains it") {
  GrayFixture f(3);
  const auto all_accuse = [&] {
    f.accuse(1, {2});
    f.accuse(2, {3});
    f.accuse(3, {1});
  };
  CHECK(f.insist(all_accuse) == kNoMember);
  f.accuse(2, {});
  f.accuse(3, {});
  CHECK(f.decide() == 2);
}

TEST_CASE("SuspectTracker.decide: one at a time") {
  GrayFixture f(5);
  const auto two_accuse = [&] {
    f.accuse(1, {2});
    f.accuse(3, {4});
  };
  CHECK(f.insist(two_accuse) == 2);
  CHECK(f.decide() == kNoMember);  // it is still in the chains
  f.place({1, 3, 4, 5});
  CHECK(f.decide() == 4);
}

TEST_CASE("SuspectTracker.decide: what has lapsed, what shares no chain and what is not said again does not count") {
  GrayFixture f(3);
  f.add("n4");
  f.leases.grant(4, f.now);
  CHECK(f.insist(4, 2) == kNoMember);
  f.accuse(1, {2});
  f.pass(RingFixture::kLease);
  CHECK(f.decide() == kNoMember);
  f.accuse(1, {2});
  f.let_leases_end();
  f.leases.grant(1, f.now);
  f.accuse(1, {2});
  CHECK(f.decide() == kNoMember);
}

TEST_CASE("SuspectTracker.decide: those who have just come back are given time to be dialled again") {
  GrayFixture f(3);
  f.let_leases_end();
  f.pass(RingFixture::kLease);
  CHECK(f.insist(1, 2) == kNoMember);
  f.pass(RingFixture::kLease);
  CHECK(f.insist(1, 2) == 2);
}

TEST_CASE("SuspectTracker.decide: a router's word counts, unless it is the router that reaches nobody") {
  GrayFixture f(3);
  CHECK(f.insist([&] { f.accuse_by_router(77, {1, 2}); }) == kNoMember);
  CHECK(f.insist([&] { f.accuse_by_router(77, {2}); }) == kNoMember);
  f.pass(kTroubleCountsFor);
  CHECK(f.insist([&] { f.accuse_by_router(77, {2}); }) == 2);
}

TEST_CASE("SuspectTracker.decide: a second copy goes late, and never for one router alone", "[second-copy]") {
  GrayFixture f(2);
  for (int lease = 0; lease < 10; ++lease) CHECK(f.insist([&] { f.accuse_by_router(77, {2}); }) == kNoMember);
  f.accuse_by_router(77, {});
  for (int lease = 0; lease < 3; ++lease) CHECK(f.insist(1, 2) == kNoMember);
  CHECK(f.insist(1, 2) == 2);
}

TEST_CASE("SuspectTracker.decide: earlier trouble with another host counts against the accuser", "[gray-failure]") {
  GrayFixture f(3);
  f.gray.on_report(3, {{{1, protocol::Contact::silent}}}, f.leases, f.now);
  const bool is_recent = GENERATE(true, false);
  f.pass(is_recent ? kTroubleCountsFor / 2 : kTroubleCountsFor);
  CHECK(f.insist(1, 2) == (is_recent ? 1 : 2));
}

TEST_CASE("SuspectTracker: who is accused again soon waits longer, and is forgiven after a while") {
  GrayFixture f(3);
  Micros expected = GrowingWaits::kFirst;
  for (int time = 0; time < 12; ++time) {
    REQUIRE(f.insist(1, 2) == 2);
    CHECK(f.wait == expected);
    expected = std::min(2 * expected, GrowingWaits::kMax);
    f.pass(f.wait);
  }
  f.pass(10 * f.wait);
  REQUIRE(f.insist(1, 2) == 2);
  CHECK(f.wait == GrowingWaits::kFirst);
}

}  // namespace
}  // namespace chainring::coordinator
