// What the handlers of hashes share: fields that have expired are absent, although they are still stored.
//
// Thread-safety: none. Lifetime: one execution.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/arguments.h"
#include "engine/dispatch.h"
#include "engine/hash/hash_value.h"

namespace chainring::engine {

// The key's hash, to be changed; nullptr when it is missing. Those of the fields named that have expired are removed,
// so that the handler need not ask for deadlines. The names are the arguments from `first` on, every `step`-th. When
// the key holds another type, `ok` is false and the error written.
[[nodiscard]] FoundEntry find_hash(Call& call, const Key& key, size_t first, size_t step);
// The same for commands that read; nothing is removed.
[[nodiscard]] FoundEntry find_hash_to_read(Call& call);

// The field with its value, unless it is absent or has expired. `entry` may be nullptr.
[[nodiscard]] bool find_field(Call& call, const Entry* entry, std::string_view field, HashValue::Field& found,
                              IntegerText& scratch);

// The hash of this key, which is made when it is missing.
[[nodiscard]] const Entry& hash_to_fill(Call& call, const Key& key, const Entry* entry);

// Removes the key when no field is left that has not expired.
void remove_if_expired(Call& call, const Key& key);

// A deadline of fields as HEXPIRE, HGETEX and HSETEX take it. Writes the error and returns nothing when it is wrong.
[[nodiscard]] std::optional<Millis> parse_field_deadline(Call& call, size_t arg, int64_t unit_ms, Millis base);

void register_hash_deadline_commands(Dispatch& dispatch);  // commands_deadlines.cc
void register_hash_read_commands(Dispatch& dispatch);      // commands_read.cc

}  // namespace chainring::engine
