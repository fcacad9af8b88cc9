// Which certificates a process uses after its files or settings have changed.
#include <filesystem>
#include <fstream>

#include "tests/io/tls/support.h"

namespace chainring::io {
namespace {

// How many whole days the certificate in use has left.
int64_t days_left(const TlsCredentials& credentials) {
  constexpr Millis kDayMs = Millis{24} * 3600 * 1000;
  return (credentials.state().certificate_ends_ms - read_clocks().wall + kDayMs / 2) / kDayMs;
}

}  // namespace

TEST_CASE("TlsCredentials.load: an error names the setting, and changes nothing", "[certificates-reload]") {
  TlsWorld tls;
  tls.load_certificate();
  const CertificateOptions good = tls.credentials.options();
  const TlsContext context = tls.credentials.context();
  const TempDirectory other;
  const auto refusal = [&](std::string CertificateOptions::* field, const std::string& value) {
    CertificateOptions options = good;
    options.*field = value;
    return std::string(tls.credentials.load(options).message());
  };
  using Catch::Matches;
  CHECK_THAT(refusal(&CertificateOptions::cert_file, other.path() + "/none"),
             Matches("tls-cert-file: .*No such file.*"));
  CHECK_THAT(refusal(&CertificateOptions::cert_file, other.path()), Matches("tls-cert-file: .*not a regular file"));
  CHECK_THAT(refusal(&CertificateOptions::cert_file, good.key_file), Matches("tls-cert-file: .*in PEM format.*"));
  CHECK_THAT(refusal(&CertificateOptions::key_file, good.cert_file), Matches("tls-key-file: .*in PEM format.*"));
  CHECK_THAT(refusal(&CertificateOptions::key_file, write_certificate(other.path()).key_file),
             Matches("tls-key-file: .*not the key of the certificate.*"));
  CHECK_THAT(refusal(&CertificateOptions::ca_cert_file, good.key_file), Matches("tls-ca-cert-file: .*"));
  CHECK_THAT(refusal(&CertificateOptions::ca_cert_dir, good.key_file), Matches("tls-ca-cert-dir: .*not a directory"));
  CHECK_THAT(refusal(&CertificateOptions::protocols, "TLSv1.3 SSLv3"), Matches("tls-protocols: .*"));
  CHECK_THAT(refusal(&CertificateOptions::ciphers, "none"), Matches("tls-ciphers: .*"));
  CHECK_THAT(refusal(&CertificateOptions::ciphersuites, "none"), Matches("tls-ciphersuites: .*"));
  CHECK(tls.credentials.context() == context);
  CHECK(tls.credentials.options() == good);
}

TEST_CASE("TlsCredentials.load: a certificate that is not valid now never replaces a valid one",
          "[certificates-reload]") {
  TlsWorld tls;
  const TempDirectory expired;
  const TempDirectory early;
  CHECK(tls.credentials.load(write_certificate(expired.path(), -9, -2)).ok());
  CHECK(tls.has_logged("expired at"));
  CHECK(tls.metric("chainring_tls_certificate_left_seconds{setting=\"tls-cert-file\"}") == 0);
  tls.load_certificate();
  CHECK_THAT(std::string(tls.credentials.load(write_certificate(expired.path(), -9, -2)).message()),
             Catch::Contains("expired at"));
  CHECK_THAT(std::string(tls.credentials.load(write_certificate(early.path(), 2, 9)).message()),
             Catch::Contains("is not valid before"));
  CHECK(days_left(tls.credentials) == 30);
  CHECK(tls.net().tls_state().certificate_ends_ms == tls.credentials.state().certificate_ends_ms);
}

TEST_CASE("TlsCredentials.follow: certificates are demanded even while the files cannot be loaded",
          "[certificates-reload]") {
  TlsWorld tls;
  tls.load_certificate();
  const TempDirectory later;
  CertificateOptions options = tls.credentials.options();
  options.auth_clients = "yes";
  options.ca_cert_file = later.path() + "/cert";
  const TlsContext before = tls.credentials.context();
  tls.credentials.follow(options);
  SecureClient client(tls.port);
  REQUIRE(tls.world.until([&] { return client.pump() && client.failed; }));
  CHECK(tls.credentials.context() == before);
  write_certificate(later.path());
  CHECK(tls.world.until([&] { return tls.credentials.context() != before; }));
}

TEST_CASE("TlsCredentials: changed files are loaded, unless they are damaged", "[certificates-reload]") {
  TlsWorld tls;
  tls.load_certificate();
  const std::string file = tls.credentials.options().cert_file;
  std::ofstream(file + ".new") << "half a certif";
  std::filesystem::rename(file + ".new", file);
  REQUIRE(tls.world.until([&] { return tls.has_logged("the previous certificates stay in use: tls-cert-file"); }));
  SecureClient client(tls.port);
  CHECK(tls.world.until([&] { return client.pump(); }));
  CHECK(tls.credentials.state().is_renewal_refused);
  write_certificate(tls.directory.path(), -1, 90);
  CHECK(tls.world.until([&] { return days_left(tls.credentials) == 90; }));
  CHECK_FALSE(tls.credentials.state().is_renewal_refused);
}

TEST_CASE("TlsCredentials.refresh: a refused renewal is served when the present certificate has expired",
          "[certificates-reload]") {
  static Millis wall = 0;
  wall = read_clocks().wall;
  const TempDirectory directory;
  MemoryLog log;
  TlsCredentials credentials(log, kMicrosPerMilli, [] { return Now{0, wall}; });
  REQUIRE(credentials.load(write_certificate(directory.path())).ok());
  TlsWorld tls;
  write_certificate(directory.path(), -9, -3);
  const auto is_refusal = [](const auto& line) { return line.find("expired at") != std::string::npos; };
  REQUIRE(tls.world.until([&] {
    credentials.refresh();
    return std::ranges::any_of(log.lines, is_refusal);
  }));
  const TlsContext before = credentials.context();
  CHECK(days_left(credentials) == 30);
  wall = credentials.state().certificate_ends_ms;
  credentials.refresh();
  CHECK(credentials.context() != before);
  CHECK_FALSE(credentials.state().is_renewal_refused);
}

TEST_CASE("TlsCredentials.load: a secret in place of a path is not repeated", "[no-secret-logged]") {
  TlsWorld tls;
  CertificateOptions options = write_certificate(tls.directory.path());
  options.key_file =
      GENERATE("-----BEGIN PRIVATE KEY-----\nhunter2", "/tmp/-----BEGIN hunter2", "hunter2", "/hunter2/x=");
  CHECK_THAT(std::string(tls.credentials.load(options).message()),
             Catch::Contains("a path is expected") && !Catch::Contains("hunter2"));
}

TEST_CASE("TlsCredentials: a demand for certificates reaches a handshake that has begun, and spares peers",
          "[stricter-reaches-all]") {
  TlsWorld tls;
  tls.load_certificate();
  const auto peer = tls.accept_peer();
  SecureClient client(tls.port);
  client.say_hello();
  REQUIRE(tls.world.until([&] {
    client.socket.receive();
    return !client.socket.received.empty();
  }));
  CertificateOptions options = tls.credentials.options();
  options.auth_clients = "yes";
  options.ca_cert_file = options.cert_file;
  REQUIRE(tls.credentials.load(options).ok());
  CHECK(tls.world.until([&] { return client.pump() && tls.has_logged("have become stricter"); }));
  CHECK(tls.net().origin(peer.second).is_tls);
}

}  // namespace chainring::io
