// Passwords: who has logged in as which user, the lower limits before that, and delays after wrong passwords.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "session/client/backend.h"

namespace chainring::session {

using protocol::kDefaultUser;

class Logins {
 public:
  Logins(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  // Returns whether the user is `on` and the password fits. If the user needs none, every password does.
  [[nodiscard]] bool log_in(Client& client, std::string_view name, std::string_view password);
  // REQUIRES: the client has proved that it knows the peers' secret [built-in-user].
  void log_in_built_in(Client& client) const;
  // Makes the client a new one: it belongs to `default`, and is logged in if that user needs no password.
  void log_out(Client& client) const;
  // Gives the client the rights of this user; nullptr stands for all rights.
  void set_user(Client& client, protocol::UserRef user) const;
  // Sets whether the client is logged in, and gives it the limits of that state.
  void set_authenticated(Client& client, bool authenticated) const;
  // The client gave a wrong password. From the second time on its next request waits, longer with each failure.
  void note_failure(Client& client);
  // The clients that have logged in as a limited user since the last call.
  [[nodiscard]] std::vector<ClientId> take_newly_limited() { return std::exchange(newly_limited_, {}); }

  [[nodiscard]] bool is_built_in(ClientId client) const;
  // Whether it is one of the passwords in this process's settings.
  [[nodiscard]] bool is_requirepass(std::string_view password) const;
  // The user of that name as ACL LIST shows it; nullptr if there is none. `default` always exists.
  [[nodiscard]] protocol::UserRef user_named(std::string_view name) const;

  void tick();
  [[nodiscard]] Micros next_tick() const { return delays_.empty() ? kNever : delays_.begin()->first; }

 private:
  const Environment env_;
  Connections& connections_;
  std::multimap<Micros, ClientId> delays_;  // by their end
  std::vector<ClientId> newly_limited_;
  mutable struct {
    std::string line;
    protocol::UserRef user;
  } implied_default_;  // what user_named() has last made from the settings
};

}  // namespace chainring::session
