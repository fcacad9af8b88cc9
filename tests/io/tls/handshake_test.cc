// Who gets in at a port, by which key or certificate, and when.
#include <future>
#include <list>

#include "base/hex_bytes.h"
#include "base/random.h"
#include "base/text.h"
#include "io/tls/client.h"
#include "tests/io/tls/support.h"

namespace chainring::io {
namespace {

constexpr std::string_view kWaitingSample = "chainring_tls_handshakes_waiting";

// Turns both loops until `holds` returns true.
bool until_in_both(TlsWorld& one, TlsWorld& other, const std::function<bool()>& holds) {
  return one.world.until([&] {
    other.world.loop.turn(other.world.process, 0);
    return holds();
  });
}

// Starts a TlsClient on another thread while the loop turns, and has it send "ping".
Status ping_by_client(TlsWorld& tls, const TlsClientOptions& options) {
  const Result<Fd> socket = begin_connect(*numeric_address({"127.0.0.1", tls.port}));
  REQUIRE(socket.ok());
  tls.world.process.on_event = [&](const NetEvent& event) {
    if (event.kind == NetEvent::Kind::input && tls.net().input(event.conn) == "ping")
      tls.net().write(event.conn, "pong");
  };
  std::future<Status> outcome = std::async(std::launch::async, [&]() -> Status {
    const Result<std::unique_ptr<TlsClient>> client = TlsClient::start(socket->number(), options, 30'000);
    if (!client) return client.status();
    std::string_view out = "ping";
    for (std::string in; in != "pong";) {
      const Result<bool> moved = (*client)->exchange(out, in, 30'000);
      if (!moved) return moved.status();
      if (!*moved) return {ErrorCode::unavailable, "no answer"};
    }
    return {};
  });
  REQUIRE(tls.world.until([&] { return outcome.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }));
  return outcome.get();
}

}  // namespace

TEST_CASE("Network with TLS: one port takes plain clients, clients of its certificate, and peers", "[one-port]") {
  TlsWorld tls;
  tls.load_certificate();
  auto [plain, plain_id] = tls.world.accept(tls.port);
  plain.send("PING\r\n");
  REQUIRE(tls.world.until([&, id = plain_id] { return tls.net().input(id) == "PING\r\n"; }));
  SecureClient client(tls.port);
  REQUIRE(tls.world.until([&] { return client.pump() && tls.net().origin(tls.world.process.accepted[1]).is_tls; }));
  const auto peer = tls.accept_peer();

  CHECK(tls.net().origin(plain_id).is_local);
  CHECK_FALSE(tls.net().origin(plain_id).is_tls);
  CHECK_FALSE(tls.net().origin(tls.world.process.accepted[1]).has_peer_key);
  CHECK(tls.net().origin(peer.second).has_peer_key);
  CHECK(tls.metric("chainring_tls_connections{by=\"certificate\"}") == 1);
  CHECK(tls.metric("chainring_tls_connections{by=\"peer_key\"}") == 1);
}

TEST_CASE("Network with TLS: a port for TLS alone neither takes nor sends plain bytes", "[one-port]") {
  TlsWorld tls;
  const bool is_further_port = GENERATE(true, false);
  tls.credentials.set_accepts_plain(is_further_port);
  const uint16_t port = is_further_port ? *tls.net().listen_for_tls({"127.0.0.1", 0}) : tls.port;
  auto [plain, conn] = tls.world.accept(port);
  tls.net().write(conn, "greeting");
  tls.world.loop.turn(tls.world.process, 0);
  plain.send("PING\r\n");
  REQUIRE(tls.world.until([&, &client = plain] { return !client.receive(); }));
  CHECK(plain.received.empty());
  CHECK(tls.world.process.counts[NetEvent::Kind::input] == 0);
  CHECK(tls.has_logged("it does not use TLS"));
  SecureClient peer(port, "secret");
  CHECK(tls.world.until([&] { return peer.pump(); }));
}

TEST_CASE("Network with TLS: a silent connection that is turned away is told so in plain", "[one-port]") {
  TlsWorld tls;
  auto [client, conn] = tls.world.accept(tls.port);
  tls.net().write(conn, "full");
  tls.net().close_after_flush(conn);
  REQUIRE(tls.world.until([&, &plain = client] { return !plain.receive(); }));
  CHECK(client.received == "full");
}

TEST_CASE("Network with TLS: bad handshakes are refused, counted and explained", "[one-port]") {
  TlsWorld tls;
  SecureClient without_certificate(tls.port);
  REQUIRE(tls.world.until([&] { return !without_certificate.pump() && without_certificate.failed; }));
  CHECK(tls.failures("certificate") == 1);
  CHECK(tls.has_logged("tls-cert-file is not set"));

  tls.load_certificate();
  using namespace std::string_view_literals;
  for (const std::string_view bytes : {"\x16GET /\r\n"sv, "\x16\3\1\xff\xff"sv, "\x16\3\1\0\4\7\0\0\0"sv}) {
    Client client(tls.port);
    client.send(bytes);
    REQUIRE(tls.world.until([&] { return !client.receive(); }));
  }
  CHECK(tls.failures("protocol") == 3);
  CHECK(tls.world.process.counts[NetEvent::Kind::input] == 0);
}

TEST_CASE("Network with TLS: a damaged first record costs only its own connection", "[one-port]") {
  constexpr int kRecords = 200;
  TlsWorld tls;
  tls.load_certificate();
  World recorder;
  const uint16_t port = *recorder.net().listen({"127.0.0.1", 0});
  const bool is_peer = GENERATE(false, true);
  const auto honest = is_peer ? std::make_unique<SecureClient>(port, "secret") : std::make_unique<SecureClient>(port);
  honest->say_hello();
  const auto& accepted = recorder.process.accepted;
  REQUIRE(recorder.until([&] { return !accepted.empty() && !recorder.net().input(accepted[0]).empty(); }));
  SeededRandom random(Catch::rngSeed());
  for (int i = 0; i < kRecords; ++i) {
    std::string record(recorder.net().input(accepted[0]));
    const size_t range = random.percent(30) ? 12 : record.size();  // the lengths are at the beginning
    for (uint64_t left = 1 + random.below(3); left > 0; --left)
      record[random.below(range)] = static_cast<char>(random.next());
    if (random.percent(20)) record.resize(1 + random.below(2 * record.size()));
    auto connection = tls.world.accept(tls.port);
    const size_t cut = random.below(record.size());
    for (const std::string& piece : {record.substr(0, cut), record.substr(cut)}) {
      connection.first.send(piece);
      tls.world.loop.turn(tls.world.process, 0);
    }
  }
  CHECK(tls.net().origin(tls.accept_peer().second).has_peer_key);
  CHECK(tls.failures("protocol") > 0);
}

TEST_CASE("Network with TLS: clients beyond the limit wait for a place, and peers and plain clients pass them",
          "[handshakes-beside]") {
  TlsWorld tls({.handshakes_max = 2, .handshake_timeout = 3600 * kMicrosPerSecond});
  tls.load_certificate();
  std::list<SecureClient> stalled;
  for (int i = 0; i < 2; ++i) {
    stalled.emplace_back(tls.port).say_hello();
    REQUIRE(
        tls.world.until([&] { return stalled.back().socket.receive() && !stalled.back().socket.received.empty(); }));
  }
  auto gives_up = std::make_unique<SecureClient>(tls.port);
  gives_up->say_hello();
  std::list<SecureClient> waiting;
  for (int i = 0; i < 40; ++i) waiting.emplace_back(tls.port).say_hello();
  REQUIRE(tls.world.until([&] { return tls.metric(kWaitingSample) == 41; }));

  const auto peer = tls.accept_peer();
  auto [plain, conn] = tls.world.accept(tls.port);
  plain.send("PING");
  REQUIRE(tls.world.until([&, id = conn] { return tls.net().input(id) == "PING"; }));
  gives_up.reset();
  REQUIRE(tls.world.until([&] { return tls.metric(kWaitingSample) == 40; }));

  stalled.pop_front();
  for (SecureClient& client : waiting) REQUIRE(tls.world.until([&] { return client.pump(); }));  // in their order
  CHECK(tls.metric(kWaitingSample) == 0);
  CHECK(tls.failures("closed") == 2);
}

TEST_CASE("Network with TLS: a handshake has a time limit, but waiting for a place has none", "[handshakes-beside]") {
  constexpr Micros kTimeout = 3600 * kMicrosPerSecond;
  TlsWorld tls({.handshakes_max = 1, .handshake_timeout = kTimeout});
  tls.load_certificate();
  Client incomplete(tls.port);
  incomplete.send("\x16\3");
  REQUIRE(tls.world.until([&] { return tls.net().next_deadline() != kNever; }));
  SecureClient stalled(tls.port);
  stalled.say_hello();
  REQUIRE(tls.world.until([&] { return stalled.socket.receive() && !stalled.socket.received.empty(); }));
  SecureClient waiting(tls.port);
  waiting.say_hello();
  REQUIRE(tls.world.until([&] { return tls.metric(kWaitingSample) == 1; }));

  CHECK(tls.net().begin_turn(read_mono() + kTimeout + 1).size() == 2);
  tls.net().finish_turn();
  CHECK(tls.failures("timeout") == 2);
  CHECK(tls.world.until([&] { return waiting.pump(); }));
}

TEST_CASE("Network with TLS: a dialler encrypts its link, and falls back to its previous secret", "[peers-by-key]") {
  TlsWorld dialler;
  TlsWorld acceptor;
  using Secrets = std::vector<std::string>;
  const auto secrets = GENERATE(std::pair(Secrets{"old"}, Secrets{"new", "old"}),
                                std::pair(Secrets{"new", "old"}, Secrets{"old"}), std::pair(Secrets{""}, Secrets{""}));
  dialler.credentials.set_peer_secrets(secrets.first);
  acceptor.credentials.set_peer_secrets(secrets.second);
  dialler.credentials.set_encrypts_links(true);
  const ConnId link = dialler.net().connect({"127.0.0.1", acceptor.port});
  dialler.net().write(link, "hello");
  const std::vector<ConnId>& accepted = acceptor.world.process.accepted;
  REQUIRE(until_in_both(dialler, acceptor,
                        [&] { return !accepted.empty() && acceptor.net().input(accepted.back()) == "hello"; }));
  CHECK(acceptor.net().origin(accepted.back()).has_peer_key);
  CHECK(dialler.world.process.counts[NetEvent::Kind::connected] == 1);
  CHECK(dialler.world.process.counts[NetEvent::Kind::closed] == 0);
}

TEST_CASE("Network with TLS: processes without a common secret get no link, and both say why", "[peers-by-key]") {
  TlsWorld dialler;
  TlsWorld acceptor;
  acceptor.load_certificate();
  dialler.credentials.set_peer_secrets({"one", "another"});
  dialler.credentials.set_encrypts_links(true);
  dialler.net().connect({"127.0.0.1", acceptor.port});
  REQUIRE(until_in_both(dialler, acceptor, [&] { return dialler.world.process.counts[NetEvent::Kind::closed] == 1; }));
  CHECK(dialler.world.process.counts[NetEvent::Kind::connected] == 0);
  CHECK(acceptor.failures("peer_key") == 2);
  CHECK(dialler.has_logged("it has another peer-secret"));
  CHECK(acceptor.has_logged("it has another peer-secret"));
}

TEST_CASE("TlsSession: neither the name of the peers' key nor a certificate can stand in for that key",
          "[peers-by-key]") {
  const TempDirectory directory;
  const PeerKey key = derive_peer_key("secret");
  TlsSession dialler(TlsSession::Side::dials, key);
  const bool has_certificate = GENERATE(true, false);
  const auto acceptor =
      has_certificate
          ? std::make_unique<TlsSession>(load_certificates(write_certificate(directory.path()))->context,
                                         TlsSession::ClientCertificate::ignored)
          : std::make_unique<TlsSession>(TlsSession::Side::accepts, PeerKey{key.name, derive_peer_key("other").bytes});
  std::string hello;
  std::string answer;
  std::string_view arrived;
  REQUIRE(dialler.shake_hands(arrived, hello) == TlsSession::Progress::needs_input);
  arrived = hello;
  CHECK((acceptor->shake_hands(arrived, answer) == TlsSession::Progress::failed) == !has_certificate);
  arrived = answer;
  CHECK(dialler.shake_hands(arrived, hello) == TlsSession::Progress::failed);
  CHECK((has_certificate ? dialler : *acceptor).failure().reason == TlsFailure::Reason::peer_key);
}

TEST_CASE("derive_peer_key: every release derives the same key", "[peers-by-key]") {
  const PeerKey key = derive_peer_key("secret");
  CHECK(key.name == "chainring-peer-key:9cd25f90d6fc7f27");
  CHECK(hex_of_bytes(std::string(key.bytes.begin(), key.bytes.end())) ==
        "8771c75b4694e0602d6997d1d52d7221973e54ea07bf949d2dbdc24510c47129");
}

TEST_CASE("Network with TLS: close_plain_links() closes only what was dialled without TLS", "[peers-by-key]") {
  TlsWorld tls;
  const ConnId plain = tls.net().connect({"127.0.0.1", tls.port});
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::connected] == 1; }));
  tls.net().mark_peer_link(plain);
  tls.credentials.set_encrypts_links(true);
  const ConnId encrypted = tls.net().connect({"127.0.0.1", tls.port});
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::connected] == 2; }));
  const auto client = tls.world.accept(tls.port);
  CHECK(tls.metric("chainring_plain_peer_links") == 1);

  tls.net().close_plain_links();
  REQUIRE(tls.world.until([&] { return tls.net().output(plain) == nullptr; }));
  CHECK(tls.net().output(encrypted) != nullptr);
  CHECK(tls.net().output(client.second) != nullptr);
  CHECK(tls.metric("chainring_plain_peer_links") == 0);
}

