// Passwords: who has logged in, the lower limits before that, and delays after wrong ones. There is one user.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>

#include "session/client/backend.h"

namespace chainring::session {

inline constexpr std::string_view kDefaultUser = "default";

class Logins {
 public:
  Logins(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  // Returns whether the password fits. While none is set, every one does.
  [[nodiscard]] bool log_in(Client& client, std::string_view user, std::string_view password);
  // Sets whether the client is logged in, and gives it the limits of that state.
  void set_authenticated(Client& client, bool authenticated) const;
  // The client gave a wrong password. From the second time on its next request waits, longer with each failure.
  void note_failure(Client& client);
  void tick();
  [[nodiscard]] Micros next_tick() const { return delays_.empty() ? kNever : delays_.begin()->first; }

 private:
  const Environment env_;
  Connections& connections_;
  std::multimap<Micros, ClientId> delays_;  // by their end
};

}  // namespace chainring::session
