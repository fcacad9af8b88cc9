#include "server/host/tls_settings.h"

#include <algorithm>

#include "peer/peer_secrets.h"

namespace chainring::server {

void follow_peer_settings(io::TlsCredentials& credentials, const Settings& settings, const Settings* other_role) {
  std::vector<std::string> secrets = peer::PeerSecrets(settings).accepted();
  const peer::PeerSecrets others(other_role == nullptr ? settings : *other_role);
  for (const std::string& secret : others.accepted()) {
    if (std::ranges::count(secrets, secret) == 0) secrets.push_back(secret);
  }
  credentials.set_peer_secrets(std::move(secrets));
  credentials.set_encrypts_links(settings.flag(Setting::tls_cluster));
  credentials.set_accepts_plain(!settings.is_tls_only());
}

Status load_named_certificates(io::TlsCredentials& credentials, const Settings& settings,
                               std::span<const std::string_view> pairs) {
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const SettingSpec* const spec = find_setting(pairs[i]);
    if (spec != nullptr && spec->name.starts_with("tls-") && !spec->idle && spec->id != Setting::tls_cluster) {
      return credentials.load(io::CertificateOptions::of(settings));
    }
  }
  return {};
}

}  // namespace chainring::server
