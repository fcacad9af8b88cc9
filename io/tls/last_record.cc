#include "io/tls/last_record.h"

#include <dlfcn.h>
#include <malloc.h>
#include <openssl/ssl.h>

namespace chainring::io {

bool give_openssl_own_heap() {
  static const auto allocate = reinterpret_cast<void* (*)(size_t)>(::dlsym(RTLD_NEXT, "malloc"));
  static const auto resize = reinterpret_cast<void* (*)(void*, size_t)>(::dlsym(RTLD_NEXT, "realloc"));
  static const auto release = reinterpret_cast<void (*)(void*)>(::dlsym(RTLD_NEXT, "free"));
  if (allocate == nullptr || resize == nullptr || release == nullptr) return false;
#ifdef M_ARENA_MAX
  ::mallopt(M_ARENA_MAX, 1);  // further arenas would be mapped next to the program's heap, where an overflow reaches
#endif
  return CRYPTO_set_mem_functions([](size_t bytes, const char*, int) { return allocate(bytes); },
                                  [](void* block, size_t bytes, const char*, int) { return resize(block, bytes); },
                                  [](void* block, const char*, int) { release(block); }) == 1;
}

// The usual output of a session is a string on the program's heap, so a buffer of OpenSSL takes its place.
std::string_view encrypt_last_record(ssl_st& session, std::string_view text) {
  if (BIO_method_type(SSL_get_wbio(&session)) != BIO_TYPE_MEM) {
    BIO* const buffer = BIO_new(BIO_s_mem());
    if (buffer == nullptr) return {};
    SSL_set0_wbio(&session, buffer);
    SSL_write(&session, text.data(), static_cast<int>(text.size()));
  }
  char* records = nullptr;
  const auto size = BIO_ctrl(SSL_get_wbio(&session), BIO_CTRL_INFO, 0, static_cast<void*>(&records));
  return {records, static_cast<size_t>(size)};
}

}  // namespace chainring::io
