#include "session/client/admission.h"

#include "base/text.h"
#include "protocol/command/differences.h"
#include "session/client/connections.h"

namespace chainring::session {

bool may_run_while_listening(const protocol::CommandSpec& command) {
  using Id = protocol::CommandId;
  return changes_subscriptions(command) || command.id == Id::ping || command.id == Id::quit || command.id == Id::reset;
}

[[gnu::noinline]] std::string refusal_text(Refused why, const protocol::CommandSpec* command,
                                           std::span<const std::string_view> args) {
  switch (why) {
    case Refused::unknown:
      return protocol::unknown_command(args);
    case Refused::no_syncs:
      return concat(protocol::errors::unknown_command(args[0], args.data() + 1, args.size() - 1),
                    "(It needs appendonly yes and appendfsync always.)");
    case Refused::arity:
      return protocol::errors::wrong_arity(command->name);
    case Refused::no_login:
      return std::string(protocol::errors::kNoAuth);
    case Refused::sentinel_port:
      return concat("ERR unknown command '", command->name,
                    "' on a Sentinel port; send it to the address that SENTINEL GET-MASTER-ADDR-BY-NAME returns");
    case Refused::no_cluster:
      return "ERR This instance has cluster support disabled";
    case Refused::listening:
      return concat("ERR Can't execute '", command->name,
                    "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
    case Refused::late_handshake:
      return "ERR PEER must be the first request of a connection";
    case Refused::no:
      break;
  }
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
