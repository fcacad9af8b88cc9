#include "cli/config/config_file.h"

#include <optional>
#include <vector>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/config/config_hint.h"
#include "cli/config/toml_text.h"
#include "cli/console/phrases.h"
#include "cli/console/suggest.h"
#include "cli/host/system.h"

namespace chainring::cli {
namespace {

constexpr size_t kFileBytesMax = 1024 * 1024;

bool takes_number(SettingType type) {
  return type == SettingType::integer || type == SettingType::milliseconds || type == SettingType::bytes ||
         type == SettingType::derived_port || type == SettingType::count_or_auto ||
         type == SettingType::bytes_or_percent;
}

bool takes_text(SettingType type) {
  return type != SettingType::integer && type != SettingType::milliseconds && type != SettingType::boolean;
}

std::string_view expected_type(SettingType type) {
  switch (type) {
    case SettingType::integer:
    case SettingType::milliseconds:
      return "a whole number";
    case SettingType::bytes:
      return "a whole number, or a string such as \"64mb\"";
    case SettingType::boolean:
      return "true or false";
    case SettingType::bytes_or_percent:
      return "a whole number, or a string such as \"64mb\" or \"5%\"";
    case SettingType::derived_port:
      return "a whole number, \"auto\" or \"none\"";
    case SettingType::count_or_auto:
      return "a whole number, or \"auto\"";
    case SettingType::address_list:
      return "a string in quotes, or a list of strings";
    case SettingType::text:
    case SettingType::secret:
    case SettingType::choice:
    case SettingType::output_limits:
      break;
  }
  return "a string in quotes";
}

// The value as text for Settings::set(); nullopt when it has the wrong type.
std::optional<std::string> value_text(const TomlEntry::Value& value, SettingType type) {
  if (const auto* number = std::get_if<int64_t>(&value); number != nullptr && takes_number(type)) {
    return std::to_string(*number);
  }
  if (const auto* text = std::get_if<std::string>(&value); text != nullptr && takes_text(type)) return *text;
  if (const auto* flag = std::get_if<bool>(&value); flag != nullptr && type == SettingType::boolean) {
    return *flag ? "yes" : "no";
  }
  const auto* list = std::get_if<std::vector<std::string>>(&value);
  if (list != nullptr && type == SettingType::address_list) return join_with(",", *list);
  return std::nullopt;
}

std::string unknown_key(std::string_view key, Role role) {
  if (find_setting(key) != nullptr) return concat("'", key, "' is not a setting of this command; remove the line");
  std::vector<std::string_view> names;
  for (const SettingSpec& spec : setting_table()) {
    if ((spec.roles & role) != 0 && !spec.fixed) names.push_back(spec.name);
  }
  return concat("unknown setting '", printable(key), "'", did_you_mean(key, names));
}

// Applies one key and its value. Returns the error message, or an empty text.
std::string apply_one(const TomlEntry& entry, Settings& settings, std::set<Setting>& given) {
  const SettingSpec* spec = find_setting(entry.key);
  if (spec == nullptr || (spec->roles & settings.role()) == 0) return unknown_key(entry.key, settings.role());
  const std::optional<std::string> text = value_text(entry.value, spec->type);
  if (!text) return concat(spec->name, ": expected ", expected_type(spec->type));
  given.insert(spec->id);
  return std::string(settings.set(spec->id, *text).message());
}

}  // namespace

Status apply_config(std::string_view text, const std::string& file, Settings& settings, std::set<Setting>& given) {
  const Result<std::vector<TomlEntry>> entries = parse_toml(text, file);
  if (!entries) {
    const std::string hint = explain_config(text, file, settings.role());
    return hint.empty() ? entries.status() : Status(ErrorCode::invalid_argument, hint);
  }
  std::string mistakes;
  for (const TomlEntry& entry : *entries) {
    const std::string mistake = apply_one(entry, settings, given);
    if (mistake.empty()) continue;
    append_text(mistakes, mistakes.empty() ? "" : "\n", file, ':', entry.line, ": ", mistake);
  }
  return mistakes.empty() ? Status() : Status(ErrorCode::invalid_argument, mistakes);
}

Status apply_config_file(const std::string& file, Settings& settings, std::set<Setting>& given) {
  const Result<std::string> text = read_file(file);
  if (!text) {
    return Status(ErrorCode::invalid_argument, concat(text.status().message(), "; check the name given with --config"));
  }
  if (text->size() > kFileBytesMax) {
    return Status(ErrorCode::invalid_argument,
                  concat(file, " is longer than 1 MiB, which is the limit for a configuration file"));
  }
  return apply_config(config_text(*text), file, settings, given);
}

std::string toml_value(const SettingSpec& spec, std::string_view value) {
  const bool digits = !value.empty() && value.find_first_not_of("0123456789") == std::string_view::npos;
  if (takes_number(spec.type) && digits) return std::string(value);
  if (spec.type == SettingType::boolean) return value == "yes" ? "true" : "false";
  return toml_quoted(value);
}

std::string config_line(const SettingSpec& spec, std::string_view value) {
  return concat(spec.name, " = ", toml_value(spec, value), '\n');
}

}  // namespace chainring::cli
