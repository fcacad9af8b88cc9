// What the status and the leader's log say about append-only logs.
#include "coordinator/report/log_text.h"
#include "coordinator/report/status_text.h"
#include "coordinator/status/log_events.h"
#include "coordinator/status/status.h"
#include "tests/coordinator/status/logs_as_told.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

using Texts = std::vector<std::string>;

struct ToldLines final : Log {
  void write(LogLevel, std::string_view text) override { lines.emplace_back(text); }
  Texts lines;
};

struct LogsInStatus : LogsAsTold {
  StatusReport status() {
    static_cast<void>(plan());
    facts.stop = stop_status(ring, planner);
    facts.lease_ms.clear();
    for (const Member& member : ring.members())
      facts.lease_ms.push_back(member.gone() || leases.lapsed(member.listed.id, now) ? 0 : 400);
    facts.renewed.assign(ring.members().size(), true);
    return status_report(ring, facts);
  }
  Texts problem_kinds() {
    Texts kinds;
    for (const StatusReport::Problem& problem : status().problems) kinds.push_back(problem.kind);
    return kinds;
  }
  // "n1 counts" for each log.
  Texts verdicts() {
    Texts found;
    const LogWait logs = wait().value_or(LogWait());
    for (const LogWaitReport::Log& log : logs.logs) found.push_back(concat(log.node, ' ', state_name(log.verdict)));
    return found;
  }
  Texts new_lines() {
    events.follow(now);
    return std::exchange(told.lines, {});
  }
  void set_log(MemberId id, protocol::LogState state) { ring.apply(LogStateEntry{{id, ++changes, state}}); }
  void revive_all() {
    for (const MemberId id : {1, 2, 3, 4}) {
      grant({id});
      set_state(id, protocol::MemberState::up);
      reports[id] = {};
    }
  }

  StatusFacts facts;
  uint32_t changes = 1;
  LogBook book{ring, 0};
  ToldLines told;
  LogEvents events{ring, book, told};
};

