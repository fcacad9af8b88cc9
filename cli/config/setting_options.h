// The command-line options of a role. They are made from the table of settings, so every setting is an option.
//
// Thread-safety: none; one owner.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"

namespace chainring::cli {

class SettingOptions {
 public:
  // What --help shows.
  struct Option {
    Setting id;
    std::string name, value_name, doc;
  };
  [[nodiscard]] static std::vector<Option> of(Role role);

  // The parser calls these for the options that were typed.
  void set_config_file(const std::string& path) { config_file_ = path; }
  void set(Setting id, const std::string& value) { values_[id] = value; }

  // Reads the settings from the file, the environment and the options, and validates them. `given` receives the ids of
  // all settings that one of these names.
  [[nodiscard]] Status resolve(Settings& settings, std::set<Setting>& given);

  [[nodiscard]] const std::string& config_file() const { return config_file_; }
  [[nodiscard]] const std::set<Setting>& from_environment() const { return from_environment_; }

  // What the operator should know of the settings that resolve() has read.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  Status apply_environment(Settings& settings, std::set<Setting>& given);

  std::string config_file_;
  std::vector<std::string_view> secrets_in_file_;  // the names of the settings
  std::set<Setting> from_environment_;
  std::map<Setting, std::string> values_;
};

}  // namespace chainring::cli
