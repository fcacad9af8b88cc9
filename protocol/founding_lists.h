// The lists that a cluster stores when it is bootstrapped. Thread-safety: a pure function.
#pragma once

#include "base/result.h"
#include "base/settings/settings.h"
#include "protocol/lock_keys.h"
#include "protocol/placement_rules.h"

namespace chainring::protocol {

// Fails if no cluster may be bootstrapped with these settings [typed-lists]. The processes of an existing cluster must
// start anyway, because an earlier release may have accepted the values [stored-lists-stay].
[[nodiscard]] inline Status check_founding_lists(const Settings& settings) {
  if (Status clear = check_lock_prefixes(settings.text(Setting::lock_prefixes)); !clear.ok()) return clear;
  return parse_placement_rules(settings.text(Setting::placement_rules)).status();
}

}  // namespace chainring::protocol
