// The payloads of FUNCTION DUMP: the texts of all libraries, each behind its mark, with the footer of DUMP's payloads.
// Texts are written plainly; compressed ones are read as well.
//
// Thread-safety: pure functions over plain values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "engine/script/catalogue.h"

namespace chainring::engine {

inline constexpr size_t kRestoredLibrariesMax = 1000;  // of one payload, as the text of each has to run

[[nodiscard]] std::string write_libraries(const Catalogue::Libraries& libraries);
// The texts in a payload. An error is the text for the client.
[[nodiscard]] Result<std::vector<std::string>> read_libraries(std::string_view payload);

}  // namespace chainring::engine
