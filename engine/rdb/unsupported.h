// The parts of the RDB format that Chainring has no use for: values of types that it lacks, and data of modules. These
// functions pass over such a part without keeping it, and return its name for people, in printable ASCII. A fault is
// the reader's.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "engine/rdb/rdb_format.h"
#include "engine/rdb/rdb_reader.h"

namespace chainring::engine {

// Whether the form belongs to a type that Chainring lacks, and is known well enough to pass over its values.
[[nodiscard]] bool is_unsupported(RdbForm form, RdbDialect dialect);
// Returns the name of the type. REQUIRES: is_unsupported(), and the reader stands at the value.
[[nodiscard]] std::string skip_unsupported_value(RdbReader& reader, RdbForm form);

// Passes over what follows RdbOpcode::module_aux. Returns the nine-character name of the module's type.
[[nodiscard]] std::string skip_module_data(RdbReader& reader);

// Passes over what follows RdbOpcode::key_metadata. A module declares whether its keys may be loaded without their
// metadata. Returns a name for the key's type if they may not, and otherwise an empty string.
[[nodiscard]] std::string skip_key_metadata(RdbReader& reader);

}  // namespace chainring::engine
