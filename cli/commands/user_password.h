// `chainring password` for a user that the coordinators keep. It adds the new password, and later removes all others.
// Each step is one ACL SETUSER that can be repeated, so the command can be run again after an interruption.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/secret.h"

namespace chainring::cli {

// Returns the exit status. Only the hash of `password` leaves the process, unless it is needed to log in.
[[nodiscard]] int change_user_password(const SecretCommand& command, const client::FoundCluster& found,
                                       const std::string& password);

// Sends a command. If `found` is refused as the user whose password changes, it logs in with the new `password`.
[[nodiscard]] Result<client::RedisReply> ask_with_either_password(const SecretCommand& command,
                                                                  const client::FoundCluster& found,
                                                                  const std::string& password,
                                                                  const std::vector<std::string>& words,
                                                                  Millis timeout);

}  // namespace chainring::cli
