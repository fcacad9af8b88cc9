// What operators are told about a ring whose nodes have died and left append-only logs.
#pragma once

#include "coordinator/status/log_wait.h"
#include "tests/coordinator/ring/power_cut.h"

namespace chainring::coordinator {

struct LogsAsTold : PowerCut {
  // As of the leader's next plan, which is not applied.
  std::optional<LogWait> wait() {
    static_cast<void>(plan());
    return log_wait(ring, planner);
  }
  // The process that was started again dies too.
  void kill(MemberId heir) {
    leases.end_early(heir, now);
    set_state(heir, protocol::MemberState::absent);
  }
  // Lets the chosen logs be loaded, and opens their barrier. Returns its epoch, or 0 if there is none.
  Epoch load() {
    choose();
    for (const protocol::LogSource& source : start().sources) report_loaded(source.reader);
    const std::optional<IntentionEntry> first = plan().intention;
    return first ? intend(first->runs) : 0;
  }
};

}  // namespace chainring::coordinator
