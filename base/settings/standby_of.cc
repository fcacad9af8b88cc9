#include "base/settings/standby_of.h"

#include <algorithm>

#include "base/settings/settings.h"
#include "base/text.h"

namespace chainring {
namespace {

bool is_host_of_url(std::string_view text) {
  const auto is_allowed = [](char one) {
    const bool is_letter = (one >= 'a' && one <= 'z') || (one >= 'A' && one <= 'Z');
    return is_letter || (one >= '0' && one <= '9') || std::string_view("-._:[]%").contains(one);
  };
  if (!std::ranges::all_of(text, is_allowed)) return false;
  const bool has_port = text.contains(':') && !text.ends_with(']');
  return parse_address(has_port ? std::string(text) : concat(text, ":1")).has_value();
}

}  // namespace

bool is_standby_value(std::string_view text) {
  if (text.empty() || text == kStandbyOfNobody) return true;
  if (!text.starts_with("redis://") && !text.starts_with("rediss://")) return false;
  text.remove_prefix(text.find("//") + 2);
  if (text.ends_with('/')) text.remove_suffix(1);
  return !text.empty() && std::ranges::all_of(split_exactly(text, ','), is_host_of_url);
}

}  // namespace chainring
