#include "supervisor/host/backup_plan.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::supervisor {
namespace {

constexpr std::string_view kBackupNameBegin = "backup-0000-00-00T000000Z-";  // 0 stands for any digit
constexpr Millis kUnfinishedBackupKeptFor = 60 * kMillisPerSecond;

// These texts sort by their times.
std::string backup_name_begin(Millis time) {
  std::string text = utc_text(time);
  std::erase(text, ':');
  const size_t blank = text.find(' ');
  return concat("backup-", text.substr(0, blank), 'T', text.substr(blank + 1, text.rfind(' ') - blank - 1), "Z-");
}

// The generation and the loss in the name of a backup of this cluster, such as "1.0". nullopt: it is another file.
std::optional<std::string> backup_series(std::string_view name, std::string_view cluster_id, std::string_view ending) {
  const auto fits = [](char letter, char form) {
    return form == '0' ? letter >= '0' && letter <= '9' : letter == form;
  };
  if (!std::ranges::equal(name.substr(0, kBackupNameBegin.size()), kBackupNameBegin, fits)) return std::nullopt;
  name.remove_prefix(kBackupNameBegin.size());
  if (!name.starts_with(concat(cluster_id, '-'))) return std::nullopt;
  name.remove_prefix(cluster_id.size() + 1);
  if (!name.ends_with(ending)) return std::nullopt;
  name.remove_suffix(ending.size());
  const size_t dot = name.find('.');
  if (dot == std::string_view::npos || !parse_uint(name.substr(0, dot)) || !parse_uint(name.substr(dot + 1)))
    return std::nullopt;
  return std::string(name);
}

}  // namespace

// Each period begins with another host, so that no host has all the files.
Millis BackupTurns::until_turn(Millis now) const {
  const Millis in_period = now % every, in_turn = in_period % kTurn;
  const int64_t turns = (rank + hosts - (now / every + in_period / kTurn) % hosts) % hosts;
  if (turns == 0 && in_turn < kTurn / 2) return 0;
  return std::min((turns == 0 ? hosts : turns) * kTurn - in_turn, until_next_period(now));
}

std::string scheduled_backup_name(const coordinator::StatusSummary& cluster, Millis now) {
  return concat(backup_name_begin(now), cluster.cluster_id, '-', cluster.generation, '.',
                cluster.last_loss ? cluster.last_loss->version : 0, ".rdb");
}

// The files count too, because a cluster in an unfinished upgrade remembers no backup. After a recovery, the backup
// that it remembers may be on a lost host.
bool has_backup_of_period(const coordinator::StatusSummary& cluster, const std::vector<std::string>& files,
                          Millis every, Millis now) {
  const auto is_of_generation = [&](const std::string& name) {
    return backup_series(name, cluster.cluster_id, ".rdb").value_or("").starts_with(concat(cluster.generation, '.'));
  };
  if (cluster.generation > 1 && std::ranges::none_of(files, is_of_generation)) return false;
  if (cluster.last_backup && cluster.last_backup->scheduled_ms / every == now / every) return true;
  const Millis begin = now - now % every;
  return std::ranges::any_of(files, [&](const std::string& name) {
    return backup_series(name, cluster.cluster_id, ".rdb") && name > backup_name_begin(begin) &&
           name < backup_name_begin(begin + every);
  });
}

// The newest file of each series stays, because the later series may lack its keys [backup-kept]. A file that a wrong
// clock has dated ahead does not count as the newest.
std::vector<std::string> outdated_backups(const coordinator::StatusSummary& cluster, std::vector<std::string> files,
                                          Millis keep, Millis now) {
  std::ranges::sort(files, std::greater());
  std::vector<std::string> outdated;
  std::set<std::string> seen;
  for (const std::string& name : files) {
    if (name > backup_name_begin(now + kMillisPerSecond)) continue;
    if (const std::optional<std::string> series = backup_series(name, cluster.cluster_id, ".rdb")) {
      if (!seen.insert(*series).second && name < backup_name_begin(now - keep)) outdated.push_back(name);
    } else if (backup_series(name, cluster.cluster_id, ".rdb.part") && !cluster.backup_running &&
               name < backup_name_begin(now - kUnfinishedBackupKeptFor)) {
      outdated.push_back(name);
    }
  }
  return outdated;
}

}  // namespace chainring::supervisor
