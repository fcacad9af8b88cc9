// The part of Network that tells TLS from plain connections, drives handshakes and decrypts input. The rules are in
// docs/design/tls.md.
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/text.h"
#include "io/net/network.h"
#include "io/real_clock.h"

namespace chainring::io {
namespace {

using Stage = TlsLayer::Stage;
using Reason = TlsFailure::Reason;

constexpr char kHandshakeRecord = 22;  // the first byte of TLS; neither RESP nor HTTP begins with it
constexpr char kHandshakeFailureAlert = 40;
constexpr char kUnknownKeyAlert = 115;
// Before it is answered, a client sends one record, and at most some early data, which is refused.
constexpr size_t kWaitingBytesMax = 2 * kRecordTextBytesMax + 1024;
constexpr size_t kTextSpaceBytesMin = 4096;
// Closing thousands of connections in one turn would cost a node its lease.
constexpr int64_t kShutOutAtOnceMax = 128;
constexpr Micros kShutOutInterval = 10 * kMicrosPerMilli;

// A fatal alert before any key exists. The socket is new, so the system has room for it.
void send_alert(int socket, char alert) {
  const std::array<char, 7> record = {21, 3, 3, 0, 2, 2, alert};
  static_cast<void>(::send(socket, record.data(), record.size(), MSG_NOSIGNAL));
}

}  // namespace

// ---- before the handshake

Result<uint16_t> Network::listen_for_tls(const Address& address) {
  ASSERT(options_.tls != nullptr, "only a Network with credentials has a port for TLS alone");
  Result<Listener> listener = options_.open_listener(address);
  if (!listener) return listener.status();
  tls_ports_.push_back(listener->port);
  acceptor_.add(std::move(listener->fd), listener->port);
  return listener->port;
}

void Network::expect_tls(Connection& connection) {
  connection.tls = std::make_unique<TlsLayer>(Stage::first_byte);
  connection.tls->may_be_plain = !connection.is_tcp || (options_.tls->accepts_plain() &&
                                                        std::ranges::count(tls_ports_, connection.accepted_at) == 0);
}

[[gnu::noinline]] void Network::receive_records(Connection& connection) {
  Block block = pool_.take(connection.tls->stage == Stage::established ? kBlockBytesMax : kBlockBytesMin);
  size_t count = 0;
  const Connection::Received received = connection.receive_into(block, count);
  if (received == Connection::Received::bytes) {
    take_records(connection, {block.memory.get(), count});
  } else {
    on_received(connection, received);
  }
  pool_.give(std::move(block));
}

void Network::take_records(Connection& connection, std::string_view bytes) {
  TlsLayer& tls = *connection.tls;
  if (tls.stage == Stage::established) return decrypt(connection, bytes);
  if (tls.stage == Stage::first_byte) {
    if (bytes.front() != kHandshakeRecord) return take_first_plain_bytes(connection, bytes);
    tls.stage = Stage::first_record;
    set_handshake_deadline(connection);
  }
  tls.arrived.append(bytes);
  if (tls.stage == Stage::their_turn) return run_handshake_step(connection);
  if (tls.stage == Stage::on_thread) return;  // the ring had been asked before
  if (tls.arrived.size() > kWaitingBytesMax) {
    return fail_handshake(connection, {Reason::protocol, "it has sent too much before the handshake"});
  }
  if (tls.stage == Stage::first_record) read_first_record(connection);
}

void Network::take_first_plain_bytes(Connection& connection, std::string_view bytes) {
  if (!connection.tls->may_be_plain) {
    return fail_handshake(connection, {Reason::protocol, "it does not use TLS, and this port accepts nothing else"});
  }
  connection.tls.reset();
  const std::span<char> space = make_input_space(connection, bytes.size());
  if (space.empty()) return;
  connection.input.received(bytes.copy(space.data(), space.size()));
  note_input(connection, 0);
  queue_input_event(connection);
}

void Network::read_first_record(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  if (tls.arrived.size() < kRecordHeaderBytes) return;
  const size_t size = record_size(tls.arrived);
  if (tls.arrived[1] != 3 || size > kRecordHeaderBytes + kRecordTextBytesMax) {
    return fail_handshake(connection, {Reason::protocol, "its first bytes are not TLS"});
  }
  if (tls.arrived.size() < size) return;
  tls.is_peer = tls.arrived.find(kPeerKeyNamePrefix) != std::string::npos;
  if (!has_credentials_for(connection)) return;
  HandshakeLane& lane = lane_of(tls);
  if (const Status started = lane.start(); !started.ok()) {
    return fail_handshake(connection, {Reason::protocol, std::string(started.message())});
  }
  tls.stage = Stage::waiting;
  connection.deadline = kNever;
  lane.wait_for_place(connection.id);
  begin_waiting_handshakes();
}

// The name of a key only chooses the lane and the key. The handshake then proves that the other end has that key.
const PeerKey* Network::find_named_key(const TlsLayer& tls) const {
  for (const PeerKey& key : options_.tls->peer_keys()) {
    if (tls.arrived.find(key.name) != std::string::npos) return &key;
  }
  return nullptr;
}

// Refuses the connection if this process has neither the key that it names nor a certificate for it.
bool Network::has_credentials_for(Connection& connection) {
  const bool is_peer = connection.tls->is_peer;
  if (is_peer ? find_named_key(*connection.tls) != nullptr : options_.tls->context() != nullptr) return true;
  send_alert(connection.fd.number(), is_peer ? kUnknownKeyAlert : kHandshakeFailureAlert);
  fail_handshake(connection, is_peer ? TlsFailure{Reason::peer_key, "it has another peer-secret"}
                                     : TlsFailure{Reason::certificate, "tls-cert-file is not set"});
  return false;
}

// ---- the handshake

[[gnu::noinline]] void Network::begin_waiting_handshakes() {
  for (HandshakeLane* const lane : {&peer_lane_, &client_lane_}) {
    for (ConnId conn = lane->give_place(); conn != kNoConn; conn = lane->give_place()) {
      Connection& connection = *find_any(conn);
      if (!has_credentials_for(connection)) continue;  // they may have changed while it waited
      TlsLayer& tls = *connection.tls;
      tls.session = tls.is_peer ? std::make_unique<TlsSession>(TlsSession::Side::accepts, *find_named_key(tls))
                                : std::make_unique<TlsSession>(options_.tls->context(), client_certificate());
      set_handshake_deadline(connection);
      run_handshake_step(connection);
    }
  }
}

// A dialled connection needs no place, and keeps the deadline of its connect().
void Network::begin_dialled_handshake(Connection& connection) {
  if (connection.tls == nullptr) connection.tls = std::make_unique<TlsLayer>(Stage::their_turn);
  TlsLayer& tls = *connection.tls;
  tls.is_peer = true;
  socklen_t size = sizeof tls.dialled;
  const std::vector<PeerKey>& keys = options_.tls->peer_keys();
  if (::getpeername(connection.fd.number(), &tls.dialled.any, &size) != 0 || tls.keys_tried >= keys.size()) {
    return close_with_event(connection);
  }
  if (const Status started = peer_lane_.start(); !started.ok()) {
    return fail_handshake(connection, {Reason::protocol, std::string(started.message())});
  }
  tls.session = std::make_unique<TlsSession>(TlsSession::Side::dials, keys[tls.keys_tried++]);
  run_handshake_step(connection);
}

// Between turns, now_ is as old as the last wait was long.
void Network::set_handshake_deadline(Connection& connection) {
  set_deadline(connection, read_mono() - now_ + options_.handshake_timeout);
}

void Network::run_handshake_step(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  tls.stage = Stage::on_thread;
  lane_of(tls).run({connection.id, std::move(tls.session), std::exchange(tls.arrived, {})});
  update_watch(connection);
}

void Network::on_handshake_step(HandshakeStep step) {
  if (Connection* const connection = find_any(step.conn)) {
    TlsLayer& tls = *connection->tls;
    const bool has_more = !tls.arrived.empty();
    tls.stage = Stage::their_turn;
    tls.session = std::move(step.session);
    tls.arrived.insert(0, step.arrived);
    tls.leaving.append(step.leaving);
    const bool is_sent = send_handshake(*connection);
    if (step.progress == TlsSession::Progress::failed) {
      on_handshake_refused(*connection);
    } else if (!is_sent) {
      fail_handshake(*connection, {Reason::closed, "it has closed the connection"});
    } else if (step.progress == TlsSession::Progress::done) {
      establish(*connection);
    } else if (has_more) {
      run_handshake_step(*connection);
    } else {
      update_watch(*connection);
    }
  }
  begin_waiting_handshakes();
}

// Returns false if the connection is broken.
[[gnu::noinline]] bool Network::send_handshake(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  const std::string_view records = tls.unsent_records();
  if (records.empty()) return true;
  const ssize_t taken = ::send(connection.fd.number(), records.data(), records.size(), MSG_NOSIGNAL);
  if (taken < 0 && errno != EAGAIN && errno != EINTR) return false;
  tls.note_sent(static_cast<size_t>(std::max<ssize_t>(taken, 0)));
  if (!tls.leaving.empty()) watch_writable(connection, true);
  return true;
}

void Network::establish(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  if (!is_tls_admitted(tls)) {
    return fail_handshake(connection, {Reason::protocol, "the TLS settings have become stricter since it began"});
  }
  tls.stage = Stage::established;
  lane_of(tls).leave(connection.id);
  options_.tls->count_handshake();
  connection.deadline = kNever;
  watch_readable(connection, connection.reading);
  if (connection.is_dialled()) queue_event(NetEvent::Kind::connected, connection.id);
  decrypt(connection, std::exchange(tls.arrived, {}));
  if (connection.state == Connection::State::open && connection.unsent() > 0) flush(connection);
}

// OpenSSL offers one key in a handshake, so the previous secret needs a new connection [peers-by-key].
void Network::on_handshake_refused(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  const TlsFailure failure = tls.session->failure();
  if (!connection.is_dialled() || connection.receiving || failure.reason != Reason::peer_key ||
      tls.keys_tried >= options_.tls->peer_keys().size()) {
    return fail_handshake(connection, failure);
  }
  tls.session.reset();
  tls.arrived.clear();
  tls.note_sent(tls.unsent_records().size());
  connection.watch.reset();
  connection.fd.reset();
  connection.state = Connection::State::connecting;
  dial(connection, tls.dialled);
}

[[gnu::noinline]] void Network::fail_handshake(Connection& connection, const TlsFailure& failure) {
  options_.tls->count_failure(failure.reason);
  const std::string line = concat("the TLS handshake with ", connection.peer_name, " failed: ", failure.text);
  // The log limits each place in the code by itself, so that frequent failures of one kind do not hide the others.
  if (failure.reason == Reason::closed) {
    log_.debug(line);  // health checks of load balancers do this
  } else if (connection.tls->is_peer) {
    log_.stranger_warning(concat(line, " (it is a link between processes, see tls-cluster)"));
  } else if (failure.reason == Reason::certificate) {
    log_.stranger_warning(concat(line, " (it is a client, see tls-cert-file and tls-ca-cert-file)"));
  } else {
    log_.stranger_warning(line);
  }
  close_with_event(connection);
}

// ---- after the handshake

// Returns no space after it has closed the connection.
std::span<char> Network::make_input_space(Connection& connection, size_t bytes) {
  const size_t capacity_before = connection.input.capacity();
  if (!has_room_for_input(connection, connection.input.capacity_for(bytes) - capacity_before)) return {};
  const ReadBuffer::Space space = connection.input.make_space(bytes, pool_);
  input_capacity_ += connection.input.capacity() - capacity_before;
  return {space.at, space.size};
}

void Network::decrypt(Connection& connection, std::string_view records) {
  TlsLayer& tls = *connection.tls;
  if (tls.has_ended) return on_input_end(connection);
  const size_t size_before = connection.input.size();
  while (!tls.has_ended && (!records.empty() || tls.session->has_text())) {
    const std::span<char> space = make_input_space(connection, std::max(records.size(), kTextSpaceBytesMin));
    if (space.empty()) return;
    const TlsSession::Decrypted decrypted = tls.session->decrypt(records, space);
    connection.input.received(decrypted.bytes);
    if (decrypted.end == TlsSession::Decrypted::End::failed) {
      log_.stranger_warning(
          concat("closing the TLS connection of ", connection.peer_name, ": ", tls.session->failure().text));
      return close_with_event(connection);
    }
    tls.has_ended = decrypted.end == TlsSession::Decrypted::End::closed;
  }
  // The next receive then finds the end, as on a plain connection. So the process sees the last input first.
  if (tls.has_ended) ::shutdown(connection.fd.number(), SHUT_RD);
  if (connection.input.size() == size_before) return release_input(connection);
  note_input(connection, size_before);
  if (connection.reading) queue_input_event(connection);
}

// Returns whether the output of the process may be sent now. No byte of it leaves during a handshake.
[[gnu::noinline]] bool Network::prepare_tls_output(Connection& connection) {
  if (connection.state == Connection::State::closed) return false;
  if (connection.tls->stage == Stage::established) return true;
  const bool is_closing = connection.state == Connection::State::flushing;
  // A process speaks first only to turn a connection away, which is not worth a handshake.
  if (connection.tls->stage == Stage::first_byte && connection.tls->may_be_plain &&
      (is_closing || connection.unsent() > 0)) {
    connection.tls.reset();
    return true;
  }
  if (is_closing) close_silently(connection);
  return false;
}

void Network::retire_tls(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  HandshakeLane& lane = lane_of(tls);
  lane.leave(connection.id);
  if (tls.session != nullptr) lane.discard(std::move(tls.session));
}

TlsSession::ClientCertificate Network::client_certificate() const {
  return options_.checks_clients ? options_.tls->client_certificate() : TlsSession::ClientCertificate::ignored;
}

bool Network::is_tls_admitted(const TlsLayer& tls) const {
  return tls.is_peer || options_.tls->admits(*tls.session, client_certificate());
}

// Closes the TLS connections that could not be made any more [stricter-reaches-all].
[[gnu::noinline]] void Network::follow_credentials() {
  tls_revision_ = options_.tls->revision();
  int64_t count = 0;
  for (const std::unique_ptr<Connection>& connection : connections_) {
    if (connection == nullptr || connection->state != Connection::State::open || connection->tls == nullptr) continue;
    if (connection->tls->stage != Stage::established || is_tls_admitted(*connection->tls)) continue;
    set_deadline(*connection, count++ / kShutOutAtOnceMax * kShutOutInterval);
  }
  if (count > 0) log_.info(concat("closing the TLS connections that the new settings do not allow: ", count));
}

void Network::close_plain_links() {
  for (const std::unique_ptr<Connection>& connection : connections_) {
    if (connection != nullptr && connection->state == Connection::State::open && connection->is_dialled() &&
        connection->is_tcp && connection->tls == nullptr) {
      set_deadline(*connection, 0);  // the process may be using its input now
    }
  }
}

ConnOrigin Network::origin(ConnId conn) const {
  const Connection* const connection = find(conn);
  if (connection == nullptr) return {.is_local = false};
  const bool is_tls = connection->tls != nullptr && connection->tls->stage == Stage::established;
  return {connection->is_local, is_tls, is_tls && connection->tls->session->has_peer_key()};
}

TlsState Network::tls_state() const { return options_.tls == nullptr ? TlsState() : options_.tls->state(); }

void Network::tls_metrics(MetricsWriter& out) const {
  uint64_t by_certificate = 0;
  uint64_t by_peer_key = 0;
  uint64_t plain_links = 0;
  for (const std::unique_ptr<Connection>& connection : connections_) {
    if (connection == nullptr) continue;
    const TlsLayer* const tls = connection->tls.get();
    if (tls == nullptr && connection->is_tcp && connection->peer_socket.is_marked()) ++plain_links;
    if (tls != nullptr && tls->stage == Stage::established) ++(tls->is_peer ? by_peer_key : by_certificate);
  }
  out.value(Metric::tls_connections, by_certificate, {"certificate"});
  out.value(Metric::tls_connections, by_peer_key, {"peer_key"});
  out.value(Metric::tls_handshakes_waiting, peer_lane_.waiting() + client_lane_.waiting());
  out.value(Metric::plain_peer_links, plain_links);
}

}  // namespace chainring::io
