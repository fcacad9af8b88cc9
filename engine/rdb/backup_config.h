// What a backup says about its cluster, beside the keys and functions [backup-has-config]. Each item is one AUX field
// of plain text before the first key. Later releases read these fields, so none may change its meaning.
//
//   chainring-point-in-time   "yes" or "no". A backup without this field has none of the others.
//   chainring-lock-prefix     One prefix.
//   chainring-lock-pattern    One pattern.
//   chainring-placement-rule  One rule. The fields have the order of the rules.
//   chainring-setting         The name, a space, and the value.
//   chainring-script          The text of one script.
//
// Thread-safety: plain values.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace chainring::engine {

struct BackupConfig {
  // Adds the rules of a cluster map, which lists placement rules and lock patterns together.
  void add_map_rules(const std::vector<std::string>& rules);
  // Returns false if the field is not one of these. The caller limits the number of fields, and checks their texts.
  bool add_field(std::string_view name, std::string_view text);
  // The AUX records. Those of several parts may stand in one file.
  [[nodiscard]] std::string records() const;
  bool operator==(const BackupConfig&) const = default;

  std::optional<bool> is_point_in_time = {};  // every backup since release 0.5.0 says it
  std::vector<std::string> lock_prefixes = {};
  std::vector<std::string> lock_patterns = {};
  std::vector<std::string> placement_rules = {};     // the first one that matches applies
  std::map<std::string, std::string> settings = {};  // the cluster-wide ones from CONFIG SET; none of them is a secret
  std::vector<std::string> scripts = {};             // from SCRIPT LOAD
};

}  // namespace chainring::engine
