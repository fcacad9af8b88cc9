// The commands of backup, which only routers answer.
// Thread-safety: constant data.
#pragma once

#include <algorithm>
#include <array>

#include "protocol/command/command.h"

namespace chainring::protocol {

inline constexpr std::array kBackupCommands = {CommandId::bgsave,   CommandId::lastsave, CommandId::psync,
                                               CommandId::replconf, CommandId::save,     CommandId::sync};
inline constexpr std::string_view kAskRouter = "ERR a backup covers the whole cluster, so ask a router for it";
// The coordinators' refusals of RING EXPIRY, which routers recognize. They are stored with the coordinators' state.
inline constexpr std::string_view kExpiryIsHeld = "ERR another import holds expiry";
inline constexpr std::string_view kHoldHasLapsed = "ERR the hold on expiry has ended: it was not renewed in time";

[[nodiscard]] inline bool is_backup(CommandId id) { return std::ranges::count(kBackupCommands, id) > 0; }

}  // namespace chainring::protocol
