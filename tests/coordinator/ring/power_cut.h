// A ring whose nodes have all died and left append-only logs, for tests of the start from these logs.
#pragma once

#include <array>

#include "coordinator/ring/start_planner.h"
#include "tests/coordinator/ring/ring_fixture.h"

namespace chainring::coordinator {

// The members 1 and 2 held the slots 0 to 9, and the members 3 and 4 the others. All had logs, and have died.
struct PowerCut : RingFixture {
  using DiskCopy = protocol::DiskCopy;
  static constexpr Slot kLast = kSlotCount - 1;

  PowerCut() : RingFixture(4, 2), planner(ring, leases, seals) {
    activate(intend({{0, 9, {1, 2}}, {10, kLast, {3, 4}}}, true));
    for (MemberId id = 1; id <= 4; ++id) {
      ring.apply(LogStateEntry{{id, 1, protocol::LogState::counts}});
      set_state(id, protocol::MemberState::absent);
    }
  }
  // The member's log, whose mark is also its time in seconds.
  static DiskCopy log_of(MemberId id, protocol::Cut mark) {
    const auto time = static_cast<Millis>(mark) * kMillisPerSecond;
    const protocol::CopyRun run = id <= 2 ? protocol::CopyRun{0, 9} : protocol::CopyRun{10, kLast};
    return {100 + Incarnation{id}, 1000, mark, time, time + 500, false, {run}, "", mark - protocol::kCutWindow};
  }
  // The next process with the member's name has found these logs.
  MemberId restart(MemberId id, std::vector<DiskCopy> logs) {
    const MemberId heir = add(concat("n", id));
    set_state(id, protocol::MemberState::gone);
    ring.apply(CrashSealEntry{});
    grant({heir});
    reports[heir] = {.copies = std::move(logs), .has_surveyed = true};
    return heir;
  }
  // The heirs are the members 5 to 8.
  void restart_all(const std::array<DiskCopy, 4>& logs) {
    for (MemberId id = 1; id <= 4; ++id) restart(id, {logs.at(id - 1)});
  }
  StartPlanner::Plan plan() {
    for (auto& [id, report] : reports) {
      report.searched.clear();
      for (const protocol::Seal& seal : ring.stop().seals) report.searched.push_back(seal.epoch);
      seals.on_report(id, report, now);
    }
    return planner.plan(now);
  }
  // Applies the leader's choice, and returns the reader and the cut of each part.
  std::vector<std::pair<MemberId, protocol::Cut>> choose() {
    const std::optional<LogStartEntry> entry = plan().start;
    std::vector<std::pair<MemberId, protocol::Cut>> chosen;
    if (!entry) return chosen;
    ring.apply(*entry);
    for (const protocol::LogSource& source : start().sources) chosen.emplace_back(source.reader, source.cut);
    return chosen;
  }
  const protocol::LogStart& start() const { return ring.stop().append_logs.start(); }
  void report_loaded(MemberId reader) { reports[reader].loaded_for = start().id; }

  SealPlanner seals{ring, leases};
  StartPlanner planner;
  SealPlanner::Reports reports;
};

}  // namespace chainring::coordinator
