// What a process tells the leading coordinator about its TLS, for the status.
//
// Thread-safety: plain values.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/time.h"

namespace chainring {

// The settings in which routers should agree.
inline constexpr std::array<std::string_view, 8> kComparedTlsSettings = {
    "tls-cert-file", "tls-auth-clients", "tls-ca-cert-file", "tls-protocols",
    "tls-ciphers",   "tls-ciphersuites", "tls-cluster",      "tls-port"};

struct TlsState {
  // For each of kComparedTlsSettings, a number that is equal at processes where the setting has the same effect.
  using Marks = std::array<uint32_t, kComparedTlsSettings.size()>;

  Millis certificate_ends_ms = 0;   // of the chain that clients get, in Unix time; 0: the process has no certificate
  bool is_renewal_refused = false;  // its files have changed, but it cannot use them [certificates-reload]
  Marks marks = {};
  void fields(auto& a) {
    a(certificate_ends_ms, is_renewal_refused);
    for (uint32_t& mark : marks) a(mark);
  }
};

}  // namespace chainring
