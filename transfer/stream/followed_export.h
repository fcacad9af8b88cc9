// `chainring export --follow`: keeps a backup and all changes since then in a folder.
//
// Each period has a base, and a file with one MULTI for each segment. A `#TS` line before the MULTI has the time of its
// latest record, as Redis would write it. Only a base states the bound of the fencing tokens, so the export makes a new
// one when that bound rises.
//
// **[any-moment]** A period is named by a second that no change in its base is later than. `import --until` takes the
// last period that began earlier [import-until]. The old period goes on over its own link until the next base is
// stored, so the two overlap. A period is deleted only when the next one began before the retention, and the last
// period of each history stays [loss-kept].
//
// Thread-safety: none. It blocks SIGINT and SIGTERM.
#pragma once

#include "transfer/export.h"

namespace chainring::transfer {

// Runs until it is interrupted. It fails if the folder cannot be written, or if the cluster refuses the first attempt.
[[nodiscard]] Status follow_into_folder(const ExportCommand& command);

}  // namespace chainring::transfer
