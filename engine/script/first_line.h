// The first line of a script or a library, "#!lua flags=no-writes" or "#!lua name=mylib": what it declares.
//
// Thread-safety: pure functions. Errors are texts for the client.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace chainring::engine {

struct FirstLine {
  bool present = false;      // without it, a script may do what commands may
  uint8_t flags = 0;         // of ScriptFlag
  std::string library_name;  // of libraries
  std::string_view code;     // what follows, from the line's end on, so that Lua counts lines as the text has them
};

[[nodiscard]] Result<FirstLine> read_script_line(std::string_view text);
[[nodiscard]] Result<FirstLine> read_library_line(std::string_view text);
// Whether the script has declared that it only reads.
[[nodiscard]] bool only_reads(std::string_view script);

// The flag of this name; 0 when there is none.
[[nodiscard]] uint8_t script_flag(std::string_view name);
// Of libraries and functions: letters, digits and underscores.
[[nodiscard]] bool is_library_name(std::string_view name);
inline constexpr std::string_view kBadLibraryName =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

}  // namespace chainring::engine
