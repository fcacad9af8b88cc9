#include "engine/rdb/backup_config.h"

#include <utility>

#include "base/text.h"
#include "engine/rdb/value_writer.h"
#include "protocol/placement_rules.h"

namespace chainring::engine {
namespace {

constexpr std::string_view kPointInTimeField = "chainring-point-in-time";  // "yes" or "no"
constexpr std::string_view kSettingField = "chainring-setting";            // "name value"
constexpr std::pair<std::string_view, std::vector<std::string> BackupConfig::*> kRepeatedFields[] = {
    {"chainring-lock-prefix", &BackupConfig::lock_prefixes},
    {"chainring-lock-pattern", &BackupConfig::lock_patterns},
    {"chainring-placement-rule", &BackupConfig::placement_rules},
    {"chainring-script", &BackupConfig::scripts},
};

}  // namespace

void BackupConfig::add_map_rules(const std::vector<std::string>& rules) {
  for (const std::string& rule : rules) {
    if (protocol::concerns_home(rule)) continue;
    protocol::is_lock_rule(rule) ? lock_patterns.push_back(rule.substr(1)) : placement_rules.push_back(rule);
  }
}

bool BackupConfig::add_field(std::string_view name, std::string_view text) {
  if (name == kPointInTimeField) {
    is_point_in_time = text == "yes";
    return true;
  }
  if (const size_t space = text.find(' '); name == kSettingField && space != std::string_view::npos) {
    settings[std::string(text.substr(0, space))] = text.substr(space + 1);
    return true;
  }
  for (const auto& [field, list] : kRepeatedFields) {
    if (name != field) continue;
    (this->*list).emplace_back(text);
    return true;
  }
  return false;
}

std::string BackupConfig::records() const {
  std::string bytes;
  RdbWriter writer(bytes);
  if (is_point_in_time) write_aux(writer, kPointInTimeField, *is_point_in_time ? "yes" : "no");
  for (const auto& [field, list] : kRepeatedFields) {
    for (const std::string& text : this->*list) write_aux(writer, field, text);
  }
  for (const auto& [name, value] : settings) write_aux(writer, kSettingField, concat(name, ' ', value));
  return bytes;
}

}  // namespace chainring::engine
