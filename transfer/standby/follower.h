// `chainring standby follow`: keeps a cluster equal to the source that its setting standby-of names
// (docs/design/following.md). Any number of these may run, and one of them works.
//
// A follower that is behind joins segments up to 4 MiB. It sends only writes and scripts, whatever the source says. It
// leaves out the source's own note, so a standby can follow a standby. A follower that cannot reach the source for 30 s
// lets the others try.
//
// Thread-safety: none. It blocks SIGINT and SIGTERM.
#pragma once

#include <string>

#include "transfer/standby/sites.h"

namespace chainring::transfer {

struct FollowCommand : SiteOptions {
  std::string spool;        // a folder with room for one backup
  bool exits_idle = false;  // it ends when the cluster follows no other
};

// Runs until it is interrupted. It fails only if it cannot use its folder, and reports all other trouble in its output
// and in the cluster's status.
[[nodiscard]] Status follow_as_standby(const FollowCommand& command);

}  // namespace chainring::transfer