TEST_CASE("TlsClient: checks the server's certificate and name, and shows its own certificate or the peers' key") {
  TlsWorld tls;
  const TempDirectory elsewhere;
  const CertificateOptions own = write_certificate(elsewhere.path());
  CertificateOptions server = write_certificate(tls.directory.path());
  server.auth_clients = "yes";
  server.ca_cert_file = own.cert_file;
  REQUIRE(tls.credentials.load(server).ok());
  const auto refusal = [&](const TlsClientOptions& options) {
    const Status status = ping_by_client(tls, options);
    REQUIRE_FALSE(status.ok());
    CHECK(status.code() == ErrorCode::permission_denied);
    return std::string(status.message());
  };
  const auto options = [&](const std::string& host, const std::string& authority) {
    return TlsClientOptions{.host = host, .ca_file = authority, .cert_file = own.cert_file, .key_file = own.key_file};
  };
  CHECK(ping_by_client(tls, options("localhost", server.cert_file)).message().empty());
  CHECK(ping_by_client(tls, options("127.0.0.1", server.cert_file)).message().empty());
  CHECK(ping_by_client(tls, {.peer_secret = "secret"}).message().empty());
  CHECK_THAT(refusal(options("cache.invalid", server.cert_file)), Catch::Contains("hostname mismatch"));
  CHECK_THAT(refusal(options("127.0.0.2", server.cert_file)), Catch::Contains("IP address mismatch"));
  CHECK_THAT(refusal(options("localhost", own.cert_file)), Catch::Contains("its certificate is not accepted"));
  CHECK_THAT(refusal({.verifies = false}), Catch::Contains("it requires a client certificate"));
  CHECK_THAT(refusal({.peer_secret = "other"}), Catch::Contains("it has another peer-secret"));
}

}  // namespace chainring::io
