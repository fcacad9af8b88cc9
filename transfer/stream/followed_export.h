// `chainring export --follow`: keeps a backup and all changes since then in a folder [any-moment].
//
// Thread-safety: none. It blocks SIGINT and SIGTERM.
#pragma once

#include "transfer/export.h"

namespace chainring::transfer {

// Runs until it is interrupted. It fails if the folder cannot be written, or if the cluster refuses the first attempt.
[[nodiscard]] Status follow_into_folder(const ExportCommand& command);

}  // namespace chainring::transfer
