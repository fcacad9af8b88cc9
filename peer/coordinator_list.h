// The coordinators as a process knows them, for INFO: an operator finds them by it when none leads.
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/host_port.h"
#include "base/settings/settings.h"
#include "base/text.h"
#include "protocol/wire/messages.h"

namespace chainring::peer {

inline constexpr std::string_view kCoordinatorsField = "chainring_coordinators";

// "c1=10.0.0.1:7301,c2=10.0.0.2:7301": those of the table, or before the first table the configured ones.
[[nodiscard]] inline std::string coordinator_list(const std::vector<protocol::CoordinatorAddress>& listed,
                                                  const Settings& settings) {
  std::string text;
  const auto add = [&](const auto& one) {
    append_text(text, text.empty() ? "" : ",", one.name, '=', host_port(one.host, one.port));
  };
  for (const protocol::CoordinatorAddress& one : listed) add(one);
  if (!text.empty()) return text;
  for (const Settings::NamedAddress& one : settings.addresses(Setting::coordinators)) add(one);
  return text;
}

}  // namespace chainring::peer
