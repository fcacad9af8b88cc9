#include "cli/config/setting_options.h"

#include "base/text.h"
#include "cli/config/config_file.h"
#include "cli/config/environment.h"
#include "cli/console/phrases.h"
#include "cli/host/machine.h"
#include "cli/host/system.h"
#include "protocol/placement_rules.h"

namespace chainring::cli {
namespace {

std::string value_name(const SettingSpec& spec) {
  switch (spec.type) {
    case SettingType::integer:
      return "N";
    case SettingType::milliseconds:
      return "MS";
    case SettingType::bytes:
      return "SIZE";
    case SettingType::boolean:
      return "yes|no";
    case SettingType::choice:
      return std::string(spec.choices);
    case SettingType::address_list:
      return "ADDRESSES";
    case SettingType::bytes_or_percent:
      return spec.choices.empty() ? "SIZE|N%" : concat("SIZE|N%|", spec.choices);
    case SettingType::output_limits:
      return "LIMITS";
    case SettingType::derived_port:
      return "auto|none|N";
    case SettingType::count_or_auto:
      return "N|auto";
    case SettingType::secret:
    case SettingType::text:
      break;
  }
  return "TEXT";
}

const SettingSpec& spec_of(Setting id) { return setting_table()[static_cast<size_t>(id)]; }

}  // namespace

std::vector<SettingOptions::Option> SettingOptions::of(Role role) {
  std::vector<Option> options;
  for (const SettingSpec& spec : setting_table()) {
    if ((spec.roles & role) == 0 || spec.fixed || spec.idle) continue;
    const std::string_view initial = default_value(spec, role);
    const std::string from = spec.type == SettingType::secret ? concat(" [$", environment_name(spec), "]") : "";
    const std::string doc = concat(spec.doc, initial.empty() ? from : concat(" [", initial, "]"));
    options.push_back({spec.id, concat("--", spec.name), value_name(spec), doc});
  }
  return options;
}

Status SettingOptions::resolve(Settings& settings, std::set<Setting>& given) {
  if (!config_file_.empty()) {
    if (Status read = apply_config_file(config_file_, settings, given); !read.ok()) return read;
    for (const Setting id : given) {
      if (spec_of(id).type == SettingType::secret) secrets_in_file_.push_back(spec_of(id).name);
    }
  }
  if (Status read = apply_environment(settings, given); !read.ok()) return read;
  for (const auto& [id, value] : values_) {
    if (Status set = settings.set(id, value); !set.ok()) {
      return Status(ErrorCode::invalid_argument, concat("--", set.message()));
    }
    given.insert(id);
  }
  if (settings.role() != kUpCommand && settings.text(Setting::name).empty()) {
    if (Status named = settings.set(Setting::name, default_process_name()); !named.ok()) return named;
  }
  const auto rules = protocol::parse_placement_rules(settings.text(Setting::placement_rules));
  return rules ? settings.validate() : rules.status();
}

std::vector<std::string> SettingOptions::warnings() const {
  if (secrets_in_file_.empty() || !all_can_read(config_file_)) return {};
  return {concat("every user of this machine can read ", join_with(" and ", secrets_in_file_), " in ", config_file_,
                 ": chmod o-r ", config_file_)};
}

Status SettingOptions::apply_environment(Settings& settings, std::set<Setting>& given) {
  for (const SettingSpec& spec : setting_table()) {
    if ((spec.roles & settings.role()) == 0) continue;
    const auto found = find_setting_variable(spec);
    if (!found) return found.status();
    const std::optional<SettingVariable>& variable = *found;
    if (!variable) continue;
    if (Status set = apply_variable(spec, *variable, settings); !set.ok()) return set;
    given.insert(spec.id);
    from_environment_.insert(spec.id);
    if (variable->names_file) from_secret_files_.insert(spec.id);
  }
  return {};
}

Status SettingOptions::apply_variable(const SettingSpec& spec, const SettingVariable& variable,
                                      Settings& settings) const {
  if (variable.names_file && is_worker_) {
    // These two only have to exist for validate().
    const bool is_required = spec.id == Setting::requirepass || spec.id == Setting::peer_secret;
    return is_required ? settings.set(spec.id, "*") : Status();
  }
  const Result<std::string> value = setting_value(variable);
  if (!value) return value.status();
  if (spec.type == SettingType::secret && value->empty() && !settings.text(spec.id).empty()) {
    return Status(
        ErrorCode::invalid_argument,
        concat(variable.name, variable.names_file ? ": names an empty file" : ": is empty", ", and would remove the ",
               spec.name, " that is set in ", config_file_, "; unset the variable, or remove the line from the file"));
  }
  const Status set = settings.set(spec.id, *value);
  return set.ok() ? set : Status(ErrorCode::invalid_argument, concat(variable.name, ": ", set.message()));
}

}  // namespace chainring::cli
