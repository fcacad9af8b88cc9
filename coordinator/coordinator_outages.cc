// What the log says of coordinators that are missing: the beginning and the end of each outage, once
// [cluster-identity].

#include <algorithm>
#include <cstdlib>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "raft/configuration.h"
#include "raft/quorum.h"

namespace chainring::coordinator {

// Whether another coordinator has been heard so lately that it takes part in the group.
bool Coordinator::is_heard(const ListedCoordinator& listed) const {
  const GroupLinks::Other* const other = links_.find(listed.disk_id);
  const Micros quiet = 2 * settings_.number(Setting::election_ms) * kMicrosPerMilli;
  return other != nullptr && other->heard_at >= 0 && now_.mono - other->heard_at <= quiet;
}

// "c3 at 10.0.0.3:7301 (connection refused)"
std::string Coordinator::missing_text(const ListedCoordinator& listed) const {
  const GroupLinks::Other* const other = links_.find(listed.disk_id);
  const std::string_view trouble = other == nullptr ? std::string_view() : other->link->trouble();
  return concat(listed.name, " at ", listed.host, ":", listed.port, " (", trouble.empty() ? "silent" : trouble, ")");
}

// The group waits for all of them before it is founded.
void Coordinator::log_strangers() {
  for (const auto& other : links_.others()) {
    const std::string_view trouble = other->link->trouble();
    if (!trouble.starts_with(session::kStrangerTrouble) || !logged_refusals_.is_new(other->name, trouble)) continue;
    log_.warning(session::no_coordinator(other->link->address(), trouble));
  }
}

void Coordinator::log_outages() {
  if (!replica_->founded()) log_strangers();
  if (finished_ || stopping_ || !replica_->founded() || group_role() != GroupRole::voter) return;
  log_missing_leader();
  if (!ready()) return;
  log_missing_coordinators();
  log_odd_clocks();
}

void Coordinator::log_missing_leader() {
  switch (leader_outage_.update(leading_ || replica_->leader() != raft::kNobody, now_.mono)) {
    case Outage::Change::none:
      return;
    case Outage::Change::ended:
      return log_.info(concat("the coordinators have a leader again, after ", leader_outage_.length()));
    case Outage::Change::began:
      break;
  }
  const std::vector<raft::ServerId>& voters = replica_->configuration().voters;
  std::string missing;
  for (const ListedCoordinator& listed : identity_.roster.coordinators) {
    const bool is_other =
        listed.disk_id != identity_.disk_id && raft::is_voter(replica_->configuration(), listed.disk_id);
    if (is_other && !is_heard(listed)) append_text(missing, missing.empty() ? "" : ", ", missing_text(listed));
  }
  log_.error(concat("the coordinators have had no leader for ", leader_outage_.length(),
                    ": nodes lose their leases, and nothing is served until ", raft::majority_of(voters.size()), " of ",
                    voters.size(), " coordinators run and reach each other",
                    missing.empty() ? "" : concat(". Not heard here: ", missing)));
}

void Coordinator::log_missing_coordinators() {
  const std::vector<ListedCoordinator>& listed = state_.ring().coordinators().coordinators;
  std::erase_if(coordinator_outages_, [&](const auto& entry) {
    return std::none_of(listed.begin(), listed.end(), [&](const auto& one) { return one.disk_id == entry.first; });
  });
  for (const ListedCoordinator& one : listed) {
    if (one.disk_id == identity_.disk_id || one.standing != Standing::member) continue;
    Outage& outage = coordinator_outages_.try_emplace(one.disk_id, kMicrosPerSecond, kMicrosPerSecond).first->second;
    const Outage::Change change = outage.update(is_heard(one), now_.mono);
    if (change == Outage::Change::ended) {
      log_.info(concat("coordinator ", one.name, " is back, after ", outage.length()));
    } else if (change == Outage::Change::began) {
      log_.warning(concat("coordinator ", missing_text(one), " has been missing for ", outage.length(),
                          ": the others go on while a majority of all ", listed.size(), " runs"));
    }
  }
}

void Coordinator::log_odd_clocks() {
  for (const ListedCoordinator& one : state_.ring().coordinators().coordinators) {
    const std::optional<Millis> ahead = clock_ahead(one.disk_id);
    if (!ahead) continue;
    Outage& outage = clock_outages_.try_emplace(one.disk_id, kMicrosPerSecond, kMicrosPerSecond).first->second;
    const Outage::Change change = outage.update(std::abs(*ahead) < ClusterClock::kOddFrom, now_.mono);
    if (change == Outage::Change::ended) {
      log_.info(concat("the clock of coordinator ", one.name, " is right again, after ", outage.length()));
    } else if (change == Outage::Change::began) {
      log_.warning(concat("the clock of coordinator ", one.name, " is ", clock_text(*ahead),
                          " the time of keys, which goes by the median of the coordinators' clocks: set it right"));
    }
  }
}

}  // namespace chainring::coordinator
