// With TLS, a connection keeps all promises of the Transport.
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/shared_bytes.h"
#include "io/net/peer_sockets.h"
#include "tests/io/tls/support.h"

namespace chainring::io {

TEST_CASE("Network with TLS: bytes arrive in order in both directions, and idle connections hold no input",
          "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  SecureClient& client = *accepted.first;
  tls.world.process.on_event = [&](const NetEvent& event) {
    const std::string_view input = tls.net().input(event.conn);
    tls.net().write(event.conn, input);
    tls.net().consume(event.conn, input.size());
  };
  std::string all;
  for (const size_t size : {1, 16'383, 16'384, 16'385, 65'536, 65'537, 3'000'000}) {
    all += pattern(size);
    client.write(pattern(size));
    REQUIRE(tls.world.until([&] { return client.pump() && client.text.size() >= all.size(); }));
  }
  CHECK((client.text == all));
  CHECK(tls.net().input_capacity() == 0);
  CHECK(tls.net().unsent(accepted.second) == 0);
}

TEST_CASE("Network with TLS: a handshake and a record may come byte by byte", "[tls-in-io]") {
  TlsWorld tls;
  SecureClient client(tls.port, "secret");
  const auto trickle = [&](const std::string& records) {
    for (const char& byte : records) {
      REQUIRE(client.socket.send({&byte, 1}) == 1);
      tls.world.loop.turn(tls.world.process, 0);
    }
  };
  std::string_view nothing;
  std::string hello;
  REQUIRE(client.session.shake_hands(nothing, hello) == TlsSession::Progress::needs_input);
  trickle(hello);
  REQUIRE(tls.world.until([&] { return client.pump(); }));
  client.write("request");
  trickle(std::exchange(client.leaving, {}));
  REQUIRE(tls.world.until([&] { return tls.net().input(tls.world.process.accepted.back()) == "request"; }));
  CHECK(tls.world.process.counts[NetEvent::Kind::input] == 1);
}

TEST_CASE("Network with TLS: unsent() falls as a slow reader reads, large bytes stay shared, and `drained` comes",
          "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  SecureClient& client = *accepted.first;
  const ConnId conn = accepted.second;
  const std::shared_ptr<const std::string> large = offer(pattern(24 << 20));
  const auto owners = large.use_count();
  tls.net().write(conn, "before");
  tls.net().write(conn, *large);
  tls.net().write(conn, "after");
  size_t unsent = large->size() + 11;
  CHECK(tls.net().unsent(conn) == unsent);
  for (int turn = 0; turn < 100; ++turn) tls.world.loop.turn(tls.world.process, 0);
  CHECK(large.use_count() > owners);
  CHECK(tls.world.process.counts[NetEvent::Kind::drained] == 0);
  bool has_risen = false;
  REQUIRE(tls.world.until([&] {
    has_risen = has_risen || tls.net().unsent(conn) > unsent;
    unsent = tls.net().unsent(conn);
    return client.pump() && client.text.ends_with("after") && tls.world.process.counts[NetEvent::Kind::drained] == 1;
  }));
  CHECK_FALSE(has_risen);
  CHECK(unsent == 0);
  CHECK(tls.net().backlog_sent(conn) > 0);
  CHECK(large.use_count() == owners);
  CHECK((client.text == "before" + *large + "after"));
}

TEST_CASE("Network with TLS: delayed output waits for the end of the delay", "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  const ConnId conn = accepted.second;
  tls.net().write(conn, "first");
  tls.net().delay_output(conn, 5);
  tls.net().finish_turn();
  tls.net().wait(0);
  CHECK(tls.net().unsent(conn) == 5);
  tls.net().end_delay(conn);
  REQUIRE(tls.world.until([&] { return accepted.first->pump() && accepted.first->text == "first"; }));
  CHECK(tls.net().backlog_sent(conn) == 0);
}

TEST_CASE("Network with TLS: while reading is off, neither input nor its end is told", "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  const ConnId conn = accepted.second;
  tls.net().allow_half_close(conn, true);
  tls.net().set_reading(conn, false);
  accepted.first->write("request");
  accepted.first->close();
  accepted.first->pump();
  for (int turn = 0; turn < 5; ++turn) tls.world.loop.turn(tls.world.process, 0);
  CHECK(tls.net().input(conn).empty());
  CHECK(tls.world.process.counts[NetEvent::Kind::ended] == 0);
  tls.net().set_reading(conn, true);
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::ended] == 1; }));
  CHECK(tls.net().input(conn) == "request");
  tls.net().write(conn, "reply");
  REQUIRE(tls.world.until([&] { return accepted.first->pump() && accepted.first->text == "reply"; }));
}

