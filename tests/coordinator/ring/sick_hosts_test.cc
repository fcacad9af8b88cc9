// What the leader makes of expired leases and of its witnesses' reports.

#include "coordinator/ring/sick_hosts.h"
#include "coordinator/ring/lapse_judge.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using protocol::Contact;

// All members are in one chain. Those that the leader hears renew their leases, and report what the test has set.
struct WitnessFixture : RingFixture {
  explicit WitnessFixture(int members = 3, uint32_t copies = 3) : RingFixture(members, copies) {
    for (const Member& member : ring.members()) heard.push_back(member.listed.id);
    place(heard);
    book.follow(ring);
    lapses.begin(now);
    pass(kLease);
  }
  void pass(Micros time) {
    for (const Micros end = now + time; now < end;) {
      now += 10 * kMicrosPerMilli;
      for (const MemberId witness : heard) {
        protocol::WitnessReport report{.grants = {grants_take, grants_take}};
        for (const MemberId id : book.witnesses_of(witness)) {
          const Micros takes = kMicrosPerMilli + late[id] + late[witness];
          report.watched.push_back({id, contact[{witness, id}], {takes, takes}});
        }
        book.on_report(witness, report);
        lapses.on_renewal(witness, now);
        leases.grant(witness, now);
      }
      lapses.judge(now, [this](const Member&) { return presence; });
      sick.judge(now);
    }
  }
  void hear_only(Chain members) {
    heard = std::move(members);
    pass(kLease + kMargin);
  }
  [[nodiscard]] bool hands_over() { return !lapses.take_reason_to_hand_over(now).empty(); }

  Chain heard;
  std::map<std::pair<MemberId, MemberId>, Contact> contact;
  std::map<MemberId, Micros> late;
  Micros grants_take = 0;
  LapseJudge::Presence presence = LapseJudge::Presence::linked;
  WitnessBook book;
  LapseJudge lapses{ring, leases, book};
  SickHosts sick{ring, leases, book, 25 * kMicrosPerMilli};
};

TEST_CASE("LapseJudge: a member fails at once only if two witnesses miss it too", "[second-opinion]") {
  WitnessFixture f;
  f.contact[{1, 3}] = Contact::silent;
  const bool both = GENERATE(false, true);
  if (both) f.contact[{2, 3}] = Contact::silent;
  f.hear_only({1, 2});
  CHECK(f.leases.lapsed(3, f.now) == both);
  CHECK_FALSE(f.hands_over());
  f.pass(kDoubtFor);
  CHECK(f.leases.lapsed(3, f.now));
}

TEST_CASE("LapseJudge: a chain is slow to give up its second copy, unless that process has ended", "[second-copy]") {
  const uint32_t copies = GENERATE(2u, 3u);
  WitnessFixture f(2, copies);
  const bool has_ended = GENERATE(false, true);
  f.presence = LapseJudge::Presence::unlinked;
  f.contact[{1, 2}] = has_ended ? Contact::refused : Contact::silent;
  f.hear_only({1});
  CHECK(f.leases.lapsed(2, f.now) == (has_ended || copies == 2));
  f.pass(kDoubtFor);
  CHECK(f.leases.lapsed(2, f.now));
}

TEST_CASE("LapseJudge: a refused witness proves no exit while another witness hears the node", "[second-opinion]") {
  WitnessFixture f;
  f.presence = LapseJudge::Presence::unlinked;
  f.contact[{1, 3}] = Contact::refused;
  f.hear_only({1, 2});
  CHECK_FALSE(f.leases.lapsed(3, f.now));
}

TEST_CASE("LapseJudge: a leader that misses two hosts hands over, but not again at once", "[leader-doubts-itself]") {
  WitnessFixture f;
  if (GENERATE(false, true)) {
    f.hear_only({1});
  } else {
    f.hear_only({1, 2});
    f.hear_only({1, 2, 3});
    CHECK_FALSE(f.hands_over());
    f.hear_only({1, 3});
  }
  CHECK(f.hands_over());
  CHECK_FALSE(f.hands_over());
  CHECK_FALSE(f.leases.lapsed(2, f.now));
  CHECK(f.lapses.tries_to_hand_over(f.now + kDoubtFor - 1));
  CHECK_FALSE(f.lapses.tries_to_hand_over(f.now + kDoubtFor));
  f.lapses.begin(f.now);
  CHECK_FALSE(f.lapses.tries_to_hand_over(f.now));
}

