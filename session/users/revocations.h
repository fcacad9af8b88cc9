// Makes the connected clients follow a new list of users.
//
// **[clients-follow]** A process acts on a new list in the turn in which it gets it. It closes the clients whose user
// is gone or `off`, has lost the password that they logged in with, or has lost a channel or prefix that they listen
// to. A client that has shut itself out by its own command stays, unless it has deleted its user. For the other clients
// the process judges again what they have queued after MULTI, and their blocking commands. It ends MONITOR where that
// right is gone. A script that has begun runs to its end with the rights that it began with.
//
// Thread-safety: none; owned by the Clients. What the constructor gets is not owned and outlives it.
#pragma once

#include "session/client/blocked_clients.h"
#include "session/client/logins.h"
#include "session/diagnostics/monitors.h"
#include "session/pubsub/tracking.h"

namespace chainring::session {

class Revocations {
 public:
  Revocations(const Environment& env, Connections& connections, Logins& logins, Monitors& monitors,
              Subscriptions& subscriptions, Tracking& tracking, BlockedClients& blocked)
      : env_(env),
        connections_(connections),
        logins_(logins),
        monitors_(monitors),
        subscriptions_(subscriptions),
        tracking_(tracking),
        blocked_(blocked) {}

  // Call it when the known users have changed. `needed_password`: Environment::password_needed() before the change.
  void follow(bool needed_password);
  // Call it when the settings have changed. It closes the clients that they now keep out [stricter-reaches-all].
  void follow_settings();
  // A client must not keep what it has begun as another user. Call it once in a turn.
  void review_logins();

 private:
  void follow(Client& client, bool was_logged_in);
  void shut_out(Client& client, bool answers);
  void turn_away(Client& client);
  void review(Client& client);
  [[nodiscard]] bool may_listen(const Client& client) const;
  [[nodiscard]] bool may_track(const Client& client) const;

  const Environment env_;
  Connections& connections_;
  Logins& logins_;
  Monitors& monitors_;
  Subscriptions& subscriptions_;
  Tracking& tracking_;
  BlockedClients& blocked_;
  // As the settings were at the last follow_settings().
  bool demanded_certificates_ = env_.settings.demands_client_certificates();
  bool was_protected_ = env_.settings.flag(Setting::protected_mode);
  bool was_open_to_all_ = env_.is_open_to_all();
  std::vector<ClientId> turned_away_;  // in this turn
};

}  // namespace chainring::session
