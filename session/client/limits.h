// The limits on clients, as Redis has them: their number, their memory together, long requests, idle time.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include "session/client/backend.h"

namespace chainring::session {

class Limits {
 public:
  Limits(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  // Makes a client of a new connection, or refuses it and returns nullptr.
  [[nodiscard]] Client* accept(ConnId conn);
  // At the client's first request: whether it may stay. If not, it has been answered.
  [[nodiscard]] bool admit(Client& client);
  void withdraw(Client& client);  // it counts against maxclients no more
  // An error while clients are refused because there are too many.
  [[nodiscard]] Status health(Now now) const;
  void close_for_its_query(Client& client);
  // Call both once in a turn.
  void check_timeouts();
  [[nodiscard]] bool has_too_much_memory() const;
  void evict_clients();
  [[nodiscard]] Micros next_tick(bool any_subscribers) const;

 private:
  [[nodiscard]] std::string_view turn_away();  // counts a refusal, and returns its error
  [[nodiscard]] size_t clients_max() const;    // maxclients, or fewer if memory is short [state-has-room]
  [[nodiscard]] bool offers_tls() const;
  void count_as_tls(Client& client, bool is_tls);

  const Environment env_;
  Connections& connections_;
  size_t admitted_ = 0;
  size_t with_tls_ = 0;  // of those. Until its first request, a client counts if it may use TLS.
  Micros full_until_ = 0;
  size_t memory_max_ = 0;  // of all clients, as of the last evict_clients()
  Micros check_at_ = 0;    // next check of idle times and of soft limits
};

}  // namespace chainring::session
