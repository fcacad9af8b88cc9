// The reasons for which a client or a request is refused, whatever the rights of its user are.
//
// **[safe-defaults]** A fresh cluster lets everybody on its machine do everything, and nobody else. With
// `protected-mode yes`, clients that do not come by loopback are refused while `default` is `nopass`. Peers and the
// built-in user never are.
//
// Thread-safety: none; plain functions over the caller's values.
#pragma once

#include "protocol/command/sentinel.h"
#include "session/client/client.h"

namespace chainring::session {

// The error for a client that may not come in this way [safe-defaults, one-port]; empty for none.
[[nodiscard]] std::string_view denial(const Environment& env, const ConnOrigin& origin);

enum class Refused : uint8_t {
  no,
  unknown,
  no_syncs,
  arity,
  no_login,
  sentinel_port,
  no_cluster,
  listening,
  late_handshake
};

// In RESP2 a client that listens cannot tell replies from messages, so it may send little else.
[[nodiscard]] bool may_run_while_listening(const protocol::CommandSpec& command);

// Whether a request of so many words is refused, and why. `command` is nullptr if it is unknown.
[[nodiscard]] inline Refused why_refused(const Environment& env, const Client& client,
                                         const protocol::CommandSpec* command, size_t words) {
  if (command == nullptr) return Refused::unknown;
  bool lacks_cluster = false;
  if (command->has(protocol::kClusterOnly | protocol::kContainer | protocol::kBlocking)) [[unlikely]] {
    // Redisson would wait for each of its locks if the command were known.
    if (command->id == protocol::CommandId::waitaof && !env.backend.complete_logs({})) return Refused::no_syncs;
    lacks_cluster = command->has(protocol::kClusterOnly) && !env.role.speaks_cluster;
    if (command->has(protocol::kContainer) && words > 1 && !lacks_cluster) return Refused::unknown;
  }
  if (!protocol::arity_fits(*command, words) && (!lacks_cluster || words == 1)) return Refused::arity;
  if (!client.login.authenticated && !command->has(protocol::kNoAuth) && env.password_needed())
    return Refused::no_login;
  if (env.role.is_sentinel && !protocol::runs_on_sentinel_port(command->id)) return Refused::sentinel_port;
  if (lacks_cluster) return Refused::no_cluster;
  if (client.listens && client.options.resp == protocol::RespVersion::resp2 && !may_run_while_listening(*command))
    return Refused::listening;
  return command->id == protocol::CommandId::peer ? Refused::late_handshake : Refused::no;
}

// The error for such a request. REQUIRES: why_refused() has returned `why` for it.
[[nodiscard]] std::string refusal_text(Refused why, const protocol::CommandSpec* command,
                                       std::span<const std::string_view> args);

}  // namespace chainring::session
