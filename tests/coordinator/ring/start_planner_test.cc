// Which append-only logs slots come back from (docs/design/persistence.md).
#include "coordinator/ring/start_planner.h"

#include "coordinator/ring/log_book.h"
#include "coordinator/state/state.h"
#include "tests/coordinator/ring/power_cut.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

using protocol::DiskCopy;
using protocol::LogState;
using Phase = StartPlanner::Phase;

using Chosen = std::vector<std::pair<MemberId, protocol::Cut>>;
constexpr auto log_of = PowerCut::log_of;

TEST_CASE("StartPlanner: takes the latest log of each chain, up to the mark that both have", "[one-cut][crash-kept]") {
  PowerCut f;
  f.restart_all({log_of(1, 50), log_of(2, 51), log_of(3, 53), log_of(4, 53)});
  CHECK(f.choose() == Chosen{{6, 51}, {7, 51}});
  CHECK(f.start().moment == 51'000);
  CHECK(f.ring.stop().time_on_disks() == 53'500);
  f.report_loaded(6);
  CHECK_FALSE(f.plan().intention);
  f.report_loaded(7);
  const std::optional<IntentionEntry> first = f.plan().intention;
  REQUIRE(first);
  CHECK(first->runs == std::vector<IntendedRun>{{0, 9, {6}}, {10, PowerCut::kLast, {7}}});
  f.activate(f.intend(first->runs));
  CHECK_FALSE(f.plan().start);
  CHECK_FALSE(f.planner.wants_logs());
  CHECK(f.ring.table().log_start.sources.empty());
}

TEST_CASE("StartPlanner: a log that ended much earlier, or was closed, does not take the others back", "[one-cut]") {
  PowerCut f;
  DiskCopy early = log_of(1, 60 - protocol::kCutWindow);
  const int kind = GENERATE(0, 1, 2);
  if (kind == 1) early = log_of(1, 60 - protocol::kCutWindow - 1);
  early.is_closed = kind == 2;
  f.restart_all({early, log_of(2, 40), log_of(3, 60), log_of(4, 60)});
  const protocol::Cut cut = kind == 0 ? early.last_mark : 60;
  CHECK(f.choose() == Chosen{{5, cut}, {7, cut}});
}

TEST_CASE("StartPlanner: no chain starts while another one waits for a node", "[logs-together][memory-before-disk]") {
  PowerCut f;
  for (const MemberId id : {1, 2, 3}) f.restart(id, {log_of(id, 50)});
  CHECK(f.choose().empty());
  CHECK(f.planner.progress().awaited == std::set<std::string>{"n4"});
  f.reports[5].copies[0].complete = {{0, 9, f.ring.range_of(0).epoch}};
  CHECK_FALSE(f.plan().intention);
  f.restart(4, {});
  CHECK(f.choose() == Chosen{{5, 50}, {7, 50}});
}

TEST_CASE("StartPlanner: a second power cut during the start is waited out", "[logs-together]") {
  PowerCut f;
  f.restart_all({log_of(1, 50), log_of(2, 50), log_of(3, 52), log_of(4, 52)});
  REQUIRE(f.choose() == Chosen{{5, 50}, {7, 50}});
  f.let_leases_end();
  for (MemberId heir = 5; heir <= 8; ++heir) f.set_state(heir, protocol::MemberState::gone);
  for (const MemberId id : {3, 4}) f.restart(id, {log_of(id, 52)});
  CHECK(f.choose().empty());
  for (const MemberId id : {1, 2}) f.restart(id, {log_of(id, 50)});
  CHECK(f.choose() == Chosen{{11, 50}, {9, 50}});
}

TEST_CASE("StartPlanner: slots keep their cut when others are served with it", "[logs-together]") {
  PowerCut f;
  f.restart_all({log_of(1, 50), log_of(2, 50), log_of(3, 52), log_of(4, 52)});
  REQUIRE(f.choose() == Chosen{{5, 50}, {7, 50}});
  f.activate(f.intend({{0, 9, {5}}}));
  f.reports[7].copies.clear();
  CHECK(f.choose() == Chosen{{8, 50}});
  CHECK(f.choose().empty());
}

TEST_CASE("StartPlanner: an outdated log needs an operator",
          "[log-of-the-chain][log-behind][log-lengths][serve-older]") {
  PowerCut f;
  DiskCopy log = log_of(1, 50);
  const int fault = GENERATE(0, 1, 2, 3);
  if (fault == 0) log.writer = 103;
  if (fault == 1) f.ring.apply(LogStateEntry{{1, 2, LogState::behind}});
  if (fault == 2) log.slots[0].until = 49'000;
  for (const uint64_t synced : {1001, 1002}) {
    if (fault == 3) f.ring.apply(LogLengthsEntry{{{1, synced}}});
  }
  f.restart(1, {log});
  for (const MemberId id : {2, 3, 4}) f.restart(id, {});
  CHECK(f.choose().empty());
  CHECK(f.planner.progress().phase == Phase::stuck);
  CHECK_FALSE(f.plan().intention);
  f.ring.apply(ServeOlderEntry{{1, 2}, {}});
  CHECK(f.choose() == Chosen{{5, protocol::kNoCut}});
  CHECK(f.start().is_older);
  CHECK(f.planner.progress().without_log == std::vector<protocol::SlotRange>{{10, PowerCut::kLast}});
}

TEST_CASE("StartPlanner: a log that ends between its last two notes counts after all others", "[log-lengths]") {
  PowerCut f;
  f.ring.apply(LogLengthsEntry{{{1, 2000}, {3, 2000}}});
  f.restart_all({log_of(1, 51), log_of(2, 50), log_of(3, 51), log_of(1, 51)});
  CHECK(f.choose() == Chosen{{6, 50}, {7, 50}});
  CHECK(f.start().is_doubtful);
}

TEST_CASE("StartPlanner: no cut is chosen while complete copies bring all slots back", "[logs-together]") {
  PowerCut f;
  f.restart_all({log_of(1, 50), log_of(2, 50), log_of(3, 50), log_of(4, 50)});
  f.reports[5].copies[0].complete = {{0, 9, f.ring.range_of(0).epoch}};
  f.reports[7].copies[0].complete = {
      {10, static_cast<Slot>(PowerCut::kLast - GENERATE(0, 1)), f.ring.range_of(10).epoch}};
  const bool lacks_a_slot = f.reports[7].copies[0].complete[0].last != PowerCut::kLast;
  CHECK(f.choose().size() == (lacks_a_slot ? 2 : 0));
  CHECK(f.plan().intention.has_value() == !lacks_a_slot);
}

TEST_CASE("StartPlanner: goes on without a disk that hangs, unless no other log counts", "[stalled-disk]") {
  PowerCut f;
  const bool other_counts = GENERATE(false, true);
  if (!other_counts) f.ring.apply(LogStateEntry{{1, 2, LogState::behind}});
  f.restart_all({log_of(1, 50), log_of(2, 51), log_of(3, 50), log_of(4, 50)});
  f.reports[6] = {.loading = true};
  CHECK(f.choose().empty());
  f.reports[6].is_stalled = true;
  CHECK(f.choose() == (other_counts ? Chosen{{5, 50}, {7, 50}} : Chosen()));
}

TEST_CASE("StartPlanner: complete logs come first, and are cut only beside a log that is not complete",
          "[logs-are-complete]") {
  PowerCut f;
  const bool are_both_complete = GENERATE(true, false);
  f.ring.apply(LogStateEntry{{1, 2, LogState::complete}});
  if (are_both_complete) f.ring.apply(LogStateEntry{{4, 2, LogState::complete}});
  f.restart_all({log_of(1, 50), log_of(2, 51), log_of(3, 52), log_of(4, 51)});
  constexpr protocol::Cut kAll = protocol::kAllRecords;
  CHECK(f.choose() == (are_both_complete ? Chosen{{5, kAll}, {8, kAll}} : Chosen{{5, 50}, {7, 50}}));
}

TEST_CASE("StartPlanner: older logs cut no synced write off", "[logs-are-complete][serve-older]") {
  PowerCut f;
  const LogState first = GENERATE(LogState::complete, LogState::behind);
  for (const MemberId id : {1, 2, 3, 4}) f.ring.apply(LogStateEntry{{id, 2, id == 1 ? first : LogState::behind}});
  f.restart_all({log_of(1, 52), log_of(2, 51), log_of(3, 50), log_of(4, 49)});
  for (const MemberId reader : {5, 7}) f.ring.apply(LogStateEntry{{reader, 1, LogState::complete}});
  f.ring.apply(ServeOlderEntry{{1, 2, 3, 4}, {}});
  CHECK(f.choose() ==
        Chosen{{5, first == LogState::complete ? protocol::kAllRecords : protocol::kNoCut}, {7, protocol::kNoCut}});
}

TEST_CASE("LogBook: a slow log stays complete while it is the last one of a chain", "[last-disk-stays]") {
  RingFixture f(3);
  f.place({1, 2, 3});
  LogBook book(f.ring, 0);
  const auto commit = [&] {
    for (const LogStateEntry& entry : book.news()) f.ring.apply(entry);
    std::vector<LogState> states;
    for (const protocol::LogStatus& log : f.ring.table().logs) states.push_back(log.state);
    return states;
  };
  using enum LogState;
  for (const MemberId id : {1, 2, 3}) book.on_report(id, {1, complete});
  commit();
  const protocol::LogReport slow{.change = 2, .state = behind, .is_only_slow = true};
  book.on_report(1, slow);
  CHECK(commit() == std::vector{behind, complete, complete});
  for (const MemberId id : {2, 3}) book.on_report(id, slow);
  CHECK(commit() == std::vector{behind, complete, complete});
  CHECK_FALSE(book.withholds_lease(2));
  SECTION("until another log is back") {
    book.on_report(1, {3, complete});
    commit();
    CHECK(commit() == std::vector{complete, behind, behind});
  }
  SECTION("or until it fails") {
    for (const MemberId id : {2, 3}) book.on_report(id, {2, behind});
    CHECK(commit() == std::vector{behind, behind, behind});
  }
}

TEST_CASE("LogBook: withholds the lease until it is committed that a log no longer counts", "[log-behind]") {
  RingFixture f(1);
  LogBook book(f.ring, 0);
  const auto commit = [&] {
    for (const LogStateEntry& entry : book.news()) f.ring.apply(entry);
  };
  book.on_report(1, {1, LogState::counts});
  commit();
  book.on_report(1, {2, LogState::behind});
  book.on_report(1, {1, LogState::counts});  // it comes late
  CHECK(book.withholds_lease(1));
  commit();
  CHECK_FALSE(book.withholds_lease(1));
  CHECK(book.news().empty());
  f.ring.apply(LogStateEntry{{1, 1, LogState::counts}});
  CHECK(f.ring.table().logs == std::vector<protocol::LogStatus>{{1, 2, LogState::behind}});
}

TEST_CASE("LogBook: lets no node remove the last outdated log of a chain", "[superseded-logs-go]") {
  RingFixture f(3);
  f.place({1, 2, 3});
  LogBook book(f.ring, 0);
  for (const MemberId id : {1, 2, 3})
    book.on_report(id, {.change = 1, .state = LogState::behind, .has_outdated = id == 3});
  for (const LogStateEntry& entry : book.news()) f.ring.apply(entry);
  CHECK_FALSE(book.makes_room_first(3));
  book.on_report(1, {.change = 1, .state = LogState::behind, .has_outdated = true});
  CHECK(book.makes_room_first(3));
  CHECK_FALSE(book.makes_room_first(1));
}

TEST_CASE("LogBook: notes the lengths of the logs at regular times", "[log-lengths]") {
  RingFixture f(1);
  LogBook book(f.ring, 0);
  f.ring.apply(LogStateEntry{{1, 1, LogState::counts}, 5});
  for (const uint64_t round : {1, 2}) {
    const Micros due = static_cast<Micros>(round) * LogBook::kLengthsEvery;
    book.on_report(1, {1, LogState::counts, 100 * round});
    CHECK_FALSE(book.take_lengths(due - 1));
    f.ring.apply(book.take_lengths(due).value());
  }
  CHECK(f.ring.stop().append_logs.of(1)->length_demanded == 100);
  CHECK(f.ring.stop().append_logs.of(1)->length_expected == 200);
}

TEST_CASE("State.restore: keeps the notes of append-only logs, and the latest start") {
  State state;
  uint64_t index = 0;
  const auto apply = [&](const auto& entry) { REQUIRE(state.apply(++index, encode_entry(entry)).ok()); };
  apply(found_entry());
  apply(register_entry("n1", 5));
  apply(LogStateEntry{{1, 1, LogState::counts}, 7});
  apply(LogStartEntry{{.moment = 9}, state.ring().ranges_version()});
  State restored;
  REQUIRE(restored.restore(state.snapshot()).ok());
  CHECK(restored.ring().stop().append_logs.of(1)->length_demanded == 7);
  CHECK(restored.ring().stop().append_logs.start().moment == 9);
}

}  // namespace
}  // namespace chainring::coordinator
