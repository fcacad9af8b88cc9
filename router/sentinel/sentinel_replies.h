// The replies and events of a Sentinel, in the shapes that Redis 8.8 gives them.
//
// Thread-safety: pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "router/sentinel/router_choice.h"

namespace chainring::router {

// A SENTINEL command of one client.
struct SentinelQuery {
  protocol::CommandId command = protocol::CommandId::sentinel_masters;
  std::string name;               // of the master; empty for commands that take none
  std::string client;             // "host:port"
  bool at_sentinel_port = false;  // the other routers are then listed with their sentinel-port
  protocol::RespVersion resp = protocol::RespVersion::resp2;
};

// What a router knows when it answers. None of it is owned.
struct SentinelView {
  const RouterChoice& choice;
  std::span<const std::string> master_names;  // for SENTINEL MASTERS
  Millis down_after_ms = 0;                   // how long a router may be silent
  bool hears_leader = false;
};

// REQUIRES: protocol::is_sentinel_query(query.command).
[[nodiscard]] std::string sentinel_reply(const SentinelQuery& query, const SentinelView& view);
// The section "Sentinel" of INFO, for a client of the sentinel-port.
[[nodiscard]] std::string sentinel_info(std::string_view client, const SentinelView& view);

struct SentinelEvent {
  std::string_view channel;
  std::vector<std::string> messages;  // one for each name
};
// The events for a subscriber whose router has failed or drains, in the order in which to send them. Some versions of
// node-redis miss +switch-master, and ask again only after +sdown.
[[nodiscard]] std::vector<SentinelEvent> switch_events(std::span<const std::string> names,
                                                       const protocol::ListedRouter& from,
                                                       const protocol::ListedRouter& to);

}  // namespace chainring::router
