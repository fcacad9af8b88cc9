#include "io/tls/session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <utility>

#include "base/text.h"
#include "io/tls/certificates.h"

namespace chainring::io {
namespace {

// With a suite of another hash function, an acceptor would ignore the key.
constexpr char kPeerSuite[] = "TLS_AES_128_GCM_SHA256";
constexpr std::array<unsigned char, 2> kPeerSuiteCode = {0x13, 0x01};
constexpr size_t kAnswerBytesMax = 4096;

// SSL_get_error() takes any error in the thread's queue for one of this session. Looking is cheaper than clearing.
void forget_earlier_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

bool is_certificate_alert(int alert) {
  return (alert >= SSL_AD_BAD_CERTIFICATE && alert <= SSL_AD_CERTIFICATE_UNKNOWN) || alert == SSL_AD_UNKNOWN_CA ||
         alert == SSL_AD_CERTIFICATE_REQUIRED;
}

// OpenSSL takes a pre-shared key in the form of a session to resume.
SSL_SESSION* session_of_key(SSL* ssl, const PeerKey& key) {
  SSL_SESSION* const session = SSL_SESSION_new();
  if (session != nullptr && SSL_SESSION_set1_master_key(session, key.bytes.data(), key.bytes.size()) == 1 &&
      SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, kPeerSuiteCode.data())) == 1 &&
      SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1) {
    return session;
  }
  SSL_SESSION_free(session);
  return nullptr;
}

}  // namespace

struct TlsSession::Callbacks {
  static TlsSession& owner(const SSL* ssl) { return *static_cast<TlsSession*>(SSL_get_app_data(ssl)); }
  static TlsSession& owner(BIO* bio) { return *static_cast<TlsSession*>(BIO_get_data(bio)); }

  static int read(BIO* bio, char* to, size_t size, size_t* count) {
    std::string_view& arrived = owner(bio).arrived_;
    BIO_clear_retry_flags(bio);
    if (owner(bio).key_updates_ > kKeyUpdatesMax) return 0;
    *count = arrived.copy(to, size);
    arrived.remove_prefix(*count);
    if (*count == 0) BIO_set_retry_read(bio);
    return *count == 0 ? 0 : 1;
  }

  // While it decrypts, OpenSSL may answer a key update. That record leaves ahead of the next output. With TLS 1.2 it
  // would only write an alert about a fault of the other end, and the session fails without that.
  static int write(BIO* bio, const char* from, size_t size, size_t* count) {
    TlsSession& session = owner(bio);
    BIO_clear_retry_flags(bio);
    if (session.leaving_ != nullptr) {
      session.leaving_->append(std::exchange(session.unsent_answers_, {})).append(from, size);
    } else if (SSL_version(session.ssl_.get()) == TLS1_3_VERSION && session.unsent_answers_.size() < kAnswerBytesMax) {
      session.unsent_answers_.append(from, size);
    } else {
      return 0;
    }
    *count = size;
    return 1;
  }

