#include "session/settings/setting_overrides.h"

#include <algorithm>
#include <utility>

#include "base/settings/log_choice.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/lock_keys.h"

namespace chainring::session {
namespace {

EvictionScope cluster_scope_in(const std::vector<protocol::SharedSetting>& told) {
  for (const std::string_view name : {std::string_view("evict-only"), kEvictOnlyOfNodes}) {
    const auto found = std::ranges::find(told, name, &protocol::SharedSetting::name);
    if (found != told.end()) return EvictionScope::of(found->value);
  }
  return {};
}

}  // namespace

SettingOverrides::Override& SettingOverrides::override_of(Setting id, const Settings& settings) {
  return overrides_.try_emplace(id, Override{std::string(settings.text(id)), settings.was_set(id)}).first->second;
}

// [log-by-default] Both CONFIG SET and a value that this process was given come before the cluster's choice.
std::vector<protocol::SharedSetting> SettingOverrides::implied_by(const std::vector<protocol::SharedSetting>& shared,
                                                                  const Settings& settings) const {
  const auto has = [&](std::string_view name) {
    return std::ranges::count(shared, name, &protocol::SharedSetting::name) > 0;
  };
  const auto known = overrides_.find(Setting::appendonly);
  const bool is_given = known == overrides_.end() ? settings.was_set(Setting::appendonly) : known->second.is_given;
  if (!has(kLogOfBootstrap) || has("appendonly") || is_given) return {};
  return {{"appendonly", "yes"}};
}

bool SettingOverrides::apply(const std::vector<protocol::SharedSetting>& shared, Settings& settings, Log& log) {
  const std::vector<protocol::SharedSetting> implied = implied_by(shared, settings);
  std::vector<protocol::SharedSetting> told = shared;
  told.insert(told.end(), implied.begin(), implied.end());
  const EvictionScope scope = cluster_scope_in(told);
  bool changed = std::exchange(cluster_scope_, scope) != scope;
  for (const protocol::SharedSetting& one : told) {
    const SettingSpec* const spec = find_setting(one.name);
    if (spec == nullptr || (spec->roles & settings.role()) == 0) continue;
    Override& known = override_of(spec->id, settings);
    known.is_implied = std::ranges::count(implied, one) > 0;
    if (known.told == one.value) continue;  // a client may have set another one here meanwhile
    known.told = one.value;
    if (settings.text(spec->id) == one.value) continue;
    // [stored-lists-stay]
    const std::string typed = spec->id == Setting::evict_only ? EvictionScope::typed_text(one.value) : one.value;
    if (Status set = settings.set(spec->id, typed); !set.ok()) {
      log.warning(concat("cannot apply a cluster-wide setting: ", set.message()));
      continue;
    }
    changed = true;
    if (spec->id == Setting::standby_of) {
      log.info(concat("standby-of is '", one.value, "' in the whole cluster"));
    } else if (!known.is_implied) {
      log.info(concat(spec->name, " is '", one.value,
                      "' in the whole cluster, by CONFIG SET at a router; it overrides '", known.own,
                      "' here, until CONFIG SET ", spec->name, " ", kOwnValue));
    } else {
      log.info("appendonly is 'yes', because the cluster was bootstrapped with append-only logs");
    }
  }
  std::erase_if(overrides_, [&](const auto& entry) {
    const SettingSpec& spec = setting_table()[static_cast<size_t>(entry.first)];
    const bool named = std::any_of(told.begin(), told.end(), [&](const auto& one) { return one.name == spec.name; });
    if (named || !entry.second.told) return false;
    changed = true;
    const bool restored = settings.set(entry.first, entry.second.own).ok();
    ASSERT(restored, "this process had the value before");
    log.info(concat(spec.name, " is '", entry.second.own, "' again, this process's own value"));
    return true;
  });
  return changed;
}

bool SettingOverrides::adopt(Setting id, std::string_view value, Settings& settings) {
  if (settings.text(id) == value) return false;
  override_of(id, settings);
  return settings.set(id, value).ok();
}

void SettingOverrides::adopt_lock_prefixes(const std::vector<std::string>& prefixes, Settings& settings, Log& log) {
  const std::string own(settings.text(Setting::lock_prefixes));
  const std::string in_force = join_with(",", prefixes);
  if (!adopt(Setting::lock_prefixes, in_force, settings) || protocol::parse_lock_prefixes(own) == prefixes) return;
  log.warning(concat("lock-prefixes differs from the value that the cluster was bootstrapped with: '",
                     printable(in_force), "' is used, and '", printable(own), "' is ignored"));
}

void SettingOverrides::set_early(Setting id, std::string_view value, Settings& settings) {
  const Override& known = override_of(id, settings);
  const bool set = settings.set(id, value == kOwnValue ? std::string_view(known.own) : value).ok();
  ASSERT(set, "the value was looked at");
}

void SettingOverrides::note_own(std::span<const std::string_view> pairs, const Settings& settings) {
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    const SettingSpec* const spec = find_setting(pairs[i]);
    const auto known = spec == nullptr ? overrides_.end() : overrides_.find(spec->id);
    if (known == overrides_.end()) continue;
    known->second.own = settings.text(spec->id);
    known->second.is_given = true;
  }
}

Settings SettingOverrides::own(Settings settings) const {
  for (const auto& [id, known] : overrides_) {
    const bool restored = settings.set(id, known.own).ok();
    ASSERT(restored, "this process had the value before");
  }
  return settings;
}

std::string_view SettingOverrides::own_text(Setting id, const Settings& settings) const {
  const auto known = overrides_.find(id);
  return known == overrides_.end() ? settings.text(id) : std::string_view(known->second.own);
}

EvictionScope SettingOverrides::eviction_scope(const Settings& settings) const {
  if (settings.role() != kNodeRole) return cluster_scope_;
  return cluster_scope_.intersection(EvictionScope::of(settings.text(Setting::evict_only)));
}

std::map<std::string, std::string> SettingOverrides::cluster_wide() const {
  std::map<std::string, std::string> values;
  for (const auto& [id, known] : overrides_) {
    if (known.told && !known.is_implied) values.emplace(setting_table()[static_cast<size_t>(id)].name, *known.told);
  }
  return values;
}

}  // namespace chainring::session
