// `chainring upgrade`: shows which process runs which release, and finishes an upgrade [finish-when-all].
//
// **[installed-is-not-finished]** `chainring upgrade finish` fails if its own program is newer than a process of the
// cluster. It still finishes an earlier upgrade that is ready, because the next rolling restart needs that.
//
// Thread-safety: none; the command blocks the signals that end a process.
#pragma once

#include <string>

#include "console/command.h"
#include "coordinator/report/reports.h"

namespace chainring::cli {

// The releases with their processes, and the next step.
[[nodiscard]] std::string upgrade_text(const coordinator::UpgradeReport& upgrade);

[[nodiscard]] console::CommandParser define_upgrade(console::CommandBuilder app);

}  // namespace chainring::cli
