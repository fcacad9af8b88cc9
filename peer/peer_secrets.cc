#include "peer/peer_secrets.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <set>

#include "base/check.h"
#include "base/hex_bytes.h"
#include "base/text.h"
#include "protocol/users/user.h"
#include "protocol/wire/messages.h"

namespace chainring::peer {
namespace {

constexpr size_t kDigestBytes = 32;
constexpr size_t kNonceDigits = 32;
constexpr size_t kStrongSecretBytesMin = 16;

// The HMAC-SHA256 of the parts. Each part goes with its length, so that no two lists of parts give the same text.
std::string hmac(std::string_view key, std::string_view label, std::span<const std::string> parts) {
  std::string text = concat(label.size(), ':', label);
  for (const std::string& part : parts) append_text(text, part.size(), ':', part);
  std::array<unsigned char, kDigestBytes> digest{};
  unsigned int size = 0;
  const auto* bytes = reinterpret_cast<const unsigned char*>(text.data());
  const unsigned char* made =
      HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), bytes, text.size(), digest.data(), &size);
  ASSERT(made != nullptr && size == digest.size(), "HMAC-SHA256 is always available");
  return std::string(digest.begin(), digest.end());
}

// Pinned: processes of one cluster derive the same secret.
std::string secret_from_password(std::string_view password) { return hmac(password, "chainring peer secret", {}); }

// What the two settings hold, in an order that does not tell which has which.
std::vector<std::string> texts_of(const Settings& settings, Setting now, Setting previous) {
  std::set<std::string> texts = {std::string(settings.text(now)), std::string(settings.text(previous))};
  texts.erase("");
  return {texts.begin(), texts.end()};
}

uint64_t mark_of(const std::vector<std::string>& keys, std::string_view label, std::span<const std::string> texts) {
  std::string key;
  for (const std::string& part : std::set<std::string>(keys.begin(), keys.end())) {
    append_text(key, part.size(), ':', part);
  }
  const std::string digest = hmac(key, label, texts);
  uint64_t mark = 0;
  std::memcpy(&mark, digest.data(), sizeof mark);
  return mark;
}

uint64_t mark_of_passwords(const Settings& settings, const std::vector<std::string>& passwords) {
  return mark_of(PeerSecrets(settings).accepted(), "mark of passwords", passwords);
}

}  // namespace

std::vector<std::string> PeerSecrets::accepted() const {
  if (settings_ == nullptr) return {only_};
  std::vector<std::string> secrets;
  const auto text = [this](Setting id) { return settings_->text(id); };
  if (!text(Setting::peer_secret).empty()) {
    secrets.emplace_back(text(Setting::peer_secret));
  } else {
    for (const Setting password : {Setting::requirepass, Setting::requirepass_previous}) {
      if (!text(password).empty()) secrets.push_back(secret_from_password(text(password)));
    }
  }
  if (secrets.empty()) secrets.emplace_back();
  if (!text(Setting::peer_secret_previous).empty()) secrets.emplace_back(text(Setting::peer_secret_previous));
  return secrets;
}

std::string peer_proof(std::string_view secret, std::string_view side, std::span<const std::string> words) {
  return hex_of_bytes(hmac(secret, side, words));
}

protocol::SecretMarks secret_marks(const Settings& settings) {
  return {mark_of(texts_of(settings, Setting::peer_secret, Setting::peer_secret_previous), "mark of secrets", {}),
          mark_of_passwords(settings, texts_of(settings, Setting::requirepass, Setting::requirepass_previous))};
}

bool has_weak_secret(const Settings& settings, std::span<const std::string> user_lines) {
  const std::vector<std::string> passwords = texts_of(settings, Setting::requirepass, Setting::requirepass_previous);
  for (const std::string& secret : texts_of(settings, Setting::peer_secret, Setting::peer_secret_previous)) {
    if (secret.size() < kStrongSecretBytesMin || std::ranges::count(passwords, secret) > 0) return true;
    const std::string rule = concat(" #", protocol::hash_password(secret));
    const auto has_rule = [&](const std::string& line) { return line.find(rule) != std::string::npos; };
    if (std::ranges::any_of(user_lines, has_rule)) return true;
  }
  return false;
}

bool is_mark_of_peer_secret(const Settings& settings, uint64_t password_mark) {
  return password_mark == mark_of_passwords(settings, {std::string(settings.text(Setting::peer_secret))});
}

std::string draw_nonce(const PeerSecrets& secrets, Random& random) {
  const std::vector<std::string> drawn = {concat(random.next()), concat(random.next())};
  return hex_of_bytes(hmac(secrets.accepted().front(), "nonce", drawn)).substr(0, kNonceDigits);
}

}  // namespace chainring::peer
