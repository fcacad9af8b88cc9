#include "io/tls/client.h"

#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <utility>

#include "base/text.h"
#include "io/real_clock.h"
#include "io/showable_path.h"
#include "io/tls/session.h"

namespace chainring::io {
namespace {

constexpr size_t kClientChunkBytes = 64 * 1024;

Status unusable_client_file(std::string_view what, const std::string& path) {
  const std::string why = take_openssl_error();
  if (Status checked = check_showable_path(concat("cannot load ", what, " '...'"), path); !checked.ok()) return checked;
  return {ErrorCode::invalid_argument, concat("cannot load ", what, " '", path, "': ", why)};
}

Result<TlsContext> make_client_context(const TlsClientOptions& options) {
  Result<TlsContext> made = make_tls_context();
  if (!made) return made;
  SSL_CTX* const context = made->get();
  SSL_CTX_set_verify(context, options.verifies ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  if (!options.ca_file.empty() && SSL_CTX_load_verify_file(context, options.ca_file.c_str()) != 1) {
    return unusable_client_file("the certificate authorities in", options.ca_file);
  }
  if (!options.ca_dir.empty() && SSL_CTX_load_verify_dir(context, options.ca_dir.c_str()) != 1) {
    return unusable_client_file("the certificate authorities in", options.ca_dir);
  }
  if (options.verifies && options.ca_file.empty() && options.ca_dir.empty()) SSL_CTX_set_default_verify_paths(context);
  if (options.cert_file.empty() && options.key_file.empty()) return made;
  if (options.cert_file.empty())
    return Status(ErrorCode::invalid_argument, "a private key is given without its certificate");
  const bool has_certificate = SSL_CTX_use_certificate_chain_file(context, options.cert_file.c_str()) == 1;
  if (!has_certificate) {
    return unusable_client_file("the certificate", options.cert_file);
  }
  const std::string& key_file = options.key_file.empty() ? options.cert_file : options.key_file;
  if (SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    const Status error = unusable_client_file("the private key", key_file);
    return {error.code(), concat(error.message(), options.key_file.empty() ? "; --key is missing" : "")};
  }
  return made;
}

Status status_of(const TlsFailure& failure, ErrorCode unless_refused) {
  const bool refused =
      failure.reason == TlsFailure::Reason::certificate || failure.reason == TlsFailure::Reason::peer_key;
  return {refused ? ErrorCode::permission_denied : unless_refused,
          concat("TLS with the server failed: ", failure.text)};
}

}  // namespace

Result<std::unique_ptr<TlsClient>> TlsClient::start(int socket, const TlsClientOptions& options, Millis timeout) {
  std::unique_ptr<TlsSession> session;
  if (options.peer_secret) {
    session = std::make_unique<TlsSession>(TlsSession::Side::dials, derive_peer_key(*options.peer_secret));
  } else {
    Result<TlsContext> context = make_client_context(options);
    if (!context) return context.status();
    session = std::make_unique<TlsSession>(*std::move(context), options.host);
  }
  std::unique_ptr<TlsClient> client(new TlsClient(socket, std::move(session)));
  if (Status shaken = client->shake_hands(timeout); !shaken.ok()) return shaken;
  return client;
}

TlsClient::TlsClient(int socket, std::unique_ptr<TlsSession> session) : socket_(socket), session_(std::move(session)) {}

TlsClient::~TlsClient() = default;

Status TlsClient::shake_hands(Millis timeout) {
  const Micros deadline = read_mono() + timeout * kMicrosPerMilli;
  for (auto progress = TlsSession::Progress::needs_input;;) {
    if (progress == TlsSession::Progress::needs_input) {
      std::string_view arrived = arrived_;
      progress = session_->shake_hands(arrived, leaving_);
      arrived_.erase(0, arrived_.size() - arrived.size());
    }
    if (progress == TlsSession::Progress::failed) {
      static_cast<void>(move_records(0));  // the alert tells the server's log why
      return status_of(session_->failure(), ErrorCode::unavailable);
    }
    if (progress == TlsSession::Progress::done && leaving_.empty()) return {};
    const Micros left = deadline - read_mono();
    if (left <= 0) return {ErrorCode::unavailable, "the server did not answer the TLS handshake in time"};
    if (const Result<bool> moved = move_records(left / kMicrosPerMilli + 1); !moved) {
      return {ErrorCode::unavailable, concat("the TLS handshake failed: ", moved.status().message())};
    }
  }
}

Result<bool> TlsClient::move_records(Millis wait) {
  const auto failed = [](ssize_t result) { return result < 0 && errno != EAGAIN && errno != EINTR; };
  const auto lost = [] { return Status(ErrorCode::outcome_unknown, std::strerror(errno)); };
  pollfd asked{socket_, static_cast<short>(leaving_.empty() ? POLLIN : POLLIN | POLLOUT), 0};
  if (failed(::poll(&asked, 1, static_cast<int>(std::clamp<Millis>(wait, -1, INT_MAX))))) return lost();
  char buffer[kClientChunkBytes];
  const ssize_t got = ::recv(socket_, buffer, sizeof buffer, MSG_DONTWAIT);
  if (failed(got)) return lost();
  if (got == 0) return Status(ErrorCode::outcome_unknown, "the connection was closed");
  if (got > 0) arrived_.append(buffer, static_cast<size_t>(got));
  const ssize_t sent =
      leaving_.empty() ? 0 : ::send(socket_, leaving_.data(), leaving_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (failed(sent) && got < 0) return lost();  // what has come may say why
  if (sent > 0) leaving_.erase(0, static_cast<size_t>(sent));
  return got > 0 || sent > 0;
}

Result<bool> TlsClient::exchange(std::string_view& out, std::string& in, Millis wait) {
  if (!failure_.ok()) return failure_;
  if (leaving_.empty() && !out.empty()) {
    leaving_covers_ = std::min(out.size(), kClientChunkBytes);
    if (!session_->encrypt(out.substr(0, leaving_covers_), leaving_)) {
      return failure_ = status_of(session_->failure(), ErrorCode::outcome_unknown);
    }
  }
  if (arrived_.empty()) {  // records may have come together with the end of the handshake
    Result<bool> moved = move_records(wait);
    if (!moved || !*moved) return moved;
  }
  if (leaving_.empty()) out.remove_prefix(std::exchange(leaving_covers_, 0));
  const size_t size_before = in.size();
  char text[kRecordTextBytesMax];
  for (std::string_view arrived = arrived_; failure_.ok() && (!arrived.empty() || session_->has_text());) {
    const TlsSession::Decrypted decrypted = session_->decrypt(arrived, text);
    in.append(text, decrypted.bytes);
    if (decrypted.end == TlsSession::Decrypted::End::closed) {
      failure_ = {ErrorCode::outcome_unknown, "the connection was closed"};
    } else if (decrypted.end == TlsSession::Decrypted::End::failed) {
      failure_ = status_of(session_->failure(), ErrorCode::outcome_unknown);
    }
  }
  arrived_.clear();
  if (!failure_.ok() && in.size() == size_before) return failure_;
  return true;
}

}  // namespace chainring::io
