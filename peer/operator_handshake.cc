#include "peer/operator_handshake.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "peer/secret.h"

namespace chainring::peer {
namespace {

constexpr char kOperatorCommand[] = "PEER";
constexpr char kOperatorRole[] = "operator";
constexpr std::string_view kOperatorAnswer = "PEER ";
constexpr size_t kOperatorRequestWords = 4;
constexpr size_t kOperatorProofsMax = 4;
// They differ from the sides of the peers' handshake, so that no proof of one handshake fits the other.
constexpr std::string_view kOperatorSide = "operator", kOperatorsAcceptorSide = "acceptor of an operator";

std::string dialled_text(const Address& address) { return concat(address.host, ':', address.port); }

}  // namespace

OperatorHandshake::OperatorHandshake(std::vector<std::string> secrets, const Address& dialled, std::string nonce)
    : secrets_(std::move(secrets)),
      request_{kOperatorCommand, kOperatorRole, std::move(nonce), dialled_text(dialled)} {}

Result<std::vector<std::string>> OperatorHandshake::on_challenge(std::string_view answer) {
  if (!answer.starts_with(kOperatorAnswer)) return Status(ErrorCode::corrupt, "it is not a Chainring process");
  proved_ = request_;
  proved_.emplace_back(answer.substr(kOperatorAnswer.size()));
  std::vector<std::string> request = {kOperatorCommand};
  for (const std::string& secret : secrets_) request.push_back(peer_proof(secret, kOperatorSide, proved_));
  return request;
}

bool OperatorHandshake::is_proved_by(std::string_view answer) const {
  return std::ranges::any_of(secrets_, [&](const std::string& secret) {
    return secrets_equal(concat(kOperatorAnswer, peer_proof(secret, kOperatorsAcceptorSide, proved_)), answer);
  });
}

bool is_operator_request(std::span<const std::string> words) { return words.size() > 1 && words[1] == kOperatorRole; }

Result<std::string> challenge_operator(std::span<const std::string> request, ConnOrigin origin, const Address& bound,
                                       std::string_view nonce) {
  if (request.size() != kOperatorRequestWords) {
    return Status(ErrorCode::invalid_argument, "ERR operator refused: expected PEER operator <nonce> <host:port>");
  }
  const bool has_come_directly = origin.is_local && request.back() == dialled_text(bound);
  if (!origin.has_peer_key && !has_come_directly) {
    return Status(ErrorCode::permission_denied, std::string(kOperatorNeedsKey));
  }
  return concat('+', kOperatorAnswer, nonce, "\r\n");
}

Result<std::string> accept_operator(const PeerSecrets& secrets, std::span<const std::string> words,
                                    std::span<const std::string_view> request) {
  for (const std::string& secret : secrets.accepted()) {
    const std::string expected = peer_proof(secret, kOperatorSide, words);
    for (size_t i = 1; i < request.size() && i <= kOperatorProofsMax; ++i) {
      if (!secrets_equal(expected, request[i])) continue;
      return concat('+', kOperatorAnswer, peer_proof(secret, kOperatorsAcceptorSide, words), "\r\n");
    }
  }
  return Status(ErrorCode::permission_denied, std::string(protocol::phrases::kWrongPeerSecret),
                ErrorKind::wrong_peer_secret);
}

}  // namespace chainring::peer
