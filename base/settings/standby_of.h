// The values of the setting standby-of [standby-state]. Any value but the empty one makes the cluster a standby.
//
// Thread-safety: pure functions.
#pragma once

#include <string_view>

namespace chainring {

inline constexpr std::string_view kStandbyOfNobody = "nobody";  // the cluster refuses writes, and follows no other

// Whether the text is empty, kStandbyOfNobody, or a URL such as rediss://a1,a2:7380,[::1] that has only hosts and
// ports.
[[nodiscard]] bool is_standby_value(std::string_view text);

}  // namespace chainring
