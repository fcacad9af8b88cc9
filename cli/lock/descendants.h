// Finds and signals the descendants of this process, whatever their process group or session. It needs no privileges.
// Thread-safety: none. Only the calling thread may reap children.
#pragma once

#include <sys/types.h>

#include <vector>

#include "base/result.h"

namespace chainring::cli {

// Makes this process a child subreaper: a descendant whose parent exits becomes its child. So it has descendants only
// as long as it has children. Fails if /proc does not list the children of a process.
[[nodiscard]] Status adopt_orphans();

// Includes the children that have exited and are not reaped yet.
[[nodiscard]] std::vector<pid_t> children_of(pid_t parent);

// Sends a signal to `roots` and their descendants, except to the members of `spared_group`. Stopped processes are
// continued. Returns a process that this one has no permission to signal, or 0. A call can miss a process that is
// created or orphaned meanwhile, so repeat a SIGKILL until no child is left.
[[nodiscard]] pid_t signal_trees(std::vector<pid_t> roots, int number, pid_t spared_group = -1);

}  // namespace chainring::cli
