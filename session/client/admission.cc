#include "session/client/admission.h"

#include "base/text.h"
#include "protocol/command/differences.h"
#include "protocol/command/sentinel.h"
#include "session/client/connections.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;

// In RESP2 a client that listens cannot tell replies from messages, so it may send little else.
bool may_run_while_listening(CommandId id) {
  return changes_subscriptions(protocol::command(id)) || id == CommandId::ping || id == CommandId::quit ||
         id == CommandId::reset;
}

}  // namespace

std::string refusal(const Environment& env, const Client& client, const CommandSpec* command,
                    std::span<const std::string_view> args) {
  if (command == nullptr) return protocol::unknown_command(args);
  const bool cluster_disabled = !env.role.speaks_cluster && command->has(protocol::kClusterOnly) && args.size() > 1;
  const bool is_container = command->has(protocol::kContainer);
  if (is_container && args.size() > 1 && !cluster_disabled) return protocol::unknown_command(args);
  if (!cluster_disabled && !protocol::arity_fits(*command, args.size())) {
    return protocol::errors::wrong_arity(command->name);
  }
  const bool needs_auth = !command->has(protocol::kNoAuth);
  if (needs_auth && !client.login.authenticated && env.password_needed()) return std::string(protocol::errors::kNoAuth);
  if (env.role.is_sentinel && !protocol::runs_on_sentinel_port(command->id)) {
    return concat("ERR unknown command '", command->name,
                  "' on a Sentinel port; send it to the address that SENTINEL GET-MASTER-ADDR-BY-NAME returns");
  }
  if (!env.role.speaks_cluster && command->has(protocol::kClusterOnly)) {
    return "ERR This instance has cluster support disabled";
  }
  if (client.listens && client.options.resp == protocol::RespVersion::resp2 && !may_run_while_listening(command->id)) {
    return concat("ERR Can't execute '", command->name,
                  "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
  }
  if (command->id == CommandId::peer) return "ERR PEER must be the first request of a connection";
  return {};
}

std::string_view denial(const Environment& env, const ConnOrigin& origin) {
  if (origin.is_local) return {};
  if (!origin.is_tls && env.settings.demands_client_certificates()) {
    return "DENIED this server requires TLS with a client certificate (tls-auth-clients yes)";
  }
  if (env.default_is_closed() || env.is_open_to_all() || !env.settings.flag(Setting::protected_mode)) return {};
  return "DENIED the user default needs no password, so only clients that connect by loopback are served. Give it one "
         "with ACL SETUSER default, or set protected-mode to no";
}

}  // namespace chainring::session
