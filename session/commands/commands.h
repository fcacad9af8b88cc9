// The commands that the session answers itself. There is one file for each group, and each group registers its handlers
// explicitly.
#pragma once

#include "base/text.h"
#include "session/client/blocked_clients.h"
#include "session/client/connections.h"
#include "session/client/logins.h"
#include "session/clients.h"
#include "session/diagnostics/monitors.h"
#include "session/diagnostics/port_statistics.h"
#include "session/diagnostics/slow_log.h"
#include "session/pubsub/tracking.h"
#include "session/settings/pause.h"
#include "session/settings/setting_overrides.h"
#include "session/users/refusal_log.h"

namespace chainring::session {

// One execution of a command. The arity has been checked. A handler writes one reply, or nothing (CLIENT REPLY).
struct CommandContext {
  Clients& clients;
  Client& client;
  std::span<const std::string_view> args;
  protocol::ReplyWriter& reply;
};
using Handler = void (*)(CommandContext&);

// nullptr for commands that go to the Backend.
[[nodiscard]] Handler find_handler(protocol::CommandId id);

using HandlerTable = std::array<Handler, protocol::kCommandCount>;
void add_acl_commands(HandlerTable& table);          // ACL WHOAMI LIST ...
void add_debug_commands(HandlerTable& table);        // DEBUG
void add_observing_commands(HandlerTable& table);    // MONITOR SLOWLOG LATENCY
void add_connection_commands(HandlerTable& table);   // HELLO AUTH PING SELECT ...
void add_client_commands(HandlerTable& table);       // CLIENT ...
void add_tracking_commands(HandlerTable& table);     // CLIENT CACHING GETREDIR TRACKINGINFO
void add_server_commands(HandlerTable& table);       // CONFIG INFO TIME ROLE WAIT COMMAND ...
void add_transaction_commands(HandlerTable& table);  // MULTI DISCARD UNWATCH

inline void set_handler(HandlerTable& table, protocol::CommandId id, Handler handler) {
  table[static_cast<size_t>(id)] = handler;
}

// CLIENT TRACKING. It has no Handler, since its reply may come later.
void client_tracking(Clients& clients, Client& client, std::span<const std::string_view> args);
// The error to answer for a name, or empty when the name is allowed. Names stand between spaces in CLIENT LIST, so they
// are printable ASCII without the space. An empty name means none. `what` begins the error: "Client names", "LIB-NAME".
[[nodiscard]] std::string client_name_error(std::string_view what, std::string_view name);
// The line of CLIENT LIST, without its line feed.
[[nodiscard]] std::string describe_client(Clients& clients, const Client& client);
// The text of INFO. An empty list of sections gives Redis' default sections.
[[nodiscard]] std::string info_text(Clients& clients, uint8_t db, std::span<const std::string_view> sections);
// The reply to MEMORY STATS: the fields of Redis for which there are figures here.
void write_memory_stats(Clients& clients, protocol::ReplyWriter& reply);
// The text of MEMORY DOCTOR.
[[nodiscard]] std::string memory_advice(Clients& clients);

}  // namespace chainring::session