  // OpenSSL's own memory BIOs would copy each byte once more, and keep their buffers while a connection is idle.
  static const BIO_METHOD* memory_method() {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "chainring");
      if (made == nullptr) return made;
      BIO_meth_set_read_ex(made, read);
      BIO_meth_set_write_ex(made, write);
      BIO_meth_set_ctrl(made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
      return made;
    }();
    return method;
  }

  static void note_message(int is_sent, int, int type, const void* message, size_t size, SSL* ssl, void*) {
    if (is_sent != 0 || type != SSL3_RT_HANDSHAKE || size == 0) return;
    if (*static_cast<const unsigned char*>(message) == SSL3_MT_KEY_UPDATE) ++owner(ssl).key_updates_;
  }

  static int offer_key(SSL* ssl, const EVP_MD*, const unsigned char** name, size_t* size, SSL_SESSION** session) {
    const std::optional<PeerKey>& key = owner(ssl).peer_key_;
    if (!key) return 0;
    *name = reinterpret_cast<const unsigned char*>(key->name.data());
    *size = key->name.size();
    *session = session_of_key(ssl, *key);
    return *session == nullptr ? 0 : 1;
  }

  static int find_key(SSL* ssl, const unsigned char* name, size_t size, SSL_SESSION** session) {
    const std::optional<PeerKey>& key = owner(ssl).peer_key_;
    if (!key || key->name != std::string_view(reinterpret_cast<const char*>(name), size)) return 0;
    *session = session_of_key(ssl, *key);
    return *session == nullptr ? 0 : 1;
  }

  // It has no certificate and trusts no authority, so only the key can complete a handshake.
  static TlsContext peer_context() {
    static const TlsContext* const context = [] {
      const Result<TlsContext> made = make_tls_context();
      if (!made || SSL_CTX_set_ciphersuites(made->get(), kPeerSuite) != 1) return new TlsContext();
      SSL_CTX_set_min_proto_version(made->get(), TLS1_3_VERSION);
      SSL_CTX_set_psk_use_session_callback(made->get(), offer_key);
      SSL_CTX_set_psk_find_session_callback(made->get(), find_key);
      return new TlsContext(*made);
    }();
    return *context;
  }
};

TlsSession::TlsSession(Side side, PeerKey key) : side_(side), peer_key_(std::move(key)), ssl_(nullptr, SSL_free) {}

TlsSession::TlsSession(TlsContext context, ClientCertificate client_certificate)
    : side_(Side::accepts),
      context_(std::move(context)),
      client_certificate_(client_certificate),
      ssl_(nullptr, SSL_free) {}

TlsSession::TlsSession(TlsContext context, std::string host)
    : side_(Side::dials), context_(std::move(context)), host_(std::move(host)), ssl_(nullptr, SSL_free) {}

TlsSession::~TlsSession() = default;

bool TlsSession::set_up() {
  if (peer_key_) context_ = Callbacks::peer_context();
  if (context_ == nullptr || Callbacks::memory_method() == nullptr) return false;
  ssl_.reset(SSL_new(context_.get()));
  BIO* const bio = ssl_ == nullptr ? nullptr : BIO_new(Callbacks::memory_method());
  if (bio == nullptr) return false;
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  if (SSL_set_app_data(ssl_.get(), this) != 1) return false;
  if (side_ == Side::accepts) {
    const int if_missing = client_certificate_ == ClientCertificate::required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    if (client_certificate_ != ClientCertificate::ignored)
      SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER | if_missing, nullptr);
    SSL_set_msg_callback(ssl_.get(), Callbacks::note_message);
    SSL_set_accept_state(ssl_.get());
    return true;
  }
  SSL_set_connect_state(ssl_.get());
  // An acceptor without the key would show a certificate instead, and OpenSSL would take any.
  if (peer_key_) SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER, nullptr);
  return peer_key_ || name_host();
}

bool TlsSession::name_host() {
  if (host_.empty()) return (SSL_get_verify_mode(ssl_.get()) & SSL_VERIFY_PEER) == 0;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), host_.c_str()) == 1) return true;
  ERR_clear_error();
  std::string name = host_;
  SSL_set_hostflags(ssl_.get(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  return SSL_set1_host(ssl_.get(), name.c_str()) == 1 &&
         SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data()) == 1;
}

TlsSession::Progress TlsSession::shake_hands(std::string_view& arrived, std::string& leaving) {
  forget_earlier_errors();
  if (ssl_ == nullptr && !set_up()) {
    failure_ = {TlsFailure::Reason::protocol, concat("OpenSSL cannot start a session: ", take_openssl_error())};
    return Progress::failed;
  }
  arrived_ = arrived;
  leaving_ = &leaving;
  const int result = SSL_do_handshake(ssl_.get());
  arrived = std::exchange(arrived_, {});
  leaving_ = nullptr;
  if (result != 1) {
    if (SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ) return Progress::needs_input;
    note_failure();
    return Progress::failed;
  }
  if (!peer_key_ || SSL_session_reused(ssl_.get()) == 1) return Progress::done;
  failure_ = {TlsFailure::Reason::peer_key, "it did not use the peers' key"};
  return Progress::failed;
}

