#include "session/commands/commands.h"

namespace chainring::session {
namespace {

HandlerTable make_table() {
  HandlerTable table{};
  add_acl_commands(table);
  add_debug_commands(table);
  add_observing_commands(table);
  add_latency_commands(table);
  add_connection_commands(table);
  add_client_commands(table);
  add_pubsub_commands(table);
  add_tracking_commands(table);
  add_server_commands(table);
  add_transaction_commands(table);
  return table;
}

}  // namespace

Handler find_handler(protocol::CommandId id) {
  static const HandlerTable table = make_table();
  return table[static_cast<size_t>(id)];
}

}  // namespace chainring::session
