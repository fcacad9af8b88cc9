#include "coordinator/status/standby_status.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "base/settings/standby_of.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

constexpr Micros kFollowerSilentAfter = protocol::StandbyReport::kSilentAfterMs * kMicrosPerMilli;
constexpr Millis kShownLagMsMax = INT64_MAX / kMicrosPerMilli / 2;

Millis shown_lag(Millis lag_ms) { return std::clamp<Millis>(lag_ms, 0, kShownLagMsMax); }

void find_own_standby_problems(const StatusReport::Standby& standby, Findings& found) {
  if (standby.of == kStandbyOfNobody) {
    return found.add(Problem::standby, "the cluster refuses writes and locks, and follows no other cluster",
                     "to take writes again, run chainring promote");
  }
  found.add(Problem::standby, concat("the cluster is a standby of ", standby.of, ", so it refuses writes and locks"),
            "to take writes here instead, run chainring promote");
  if (standby.state == "silent") {
    found.add(Problem::standby_silent, "no follower reports, so this standby gets no changes",
              "start chainring host on a host of this cluster, or read its log if it runs");
  } else if (standby.state == "stuck") {
    found.add(Problem::standby_stuck,
              concat("this standby cannot go on following", standby.note.empty() ? "" : ": ", standby.note),
              "remove the cause that chainring status and the log of chainring host name");
  } else if (standby.lag_ms > kLagProblemFromMs) {
    found.add(
        Problem::standby_behind,
        concat("this standby is ", standby.lag_ms / kMillisPerSecond, " s behind its source, and is ", standby.state),
        "check that the source serves, the link between the sites, and the load of this cluster");
  }
}

}  // namespace

void StandbyWatch::follow(std::string_view of, Micros now) {
  if (of == of_) return;
  of_ = of;
  since_ = now;
}

std::optional<StatusReport::Standby> StandbyWatch::report(const std::optional<HeardStandby>& heard, bool with_note,
                                                          Micros now) const {
  if (of_.empty()) return std::nullopt;
  if (of_ == kStandbyOfNobody) return StatusReport::Standby{of_, "idle"};
  if (!heard || heard->said_at < since_)
    return StatusReport::Standby{of_, now - since_ > kFollowerSilentAfter ? "silent" : "connecting"};
  const protocol::StandbyReport& said = heard->report;
  const Micros age = now - heard->said_at;
  if (age > kFollowerSilentAfter)
    return StatusReport::Standby{of_, "silent", shown_lag(said.lag_ms) + age / kMicrosPerMilli};
  std::string note = with_note ? printable(said.note) : std::string();
  if (note.ends_with('.')) note.pop_back();
  return StatusReport::Standby{of_, printable(said.state), shown_lag(said.lag_ms), std::move(note)};
}

std::vector<StatusReport::Follower> followers_of(const Peers& peers) {
  std::vector<StatusReport::Follower> all;
  for (const auto& [conn, peer] : peers.all()) {
    if (!peers.is_heard(peer)) continue;
    for (const protocol::FollowerReport& one : peer.followers)
      all.push_back({peer.who.id, printable(one.address), one.speaks_cuts ? "chainring" : "redis", one.cut,
                     shown_lag(one.lag_ms)});
  }
  std::ranges::sort(all, {}, [](const auto& one) { return std::tie(one.router, one.address, one.lag_ms); });
  return all;
}

void find_standby_problems(const StatusFacts& facts, Findings& found) {
  if (facts.standby) find_own_standby_problems(*facts.standby, found);
  for (const StatusReport::Follower& one : facts.followers) {
    if (one.lag_ms <= kLagProblemFromMs) continue;
    found.add(Problem::follower_behind,
              concat("the follower ", one.address, " of router ", one.router, " is ", one.lag_ms / kMillisPerSecond,
                     " s behind", one.cut == 0 ? ", and is still loading its snapshot" : ""),
              "check its load and the link to it, or stop it if it is not needed");
  }
}

void write_standby_metrics(const StatusFacts& facts, MetricsWriter& out) {
  // A follower that has connected again can be listed twice for a moment, and a series must be unique.
  std::map<std::tuple<std::string_view, std::string_view, std::string_view>, Millis> lags;
  for (const StatusReport::Follower& one : facts.followers) lags[{one.router, one.address, one.kind}] = one.lag_ms;
  out.declare(Metric::coordinator_follower_lag);
  for (const auto& [labels, lag_ms] : lags) {
    const auto& [router, address, kind] = labels;
    out.seconds(Metric::coordinator_follower_lag, lag_ms * kMicrosPerMilli, {router, address, kind});
  }
  out.declare(Metric::coordinator_standby);
  if (facts.standby) out.value(Metric::coordinator_standby, 1, {facts.standby->state});
  out.declare(Metric::coordinator_standby_lag);
  if (facts.standby && facts.standby->lag_ms >= 0)
    out.seconds(Metric::coordinator_standby_lag, facts.standby->lag_ms * kMicrosPerMilli);
}

}  // namespace chainring::coordinator
