// What the leader makes of expired leases and of its witnesses' reports.

#include "coordinator/health/sick_hosts.h"
#include "coordinator/health/lapse_judge.h"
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
    pass(5 * kLease);
  }
  void pass(Micros time) {
    for (const Micros end = now + time; now < end;) {
      now += end - now > 5 * kMicrosPerSecond ? kLease / 3 : 10 * kMicrosPerMilli;
      for (const MemberId witness : heard) {
        protocol::WitnessReport report{.grants = {grants_take, grants_take}};
        for (const MemberId id : book.witnesses_of(witness)) {
          const Micros takes = kMicrosPerMilli + late[id] + late[witness] + link_late[{witness, id}];
          report.watched.push_back({id, contact[{witness, id}], {takes, takes}});
        }
        book.on_report(witness, report);
        sick.links().on_report(witness, accused[witness], now);
        sick.on_load(witness, load[witness], now);
        lapses.on_renewal(witness, now);
        leases.grant(witness, now);
      }
      sick.links().on_router_report(77, accused_by_router, unlinked, now);
      lapses.judge(now, [this](const Member&) { return presence; });
      sick.judge(now);
    }
  }
  void hear_only(Chain members) {
    heard = std::move(members);
    pass(kLease + kMargin);
  }
  [[nodiscard]] bool hands_over() { return !lapses.take_reason_to_hand_over(now).empty(); }
  // The excluded members after this time.
  Chain out_after(Micros time) {
    pass(time);
    Chain out;
    for (const Member& member : ring.members()) {
      if (leases.is_excluded(member.listed.id, now)) out.push_back(member.listed.id);
    }
    return out;
  }
  // Changes the chain of all slots, while all members remain in its target.
  void shorten(const Chain& chain) {
    ring.apply(TargetEntry{ring.placement_revision(), {{0, kSlotCount - 1, heard}}});
    place(chain);
  }
  [[nodiscard]] std::string text() const {
    REQUIRE(sick.faults().size() == 1);
    return sickness_text(sick.faults().begin()->first, sick.faults().begin()->second);
  }

  static constexpr Micros kTieTakes = kLease + 20 * kMicrosPerMilli;
  Chain heard, accused_by_router, unlinked;
  std::map<MemberId, Chain> accused;
  std::map<MemberId, protocol::NodeLoad> load;
  std::map<std::pair<MemberId, MemberId>, Micros> link_late;
  std::map<std::pair<MemberId, MemberId>, Contact> contact;
  std::map<MemberId, Micros> late;
  Micros grants_take = 0;
  LapseJudge::Presence presence = LapseJudge::Presence::linked;
  WitnessBook book;
  LapseJudge::Handovers handovers;
  LapseJudge lapses{ring, leases, book, handovers, now};
  SickHosts::History history;
  SickHosts sick{ring, leases, book, history, 25 * kMicrosPerMilli, now};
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
  CHECK_FALSE(LapseJudge(f.ring, f.leases, f.book, f.handovers, f.now).tries_to_hand_over(f.now));
}

TEST_CASE("LapseJudge: a new leader that two hosts have never reached hands over if a witness hears them",
          "[leader-doubts-itself]") {
  WitnessFixture f;
  const bool are_alive = GENERATE(false, true);
  if (!are_alive) f.contact[{1, 2}] = f.contact[{1, 3}] = Contact::silent;
  f.leases = LeaseBook(RingFixture::kLease, RingFixture::kMargin, f.ring, f.now, 0);
  f.hear_only({1});
  f.pass(RingFixture::kLease);
  CHECK_FALSE(f.leases.lapsed(2, f.now));
  CHECK(f.hands_over() == are_alive);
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
  CHECK(f.text().starts_with("node n2 on host host-n2 takes up to 101 ms"));
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
  f.pass(2 * GrowingWaits::kFirst);
  CHECK(f.leases.is_excluded(2, f.now));
  f.late[2] = 0;
  f.pass(2 * kMicrosPerSecond);
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
  CHECK(f.sick.faults().empty());
}

TEST_CASE("SickHosts: a host is out only while two other copies remain", "[sick-host]") {
  WitnessFixture f;
  f.late[2] = 100 * kMicrosPerMilli;
  f.pass(SickHosts::kNamedFor + kMicrosPerSecond);
  REQUIRE(f.leases.is_excluded(2, f.now));
  f.shorten({1});
  f.pass(1);
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
  CHECK(f.text().ends_with("fewer than two copies"));
}

