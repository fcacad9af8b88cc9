// What the status and the metrics say about the followers of this cluster, and about its own state as a standby
// (docs/design/standby.md).
//
// Thread-safety: none; one owner. Units: times are monotonic.
#pragma once

#include "base/metrics/metrics.h"
#include "coordinator/group/peers.h"
#include "coordinator/report/findings.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

inline constexpr Millis kLagProblemFromMs = 60 * kMillisPerSecond;

// Judges the reports of the standby's follower. It lives for one term.
class StandbyWatch {
 public:
  // Call it in each turn with the setting standby-of. A follower gets time for its first report after each change.
  void follow(std::string_view of, Micros now);
  // Returns nullopt unless the cluster is a standby.
  [[nodiscard]] std::optional<StatusReport::Standby> report(const std::optional<HeardStandby>& heard, bool with_note,
                                                            Micros now) const;

 private:
  std::string of_;
  Micros since_ = 0;
};

// Those of the routers that the leader hears, by router and address.
[[nodiscard]] std::vector<StatusReport::Follower> followers_of(const Peers& peers);

void find_standby_problems(const StatusFacts& facts, Findings& found);
void write_standby_metrics(const StatusFacts& facts, MetricsWriter& out);

}  // namespace chainring::coordinator
