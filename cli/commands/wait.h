// `chainring wait`: returns when every slot has its copies and no move is due [wait-not-early].
// Thread-safety: none; the command blocks the signals that end a process.
#pragma once

#include <string>

#include "client/find_cluster.h"
#include "client/status_report.h"
#include "console/command.h"

namespace chainring::cli {

// What is still to be waited for, in one line, or an empty text if nothing is.
// `nodes` is the number that the ring must have; 0: any. `waited` is the time from the start of the command to the
// moment at which it sent the request for this status. What the leader learned earlier than that does not count.
[[nodiscard]] std::string reason_to_wait(const client::StatusReport& status, int nodes, Micros waited);

[[nodiscard]] console::CommandParser define_wait(console::CommandBuilder app);

}  // namespace chainring::cli