TEST_CASE("LapseJudge: a leader whose grants are late hands over, unless all is slow", "[leader-doubts-itself]") {
  WitnessFixture f;
  f.grants_take = 200 * kMicrosPerMilli;
  const bool all_is_slow = GENERATE(false, true);
  if (all_is_slow) f.late[1] = f.late[2] = f.late[3] = 50 * kMicrosPerMilli;
  f.pass(6 * kMicrosPerSecond);
  CHECK(f.hands_over() != all_is_slow);
}

TEST_CASE("SickHosts: a slow host is named, is then taken out, and returns when it is well", "[sick-host]") {
  WitnessFixture f;
  f.late[2] = 100 * kMicrosPerMilli;
  f.pass(kMicrosPerSecond);
  REQUIRE(f.sick.hosts().size() == 1);
  CHECK(
      sickness_text("host-n2", f.sick.hosts().at("host-n2")).starts_with("node n2 on host host-n2 takes up to 101 ms"));
  CHECK(f.sick.slow_links(f.now).empty());
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
  f.pass(2 * GrowingWaits::kFirst);
  CHECK(f.leases.is_excluded(2, f.now));
  f.late[2] = 0;
  f.pass(2 * kMicrosPerSecond);
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
  CHECK(f.sick.hosts().empty());
}

TEST_CASE("SickHosts: a host is out only while two other copies remain", "[sick-host]") {
  WitnessFixture f;
  f.late[2] = 100 * kMicrosPerMilli;
  f.pass(SickHosts::kNamedFor + kMicrosPerSecond);
  REQUIRE(f.leases.is_excluded(2, f.now));
  f.place({1});
  f.pass(1);
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
  CHECK(f.sick.hosts().at("host-n2").measure == SickHost::Measure::needed);
}

TEST_CASE("SickHosts: only one of two slow hosts is taken out", "[sick-host]") {
  WitnessFixture f(9);
  f.late[2] = f.late[7] = 100 * kMicrosPerMilli;
  f.pass(SickHosts::kNamedFor + kMicrosPerSecond);
  CHECK(f.sick.hosts().size() == 2);
  CHECK(f.leases.is_excluded(2, f.now) != f.leases.is_excluded(7, f.now));
}

TEST_CASE("SickHosts: a distant zone, general slowness and a hot slot cost no copy", "[sick-host]") {
  WitnessFixture f;
  f.late[2] = 100 * kMicrosPerMilli;
  SECTION("a distant zone") { f.late[2] = 10 * kMicrosPerMilli; }
  SECTION("all are slow") { f.late[1] = f.late[3] = 50 * kMicrosPerMilli; }
  SECTION("a hot slot") { f.sick.on_load(2, {.hot_slots = {{7, 900'000}}}); }
  f.pass(SickHosts::kNamedFor + kMicrosPerSecond);
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
}

TEST_CASE("SickHosts: a member that returns for the third time within a minute has to wait", "[sick-host]") {
  WitnessFixture f;
  for (size_t returns = 1; returns <= SickHosts::kFlapsFrom; ++returns) {
    f.sick.on_return(*f.ring.member(3), f.now);
    f.pass(kMicrosPerSecond);
    CHECK(f.leases.is_excluded(3, f.now) == (returns == SickHosts::kFlapsFrom));
  }
  f.pass(GrowingWaits::kFirst);
  CHECK_FALSE(f.leases.is_excluded(3, f.now));
}

TEST_CASE("SickHosts.slow_links: one slow link is named, and makes neither end sick") {
  WitnessFixture f;
  f.book.on_report(1, {{{2, Contact::heard, {90'000, 90'000}}, {3, Contact::heard, {500, 500}}}});
  f.book.on_report(2, {{{1, Contact::heard, {90'000, 90'000}}, {3, Contact::heard, {500, 500}}}});
  f.sick.judge(f.now);
  CHECK(f.sick.hosts().empty());
  REQUIRE(f.sick.slow_links(f.now).size() == 1);
  CHECK(f.sick.slow_links(f.now).front().to == 2);
}

}  // namespace
}  // namespace chainring::coordinator
