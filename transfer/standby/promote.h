// `chainring promote`: lets a standby or a demoted cluster take writes (docs/design/following.md).
//
// In a planned switch [old-site-follows], the old site gets its note and its new `standby-of` last, just before the new
// one opens. A repeated `promote` that finds both only has to open the cluster. Otherwise it begins again. If the
// source has been opened meanwhile, the follower goes on by itself after 30 s.
//
// The pause of the writes has two waits of at most a second: for the end of the source's last cut, and for that of the
// standby's own.
#pragma once

#include "console/command.h"

namespace chainring::transfer {

[[nodiscard]] console::CommandParser define_promote(console::CommandBuilder app);

}  // namespace chainring::transfer