TEST_CASE("Network with TLS: the process sees the last input before the connection is closed", "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  std::string seen;
  tls.world.process.on_event = [&](const NetEvent& event) {
    if (event.kind == NetEvent::Kind::input) seen = tls.net().input(event.conn);
  };
  const bool says_so = GENERATE(true, false);
  accepted.first->write("last");
  if (says_so) accepted.first->close();
  accepted.first->pump();
  if (!says_so) accepted.first->socket.shut_down_sending();
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::closed] == 1; }));
  CHECK(seen == "last");
}

TEST_CASE("Network with TLS: closing sends all output, and then the closing alert", "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  SecureClient& client = *accepted.first;
  const std::string text = pattern(GENERATE(size_t{0}, size_t{5}, size_t{8} << 20));
  tls.net().write(accepted.second, text);
  if (text.empty() && GENERATE(true, false)) {
    tls.net().close(accepted.second);
  } else {
    tls.net().close_after_flush(accepted.second);
  }
  REQUIRE(tls.world.until([&] { return client.pump() && client.socket.ended; }));
  CHECK((client.text == text));
  CHECK(client.saw_closing_alert);
}

TEST_CASE("Network with TLS: a damaged record closes the connection, and none of it is input", "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  accepted.first->write("request");
  accepted.first->leaving[kRecordHeaderBytes] ^= 1;
  accepted.first->pump();
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::closed] == 1; }));
  CHECK(tls.world.process.counts[NetEvent::Kind::input] == 0);
  CHECK(tls.has_logged("closing the TLS connection of 127.0.0.1:"));
}

TEST_CASE("Network with TLS: a damaged record that came while reading was off closes the connection once",
          "[tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  const ConnId conn = accepted.second;
  tls.world.loop.turn(tls.world.process, 0);
  tls.net().set_reading(conn, false);
  accepted.first->write("request");
  accepted.first->leaving[kRecordHeaderBytes] ^= 1;
  accepted.first->pump();
  for (int turn = 0; turn < 5; ++turn) tls.world.loop.turn(tls.world.process, 0);
  tls.net().write(conn, "reply");
  tls.net().set_reading(conn, true);
  tls.net().finish_turn();
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::closed] == 1; }));
  CHECK(tls.net().input_capacity() == 0);
  const auto first = tls.world.accept(tls.port);
  const auto second = tls.world.accept(tls.port);
  CHECK(tls.net().output(first.second) != nullptr);
  CHECK(tls.net().output(second.second) != nullptr);
}

