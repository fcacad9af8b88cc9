// Gives the cluster the rules, settings and scripts of a backup.
//
// **[import-restores-config]** The import applies the backup's lock patterns and placement rules before the first key,
// or it fails without writing a key. Only `--keep-config` lets it go on without them. It sets only cluster-wide
// settings, and never changes what is at home. It prints each change, and each setting that it does not apply.
//
// Thread-safety: none; the call blocks.
#pragma once

#include "transfer/import_target.h"

namespace chainring::transfer {

// Prints each change, and each difference that stays. It is safe to repeat after an error.
// REQUIRES: this run has written no key yet.
[[nodiscard]] Status restore_config(ImportTarget& target, const ImportPlan& plan);
// Empties the cluster first. It then counts as empty, whatever clients write meanwhile.
[[nodiscard]] Status flush_and_restore_config(ImportTarget& target, const ImportPlan& plan);
// The same as the first for a caller that knows whether the cluster counts as having keys. An error has no advice
// for an import. REQUIRES: the plan has a config.
[[nodiscard]] Status restore_config(ImportTarget& target, const ImportPlan& plan, bool has_keys);

}  // namespace chainring::transfer
