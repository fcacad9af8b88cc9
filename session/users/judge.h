// Judges the requests of clients by the rights of their users [judged-once]. It holds a request back while the process
// cannot rely on its list of users [users-before-service, admin-needs-contact].
//
// Thread-safety: none; owned by the Clients. What the constructor gets is not owned and outlives it.
#pragma once

#include <map>

#include "session/client/client.h"
#include "session/client/logins.h"
#include "session/quarantine/request_digest.h"
#include "session/users/refusal_log.h"

namespace chainring::session {

class Judge {
 public:
  Judge(const Environment& env, Connections& connections, const Logins& logins, RefusalLog& log)
      : env_(env), connections_(connections), logins_(logins), log_(log) {}

  // ---- New requests
  // Whether all requests of the client may run at once, so that the next two functions need not be called.
  [[nodiscard]] bool allows_all(const Client& client) const {
    return !client.login.is_limited && env_.users.is_current(env_.now.mono);
  }
  // Returns true if the request has to wait. The client is then held until it is worth another try.
  [[nodiscard]] bool hold_back(Client& client, const protocol::CommandSpec& command,
                               std::span<const std::string_view> args);
  // The error for the request; empty if it may run. REQUIRES: the arity fits, and hold_back() has returned false.
  [[nodiscard]] std::string refusal(const Client& client, const protocol::CommandSpec& command,
                                    std::span<const std::string_view> args);

  // ---- Requests that were allowed, and have not begun [requests-state-revision]
  // The error if the ticket's user has lost the right to this request, or to this part of it; otherwise empty. It is
  // cheap unless that user has lost something since the ticket's request was judged. For a client that is gone it is
  // empty.
  [[nodiscard]] std::string refusal_now(Ticket ticket, const RawRequest& request) const;
  // The user by whose rights the scripts of the request run; nullptr if it has none, or if they are not limited.
  [[nodiscard]] protocol::UserRef user_of_scripts(Ticket ticket) const;
  // Whether the ticket had a client, and that client is gone.
  [[nodiscard]] bool is_orphan(Ticket ticket) const;
  [[nodiscard]] const KnownUsers& users() const { return env_.users; }

  void tick();  // lets the clients that wait try again
  [[nodiscard]] Micros next_tick() const;

 private:
  enum class Knowledge : uint8_t { none, doubtful, current };

  [[nodiscard]] Knowledge knowledge() const;
  [[nodiscard]] bool needs_newer_list(const Client& client, const protocol::CommandSpec& command,
                                      std::span<const std::string_view> args) const;
  [[nodiscard]] bool needs_list_to_log_in(const protocol::CommandSpec& command,
                                          std::span<const std::string_view> args) const;

  const Environment env_;
  Connections& connections_;
  const Logins& logins_;
  RefusalLog& log_;
  std::multimap<Micros, ClientId> waiting_;  // by the time at which their requests fail
  Knowledge waited_with_ = Knowledge::none;  // the least that was known when one of them began to wait
};

// A user who may do nothing.
[[nodiscard]] const protocol::UserRef& nobody();

}  // namespace chainring::session
