// Decides how an import combines the rules and settings of a backup with those of the cluster [import-restores-config].
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"
#include "engine/rdb/backup_config.h"
#include "transfer/import_locks.h"

namespace chainring::transfer {

// Adds the config of a later file. Its settings replace earlier ones, as its keys do.
void merge_config(engine::BackupConfig& config, const engine::BackupConfig& later);

// Returns the lock prefixes, lock patterns and placement rules that the cluster is to have.
[[nodiscard]] engine::BackupConfig restored_rules(const engine::BackupConfig& cluster,
                                                  const engine::BackupConfig& backup, bool has_keys);
// Fails if a rule is invalid, or if there are too many.
[[nodiscard]] Result<LockNames> lock_names_of(const engine::BackupConfig& config);

struct RuleChange {
  bool adds = true;  // otherwise it removes the rule
  std::string rule;
  bool operator==(const RuleChange&) const = default;
};
// The changes that turn one list into the other. A cluster adds each rule at the end of its list.
[[nodiscard]] std::vector<RuleChange> rule_changes(const std::vector<std::string>& present,
                                                   const std::vector<std::string>& wanted);

// Why the import leaves this setting to the operator. It is empty if the import applies the value.
[[nodiscard]] std::string_view why_not_applied(const SettingSpec& spec, std::string_view value, bool has_keys);

}  // namespace chainring::transfer
