#include "cli/config/setting_options.h"

#include <cstdlib>

#include "base/text.h"
#include "cli/config/config_file.h"
#include "cli/console/phrases.h"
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
    if (spec.type != SettingType::secret || (spec.roles & settings.role()) == 0) continue;
    const std::string name = environment_name(spec);
    const char* value = std::getenv(name.c_str());
    if (value == nullptr) continue;
    if (*value == '\0' && !settings.text(spec.id).empty()) {
      return Status(ErrorCode::invalid_argument,
                    concat(name, ": is empty, and would remove the ", spec.name, " that is set in ", config_file_,
                           "; unset the variable, or remove the line from the file"));
    }
    if (Status set = settings.set(spec.id, value); !set.ok()) {
      return Status(ErrorCode::invalid_argument, concat(name, ": ", set.message()));
    }
    given.insert(spec.id);
    from_environment_.insert(spec.id);
  }
  return {};
}

}  // namespace chainring::cli
