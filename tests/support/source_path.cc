#include "tests/support/source_path.h"

namespace chainring::testing {

std::string source_path(std::string_view path) { return std::string(CHAINRING_SOURCE_DIR "/").append(path); }

}  // namespace chainring::testing
