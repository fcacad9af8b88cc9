// Parses the options of the commands that set deadlines of fields. As in Redis 8.8, options may stand before and after
// "FIELDS numfields field ...", and the errors come in the same order.
//
// Thread-safety: none. Lifetime: the results point into the call's arguments.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "engine/arguments.h"
#include "engine/call.h"

namespace chainring::engine {

// The options of HEXPIRE and its variants.
struct HexpireOptions : ExpireConditions {
  std::span<const std::string_view> fields;
};

// The options of HGETEX and HSETEX.
struct FieldOptions {
  std::span<const std::string_view> fields;  // for HSETEX, a value follows each field
  std::optional<Millis> deadline;            // kNoDeadline for PERSIST
  bool keeps_deadlines = false;
  std::optional<bool> key_exists;    // what XX or NX demands
  std::optional<bool> fields_exist;  // what FXX or FNX demands of each field
};

// These write the error and return nothing when the arguments are wrong.
[[nodiscard]] std::optional<HexpireOptions> parse_hexpire_options(Call& call);
[[nodiscard]] std::optional<FieldOptions> parse_field_options(Call& call);

}  // namespace chainring::engine
