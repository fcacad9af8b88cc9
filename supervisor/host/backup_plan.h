// When a host may begin a scheduled backup, and which files it deletes.
//
// **[backup-in-turns]** One scheduled backup is due in each period of `backup-schedule`. The hosts have turns of kTurn
// by the leader's clock, in the order of their names, and each period begins with another host. A host begins in the
// first half of its turn, if the status shows neither a scheduled backup of this period nor a running backup. The
// backup of a dead host stops counting as running after two leases. A host that stalls for more than half a turn may
// cause a second backup, which does no harm. After a recovery, each host makes one backup in its next turn, because the
// earlier ones may be on the lost hosts.
//
// **[backup-retention]** A host deletes only files with the exact name of a scheduled backup of its own cluster. The
// name has the generation and the last loss of keys, and the newest file of each such pair stays [backup-kept].
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "coordinator/report/reports.h"

namespace chainring::supervisor {

struct BackupTurns {
  // A backup begins in the first half of a turn, so that the leader knows of it before the next turn.
  static constexpr Millis kTurn = 3000;

  Millis every = 0;  // one backup is due in each period of this length since 1970
  int64_t rank = 0;  // of this host, below `hosts`
  int64_t hosts = 1;

  [[nodiscard]] Millis until_next_period(Millis now) const { return every - now % every; }
  // The time until this host's next turn, or until the next period if that comes first. 0: the host may begin now.
  [[nodiscard]] Millis until_turn(Millis now) const;
};

// The name of a backup that begins now. It has the time, the cluster's id, its generation and its last loss of keys.
[[nodiscard]] std::string scheduled_backup_name(const coordinator::StatusSummary& cluster, Millis now);

// Whether the cluster, or one of these files, has a scheduled backup of the present period.
[[nodiscard]] bool has_backup_of_period(const coordinator::StatusSummary& cluster,
                                        const std::vector<std::string>& files, Millis every, Millis now);

// Those of these files that the retention deletes.
[[nodiscard]] std::vector<std::string> outdated_backups(const coordinator::StatusSummary& cluster,
                                                        std::vector<std::string> files, Millis keep, Millis now);

}  // namespace chainring::supervisor
