#include "io/tls/peer_key.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/check.h"
#include "base/hex_bytes.h"
#include "base/text.h"

namespace chainring::io {
namespace {

constexpr size_t kKeyNameBytes = 8;

// The labels begin with a letter, and what peer/peer_secrets.h signs begins with a digit. So no proof reveals a key.
std::array<unsigned char, 32> derive_bytes(std::string_view secret, std::string_view label) {
  std::array<unsigned char, 32> digest{};
  const unsigned char* const made =
      HMAC(EVP_sha256(), secret.empty() ? "" : secret.data(), static_cast<int>(secret.size()),
           reinterpret_cast<const unsigned char*>(label.data()), label.size(), digest.data(), nullptr);
  ASSERT(made != nullptr, "HMAC-SHA256 is always available");
  return digest;
}

}  // namespace

PeerKey derive_peer_key(std::string_view secret) {
  const auto name = derive_bytes(secret, "chainring tls key name");
  return {concat(kPeerKeyNamePrefix, hex_of_bytes(std::string(name.begin(), name.begin() + kKeyNameBytes))),
          derive_bytes(secret, "chainring tls key")};
}

}  // namespace chainring::io
