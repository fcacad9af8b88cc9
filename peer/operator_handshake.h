// The handshake by which the program's own commands log in as the built-in user [built-in-user]. It is the peers'
// handshake (peer/handshake.h) for the role `operator`: both ends prove that they know the peers' secret, and neither
// sends it.
//
//   operator  PEER operator <nonce> <host:port that it has dialled>
//   acceptor  +PEER <nonce>
//   operator  PEER <proof> [<proof> ...]
//   acceptor  +PEER <proof>
//
// Then the connection goes on in RESP. Instead of each answer the acceptor may send an error and close.
//
// The role stands where a peer states its wire version. So no acceptor can take an operator for a peer, and the command
// of a later release can log in to restart the running one. These lines must therefore never change.
//
// A process that lures an operator must not be able to pass the proof on. TLS with the peers' key rules that out.
// Without it, the acceptor demands that the operator is on its machine, and has dialled exactly the address that the
// acceptor is bound to, where nobody else can listen.
//
// Thread-safety: none; one owner each.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/world/transport.h"
#include "peer/peer_secrets.h"
#include "protocol/error_kind.h"

namespace chainring::peer {

// Two of the acceptor's errors. After the first, the operator tries again by TLS with the peers' key.
inline constexpr std::string_view kOperatorNeedsKey = "ERR operator refused: this connection needs the peers' key";

// The operator's part. Answers are given without the "+" and the line end.
class OperatorHandshake {
 public:
  // `dialled` has a numeric host. REQUIRES: `secrets` is not empty, and nobody can predict `nonce`.
  OperatorHandshake(std::vector<std::string> secrets, const Address& dialled, std::string nonce);

  [[nodiscard]] std::vector<std::string> first_request() const { return request_; }
  // Returns the second request. An error says that the answer is not that of an acceptor.
  [[nodiscard]] Result<std::vector<std::string>> on_challenge(std::string_view answer);
  // Whether the acceptor has proved that it knows one of the secrets. REQUIRES: on_challenge() has succeeded.
  [[nodiscard]] bool is_proved_by(std::string_view answer) const;

 private:
  const std::vector<std::string> secrets_;
  const std::vector<std::string> request_;
  std::vector<std::string> proved_;  // the words that proofs cover: those of `request_`, then the acceptor's nonce
};

// ---- the acceptor's part --------------------------------------------------------------------------------------------
// An error is the text to answer behind "-".

// Whether a PEER request, or the words that begin with it, are those of an operator.
[[nodiscard]] bool is_operator_request(std::span<const std::string> words);
// Checks the first request, and returns the answer with its line end. `bound` is the address of the listener.
[[nodiscard]] Result<std::string> challenge_operator(std::span<const std::string> request, ConnOrigin origin,
                                                     const Address& bound, std::string_view nonce);
// Checks the second request, and returns the answer with its line end. `words` are those of the first request, then the
// nonce of its answer. REQUIRES: challenge_operator() has accepted the first request.
[[nodiscard]] Result<std::string> accept_operator(const PeerSecrets& secrets, std::span<const std::string> words,
                                                  std::span<const std::string_view> request);

}  // namespace chainring::peer
