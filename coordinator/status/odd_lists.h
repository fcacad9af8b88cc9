// Names the stored list items that are probably mistyped. They keep their literal meaning [stored-lists-stay].
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coordinator/report/findings.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

// `rules` includes the lock patterns. `typed` is the value of lock-prefixes that the leader was started with. A prefix
// that it spells out is intended.
void warn_of_odd_prefixes(const std::vector<std::string>& prefixes, const std::vector<std::string>& rules,
                          std::string_view typed, Findings& found);
void warn_of_odd_rules(const std::vector<std::string>& rules, Findings& found);
// `settings` are the cluster-wide ones, and `of_nodes` is the value of kEvictOnlyOfNodes.
void warn_of_odd_scope(const std::vector<protocol::SharedSetting>& settings, std::string_view of_nodes,
                       Findings& found);

}  // namespace chainring::coordinator
