// Prepares ACL SETUSER, ACL DELUSER and ACL REPLACE for the leading coordinator, which carries them out [shared-users].
//
// **[default-taken-over]** requirepass is the password of the user `default` until a command first changes that user.
// That change takes over both passwords of the process that was asked, because there are two during a rotation. From
// then on CONFIG SET requirepass is refused, and CONFIG GET requirepass returns nothing.
//
// Thread-safety: none; plain functions over the caller's values.
#pragma once

#include <string>
#include <vector>

#include "session/client/client.h"
#include "session/client/logins.h"

namespace chainring::session {

[[nodiscard]] protocol::NewChannels new_channels(const Settings& settings);

// The request for the leader, or the error for the client. The request has hashes in the place of passwords
// [no-secret-logged]. ACL SETUSER gets one more argument after the name: for `default` it is the line that this
// process's settings give that user [default-taken-over], and for others it is empty. REQUIRES:
// protocol::changes_users(command), and the arity fits.
[[nodiscard]] Result<std::vector<std::string>> prepare_user_change(const Environment& env, const Logins& logins,
                                                                   const Client& client,
                                                                   const protocol::CommandSpec& command,
                                                                   std::span<const std::string_view> args);

// Whether this request alone would keep its sender from logging in again. Such a client gets its answer
// [clients-follow]. REQUIRES: `prepared` is the result of prepare_user_change().
[[nodiscard]] bool shuts_out_sender(const Logins& logins, const Client& client, const protocol::CommandSpec& command,
                                    std::span<const std::string_view> prepared);

}  // namespace chainring::session
