// The kinds of errors that the program's own commands act on. Only this file reads the text of an error reply, and
// all other code asks Status::is().
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace chainring {

enum class ErrorKind : uint8_t {
  none,

  // The client finds these by itself.
  no_answer,
  tls_failed,
  may_need_tls,  // a plain connection was closed before the first reply

  // These replies have a code of their own.
  no_auth,
  wrong_password,
  no_permission,
  denied,
  cluster_down,
  not_leader,
  try_again,
  loading,
  timeout,
  busy,
  busy_key,
  out_of_memory,
  misconf,
  moved,
  ask,

  // These share the code ERR or TRYAGAIN.
  other_refusal,
  unknown_command,
  unknown_subcommand,
  wrong_arity,
  no_such_key,
  no_such_part,  // of a value: an index of a list, or a stream or group that the command needs
  unclosed_selector,
  invalid_rule,
  too_many_clients,
  needs_no_password,
  function_exists,
  peer_refused,
  wrong_peer_secret,
  needs_peer_secret,
  no_leader,
  still_checking,
  still_writing,
  lock_too_large,
  unsupported_type,
};

namespace protocol {

// Released error codes cannot change, so these replies are recognized by a phrase. Servers build them from these
// constants, and may reword the rest. The phrases stay, because a command may talk to a server of another release.
namespace phrases {
inline constexpr std::string_view kPeerRefused = "ERR peer refused: ";
inline constexpr std::string_view kWrongPeerSecret = "ERR operator refused: wrong peer secret";
inline constexpr std::string_view kNeedsPeerSecret = "ERR CONFIG SET failed - give the present peer-secret";
inline constexpr std::string_view kNoLeader = "TRYAGAIN the coordinators have no leader";
inline constexpr std::string_view kStillChecking = "TRYAGAIN the keys are still being checked";
inline constexpr std::string_view kStillWriting = " is still being written; ask again";
inline constexpr std::string_view kLockCommandTooLarge = "ERR a command on lock keys may have at most ";
inline constexpr std::string_view kLockTooLarge = "ERR a lock may hold at most ";
inline constexpr std::string_view kLockKeyTooLong = "ERR a lock key may have at most ";
inline constexpr std::string_view kUnsupportedType = "ERR the type of the value is not supported";
}  // namespace phrases

// `error` is an error reply of Chainring, Redis or Valkey, with or without the minus sign before it.
[[nodiscard]] ErrorKind error_kind(std::string_view error);

// What a reply says about a request that the cluster could not serve.
enum class OutageOutcome : uint8_t { no_outage, not_run, unknown };
// `reply` is a whole reply in RESP. A script can return any error code, so with `is_from_script` only Chainring's own
// sentences count.
[[nodiscard]] OutageOutcome outage_outcome(std::string_view reply, bool is_from_script);

// The parts of an error reply that commands pass on. They point into the reply, and are empty if it lacks them.
struct ErrorDetails {
  std::string_view subject = {};  // the rule of invalid_rule, the command of no_permission, the address of not_leader
  std::string_view reason = {};   // of invalid_rule and other_refusal
};
[[nodiscard]] ErrorDetails error_details(std::string_view error);

}  // namespace protocol
}  // namespace chainring
