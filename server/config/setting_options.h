// The command-line options of a role. They are made from the table of settings, so every setting is an option. This
// class also combines them with the configuration file and the environment.
//
// Thread-safety: none; one owner.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"
#include "server/config/environment.h"
#include "server/config/setting_arguments.h"
#include "server/config/setting_reader.h"

namespace chainring::server {

class SettingOptions {
 public:
  // What --help-all shows, in the order of the subjects.
  struct Option {
    std::string name, value_name, doc, heading;
    bool everyday;  // --help shows it, too
  };
  [[nodiscard]] static std::vector<Option> of(Role role);

  // The parser calls these for the options that were typed.
  void set_config_file(const std::string& path) { config_file_ = path; }
  void set_typed(std::vector<SettingArgument> typed) { typed_ = std::move(typed); }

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
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  void warn_of_readable_secrets(const std::set<Setting>& in_file);
  Status apply_environment(SettingReader& reader);
  Status apply_variable(const SettingSpec& spec, const SettingVariable& variable, SettingReader& reader);

  bool is_worker_ = false;
  std::string config_file_;
  std::vector<std::string> warnings_;
  std::set<Setting> from_environment_;
  std::set<Setting> from_secret_files_;
  std::vector<SettingArgument> typed_;
};

}  // namespace chainring::server
