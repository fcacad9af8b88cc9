#include "coordinator/status/outage_log.h"

#include <cstdlib>

#include "raft/configuration.h"
#include "raft/quorum.h"

namespace chainring::coordinator {
namespace {

// "c3 at 10.0.0.3:7301 (connection refused)"
std::string missing_coordinator_text(RaftGroup& group, const ListedCoordinator& listed) {
  const GroupLinks::Other* const other = group.links().find(listed.disk_id);
  const std::string_view trouble = other == nullptr ? std::string_view() : other->link->trouble();
  return concat(listed.name, " at ", listed.host, ":", listed.port, " (", trouble.empty() ? "silent" : trouble, ")");
}

bool logs_outages(const RaftGroup& group) {
  return !group.ended() && group.replica().founded() && group.role() == GroupRole::voter;
}

}  // namespace

void LeaderOutageLog::tick() {
  if (!logs_outages(group_)) return;
  switch (leader_outage_.update(group_.leading() || group_.replica().leader() != raft::kNobody, env_.now.mono)) {
    case Outage::Change::none:
      return;
    case Outage::Change::ended:
      return env_.log.info(concat("the coordinators have a leader again, after ", leader_outage_.length()));
    case Outage::Change::began:
      break;
  }
  const std::vector<raft::ServerId>& voters = group_.replica().configuration().voters;
  std::string missing;
  for (const ListedCoordinator& listed : group_.identity().roster.coordinators) {
    const bool is_other =
        listed.disk_id != group_.identity().disk_id && raft::is_voter(group_.replica().configuration(), listed.disk_id);
    if (is_other && !group_.is_heard(listed)) append_listed(missing, missing_coordinator_text(group_, listed));
  }
  env_.log.error(concat("the coordinators have had no leader for ", leader_outage_.length(),
                        ": nodes lose their leases, and nothing is served until ", raft::majority_of(voters.size()),
                        " of ", voters.size(), " coordinators run and reach each other",
                        missing.empty() ? "" : concat(". No contact with: ", missing)));
}

void OutageLog::tick() {
  if (!logs_outages(group_)) return;
  log_missing_coordinators();
  log_odd_clocks();
}

void OutageLog::log_missing_coordinators() {
  const std::vector<ListedCoordinator>& listed = ring_.coordinators().coordinators;
  std::erase_if(coordinator_outages_,
                [&](const auto& entry) { return find_disk(ring_.coordinators(), entry.first) == nullptr; });
  for (const ListedCoordinator& one : listed) {
    if (one.disk_id == group_.identity().disk_id || one.standing != Standing::member) continue;
    Outage& outage = coordinator_outages_.try_emplace(one.disk_id, kMicrosPerSecond, kMicrosPerSecond).first->second;
    const Outage::Change change = outage.update(group_.is_heard(one), env_.now.mono);
    if (change == Outage::Change::ended) {
      env_.log.info(concat("coordinator ", one.name, " is back, after ", outage.length()));
    } else if (change == Outage::Change::began) {
      env_.log.warning(concat("coordinator ", missing_coordinator_text(group_, one), " has been missing for ",
                              outage.length(), ": the cluster keeps working as long as a majority of the ",
                              listed.size(), " coordinators is running"));
    }
  }
}

void OutageLog::log_odd_clocks() {
  for (const ListedCoordinator& one : ring_.coordinators().coordinators) {
    const std::optional<Millis> ahead = group_.clock_ahead(one.disk_id);
    if (!ahead) continue;
    Outage& outage = clock_outages_.try_emplace(one.disk_id, kMicrosPerSecond, kMicrosPerSecond).first->second;
    const Outage::Change change = outage.update(std::abs(*ahead) < ClusterClock::kOddFrom, env_.now.mono);
    if (change == Outage::Change::ended) {
      env_.log.info(concat("the clock of coordinator ", one.name, " is right again, after ", outage.length()));
    } else if (change == Outage::Change::began) {
      env_.log.warning(
          concat("the clock of coordinator ", one.name, " is ", clock_text(*ahead),
                 " the time of keys, which follows the median of the coordinators' clocks: correct that clock"));
    }
  }
}

}  // namespace chainring::coordinator