void TlsSession::note_failure() {
  using enum TlsFailure::Reason;
  const auto error = ERR_peek_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
  const int alert = reason - SSL_AD_REASON_OFFSET;  // if the other end has sent one
  const std::string text = take_openssl_error();
  const auto verdict = SSL_get_verify_result(ssl_.get());
  if (key_updates_ > kKeyUpdatesMax) {
    failure_ = {protocol, "it has sent too many key updates"};
  } else if (reason == SSL_R_WRONG_VERSION_NUMBER) {
    failure_ = {protocol, "it does not speak TLS"};
  } else if (peer_key_ && (alert == SSL_AD_UNKNOWN_PSK_IDENTITY || reason == SSL_R_BINDER_DOES_NOT_VERIFY)) {
    failure_ = {peer_key, "it has another peer-secret"};
  } else if (peer_key_ && verdict != X509_V_OK) {
    failure_ = {peer_key, "it has shown a certificate instead of the peers' key, so it is no process of this cluster"};
  } else if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) {
    failure_ = {certificate, concat("its certificate is not accepted: ", X509_verify_cert_error_string(verdict))};
  } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
    failure_ = {certificate, "it has no certificate, and tls-auth-clients is yes"};
  } else if (alert == SSL_AD_CERTIFICATE_REQUIRED) {
    failure_ = {certificate, "it requires a client certificate"};
  } else if (is_certificate_alert(alert)) {
    failure_ = {certificate, concat("it does not accept our certificate: ", SSL_alert_desc_string_long(alert))};
  } else {
    failure_ = {protocol, text};
  }
}

TlsSession::Decrypted TlsSession::decrypt(std::string_view& arrived, std::span<char> space) {
  Decrypted decrypted;
  arrived_ = arrived;
  forget_earlier_errors();
  const int result = SSL_read_ex(ssl_.get(), space.data(), space.size(), &decrypted.bytes);
  arrived = std::exchange(arrived_, {});
  if (arrived.empty() && key_updates_ <= kKeyUpdatesMax) key_updates_ = 0;
  if (result == 1) return decrypted;
  const int error = SSL_get_error(ssl_.get(), result);
  if (error == SSL_ERROR_WANT_READ) return {};
  if (error == SSL_ERROR_ZERO_RETURN) return {0, Decrypted::End::closed};
  note_failure();
  return {0, Decrypted::End::failed};
}

bool TlsSession::meets(const Certificates& present, ClientCertificate demand) const {
  const bool has_certificate = SSL_get0_peer_certificate(ssl_.get()) != nullptr;
  if (demand == ClientCertificate::required && !has_certificate) return false;
  if (present.context == context_) return true;
  const bool is_checked = has_certificate && demand != ClientCertificate::ignored;
  return present.offers_protocol_of(ssl_.get()) && (!is_checked || is_still_trusted(ssl_.get(), present.authorities));
}

bool TlsSession::has_text() const { return SSL_pending(ssl_.get()) > 0; }

bool TlsSession::encrypt(std::string_view text, std::string& leaving) {
  size_t written = 0;
  leaving_ = &leaving;
  forget_earlier_errors();
  const int result = SSL_write_ex(ssl_.get(), text.data(), text.size(), &written);
  leaving_ = nullptr;
  if (result != 1) {
    note_failure();
    return false;
  }
  return true;
}

void TlsSession::close(std::string& leaving) {
  leaving_ = &leaving;
  forget_earlier_errors();
  if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
  leaving_ = nullptr;
}

}  // namespace chainring::io
