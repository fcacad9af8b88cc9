// Parses the options of the commands that set deadlines of fields. As in Redis 8.8, options may stand before and after
// "FIELDS numfields field ...", and the errors come in the same order.
//
// Thread-safety: none. Lifetime: the results point into the call's arguments.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "engine/call.h"

namespace chainring::engine {

// The options of HEXPIRE and its variants.
struct HexpireOptions {
  std::span<const std::string_view> fields;
  bool if_none = false;     // NX
  bool if_any = false;      // XX; as in Valkey, GT or LT may come with it
  bool if_later = false;    // GT
  bool if_earlier = false;  // LT

  // Whether a field with the deadline `old` gets the new one. A field without a deadline lives for ever.
  [[nodiscard]] bool allows(Millis old, Millis deadline) const {
    return !(old == kNoDeadline ? if_any : if_none) && (!if_later || deadline > old) && (!if_earlier || deadline < old);
  }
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
