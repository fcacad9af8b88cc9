// People put a key or a password where the path of its file belongs. No error may repeat that [no-secret-logged].
//
// Thread-safety: safe. It looks at the file system, so it may block.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace chainring::io {

// Succeeds if an error may repeat the value: it names a file, begins with a directory that exists, or ends like the
// name of a PEM file. The error begins with `subject`, and says that a path is expected.
[[nodiscard]] Status check_showable_path(std::string_view subject, const std::string& value);

}  // namespace chainring::io
