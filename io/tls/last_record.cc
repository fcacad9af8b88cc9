#include "io/tls/last_record.h"

#include <openssl/aes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/modes.h>

#include <algorithm>
#include <atomic>
#include <string>

#include "base/text.h"

namespace chainring::io {
namespace {

constexpr unsigned char kApplicationData = 23;
constexpr size_t kTagBytes = 16;

// OpenSSL does not publish the size of this context, so it is allocated in advance. Each use overwrites all of it.
std::atomic<GCM128_CONTEXT*> spare_gcm_context = nullptr;

// OpenSSL 3 deprecates its plain AES functions in favour of EVP, whose state is on the heap.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
AES_KEY expand_aes_key(const RecordKey& key) {
  AES_KEY expanded{};
  AES_set_encrypt_key(key.key.data(), static_cast<int>(8 * key.key.size()), &expanded);
  return expanded;
}

void encrypt_aes_block(const unsigned char* in, unsigned char* out, const void* key) {
  AES_encrypt(in, out, static_cast<const AES_KEY*>(key));
}
#pragma GCC diagnostic pop

bool reserve_gcm_context() {
  if (spare_gcm_context != nullptr) return true;
  AES_KEY unused = expand_aes_key({});
  GCM128_CONTEXT* const made = CRYPTO_gcm128_new(&unused, encrypt_aes_block);
  if (made == nullptr) return false;
  GCM128_CONTEXT* none = nullptr;
  if (!spare_gcm_context.compare_exchange_strong(none, made)) CRYPTO_gcm128_release(made);
  return true;
}

// HKDF-Expand-Label with an empty context. Up to the size of one digest, that is one HMAC.
bool expand_label(std::span<const unsigned char> secret, std::string_view label, std::span<unsigned char> out) {
  const std::string name = concat("tls13 ", label);
  std::string info = {'\0', static_cast<char>(out.size()), static_cast<char>(name.size())};
  info.append(name).append({'\0', '\1'});
  std::array<unsigned char, 32> digest{};
  if (HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
           reinterpret_cast<const unsigned char*>(info.data()), info.size(), digest.data(), nullptr) == nullptr) {
    return false;
  }
  std::copy_n(digest.begin(), out.size(), out.begin());
  return true;
}

}  // namespace

std::optional<RecordKey> derive_record_key(std::span<const unsigned char> traffic_secret) {
  RecordKey key{};
  const bool derived = expand_label(traffic_secret, "key", key.key) && expand_label(traffic_secret, "iv", key.iv);
  if (!derived || !reserve_gcm_context()) return std::nullopt;
  return key;
}

std::string_view encrypt_last_record(const RecordKey& key, std::string_view text, RecordBuffer& buffer) {
  auto* const header = reinterpret_cast<unsigned char*>(buffer.data());
  unsigned char* const body = header + kRecordHeaderBytes;
  const size_t body_size = text.copy(buffer.data() + kRecordHeaderBytes, kRecordTextBytesMax) + 1;
  body[body_size - 1] = kApplicationData;
  const size_t length = body_size + kTagBytes;
  const std::array<unsigned char, kRecordHeaderBytes> fields = {
      kApplicationData, 3, 3, static_cast<unsigned char>(length >> 8), static_cast<unsigned char>(length)};
  std::ranges::copy(fields, header);

  auto nonce = key.iv;
  for (size_t i = 0; i < sizeof key.sequence; ++i) {
    nonce[nonce.size() - 1 - i] ^= static_cast<unsigned char>(key.sequence >> (8 * i));
  }
  AES_KEY expanded = expand_aes_key(key);
  GCM128_CONTEXT* const gcm = spare_gcm_context;
  CRYPTO_gcm128_init(gcm, &expanded, encrypt_aes_block);
  CRYPTO_gcm128_setiv(gcm, nonce.data(), nonce.size());
  CRYPTO_gcm128_aad(gcm, header, kRecordHeaderBytes);
  CRYPTO_gcm128_encrypt(gcm, body, body, body_size);
  CRYPTO_gcm128_tag(gcm, body + body_size, kTagBytes);
  return {buffer.data(), kRecordHeaderBytes + length};
}

}  // namespace chainring::io
