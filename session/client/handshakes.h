// The handshakes of connections whose first request is PEER. A peer's connection then goes to the role
// (peer/handshake.h). An operator becomes the built-in user, and stays a client [built-in-user].
//
// The first request is answered with a nonce, and the second has to prove that the sender knows the peers' secret.
// Between the two, the client has Client::peer_words. A peer is then a client beyond maxclients, which has a second to
// finish.
//
// Limits: kOperatorsBeyondMaxclientsMax.
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "session/client/limits.h"
#include "session/client/logins.h"

namespace chainring::session {

class Handshakes {
 public:
  // Operators get in beyond maxclients, but they leave most of the spare places to peers.
  static constexpr ptrdiff_t kOperatorsBeyondMaxclientsMax = 32;

  Handshakes(const Environment& env, Connections& connections, Limits& limits, Logins& logins, Random& random)
      : env_(env), connections_(connections), limits_(limits), logins_(logins), random_(random) {}

  // Takes a request of a handshake. Returns true when a peer's part is complete or malformed; the role then has to
  // answer and keep the connection. Otherwise the request has been answered. `own_port` counts if the transport does
  // not know the port of the listener. REQUIRES: it is a client's first request and PEER, or the client has peer_words.
  [[nodiscard]] bool take(Client& client, std::span<const std::string_view> args, uint16_t own_port);
  // What the peer has said, after take() has returned true. Lifetime: until the next take().
  [[nodiscard]] std::span<const std::string> peer_args() const { return peer_args_; }

 private:
  void challenge_operator(Client& client, std::span<const std::string> request, uint16_t own_port);
  void accept_operator(Client& client, std::span<const std::string_view> request);
  void refuse(Client& client, std::string_view error);
  [[nodiscard]] ptrdiff_t operators_beyond_maxclients(ClientId but) const;

  const Environment env_;
  Connections& connections_;
  Limits& limits_;
  Logins& logins_;
  Random& random_;
  std::vector<std::string> peer_args_;
};

}  // namespace chainring::session
