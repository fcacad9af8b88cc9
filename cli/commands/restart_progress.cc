#include "cli/commands/restart_progress.h"

#include <algorithm>
#include <tuple>

#include "base/text.h"
#include "base/world/cluster_version.h"

namespace chainring::cli {

std::vector<RunningService> running_services(const client::StatusReport& report) {
  std::vector<RunningService> services;
  const auto add = [&](const std::string& title, const auto& process, const std::string& incarnation) {
    auto service = std::ranges::find(services, title, &RunningService::title);
    if (service == services.end())
      service = services.insert(service, {title, process.host, static_cast<uint16_t>(process.port)});
    service->incarnations.insert(incarnation);
  };
  for (const client::StatusReport::Coordinator& one : report.coordinators) {
    if (one.incarnation) add(concat("coordinator ", one.name), one, *one.incarnation);
  }
  for (const client::StatusReport::Member& one : report.members) {
    if (one.renewed && one.lease_ms > 0) add(concat("node ", one.worker_of.value_or(one.name)), one, one.incarnation);
  }
  for (const client::StatusReport::Router& one : report.routers) {
    if (one.incarnation) add(concat("router ", one.worker_of.value_or(one.name)), one, *one.incarnation);
  }
  return services;
}

std::vector<RunningService> not_restarted(const std::vector<RunningService>& before,
                                          const std::vector<RunningService>& now) {
  std::vector<RunningService> missing;
  for (const RunningService& old : before) {
    const auto present = std::ranges::find(now, old.title, &RunningService::title);
    const auto is_old = [&](const std::string& incarnation) { return old.incarnations.contains(incarnation); };
    if (present == now.end() || std::ranges::any_of(present->incarnations, is_old)) missing.push_back(old);
  }
  return missing;
}

std::vector<RunningService> rolling_order(const client::StatusReport& report) {
  std::vector<RunningService> services = running_services(report);
  const std::string leader = concat("coordinator ", report.leader);
  const auto found = std::ranges::find(services, leader, &RunningService::title);
  const std::string last_host = found == services.end() ? "" : found->host;
  std::ranges::stable_sort(services, {}, [&](const RunningService& one) {
    return std::tuple(one.host == last_host, one.host, one.title == leader, one.title.starts_with("node "));
  });
  return services;
}

std::string why_not_back(const RunningService& service, const Result<ProcessInfo>& answer, std::string_view old_run_id,
                         int64_t leader_wire_version) {
  const std::string who = concat(service.title, " at ", service.host, ':', service.port);
  if (!answer) return concat(who, " has not come back: ", answer.status().message());
  if (answer->run_id == old_run_id) return concat(who, " has not exited; restart it on its host");
  const std::string wire =
      answer->wire_version.empty() ? "an earlier wire version" : concat("wire version ", answer->wire_version);
  if (leader_wire_version < 0) return concat(who, " runs with ", wire, ", but the coordinators have no leader");
  const VersionOffer offer{static_cast<WireVersion>(parse_uint(answer->wire_version).value_or(0))};
  if (offer.speaks(static_cast<WireVersion>(leader_wire_version)))
    return concat(who, " runs, but has not joined the cluster; its log has the reason");
  return concat(who, " has ", wire, ", but the leader has ", leader_wire_version,
                "; install the same release on all hosts, and restart the processes that have another one");
}

}  // namespace chainring::cli
