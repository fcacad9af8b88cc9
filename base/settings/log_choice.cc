#include "base/settings/log_choice.h"

#include "base/settings/eviction_scope.h"

namespace chainring {

bool may_evict_all(const Settings& settings) {
  return settings.text(Setting::maxmemory_policy).starts_with("allkeys-") &&
         EvictionScope::of(settings.text(Setting::evict_only)).has_all_keys();
}

bool chooses_log(const Settings& coordinator) {
  const std::string_view wish = coordinator.text(Setting::initial_appendonly);
  if (wish == "no") return false;
  if (coordinator.was_set(Setting::appendonly)) return coordinator.flag(Setting::appendonly);
  if (wish == "yes") return true;
  return coordinator.flag(Setting::save_on_stop) && !may_evict_all(coordinator);
}

}  // namespace chainring
