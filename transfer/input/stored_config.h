// Finds what backups and the directories of nodes say about their cluster [backup-has-config].
//
// Thread-safety: no shared state; the calls block. Memory: kStoredConfigBytesMax for each file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/rdb/backup_config.h"
#include "transfer/input/input_file.h"

namespace chainring::transfer {

inline constexpr size_t kStoredConfigBytesMax = size_t{16} << 20;

// Reads the file up to its first key. Returns nullopt unless it is a backup of Chainring. It does not report damage,
// so the caller has to check the whole file before it applies the result.
[[nodiscard]] Result<std::optional<engine::BackupConfig>> config_of_backup(const InputFile& input);

// The newest state in those of these map files that belong to the cluster. Returns nullopt if none has a cluster map.
[[nodiscard]] std::optional<engine::BackupConfig> config_of_map_files(const std::vector<std::string>& paths,
                                                                      uint64_t cluster_id);

// Says whether the backup shows one point in time, for the operator.
[[nodiscard]] std::string_view consistency_text(const engine::BackupConfig& config);

}  // namespace chainring::transfer
