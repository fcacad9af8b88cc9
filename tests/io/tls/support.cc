#include "tests/io/tls/support.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "base/text.h"

namespace chainring::io {
namespace {

void replace_file(const std::string& path, const std::function<int(FILE*)>& write) {
  FILE* const file = std::fopen((path + ".new").c_str(), "we");
  REQUIRE(file != nullptr);
  CHECK(write(file) == 1);
  REQUIRE(std::fclose(file) == 0);
  std::filesystem::rename(path + ".new", path);
}

NetworkOptions with_tls(NetworkOptions options, TlsCredentials& credentials) {
  options.tls = &credentials;
  options.local_sockets = false;
  return options;
}

}  // namespace

CertificateOptions write_certificate(const std::string& directory, int from_day, int to_day) {
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"),
                                                           EVP_PKEY_free);
  const std::unique_ptr<X509, void (*)(X509*)> certificate(X509_new(), X509_free);
  const std::unique_ptr<X509_EXTENSION, void (*)(X509_EXTENSION*)> hosts(
      X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, "DNS:localhost,IP:127.0.0.1"), X509_EXTENSION_free);
  X509_set_version(certificate.get(), X509_VERSION_3);
  X509_time_adj_ex(X509_getm_notBefore(certificate.get()), from_day, 0, nullptr);
  X509_time_adj_ex(X509_getm_notAfter(certificate.get()), to_day, 0, nullptr);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate.get()), "CN", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>("test"), -1, -1, 0);
  X509_set_issuer_name(certificate.get(), X509_get_subject_name(certificate.get()));
  X509_set_pubkey(certificate.get(), key.get());
  X509_add_ext(certificate.get(), hosts.get(), -1);
  REQUIRE(X509_sign(certificate.get(), key.get(), nullptr) > 0);
  CertificateOptions options{.cert_file = directory + "/cert", .key_file = directory + "/key", .auth_clients = "no"};
  replace_file(options.key_file, [&](FILE* file) {
    return PEM_write_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
  replace_file(options.cert_file, [&](FILE* file) { return PEM_write_X509(file, certificate.get()); });
  return options;
}

SecureClient::SecureClient(uint16_t port, std::string_view peer_secret)
    : socket(port), session(TlsSession::Side::dials, derive_peer_key(peer_secret)) {}

SecureClient::SecureClient(uint16_t port) : socket(port), session(*make_tls_context(), std::string()) {}

void SecureClient::shake_hands() {
  std::string_view arrived = socket.received;
  const TlsSession::Progress progress = session.shake_hands(arrived, leaving);
  socket.received = std::string(arrived);
  is_established_ = progress == TlsSession::Progress::done;
  failed = progress == TlsSession::Progress::failed;
}

void SecureClient::say_hello() {
  shake_hands();
  REQUIRE(socket.send(leaving) == leaving.size());
  leaving.clear();
}

bool SecureClient::pump() {
  socket.receive();
  if (!is_established_ && !failed) shake_hands();
  leaving.erase(0, socket.send(leaving));
  if (!is_established_) return false;
  std::string_view arrived = socket.received;
  while (!failed && !saw_closing_alert && (!arrived.empty() || session.has_text())) {
    char space[kRecordTextBytesMax];
    const TlsSession::Decrypted decrypted = session.decrypt(arrived, space);
    text.append(space, decrypted.bytes);
    failed = decrypted.end == TlsSession::Decrypted::End::failed;
    saw_closing_alert = decrypted.end == TlsSession::Decrypted::End::closed;
  }
  socket.received.clear();
  return true;
}

void SecureClient::write(std::string_view bytes) { REQUIRE(session.encrypt(bytes, leaving)); }

void SecureClient::close() { session.close(leaving); }

TlsWorld::TlsWorld(NetworkOptions options) : world(with_tls(std::move(options), credentials)), port(world.listen()) {
  credentials.set_peer_secrets({"secret"});
}

void TlsWorld::load_certificate() { REQUIRE(credentials.load(write_certificate(directory.path())).ok()); }

std::pair<std::unique_ptr<SecureClient>, ConnId> TlsWorld::accept_peer() {
  auto client = std::make_unique<SecureClient>(port, "secret");
  REQUIRE(world.until([&] { return client->pump(); }));
  const ConnId conn = world.process.accepted.back();
  REQUIRE(world.until([&] { return net().origin(conn).is_tls; }));
  return {std::move(client), conn};
}

int64_t TlsWorld::metric(std::string_view sample) {
  MetricsWriter out;
  net().tls_metrics(out);
  credentials.metrics(read_clocks().wall, out);
  const std::string& page = out.text();
  const size_t at = page.find(concat('\n', sample, ' '));
  if (at == std::string::npos) FAIL("there is no sample " << sample);
  return std::stoll(page.substr(at + sample.size() + 2));
}

int64_t TlsWorld::failures(std::string_view reason) {
  return metric(concat("chainring_tls_handshakes_failed_total{reason=\"", reason, "\"}"));
}

bool TlsWorld::has_logged(std::string_view part) const {
  const auto has_part = [&](const std::string& line) { return line.find(part) != std::string::npos; };
  return std::ranges::any_of(world.log.lines, has_part) || std::ranges::any_of(credentials_log.lines, has_part);
}

}  // namespace chainring::io
