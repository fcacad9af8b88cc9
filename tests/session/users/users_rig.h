// A session whose test plays the leader that tells it of the users.
#pragma once

#include "session/client/connections.h"
#include "session/client/logins.h"
#include "session/pubsub/subscriptions.h"
#include "tests/session/rig.h"
#include "tests/session/user_list.h"

namespace chainring::session {

struct UsersRig : Rig {
  explicit UsersRig(const RoleTraits& role = kLoneRouter) : Rig(role) {
    clients.users() = KnownUsers();  // as in a process that has started with a peer secret
  }

  // Gives the session these users, and lets it rely on them for a minute.
  void tell(const std::vector<std::string>& users) {
    clients.follow(user_list(++revision, users));
    clients.users().note_leader();
    clients.users().rely_until(now.mono + 60 * kMicrosPerSecond);
    turn();
  }
  // REQUIRES: the password fits.
  ConnId log_in(std::string_view user, std::string_view password = "pw") {
    const ConnId conn = connect();
    const std::string reply = ask(conn, concat("AUTH ", user, ' ', password));
    ASSERT(reply == "+OK\r\n", "the password fits");
    return conn;
  }
  void confirm_subscriptions() {
    if (const auto changes = clients.subscriptions().take_changes()) clients.subscriptions().known(changes->version);
    turn();
  }

  uint64_t revision = 0;
};

}  // namespace chainring::session