TEST_CASE("SickHosts: both hosts of a slow zone are taken out, unless a slot needs one", "[fewest-hosts]") {
  WitnessFixture f(6);
  const bool share_a_chain = GENERATE(false, true);
  f.activate(
      f.intend({{0, 99, {1, 2, 3}}, {100, kSlotCount - 1, share_a_chain ? Chain{3, 5, 6} : Chain{4, 5, 6}}}, true));
  f.late[3] = f.late[6] = 200 * kMicrosPerMilli;
  CHECK(f.out_after(3 * kMicrosPerSecond) == (share_a_chain ? Chain{3} : Chain{3, 6}));
}

TEST_CASE("SickHosts: slowness that begins with a surge of traffic costs no copy", "[load-is-no-fault]") {
  WitnessFixture f;
  const bool surges = GENERATE(false, true);
  f.load[2].bytes = surges ? 1000 : 5'000'000;
  f.pass(10 * kMicrosPerSecond);
  f.load[2].bytes = 5'000'000;
  f.pass(5 * kMicrosPerSecond);
  f.late[2] = 100 * kMicrosPerMilli;
  CHECK(f.out_after(20 * kMicrosPerSecond).empty() == surges);
  f.load[2].bytes = 1000;
  CHECK(f.out_after(10 * kMicrosPerSecond) == Chain{2});
}

TEST_CASE("SickHosts: a node whose clients fill its link stays in its chains", "[load-is-no-fault]") {
  WitnessFixture f;
  const bool others_carry_as_much = GENERATE(false, true);
  f.load[2].bytes = 50'000'000;
  if (others_carry_as_much) f.load[1].bytes = f.load[3].bytes = 50'000'000;
  f.pass(10 * kMicrosPerSecond);
  f.late[2] = 100 * kMicrosPerMilli;
  CHECK(f.out_after(2 * kTroubleCountsFor).empty() != others_carry_as_much);
}

