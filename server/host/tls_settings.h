// Keeps the TLS credentials of a process in line with its settings.
//
// Thread-safety: none; call it on the event loop of the credentials.
#pragma once

#include <span>
#include <string_view>

#include "base/settings/settings.h"
#include "io/tls/credentials.h"

namespace chainring::server {

// Sets the peers' keys, and which connections must be encrypted.
// The peer secrets of another role in the process are accepted too.
void follow_peer_settings(io::TlsCredentials& credentials, const Settings& settings,
                          const Settings* other_role = nullptr);

// `pairs` are the names and values of a CONFIG SET. It reads the certificates again if it names one of their settings,
// even with the same value.
[[nodiscard]] Status load_named_certificates(io::TlsCredentials& credentials, const Settings& settings,
                                             std::span<const std::string_view> pairs);

}  // namespace chainring::server
