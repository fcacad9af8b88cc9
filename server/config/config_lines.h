// Splits a configuration file into lines and words, without TOML's parser. This is all the syntax of a redis.conf.
// Thread-safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace chainring::server {

struct ConfigLine {
  size_t number;
  std::string_view text;  // all of it, without the blanks around it
  std::string_view key, value;
  bool assigns;  // "key = value", as in TOML; otherwise "key value", as in a redis.conf
};

// Leaves out blank lines, comments and byte-order marks. A line ends with LF, CR or both.
// Lifetime: views into `text`.
[[nodiscard]] std::vector<ConfigLine> config_lines(std::string_view text);

// Whether some line gives a setting in the way of Redis, and none in the way of TOML.
[[nodiscard]] bool is_redis_conf(std::string_view text);

// Splits one line into words, and undoes the quoting of a redis.conf. Returns nullopt if the quotation marks do not
// match.
[[nodiscard]] std::optional<std::vector<std::string>> split_as_configuration(std::string_view text);

}  // namespace chainring::server
