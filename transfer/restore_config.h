// Gives the cluster the rules, settings and scripts of a backup [import-restores-config].
//
// Thread-safety: none; the call blocks.
#pragma once

#include "transfer/import_target.h"

namespace chainring::transfer {

// Prints each change, and each difference that stays. It is safe to repeat after an error.
// REQUIRES: this run has written no key yet.
[[nodiscard]] Status restore_config(ImportTarget& target, const ImportPlan& plan);

}  // namespace chainring::transfer
