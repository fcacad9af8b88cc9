// The result of secret_marks(), which goes with every heartbeat. It is computed again only when a secret has changed.
//
// Thread-safety: none; one owner.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "base/settings/settings.h"
#include "peer/peer_secrets.h"
#include "protocol/wire/messages.h"

namespace chainring::peer {

class SecretMarksCache {
 public:
  [[nodiscard]] protocol::SecretMarks of(const Settings& settings) {
    for (size_t i = 0; i < kSecrets.size(); ++i) {
      if (texts_[i] == settings.text(kSecrets[i])) continue;
      texts_[i] = settings.text(kSecrets[i]);
      marks_.reset();
    }
    if (!marks_) marks_ = secret_marks(settings);
    return *marks_;
  }

 private:
  static constexpr std::array kSecrets = {Setting::peer_secret, Setting::peer_secret_previous, Setting::requirepass,
                                          Setting::requirepass_previous};

  std::array<std::string, kSecrets.size()> texts_;
  std::optional<protocol::SecretMarks> marks_;
};

}  // namespace chainring::peer
