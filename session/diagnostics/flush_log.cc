#include "session/diagnostics/flush_log.h"

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::session {

void log_flush(const Environment& env, const Client& client, const protocol::CommandSpec& command,
               std::span<const std::string_view> args, uint8_t db) {
  if (!env.role.fronts_cluster && !env.role.speaks_cluster) return;  // a coordinator refuses the command
  std::string what = command.id == protocol::CommandId::flushall ? "FLUSHALL" : concat("FLUSHDB of database ", int{db});
  if (command.id == protocol::CommandId::swapdb) {
    const auto first = parse_int(args[1]), second = parse_int(args[2]);
    if (!first || !second) return;
    what = concat("SWAPDB of the databases ", *first, " and ", *second);
  }
  env.log.info(concat(what, " was sent at ", utc_text(env.now.wall), " by the client ",
                      env.transport.peer_name(client.conn), " as the user ", printable(client.login.name())));
}

void log_flushes(const Environment& env, const Client& client, const protocol::LazyTransaction& transaction) {
  if (!transaction.parsed().ok()) return;
  for (const protocol::QueuedCommand& queued : transaction.parsed()->commands) {
    if (flushes_keys(*queued.spec)) log_flush(env, client, *queued.spec, queued.args, queued.db);
  }
}

}  // namespace chainring::session
