#include "transfer/input/stored_config.h"

#include "base/settings/eviction_scope.h"
#include "base/settings/log_choice.h"
#include "engine/rdb/rdb_file.h"
#include "io/whole_file.h"
#include "node/disk/map_format.h"

namespace chainring::transfer {

Result<std::optional<engine::BackupConfig>> config_of_backup(const InputFile& input) {
  using Kind = engine::RdbRecord::Kind;
  const Result<io::FilePieces> pieces = read_input(input);
  if (!pieces) return pieces.status();
  engine::RdbFileReader reader(*pieces);
  const engine::RdbRecord& record = reader.record();
  std::optional<engine::BackupConfig> config;
  for (size_t bytes = 0; reader.next().ok() && (record.kind == Kind::aux || record.kind == Kind::function);) {
    if (record.kind != Kind::aux || !record.key.starts_with("chainring-")) continue;
    if (!config) config.emplace();
    if (config->add_field(record.key, record.text)) bytes += sizeof(std::string) + record.text.size();
    if (bytes > kStoredConfigBytesMax) {
      return in_file(input.path, {ErrorCode::corrupt, "it has too many rules, settings and scripts"});
    }
  }
  return config;
}

std::optional<engine::BackupConfig> config_of_map_files(const std::vector<std::string>& paths, uint64_t cluster_id) {
  node::StoredMap newest;
  for (const std::string& path : paths) {
    const Result<std::string> bytes = io::read_file(path, kStoredConfigBytesMax);
    const Result<node::StoredMap> map = bytes ? node::parse_map_file(*bytes) : bytes.status();
    if (!map || map->table.cluster_id != cluster_id) continue;
    if (map->table.version > newest.table.version) newest.table = map->table;
    if (map->settings.version() > newest.settings.version()) newest.settings = map->settings;
    if (map->scripts.version > newest.scripts.version) newest.scripts = map->scripts;
  }
  if (newest.table.version == 0) return std::nullopt;
  engine::BackupConfig config{.lock_prefixes = newest.table.lock_prefixes, .scripts = newest.scripts.scripts};
  config.add_map_rules(newest.table.rules);
  for (const auto& [name, value] : newest.settings.values) config.settings[name] = value;
  config.settings.erase(std::string(kEvictOnlyOfNodes));  // options are no part of a backup
  config.settings.erase(std::string(kLogOfBootstrap));
  config.settings.erase("standby-of");  // a restore must neither promote nor demote a cluster [standby-state]
  return config;
}

std::string_view consistency_text(const engine::BackupConfig& config) {
  if (!config.is_point_in_time) {
    return "the backup is from a release before 0.5.0, so it has no lock patterns, placement rules or settings, and "
           "does not say whether it shows one point in time";
  }
  if (*config.is_point_in_time) return "the backup shows one point in time";
  return "the backup does not show one point in time, because it was made without --still; it may have only a part of "
         "a transaction over several slots";
}

}  // namespace chainring::transfer
