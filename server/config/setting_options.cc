#include "server/config/setting_options.h"

#include <algorithm>

#include "base/text.h"
#include "console/phrases.h"
#include "protocol/placement_rules.h"
#include "server/config/config_file.h"
#include "server/config/environment.h"
#include "server/host/machine.h"
#include "server/host/system.h"

namespace chainring::server {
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

const char* subject_heading(SettingSubject subject) {
  switch (subject) {
    case SettingSubject::cluster:
      return "Cluster";
    case SettingSubject::network:
      return "Network";
    case SettingSubject::access:
      return "Passwords and users";
    case SettingSubject::tls:
      return "TLS";
    case SettingSubject::persistence:
      return "Persistence";
    case SettingSubject::memory:
      return "Memory and eviction";
    case SettingSubject::clients:
      return "Clients and requests";
    case SettingSubject::timing:
      return "Failover and timeouts";
    case SettingSubject::logging:
      return "Logs";
    case SettingSubject::tuning:
      break;
  }
  return "Encodings of values";
}

const SettingSpec& spec_of(Setting id) { return setting_table()[static_cast<size_t>(id)]; }

void apply_typed_option(const SettingArgument& option, SettingReader& reader) {
  const SettingOrigin origin{SettingOrigin::Kind::option, "--"};
  if (!option.value) return reader.refuse(origin, concat(option.name, ": the value is missing"));
  if (option.is_quoted) return reader.apply_quoted(origin, option.name, *option.value);
  reader.apply(origin, option.name, *option.value);
}

SettingOrigin origin_of_variable(const std::string& name) {
  return {SettingOrigin::Kind::variable, concat(name, ": ")};
}

}  // namespace

std::vector<SettingOptions::Option> SettingOptions::of(Role role) {
  std::vector<SettingSpec> specs(setting_table().begin(), setting_table().end());
  std::ranges::stable_sort(specs, {}, &SettingSpec::subject);
  std::vector<Option> options;
  for (const SettingSpec& spec : specs) {
    if ((spec.roles & role) == 0 || spec.fixed || spec.idle) continue;
    const std::string_view initial = default_value(spec, role);
    const std::string from = spec.type == SettingType::secret ? concat(" [$", environment_name(spec), "]") : "";
    const std::string doc = concat(spec.doc, initial.empty() ? from : concat(" [", initial, "]"));
    options.push_back({concat("--", spec.name), value_name(spec), doc, subject_heading(spec.subject), spec.everyday});
  }
  return options;
}

Status SettingOptions::resolve(Settings& settings, std::set<Setting>& given) {
  SettingReader reader(settings, given);
  if (!config_file_.empty()) {
    if (Status read = read_config_file(config_file_, reader); !read.ok()) return read;
    warn_of_readable_secrets(given);
  }
  if (Status read = apply_environment(reader); !read.ok()) return read;
  for (const SettingArgument& option : typed_) apply_typed_option(option, reader);
  if (Status read = reader.finish(); !read.ok()) return read;
  warnings_.insert(warnings_.end(), reader.notes().begin(), reader.notes().end());
  if (settings.role() != kUpCommand && settings.text(Setting::name).empty()) {
    if (Status named = settings.set(Setting::name, default_process_name()); !named.ok()) return named;
  }
  const auto rules = protocol::parse_placement_rules(settings.text(Setting::placement_rules));
  return rules ? settings.validate() : rules.status();
}

void SettingOptions::warn_of_readable_secrets(const std::set<Setting>& in_file) {
  std::vector<std::string_view> secrets;
  for (const Setting id : in_file) {
    if (spec_of(id).type == SettingType::secret) secrets.push_back(spec_of(id).name);
  }
  if (secrets.empty() || !all_can_read(config_file_)) return;
  warnings_.push_back(concat("every user of this machine can read ", console::join_with(" and ", secrets), " in ",
                             config_file_, ": chmod o-r ", config_file_));
}

Status SettingOptions::apply_environment(SettingReader& reader) {
  const auto is_own = [&](const SettingSpec& spec) { return (spec.roles & reader.settings().role()) != 0; };
  for (const std::string_view name : redis_names_with_variables()) {
    const std::string variable = environment_name(name);
    const std::string value = read_variable(variable).value_or("");
    if (value.empty()) continue;
    reader.apply(origin_of_variable(variable), name, value);
    const SettingSpec* const aliased = find_setting(name);
    if (aliased != nullptr && is_own(*aliased)) from_environment_.insert(aliased->id);
  }
  for (const SettingSpec& spec : setting_table()) {
    const auto found = find_setting_variable(spec);
    if (!found) return found.status();
    const std::optional<SettingVariable>& variable = *found;
    if (!variable) continue;
    if (Status set = apply_variable(spec, *variable, reader); !set.ok()) return set;
    if (is_own(spec)) from_environment_.insert(spec.id);
    if (variable->names_file) from_secret_files_.insert(spec.id);
  }
  return {};
}

Status SettingOptions::apply_variable(const SettingSpec& spec, const SettingVariable& variable, SettingReader& reader) {
  if (variable.names_file && is_worker_) {
    // These two only have to exist for validate().
    const bool is_required = spec.id == Setting::requirepass || spec.id == Setting::peer_secret;
    if (is_required) reader.apply(origin_of_variable(variable.name), spec.name, "*");
    return {};
  }
  const Result<std::string> value = setting_value(variable);
  if (!value) return value.status();
  if (spec.type == SettingType::secret && value->empty() && !reader.settings().text(spec.id).empty()) {
    return Status(
        ErrorCode::invalid_argument,
        concat(variable.name, variable.names_file ? ": names an empty file" : ": is empty", ", and would remove the ",
               spec.name, " that is set in ", config_file_, "; unset the variable, or remove the line from the file"));
  }
  if (variable.names_file && value->empty() && spec.id == Setting::requirepass) {
    warnings_.push_back(concat(variable.name, " names an empty file, so no password is set"));
  }
  reader.apply(origin_of_variable(variable.name), spec.name, *value);
  return {};
}

}  // namespace chainring::server
