// The commands of Redis Sentinel that only routers answer, and the commands that a router's sentinel-port accepts.
// Thread-safety: constant data.
#pragma once

#include <algorithm>
#include <array>

#include "protocol/command/command.h"

namespace chainring::protocol {

inline constexpr std::array kSentinelQueries = {
    CommandId::sentinel_ckquorum,  CommandId::sentinel_get_master_addr_by_name,
    CommandId::sentinel_master,    CommandId::sentinel_masters,
    CommandId::sentinel_myid,      CommandId::sentinel_replicas,
    CommandId::sentinel_sentinels, CommandId::sentinel_slaves};

[[nodiscard]] inline bool is_sentinel_query(CommandId id) {
  return id >= kSentinelQueries.front() && id <= kSentinelQueries.back() && id != CommandId::sentinel_help;
}

// None of these reads or changes data, settings or other clients, so they are safe without a password.
[[nodiscard]] inline bool runs_on_sentinel_port(CommandId id) {
  using enum CommandId;
  constexpr std::array kOthers = {auth,  client_getname, client_id,     client_setinfo, client_setname, echo,
                                  hello, info,           ping,          psubscribe,     punsubscribe,   quit,
                                  reset, role,           sentinel_help, subscribe,      unsubscribe};
  return is_sentinel_query(id) || std::ranges::count(kOthers, id) > 0;
}

}  // namespace chainring::protocol
