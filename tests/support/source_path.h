// Finds the files of the source tree that tests read, such as recorded replies and pages of the manual.
//
// Only source_path.cc knows where the tree is. So the compiler cache can serve all other files to every checkout.
//
// Thread-safety: a pure function.
#pragma once

#include <string>
#include <string_view>

namespace chainring::testing {

// The absolute path of a file or folder whose `path` is given from the top of the tree.
[[nodiscard]] std::string source_path(std::string_view path);

}  // namespace chainring::testing
