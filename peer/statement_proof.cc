#include "peer/statement_proof.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"
#include "peer/secret.h"

namespace chainring::peer {

void sign_statement(protocol::TableStatement& statement, const PeerSecrets& secrets, Millis now) {
  statement.signed_at = now;
  statement.proofs.clear();
  const std::array<std::string, 1> contents = {protocol::encode_statement(statement)};
  for (const std::string& secret : secrets.accepted())
    statement.proofs.push_back(peer_proof(secret, "table statement", contents));
}

bool is_signed(protocol::TableStatement statement, const PeerSecrets& secrets, Millis now) {
  if (statement.signed_at < now - kStatementAgeMsMax || statement.signed_at > now + kStatementAgeMsMax) return false;
  const std::vector<std::string> given = std::exchange(statement.proofs, {});
  sign_statement(statement, secrets, statement.signed_at);
  return std::ranges::find_first_of(statement.proofs, given, secrets_equal) != statement.proofs.end();
}

}  // namespace chainring::peer
