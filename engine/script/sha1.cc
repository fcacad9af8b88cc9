#include "engine/script/sha1.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <array>
#include <memory>

#include "base/check.h"
#include "base/hex_bytes.h"

namespace chainring::engine {

std::string sha1_hex(std::string_view text, const std::function<void()>& after_block) {
  static const EVP_MD* const sha1 = EVP_MD_fetch(nullptr, "SHA1", "-fips");  // a name, not a protection
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  ASSERT(context != nullptr && EVP_DigestInit_ex(context.get(), sha1, nullptr) == 1, "OpenSSL has SHA-1");
  for (; after_block && text.size() >= SHA_CBLOCK; text.remove_prefix(SHA_CBLOCK)) {
    EVP_DigestUpdate(context.get(), text.data(), SHA_CBLOCK);
    after_block();
  }
  EVP_DigestUpdate(context.get(), text.data(), text.size());
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  EVP_DigestFinal_ex(context.get(), digest.data(), nullptr);
  return hex_of_bytes(digest);
}

}  // namespace chainring::engine
