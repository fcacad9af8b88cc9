// Who may write [standby-state]. In a standby only its follower may, and in any other cluster everybody else.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "protocol/reply.h"

namespace chainring::protocol {

inline constexpr std::string_view kReadOnlyError = "READONLY You can't write against a read only replica.";
inline constexpr std::string_view kNotStandbyError = "ERR this cluster is not a standby";

// The error for a write of this sender; empty if it may write.
[[nodiscard]] constexpr std::string_view write_refusal(bool is_standby, bool is_follower) {
  if (is_standby == is_follower) return {};
  return is_standby ? kReadOnlyError : kNotStandbyError;
}

// One of these errors as the answer to EXEC.
[[nodiscard]] inline std::string exec_refusal(std::string_view error) {
  constexpr std::string_view kPlainCode = "ERR ";
  return std::string(errors::kExecAbort).append(error.substr(error.starts_with(kPlainCode) ? kPlainCode.size() : 0));
}

}  // namespace chainring::protocol