TEST_CASE("SickHosts: a node is not excluded for the slow pings of a load that has ended", "[load-is-no-fault]") {
  WitnessFixture f;
  f.load[2].hot_slots = {{7, 900'000}};
  f.late[2] = 100 * kMicrosPerMilli;
  f.pass(20 * kMicrosPerSecond);
  f.load[2].hot_slots = {};
  CHECK(f.out_after(6 * kMicrosPerSecond).empty());
  CHECK(f.out_after(2 * kMicrosPerSecond) == Chain{2});
}

TEST_CASE("SickHosts: a distant zone, general slowness and a hot slot cost no copy", "[sick-host]") {
  WitnessFixture f;
  f.late[2] = 100 * kMicrosPerMilli;
  SECTION("a distant zone") { f.late[2] = 10 * kMicrosPerMilli; }
  SECTION("all are slow") { f.late[1] = f.late[3] = 50 * kMicrosPerMilli; }
  SECTION("a hot slot") { f.load[2].hot_slots = {{7, 900'000}}; }
  f.pass(SickHosts::kNamedFor + kMicrosPerSecond);
  CHECK_FALSE(f.leases.is_excluded(2, f.now));
}

TEST_CASE("SickHosts: a member that returns for the third time within a minute has to wait", "[sick-host]") {
  WitnessFixture f;
  f.shorten({1, 2});
  for (size_t returns = 1; returns <= LinkBook::kFlapsFrom; ++returns) {
    f.sick.links().on_return(3, f.now);
    f.pass(kMicrosPerSecond);
    CHECK(f.leases.is_excluded(3, f.now) == (returns == LinkBook::kFlapsFrom));
  }
  f.pass(GrowingWaits::kFirst);
  CHECK_FALSE(f.leases.is_excluded(3, f.now));
}

TEST_CASE("SickHosts: a link that both ends find slow costs one of them", "[sick-host]") {
  WitnessFixture f;
  f.link_late[{1, 2}] = 90 * kMicrosPerMilli;
  CHECK(f.out_after(2 * SickHosts::kLinkNamedFor).empty());
  f.link_late[{2, 1}] = 90 * kMicrosPerMilli;
  CHECK(f.out_after(SickHosts::kNamedFor).empty());
  CHECK(f.out_after(SickHosts::kLinkNamedFor) == Chain{2});
  CHECK(f.text().starts_with("the link between nodes n1 and n2 takes up to 91 ms"));
}

TEST_CASE("SickHosts: a single dead link gets a lease to recover, and then the accused goes", "[gray-failure]") {
  WitnessFixture f;
  f.accused[1] = {2};
  CHECK(f.out_after(f.kLease).empty());
  CHECK(f.out_after(f.kLease) == Chain{2});
  CHECK(f.text() ==
        "node n1 and node n2 cannot reach each other; the host of n2 is out of its chains while this lasts");
}

TEST_CASE("SickHosts: the end of more dead links goes at once, also when it is the accuser", "[gray-failure]") {
  WitnessFixture f(4);
  f.accused[1] = {2, 3};
  CHECK(f.out_after(1) == Chain{1});
}

TEST_CASE("SickHosts: earlier trouble with another host counts against the accuser", "[gray-failure]") {
  WitnessFixture f;
  f.contact[{3, 2}] = Contact::silent;
  f.pass(1);
  f.contact.clear();
  const bool is_recent = GENERATE(true, false);
  f.pass(is_recent ? kTroubleCountsFor / 2 : kTroubleCountsFor);
  f.accused[2] = {1};
  CHECK(f.out_after(f.kTieTakes) == (is_recent ? Chain{2} : Chain{1}));
}

TEST_CASE("SickHosts: nobody goes when most hosts would have to", "[fewest-hosts]") {
  WitnessFixture f;
  f.accused = {{1, {2}}, {2, {3}}, {3, {1}}};
  CHECK(f.out_after(2 * kDoubtFor).empty());
  f.accused = {{1, {2}}};
  CHECK(f.out_after(f.kTieTakes).size() == 1);
}

TEST_CASE("SickHosts: a link that no chain uses costs no copy") {
  WitnessFixture f(4);
  f.place({1, 2, 3});
  f.accused[4] = {2};
  CHECK(f.out_after(kDoubtFor).empty());
}

TEST_CASE("SickHosts: a member that has just come back gets time to be dialled again") {
  WitnessFixture f;
  f.heard = {1, 3};
  f.accused[1] = {2};
  f.pass(2 * kDoubtFor);
  f.heard = {1, 2, 3};
  CHECK(f.out_after(kDoubtFor).empty());
  CHECK(f.out_after(kDoubtFor) == Chain{2});
}

TEST_CASE("SickHosts: a router's word counts, unless the router misses several hosts") {
  WitnessFixture f;
  f.accused_by_router = GENERATE(Chain{1, 2}, Chain{2});
  f.unlinked = {1, 2};
  CHECK(f.out_after(kDoubtFor).empty());
  f.unlinked = {2};
  f.accused_by_router = {2};
  CHECK(f.out_after(kDoubtFor).empty());
  CHECK(f.out_after(kTroubleCountsFor) == Chain{2});
}

TEST_CASE("SickHosts: a single router has to accuse for longer while another host has bad links",
          "[cut-off-router-named]") {
  WitnessFixture f;
  f.contact[{1, 2}] = f.contact[{1, 3}] = Contact::silent;
  f.accused_by_router = {2};
  f.pass(1);
  f.contact.clear();  // The links of the first host fail only now and then.
  CHECK(f.out_after(kDoubtFor - f.kLease).empty());
  CHECK(f.out_after(2 * f.kLease) == Chain{2});
}

TEST_CASE("SickHosts: a second copy goes late, and never for one router alone", "[second-copy]") {
  WitnessFixture f(2);
  f.accused_by_router = {2};
  CHECK(f.out_after(3 * kDoubtFor).empty());
  f.accused_by_router = {};
  f.accused[1] = {2};
  CHECK(f.out_after(kDoubtFor).empty());
  CHECK(f.out_after(1) == Chain{2});
}

TEST_CASE("SickHosts: a router and one host do not cost a second copy, because they may be one", "[second-copy]") {
  WitnessFixture f;
  f.shorten({1, 3});
  f.accused[2] = f.accused_by_router = {3};
  CHECK(f.out_after(3 * kDoubtFor) == Chain{2});
}

TEST_CASE("SickHosts: the time for which a member was paused does not count against its link", "[second-copy]") {
  WitnessFixture f(2);
  f.accused[1] = {2};
  f.heard = {1};
  f.pass(kDoubtFor);
  f.heard = {1, 2};
  CHECK(f.out_after(kDoubtFor / 2).empty());
  CHECK(f.out_after(kDoubtFor) == Chain{2});
}

TEST_CASE("SickHosts: a host whose link fails again soon waits longer, and is forgiven after a while") {
  WitnessFixture f;
  for (const Micros seconds : {5, 10, 20, 40, 60, 60, 5}) {
    if (seconds == 5) f.pass(10 * GrowingWaits::kMax);
    f.accused[1] = {2};
    f.pass(f.kTieTakes);
    f.accused.clear();
    CHECK(f.out_after((seconds - 1) * kMicrosPerSecond) == Chain{2});
    CHECK(f.out_after(kMicrosPerSecond).empty());
  }
}

// Member 2 has left the chain, because member 1 cannot reach it.
struct CutLinkFixture : WitnessFixture {
  CutLinkFixture() {
    accused[1] = {2};
    contact[{1, 2}] = Contact::silent;
    REQUIRE(out_after(kTieTakes) == Chain{2});
    shorten({1, 3});
  }
};

TEST_CASE("SickHosts: a host stays out for as long as its link is reported dead", "[no-blind-retry]") {
  CutLinkFixture f;
  f.accused.clear();
  CHECK(f.out_after(2 * GrowingWaits::kMax) == Chain{2});
  f.contact.clear();
  CHECK(f.out_after(1).empty());
}

TEST_CASE("SickHosts: a new leader keeps the same end out from the first heartbeats on", "[no-blind-retry]") {
  CutLinkFixture f;
  f.inherit_leases(0);
  SickHosts next(f.ring, f.leases, f.book, f.history, 0, f.now);
  f.grant({1, 2, 3});
  next.links().on_report(2, {1}, f.now);
  CHECK(next.judge(f.now));
  CHECK(f.leases.is_excluded(2, f.now));
}

TEST_CASE("SickHosts: a new leader continues an exclusion whose barrier is still open", "[no-blind-retry]") {
  WitnessFixture f;
  f.intend({{0, kSlotCount - 1, {1, 3}}});
  f.inherit_leases(0);
  SickHosts next(f.ring, f.leases, f.book, f.history, 0, f.now);
  f.grant({1, 2, 3});
  next.links().on_report(2, {1}, f.now);
  CHECK(next.judge(f.now));
  CHECK(f.leases.is_excluded(2, f.now));
}

TEST_CASE("SickHosts: a leader on the excluded host hands over, but not again at once",
          "[excluded-leader-hands-over]") {
  CutLinkFixture f;
  CHECK_FALSE(f.sick.is_out_for_dead_link(f.ring.member(1)->listed.host));
  CHECK(f.sick.is_out_for_dead_link(f.ring.member(2)->listed.host));
  f.lapses.on_own_host_excluded(f.now);
  CHECK(f.lapses.next_check() == f.now);
  CHECK(f.hands_over());
  f.lapses.on_own_host_excluded(f.now);
  CHECK_FALSE(f.hands_over());
}

TEST_CASE("SickHosts: a leader also hands over if a router was the first to miss its host",
          "[excluded-leader-hands-over]") {
  WitnessFixture f;
  f.accused_by_router = {2};
  REQUIRE(f.out_after(kDoubtFor) == Chain{2});
  f.shorten({1, 3});
  CHECK(f.sick.is_out_for_dead_link(f.ring.member(2)->listed.host));
}

TEST_CASE("SickHosts: a router that misses several hosts is named, and they are not", "[cut-off-router-named]") {
  CutLinkFixture f;
  f.accused_by_router = f.unlinked = {1, 3};
  f.pass(1);
  CHECK_FALSE(f.sick.links().is_router_cut_off(77, f.now));
  f.pass(kDoubtFor);
  CHECK(f.sick.links().is_router_cut_off(77, f.now));
  CHECK(f.text().starts_with("node n1 and node n2"));
  f.unlinked = {1, 2};
  f.pass(1);
  CHECK_FALSE(f.sick.links().is_router_cut_off(77, f.now));
}

TEST_CASE("SickHosts: a host that drops large packets is not called slow too") {
  CutLinkFixture f;
  f.contact[{1, 2}] = Contact::stalled;
  f.late[2] = 100 * kMicrosPerMilli;
  CHECK(f.out_after(kDoubtFor) == Chain{2});
  CHECK(f.text().starts_with("the link between nodes n1 and n2 drops large packets"));
}

TEST_CASE("SickHosts: the excluded end returns when the other end dies", "[dead-end-no-evidence]") {
  CutLinkFixture f;
  f.accused[2] = {1};
  f.hear_only({2, 3});
  CHECK(f.out_after(kDoubtFor).empty());
}

TEST_CASE("SickHosts: the ends change places when the other one loses a second link", "[fewest-hosts]") {
  CutLinkFixture f;
  f.accused[1] = {2, 3};
  CHECK(f.out_after(kDoubtFor) == Chain{2});
  CHECK(f.out_after(1) == Chain{1});
}

TEST_CASE("SickHosts: a host whose link has healed does not wait while its copies are needed", "[sick-host]") {
  CutLinkFixture f;
  f.accused.clear();
  f.contact.clear();
  CHECK(f.out_after(1) == Chain{2});
  f.shorten({1});
  CHECK(f.out_after(1).empty());
}

TEST_CASE("LapseJudge: a leader that misses all hosts waits for longer, unless they may be dead",
          "[starved-keep-copies]") {
  WitnessFixture f;
  f.presence = GENERATE(LapseJudge::Presence::linked, LapseJudge::Presence::unlinked);
  f.hear_only({});
  f.pass(2 * kDoubtFor);
  CHECK(f.leases.lapsed(2, f.now) == (f.presence == LapseJudge::Presence::unlinked));
  f.pass(kStarvedDoubtFor);
  CHECK(f.leases.lapsed(2, f.now));
}

TEST_CASE("LapseJudge: hosts that return from a lapse show that the cluster is starved", "[starved-keep-copies]") {
  WitnessFixture f(4, 4);
  f.shorten({1, 2});
  f.hear_only({1, 2});
  REQUIRE(f.leases.lapsed(3, f.now));
  const bool they_return = GENERATE(false, true);
  f.hear_only(they_return ? Chain{1, 3, 4} : Chain{1});
  f.pass(2 * kDoubtFor);
  CHECK(f.leases.lapsed(2, f.now) != they_return);
}

TEST_CASE("LapseJudge: the last member gets a moment to return from a common pause", "[starved-keep-copies]") {
  WitnessFixture f;
  f.hear_only({});
  f.pass(2 * kDoubtFor);
  f.contact[{1, 3}] = f.contact[{2, 3}] = Contact::silent;
  f.heard = {1, 2};
  f.pass(f.leases.lease_us() / 4);
  CHECK_FALSE(f.leases.lapsed(3, f.now));
  f.pass(f.leases.lease_us() / 2);
  CHECK(f.leases.lapsed(3, f.now));
}

TEST_CASE("LapseJudge: starved hosts keep their second copies for longer", "[starved-keep-copies]") {
  WitnessFixture f;
  f.late[1] = f.late[2] = f.late[3] = 200 * kMicrosPerMilli;
  f.shorten({1, 2});
  f.pass(1);
  SECTION("a lease expires") { f.heard = {1, 3}; }
  SECTION("a link is silent") { f.accused[1] = {2}; }
  CHECK(f.out_after(kStarvedDoubtFor - kMicrosPerSecond).empty());
  CHECK_FALSE(f.leases.lapsed(2, f.now));
  f.pass(2 * kMicrosPerSecond);
  CHECK((f.leases.lapsed(2, f.now) || f.leases.is_excluded(2, f.now)));
}

TEST_CASE("LapseJudge: a member that a witness hears late keeps its second copy for longer",
          "[late-keeps-second-copy]") {
  WitnessFixture f;
  f.shorten({1, 2});
  const bool is_late = GENERATE(false, true);
  const bool is_heard = GENERATE(false, true);
  f.link_late[{1, 2}] = is_late ? 200 * kMicrosPerMilli : 0;
  f.contact[{1, 2}] = is_heard ? Contact::heard : Contact::silent;
  f.hear_only({1});
  f.pass(kStarvedDoubtFor - kMicrosPerSecond);
  CHECK(f.leases.lapsed(2, f.now) != (is_late && is_heard));
  f.pass(2 * kMicrosPerSecond);
  CHECK(f.leases.lapsed(2, f.now));
}

TEST_CASE("SickHosts: the overloaded head of all keys stays in its chain", "[load-is-no-fault]") {
  WitnessFixture f;
  f.ring.apply(RulesEntry{RulesVerb::add, "**"});
  f.ring.apply(f.rules_outcome());
  f.activate(f.intend({{0, kSlotCount - 1, {2, 1, 3}}}));
  f.late[2] = 100 * kMicrosPerMilli;
  f.load[2].overload.seconds = 5;
  f.load[2].writes = 100'000;
  CHECK(f.out_after(20 * kMicrosPerSecond).empty());
  f.load[2].writes = 0;
  CHECK(f.out_after(10 * kMicrosPerSecond) == Chain{2});
}

}  // namespace
}  // namespace chainring::coordinator
