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

namespace CLI {
class App;
}  // namespace CLI

namespace chainring::cli {

class SettingOptions {
 public:
  // Adds the options to `app`, which writes their values into this object when it parses.
  // REQUIRES: `app` outlives this object, and this object is not moved.
  SettingOptions(CLI::App& app, Role role);

  // Reads the settings from the file, the environment and the options, and validates them. `given` receives the ids of
  // all settings that one of these names.
  [[nodiscard]] Status resolve(Settings& settings, std::set<Setting>& given);

  [[nodiscard]] const std::string& config_file() const { return config_file_; }
  [[nodiscard]] const std::set<Setting>& from_environment() const { return from_environment_; }

  // What the operator should know of the settings that resolve() has read.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  Status apply_environment(Settings& settings, std::set<Setting>& given);

  const CLI::App* app_;
  std::string config_file_;
  std::vector<std::string_view> secrets_in_file_;  // the names of the settings
  std::set<Setting> from_environment_;
  std::map<Setting, std::string> values_;  // CLI11 keeps references to the values, and a map does not move them
};

}  // namespace chainring::cli
