#include "transfer/config_changes.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "protocol/lock_keys.h"

namespace chainring::transfer {
namespace {

void append_missing(std::vector<std::string>& list, const std::vector<std::string>& more) {
  std::set<std::string> known(list.begin(), list.end());
  for (const std::string& text : more) {
    if (known.insert(text).second) list.push_back(text);
  }
}

}  // namespace

void merge_config(engine::BackupConfig& config, const engine::BackupConfig& later) {
  append_missing(config.lock_prefixes, later.lock_prefixes);
  append_missing(config.lock_patterns, later.lock_patterns);
  append_missing(config.placement_rules, later.placement_rules);
  std::erase_if(config.placement_rules, protocol::concerns_home);
  append_missing(config.scripts, later.scripts);
  for (const auto& [name, value] : later.settings) config.settings[name] = value;
}

engine::BackupConfig restored_rules(const engine::BackupConfig& cluster, const engine::BackupConfig& backup,
                                    bool has_keys) {
  engine::BackupConfig wanted = cluster;
  std::erase_if(wanted.placement_rules, protocol::concerns_home);  // rule_changes() leaves them alone
  // The prefixes of a cluster never change, but a pattern makes the same names locks.
  std::vector<std::string> patterns = backup.lock_patterns;
  for (const std::string& prefix : backup.lock_prefixes) {
    const auto covers = [&](const std::string& own) { return prefix.starts_with(own); };
    if (!prefix.empty() && std::ranges::none_of(cluster.lock_prefixes, covers))
      patterns.push_back(protocol::pattern_of_prefix(prefix));
  }
  append_missing(wanted.lock_patterns, patterns);
  if (has_keys) {
    append_missing(wanted.placement_rules, backup.placement_rules);
    return wanted;
  }
  // Every new cluster has the default rules. Somebody has chosen the others, so they stay.
  std::vector<std::string> chosen = wanted.placement_rules;
  const auto defaults = protocol::parse_placement_rules(Settings(kCoordinatorRole).text(Setting::placement_rules));
  for (const std::string& rule : *defaults) std::erase(chosen, rule);
  wanted.placement_rules = backup.placement_rules;
  append_missing(wanted.placement_rules, chosen);
  return wanted;
}

Result<LockNames> lock_names_of(const engine::BackupConfig& config) {
  std::vector<std::string> texts = config.placement_rules;
  for (const std::string& pattern : config.lock_patterns) texts.push_back(concat(protocol::kLockRuleMark, pattern));
  Result<protocol::PlacementRules> rules = protocol::PlacementRules::compile(texts);
  if (!rules) return rules.status();
  return LockNames{config.lock_prefixes, protocol::Placement(*std::move(rules))};
}

std::vector<RuleChange> rule_changes(const std::vector<std::string>& present, const std::vector<std::string>& wanted) {
  std::vector<RuleChange> changes;
  auto next = wanted.begin();  // the first rule that is not in its place yet
  for (const std::string& rule : present) {
    if (protocol::concerns_home(rule)) continue;
    if (next != wanted.end() && rule == *next) ++next;
    if (std::ranges::count(wanted, rule) == 0) changes.push_back({false, rule});
  }
  for (; next != wanted.end(); ++next) {
    if (std::ranges::count(present, *next) != 0) changes.push_back({false, *next});
    changes.push_back({true, *next});
  }
  return changes;
}

std::string_view why_not_applied(const SettingSpec& spec, std::string_view value, bool has_keys) {
  if (spec.subject == SettingSubject::access) return "it concerns the access to this cluster";
  if (spec.id == Setting::maxmemory || spec.id == Setting::maxmemory_transactions) return "it depends on the machines";
  if ((spec.id == Setting::appendonly || spec.id == Setting::save_on_stop) && value != "yes")
    return "the data would be less durable";
  return has_keys ? "the cluster already has keys" : "";
}

}  // namespace chainring::transfer
