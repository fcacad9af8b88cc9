// The command-line options of a role. They are made from the table of settings, so every setting is an option. This
// class also combines them with the configuration file and the environment.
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
#include "cli/config/environment.h"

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

  // A worker gets its secrets from its parent later. So it does not read their files, which may have changed since.
  void set_worker() { is_worker_ = true; }

  // Reads the settings from the file, the environment and the options, and validates them. `given` receives the ids of
  // all settings that one of these names. A role without a name gets that of its host.
  [[nodiscard]] Status resolve(Settings& settings, std::set<Setting>& given);

  [[nodiscard]] const std::string& config_file() const { return config_file_; }
  [[nodiscard]] const std::set<Setting>& from_environment() const { return from_environment_; }
  // Those of from_environment() that are in files of their own.
  [[nodiscard]] const std::set<Setting>& from_secret_files() const { return from_secret_files_; }

  // What the operator should know of the settings that resolve() has read.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  Status apply_environment(Settings& settings, std::set<Setting>& given);
  Status apply_variable(const SettingSpec& spec, const SettingVariable& variable, Settings& settings) const;

  bool is_worker_ = false;
  std::string config_file_;
  std::vector<std::string_view> secrets_in_file_;  // the names of the settings
  std::set<Setting> from_environment_;
  std::set<Setting> from_secret_files_;
  std::map<Setting, std::string> values_;
};

}  // namespace chainring::cli