TEST_CASE("TlsSession: a client may update its keys again and again, but not many times at once", "[tls-in-io]") {
  const TempDirectory directory;
  TlsSession server(load_certificates(write_certificate(directory.path()))->context,
                    TlsSession::ClientCertificate::ignored);
  const std::unique_ptr<SSL, void (*)(SSL*)> client(SSL_new(make_tls_context()->get()), SSL_free);
  SSL_set_bio(client.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_connect_state(client.get());
  std::array<char, 16 * 1024> records{};
  std::array<char, 64> text{};
  const auto from_client = [&] {
    size_t size = 0;
    BIO_read_ex(SSL_get_wbio(client.get()), records.data(), records.size(), &size);
    return std::string_view(records.data(), size);
  };
  const auto to_client = [&](const std::string& bytes) {
    BIO_write(SSL_get_rbio(client.get()), bytes.data(), static_cast<int>(bytes.size()));
  };
  for (const auto expected : {TlsSession::Progress::needs_input, TlsSession::Progress::done}) {
    SSL_do_handshake(client.get());
    std::string_view arrived = from_client();
    std::string answer;
    REQUIRE(server.shake_hands(arrived, answer) == expected);
    to_client(answer);
  }
  const auto ping_after_updates = [&](int updates) {
    for (int i = 0; i < updates; ++i) {
      REQUIRE(SSL_key_update(client.get(), SSL_KEY_UPDATE_REQUESTED) == 1);
      REQUIRE(SSL_do_handshake(client.get()) == 1);
    }
    REQUIRE(SSL_write(client.get(), "ping", 4) == 4);
    std::string_view arrived = from_client();
    return server.decrypt(arrived, text);
  };
  for (int round = 0; round < 3; ++round) {
    REQUIRE(ping_after_updates(TlsSession::kKeyUpdatesMax).bytes == 4);
    std::string answer;
    REQUIRE(server.encrypt("pong", answer));
    to_client(answer);
    REQUIRE(SSL_read(client.get(), text.data(), static_cast<int>(text.size())) == 4);
  }
  CHECK(ping_after_updates(TlsSession::kKeyUpdatesMax + 1).end == TlsSession::Decrypted::End::failed);
  CHECK(server.failure().text == "it has sent too many key updates");
}

TEST_CASE("Network with TLS: the last words are the next record of a link", "[crash-once][tls-in-io]") {
  TlsWorld tls;
  const auto accepted = tls.accept_peer();
  SecureClient& peer = *accepted.first;
  tls.net().mark_peer_link(accepted.second);
  const std::string frames = pattern(GENERATE(size_t{0}, size_t{5'000'000}));  // more than 256 records
  tls.net().write(accepted.second, frames);
  REQUIRE(tls.world.until([&] { return peer.pump() && peer.text.size() == frames.size(); }));
  tls.net().write(accepted.second, "half a fr");

  while (peer.pump() && !peer.socket.ended) REQUIRE_FALSE(send_last_words("last words"));
  CHECK_FALSE(peer.failed);
  CHECK((peer.text == frames + "last words"));
}

TEST_CASE("Network with TLS: a link that came with a certificate gets no last words", "[crash-once][tls-in-io]") {
  TlsWorld tls;
  tls.load_certificate();
  SecureClient client(tls.port);
  REQUIRE(tls.world.until([&] { return client.pump() && tls.net().origin(tls.world.process.accepted[0]).is_tls; }));
  tls.net().mark_peer_link(tls.world.process.accepted[0]);
  CHECK(send_last_words("last words"));
  CHECK(client.socket.receive());
  CHECK(client.socket.received.empty());
}

TEST_CASE("TlsSession.decrypt: an error that other code has left in OpenSSL's queue does not end the session") {
  TlsWorld tls;
  const auto peer = tls.accept_peer();
  std::string_view begun_record = "\x17\x03";
  char space[1];
  ERR_raise(ERR_LIB_SSL, ERR_R_INTERNAL_ERROR);
  CHECK(peer.first->session.decrypt(begun_record, space).end == TlsSession::Decrypted::End::none);
}

TEST_CASE("Network with TLS: unread input outlives a reset", "[sent-requests-run]") {
  TlsWorld tls;
  auto accepted = tls.accept_peer();
  const ConnId conn = accepted.second;
  tls.net().allow_half_close(conn, true);
  tls.net().set_reading(conn, false);
  const std::string text = pattern(20'000);
  accepted.first->write(text);
  accepted.first->pump();
  accepted.first.reset();
  tls.net().write(conn, pattern(8 << 20));
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::broken] == 1; }));
  CHECK(tls.net().unsent(conn) == 0);
  tls.net().set_reading(conn, true);
  REQUIRE(tls.world.until([&] { return tls.world.process.counts[NetEvent::Kind::ended] == 1; }));
  CHECK((tls.net().input(conn) == text));
}

}  // namespace chainring::io
