// Keeps the TLS credentials of a role in line with its settings.
//
// Thread-safety: none; it belongs to the role's event loop.
#pragma once

#include "base/settings/settings.h"
#include "io/tls/credentials.h"
#include "session/clients.h"

namespace chainring::cli {

// Sets the peers' keys, and which connections must be encrypted.
void follow_peer_settings(io::TlsCredentials& credentials, const Settings& settings);

// For session::RoleFacts::load_files. CONFIG SET reads the certificates again if it names one of their settings, even
// with the same value.
[[nodiscard]] Status load_named_certificates(io::TlsCredentials& credentials, const Settings& settings,
                                             session::RoleFacts::SettingPairs pairs);

}  // namespace chainring::cli
