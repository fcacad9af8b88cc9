// The commands that the session answers itself. There is one file for each group, and each group registers its handlers
// explicitly.
#pragma once

#include <array>
#include <span>
#include <string>
#include <string_view>

#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "session/session.h"

namespace chainring::session {

// One execution of a command. The arity has been checked. A handler writes one reply, or nothing (CLIENT REPLY).
struct CommandContext {
  Session& session;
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
void add_observing_commands(HandlerTable& table);    // MONITOR SLOWLOG
void add_latency_commands(HandlerTable& table);      // LATENCY ...
void add_connection_commands(HandlerTable& table);   // HELLO AUTH PING SELECT ...
void add_client_commands(HandlerTable& table);       // CLIENT ...
void add_pubsub_commands(HandlerTable& table);       // UNSUBSCRIBE PUNSUBSCRIBE SUNSUBSCRIBE
void add_tracking_commands(HandlerTable& table);     // CLIENT CACHING GETREDIR TRACKINGINFO
void add_server_commands(HandlerTable& table);       // CONFIG INFO TIME ROLE WAIT COMMAND ...
void add_transaction_commands(HandlerTable& table);  // MULTI DISCARD UNWATCH

inline void set_handler(HandlerTable& table, protocol::CommandId id, Handler handler) {
  table[static_cast<size_t>(id)] = handler;
}

// See Clients::set_for_all().
[[nodiscard]] SettingForAll split_setting(Session& session, std::span<const std::string_view> args);
// The text of INFO. An empty list of sections gives Redis' default sections.
[[nodiscard]] std::string info_text(Session& session, std::span<const std::string_view> sections);
// The reply to MEMORY STATS: the fields of Redis for which there are figures here.
void write_memory_stats(Session& session, protocol::ReplyWriter& reply);
// The text of MEMORY DOCTOR.
[[nodiscard]] std::string memory_advice(Session& session);

}  // namespace chainring::session
