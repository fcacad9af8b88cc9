// Encodes the entries of a cluster that has this program's own wire version.
#pragma once

#include <string>

#include "coordinator/state/entries.h"

namespace chainring::coordinator {

[[nodiscard]] std::string encode_entry(const auto& entry) { return encode_entry(entry, kWireVersion); }

}  // namespace chainring::coordinator