TEST_CASE("status_report: a load shows its progress, and advises no new node", "[loads-show-progress]") {
  LogsInStatus f;
  MemberId last = 4;
  const bool reloads = GENERATE(false, true);
  if (reloads) {
    f.revive_all();
  } else {
    for (const MemberId id : {1, 2, 3, 4}) last = f.restart(id, {f.log_of(id, 50 + id)});
  }
  f.reports[last] = {.slots_done = 40, .slots_total = 100, .left_ms = 11'500, .reloads = true};
  f.facts.overloaded_nodes["n4"] = {.overload = {5, 99, 0}};
  const StatusReport status = f.status();
  CHECK_THAT(to_text(status), !Catch::Contains("has been overloaded"));
  CHECK(status.stop.state == (reloads ? StopState::none : StopState::loading));
  CHECK_THAT(reloads ? status.reshard.trouble : status.stop.text, Catch::EndsWith(": 40 %, about 12 s more"));
  CHECK_THAT(to_text(status), Catch::Contains("n4 is loading its files: 40 %") && !Catch::Contains("reshard add"));
}

TEST_CASE("status_report: follows a start from logs, and then names its moment", "[crash-kept]") {
  LogsInStatus f;
  for (const MemberId id : {1, 2, 3}) f.restart(id, {f.log_of(id, 50 + id)});
  const StatusReport waiting = f.status();
  CHECK(waiting.stop.state == StopState::waiting);
  REQUIRE(f.problem_kinds() == Texts{"slots_standing"});
  CHECK_THAT(waiting.problems[0].next, Catch::EndsWith("chainring serve-older --gone n4"));
  CHECK(f.verdicts() == Texts{"n1 counts", "n2 counts", "n3 counts", "n4 awaited"});
  CHECK_THAT(to_text(waiting), Catch::Contains("n2    1970-01-01 00:00:52.500 UTC  yes\n") &&
                                   !Catch::Contains("serve-empty") && !Catch::Contains("files"));

  const auto check_progress = [&](const std::string& words) {
    const StatusReport status = f.status();
    CHECK(status.stop.state == StopState::loading);
    CHECK_THAT(status.stop.text, Catch::Contains(words));
    CHECK(status.problems.empty());
    CHECK_FALSE(status.went_back);
    CHECK(f.new_lines().empty());
  };
  const MemberId last = f.restart(4, {f.log_of(4, 53)});
  const protocol::DiskReport surveyed = f.reports.extract(last).mapped();
  check_progress("reading their append-only logs");
  f.reports[last] = {};
  check_progress("reading their append-only logs");
  f.reports[last] = surveyed;
  check_progress("loading 16384 slots");
  const Epoch first = f.load();
  check_progress("loading 16384 slots");

  f.activate(first);
  const std::string line =
      "16384 slots were loaded from append-only logs, and the data went back to 1970-01-01 00:00:52.000 UTC";
  f.facts.went_back_ms = 0;
  CHECK(f.problem_kinds() == Texts{"one_copy_left"});
  CHECK_FALSE(f.status().log_wait);
  CHECK_THAT(to_text(f.status()), Catch::Contains(line + "\n"));
  CHECK(f.new_lines() == Texts{line});
  f.add("n5");
  CHECK(f.new_lines().empty());
  LogEvents next_leader(f.ring, f.book, f.told);
  next_leader.follow(f.now);
  CHECK(f.told.lines.empty());
}

TEST_CASE("log_wait: says why a log does not count", "[log-behind][log-lengths][log-of-the-chain]") {
  LogsInStatus f;
  protocol::DiskCopy log = f.log_of(1, 50);
  Texts expected;
  SECTION("behind") {
    f.set_log(1, protocol::LogState::behind);
    expected = {"n1 behind"};
  }
  SECTION("too short") {
    for (const uint64_t synced : {1001, 1002}) f.ring.apply(LogLengthsEntry{{{1, synced}}});
    expected = {"n1 too_short"};
  }
  SECTION("of an earlier process") {
    log.writer = 77;
    expected = {"n1 missing", "n1 outdated"};
  }
  SECTION("damaged") {
    log.slots[0].until = log.ends_at;
    log.trouble = "a checksum\nis wrong";
    expected = {"n1 damaged"};
  }
  f.restart(1, {log});
  f.restart(2, {});
  for (const MemberId id : {3, 4}) f.restart(id, {f.log_of(id, 60)});
  const Epoch others = f.load();
  CHECK(f.problem_kinds() == Texts{"no_log_counts"});
  f.activate(others);
  expected.emplace_back("n2 missing");
  CHECK(f.verdicts() == expected);
  const StatusReport stuck = f.status();
  REQUIRE(f.problem_kinds() == Texts{"no_log_counts", "one_copy_left"});
  CHECK_THAT(stuck.problems[0].what,
             Catch::StartsWith("no append-only log counts for 10 slots; n1: ") && !Catch::Contains("\n"));
  CHECK_THAT(stuck.problems[0].next, Catch::StartsWith("chainring serve-older") && Catch::EndsWith("00:00:50.500 UTC"));

  f.ring.apply(ServeOlderEntry{{1, 2}, {}});
  f.activate(f.load());
  f.facts.went_back_ms = 0;
  CHECK(f.problem_kinds() == Texts{"one_copy_left", "started_older"});
  f.facts.went_back_ms = int64_t{25} * 3600 * 1000;
  CHECK(f.problem_kinds() == Texts{"one_copy_left"});
  CHECK_THAT(to_text(f.status()), Catch::Contains("went back to 1970-01-01 00:00:50.500 UTC; logs that did not count"));
}

TEST_CASE("log_wait: a slot that had left its node goes back to that time, however late the log ends") {
  LogsInStatus f;
  protocol::DiskCopy log = f.log_of(1, 50);
  log.slots = {{0, 4, 7000}, {5, 8}};
  f.restart(1, {log});
  const LogWait wait = f.wait().value_or(LogWait());
  CHECK(wait.oldest_ms == 7000);
  CHECK(wait.in_no_log == kSlotCount - 9);
  CHECK(f.verdicts() == Texts{"n1 incomplete", "n2 awaited", "n3 awaited", "n4 awaited"});
}

TEST_CASE("status_report: without any log, only serve-empty helps") {
  LogsInStatus f;
  for (const MemberId id : {1, 2, 3, 4}) f.restart(id, {});
  REQUIRE(f.problem_kinds() == Texts{"no_log_counts"});
  CHECK_THAT(f.status().problems[0].next, Catch::Contains("serve-empty") && !Catch::Contains("serve-older"));
}

TEST_CASE("status_report: warns of a start from a log that was shorter than its last note", "[log-lengths]") {
  LogsInStatus f;
  f.ring.apply(LogLengthsEntry{{{1, 2000}, {2, 2000}}});
  f.restart_all({f.log_of(1, 50), f.log_of(2, 50), f.log_of(3, 50), f.log_of(4, 50)});
  f.activate(f.load());
  f.facts.went_back_ms = 0;
  CHECK(f.problem_kinds() == Texts{"one_copy_left", "started_doubtful"});
}

TEST_CASE("went_back: is not claimed for slots that have restarted empty instead") {
  LogsInStatus f;
  f.restart_all({f.log_of(1, 50), f.log_of(2, 50), f.log_of(3, 50), f.log_of(4, 50)});
  REQUIRE_FALSE(f.choose().empty());
  f.place({5, 6});
  CHECK_FALSE(went_back(f.ring));
}

TEST_CASE("status_report: names logs that are behind, and the slots that refuse writes", "[log-behind][log-brakes]") {
  LogsInStatus f;
  f.revive_all();
  CHECK(f.problem_kinds().empty());
  CHECK(f.status().stop.text.empty());
  CHECK_THAT(to_text(f.status()), Catch::Contains("MEMORY  LOG\n") && Catch::Contains("  counts\n"));

  f.book.on_report(1, {2, protocol::LogState::behind, 0, "no space"});
  f.facts.log_troubles[1] = "no space";
  f.set_log(1, protocol::LogState::behind);
  REQUIRE(f.problem_kinds() == Texts{"log_behind"});
  CHECK_THAT(f.status().problems[0].what, Catch::Contains("log of n1") && Catch::EndsWith(": no space"));
  CHECK(f.status().members[0].log_trouble == "no space");
  CHECK(f.new_lines() ==
        Texts{"the append-only log of node n1 is behind, so it does not count after a crash: no space"});

  f.set_log(2, protocol::LogState::behind);
  REQUIRE(f.problem_kinds() == Texts{"all_logs_behind", "log_behind", "log_behind"});
  CHECK_THAT(f.status().problems[0].what, Catch::Contains("of 10 slots") && Catch::EndsWith("MISCONF"));
  const Texts lines = f.new_lines();
  REQUIRE(lines.size() == 2);
  CHECK_THAT(lines[1], Catch::StartsWith("all append-only logs of 10 slots are behind"));

  f.set_log(1, protocol::LogState::counts);
  CHECK(f.new_lines() == Texts{"the append-only log of node n1 has caught up, and counts again"});
}

TEST_CASE("status_report: names nodes with slots but without a log, and nodes without room for theirs") {
  LogsInStatus f;
  f.revive_all();
  f.add("n5");
  CHECK(f.problem_kinds().empty());
  f.set_log(2, protocol::LogState::off);
  f.reports[1].lacks_room = f.reports[2].lacks_room = true;
  const StatusReport status = f.status();
  REQUIRE(f.problem_kinds() == Texts{"appendonly_differs", "disk_without_room", "disk_without_room"});
  CHECK_THAT(status.problems[0].what, Catch::Contains("is off at n2, so"));
  CHECK_THAT(status.problems[1].what, Catch::Contains("append-only log at n1: "));
  CHECK_THAT(status.problems[2].what, Catch::EndsWith("at shutdown, at n2"));
}

}  // namespace
}  // namespace chainring::coordinator
