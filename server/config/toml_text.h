// Parses TOML into a flat list of keys, so that only one file includes toml++. Thread-safety: pure functions.
//
// toml++ does all the parsing, but not the writing: its writer drops comments and reorders keys, and CONFIG REWRITE has
// to keep both. So with_toml_value() replaces just the bytes at which toml++ found the old value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"

namespace chainring::server {

struct TomlEntry {
  // monostate stands for all types that no setting has: tables, fractions, dates, and lists of anything but texts.
  using Value = std::variant<std::monostate, int64_t, bool, std::string, std::vector<std::string>>;
  std::string key;
  uint64_t line;
  Value value;
};

// A file as people save it, as TOML in UTF-8: some programs write UTF-16 or end lines by a carriage return, and copied
// text has quotation marks and no-break spaces that TOML does not know. Within TOML's own texts and comments they stay.
[[nodiscard]] std::string config_text(std::string bytes);

// The keys of the root table, in the order of the text. Errors begin with `file`:line.
[[nodiscard]] Result<std::vector<TomlEntry>> parse_toml(std::string_view text, const std::string& file);

// The text with another value for one key of its root table, or with a new last line for it. All else stays as it is.
// `value` is written in TOML.
[[nodiscard]] Result<std::string> with_toml_value(std::string_view text, const std::string& file, std::string_view key,
                                                  std::string_view value);

// The text as a TOML basic string: quoted and escaped.
[[nodiscard]] std::string toml_quoted(std::string_view text);

}  // namespace chainring::server
