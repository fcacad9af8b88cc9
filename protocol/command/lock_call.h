// The arguments of LOCK ACQUIRE, RENEW, RELEASE and GUARD, and the names of guarded connections.
//
// Thread-safety: pure functions. Lifetime of the views: that of the arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "protocol/command/command.h"

namespace chainring::protocol {

inline constexpr Millis kLockTtlMsMax = Millis{1} << 53;
inline constexpr Millis kLockWaitMsMax = Millis{1} << 42;  // more than a century

struct LockCall {
  std::vector<std::string_view> names;  // the first one, then those after WITH; each once
  std::string_view owner;
  Millis ttl = 0;
  Millis wait = 0;  // 0: it does not wait
  bool shared = false;
  uint64_t most = UINT64_MAX;  // owners of a shared lock
  uint64_t token = 0;          // that GUARD expects; 0: any
};

// The message of an error is the client's reply. REQUIRES: one of the four commands, and arity_fits().
[[nodiscard]] Result<LockCall> parse_lock_call(const CommandSpec& command, std::span<const std::string_view> args);

// Appends the positions of the names after WITH, for key_positions(). It appends none for other commands, and none if
// parse_lock_call() fails, because the request then touches no lock. REQUIRES: arity_fits().
void find_further_locks(const CommandSpec& command, std::span<const std::string_view> args, std::vector<size_t>& out);

// The grant that guards all writes of a connection [guarded-connection].
struct ConnectionGuard {
  std::string_view owner;
  std::string_view name;
};
// nullopt unless the connection's name has the form guard/OWNER/NAME. The owner has no slash.
[[nodiscard]] std::optional<ConnectionGuard> parse_guard_name(std::string_view connection_name);

// The error for a name that the coordinators do not keep.
[[nodiscard]] std::string not_a_lock(std::string_view key);
// The code of the error that a guarded write gets when its grant is gone [lock-guard].
inline constexpr std::string_view kFenced = "FENCED ";

}  // namespace chainring::protocol
