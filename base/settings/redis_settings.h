// What Chainring does with the settings of redis-server that it does not have, or that are fixed here. This one table
// serves options, variables, TOML files and redis.conf, and it is listed in docs/settings.md.
//
// A value that protects data or access is never merely noted. It is refused, or it turns on an equivalent.
//
// Thread-safety: pure functions over a constant table.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"

namespace chainring {

struct RedisSetting {
  struct Values {
    std::string_view doc;  // for the manual
    bool (*contain)(std::string_view lower_case);
  };
  enum class Treatment : uint8_t { noted, refused, replaced };

  std::string_view name_list;  // separated by spaces
  Values values;               // for which this row holds
  Treatment treatment;
  std::string_view advice = {};           // empty: the setting has no effect, and there is nothing to use instead
  Setting replacement = Setting::count_;  // the boolean setting that Treatment::replaced turns on
  bool secret = false;

  [[nodiscard]] std::vector<std::string_view> names() const;
};

[[nodiscard]] std::span<const RedisSetting> redis_setting_table();

// Returns the first row with this name, in any case, or nullptr.
[[nodiscard]] const RedisSetting* find_redis_setting(std::string_view name);

// Returns the first row with this name and value. It is nullptr for a value that asks for what Chainring does anyway.
[[nodiscard]] const RedisSetting* find_redis_setting(std::string_view name, std::string_view value);

// Whether redis-server takes several words as the value of this setting, as in `save 60 1`.
[[nodiscard]] bool takes_several_words(std::string_view name);

// Whether this setting of Chainring or of Redis limits access, or has to do with TLS or a secret.
[[nodiscard]] bool concerns_security(std::string_view name);

// Whether the name is that of a setting of Chainring or of Redis.
[[nodiscard]] bool is_setting_name(std::string_view name);

}  // namespace chainring
