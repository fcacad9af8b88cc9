// What this process makes of the settings that clients have set for all processes [shared-settings]. It keeps its own
// values, which count again when those are taken back.
//
// Thread-safety: none; plain state of one process. Memory: one value for each setting.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "base/settings/eviction_scope.h"
#include "base/settings/settings.h"
#include "protocol/wire/messages.h"

namespace chainring::session {

class SettingOverrides {
 public:
  // `shared`: all that are set for all processes. Returns whether `settings` or eviction_scope() has changed. The log
  // says what overrides the value of this process.
  bool apply(const std::vector<protocol::SharedSetting>& shared, Settings& settings, Log& log);
  // Makes `value` count here, because the cluster's replicated state has it whatever this process was started with.
  // Returns whether that has changed the setting. REQUIRES: the setting cannot be changed by CONFIG SET.
  bool adopt(Setting id, std::string_view value, Settings& settings);
  // Adopts the cluster's lock-prefixes, and warns if this process was started with others.
  void adopt_lock_prefixes(const std::vector<std::string>& prefixes, Settings& settings, Log& log);
  // Sets one before the coordinators have agreed. REQUIRES: the value is allowed.
  void set_early(Setting id, std::string_view value, Settings& settings);
  // A client of this process has set these here alone.
  void note_own(std::span<const std::string_view> pairs, const Settings& settings);
  // `settings` with the values of this process in the place of what is set for all.
  [[nodiscard]] Settings own(Settings settings) const;
  // The same for one setting. Lifetime: until the settings change.
  [[nodiscard]] std::string_view own_text(Setting id, const Settings& settings) const;
  // The keys that may be evicted. A node can narrow the cluster's value, but cannot widen it [kept-agreed].
  [[nodiscard]] EvictionScope eviction_scope(const Settings& settings) const;
  // The values that the coordinators have for all processes, by name.
  [[nodiscard]] std::map<std::string, std::string> cluster_wide() const;

 private:
  struct Override {
    std::string own;
    bool is_given = false;                 // `own` is not merely the default
    std::optional<std::string> told = {};  // by the coordinators; nullopt: they have not agreed
    bool is_implied = false;               // `told` follows from the cluster's choice of the log, not from CONFIG SET
  };

  Override& override_of(Setting id, const Settings& settings);
  [[nodiscard]] std::vector<protocol::SharedSetting> implied_by(const std::vector<protocol::SharedSetting>& shared,
                                                                const Settings& settings) const;

  std::map<Setting, Override> overrides_;
  EvictionScope cluster_scope_;
};

}  // namespace chainring::session
