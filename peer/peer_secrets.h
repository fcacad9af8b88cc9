// The secret that the processes of a cluster share, and proofs that a process knows it. The secret itself is never
// sent.
//
// The secret is the setting peer-secret. Where it is empty, the secret is derived from requirepass. While a secret is
// changed, peer-secret-previous and requirepass-previous hold a second one. Both are accepted then.
//
// Thread-safety: none; one owner. The Settings are not owned and outlive the object.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/settings/settings.h"

namespace chainring::protocol {
struct SecretMarks;
}

namespace chainring::peer {

class PeerSecrets {
 public:
  // One fixed secret; for tests.
  explicit PeerSecrets(std::string only = {}) : only_(std::move(only)) {}
  // The secrets in the settings, as they are at the time of each call.
  explicit PeerSecrets(const Settings& settings) : settings_(&settings) {}

  // The accepted secrets, at least one. It is empty when neither a secret nor a password is set.
  [[nodiscard]] std::vector<std::string> accepted() const;

 private:
  const Settings* settings_ = nullptr;
  std::string only_;
};

// The HMAC-SHA256 of the words under the secret, in hex. `side` separates proofs that are given for different purposes.
[[nodiscard]] std::string peer_proof(std::string_view secret, std::string_view side,
                                     std::span<const std::string> words);

// Tells other processes whether they have the same password and peers' secret, previous ones included. Who knows no
// secret of the cluster cannot even try guesses of its password on the marks.
[[nodiscard]] protocol::SecretMarks secret_marks(const Settings& settings);

// Whether peer-secret or the previous one is short, or is also a password in the settings or in these lines of ACL
// LIST.
[[nodiscard]] bool has_weak_secret(const Settings& settings, std::span<const std::string> user_lines);
// Whether this is the SecretMarks::password of a process whose only password is the peer-secret of these settings.
[[nodiscard]] bool is_mark_of_peer_secret(const Settings& settings, uint64_t password_mark);

// A number that is used once, in hex. Who does not know the secret cannot predict it, even from other numbers that
// `random` has drawn.
[[nodiscard]] std::string draw_nonce(const PeerSecrets& secrets, Random& random);

}  // namespace chainring::peer
