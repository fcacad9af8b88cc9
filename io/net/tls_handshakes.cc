#include "io/net/tls_handshakes.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"

namespace chainring::io {
namespace {

using Stage = TlsLayer::Stage;
using Reason = TlsFailure::Reason;

constexpr char kHandshakeRecord = 22;  // the first byte of TLS; neither RESP nor HTTP begins with it
constexpr char kHandshakeFailureAlert = 40;
constexpr char kUnknownKeyAlert = 115;
// Before it is answered, a client sends one record, and at most some early data, which is refused.
constexpr size_t kWaitingBytesMax = 2 * kRecordTextBytesMax + 1024;

// Where cores are scarce, an event loop gets three times the CPU time of a thread with this nice value. With a higher
// one, a busy machine would starve new clients, and a loop might wait long for a lock that the thread holds.
constexpr int kClientHandshakeNiceness = 5;

// A fatal alert before any key exists. The socket is new, so the system has room for it.
void send_alert(int socket, char alert) {
  const std::array<char, 7> record = {21, 3, 3, 0, 2, 2, alert};
  static_cast<void>(::send(socket, record.data(), record.size(), MSG_NOSIGNAL));
}

}  // namespace

TlsHandshakes::TlsHandshakes(Poller& poller, Log& log, TlsCredentials* credentials, bool checks_clients, size_t places,
                             const HandshakeLane::Taker& take)
    : log_(log),
      credentials_(credentials),
      checks_clients_(checks_clients),
      peer_lane_(poller, places, 0, take),
      client_lane_(poller, places, kClientHandshakeNiceness, take) {}

// ---- before the handshake

void TlsHandshakes::expect(Connection& connection) const {
  connection.tls = std::make_unique<TlsLayer>(Stage::first_byte);
  connection.tls->may_be_plain = !connection.is_tcp || (credentials_->accepts_plain() &&
                                                        std::ranges::count(tls_ports_, connection.accepted_at) == 0);
}

bool TlsHandshakes::is_tls(std::string_view bytes) { return bytes.front() == kHandshakeRecord; }

TlsHandshakes::Next TlsHandshakes::take_bytes(Connection& connection, std::string_view bytes) {
  TlsLayer& tls = *connection.tls;
  if (tls.stage == Stage::first_byte) tls.stage = Stage::first_record;
  tls.arrived.append(bytes);
  if (tls.stage == Stage::their_turn) return run_step(connection);
  if (tls.stage == Stage::on_thread) return Next::nothing;  // the ring had been asked before
  if (tls.arrived.size() > kWaitingBytesMax) {
    return fail(connection, {Reason::protocol, "it has sent too much before the handshake"});
  }
  return tls.stage == Stage::first_record ? read_first_record(connection) : Next::nothing;
}

TlsHandshakes::Next TlsHandshakes::read_first_record(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  if (tls.arrived.size() < kRecordHeaderBytes) return Next::nothing;
  const size_t size = record_size(tls.arrived);
  if (tls.arrived[1] != 3 || size > kRecordHeaderBytes + kRecordTextBytesMax) {
    return fail(connection, {Reason::protocol, "its first bytes are not TLS"});
  }
  if (tls.arrived.size() < size) return Next::nothing;
  tls.is_peer = tls.arrived.find(kPeerKeyNamePrefix) != std::string::npos;
  if (!has_credentials_for(connection)) return Next::close;
  HandshakeLane& lane = lane_of(tls);
  if (const Status started = lane.start(); !started.ok()) {
    return fail(connection, {Reason::protocol, std::string(started.message())});
  }
  tls.stage = Stage::waiting;
  connection.deadline = kNever;
  lane.wait_for_place(connection.id);
  return Next::give_places;
}

// The name of a key only chooses the lane and the key. The handshake then proves that the other end has that key.
const PeerKey* TlsHandshakes::find_named_key(const TlsLayer& tls) const {
  for (const PeerKey& key : credentials_->peer_keys()) {
    if (tls.arrived.find(key.name) != std::string::npos) return &key;
  }
  return nullptr;
}

// Refuses the connection if this process has neither the key that it names nor a certificate for it.
bool TlsHandshakes::has_credentials_for(const Connection& connection) {
  const bool is_peer = connection.tls->is_peer;
  if (is_peer ? find_named_key(*connection.tls) != nullptr : credentials_->context() != nullptr) return true;
  send_alert(connection.fd.number(), is_peer ? kUnknownKeyAlert : kHandshakeFailureAlert);
  note_failure(connection, is_peer ? TlsFailure{Reason::peer_key, "it has another peer-secret"}
                                   : TlsFailure{Reason::certificate, "tls-cert-file is not set"});
  return false;
}

// ---- the handshake

ConnId TlsHandshakes::give_place() {
  const ConnId peer = peer_lane_.give_place();
  return peer != kNoConn ? peer : client_lane_.give_place();
}

TlsHandshakes::Next TlsHandshakes::begin_accepted(Connection& connection) {
  if (!has_credentials_for(connection)) return Next::close;  // they may have changed while it waited
  TlsLayer& tls = *connection.tls;
  tls.session = tls.is_peer ? std::make_unique<TlsSession>(TlsSession::Side::accepts, *find_named_key(tls))
                            : std::make_unique<TlsSession>(credentials_->context(), client_certificate());
  return run_step(connection);
}

// A dialled connection needs no place, and keeps the deadline of its connect().
TlsHandshakes::Next TlsHandshakes::begin_dialled(Connection& connection) {
  if (connection.tls == nullptr) connection.tls = std::make_unique<TlsLayer>(Stage::their_turn);
  TlsLayer& tls = *connection.tls;
  tls.is_peer = true;
  socklen_t size = sizeof tls.dialled;
  const std::vector<PeerKey>& keys = credentials_->peer_keys();
  if (::getpeername(connection.fd.number(), &tls.dialled.any, &size) != 0 || tls.keys_tried >= keys.size()) {
    return Next::close;
  }
  if (const Status started = peer_lane_.start(); !started.ok()) {
    return fail(connection, {Reason::protocol, std::string(started.message())});
  }
  tls.session = std::make_unique<TlsSession>(TlsSession::Side::dials, keys[tls.keys_tried++]);
  return run_step(connection);
}

TlsHandshakes::Next TlsHandshakes::run_step(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  tls.stage = Stage::on_thread;
  lane_of(tls).run({connection.id, std::move(tls.session), std::exchange(tls.arrived, {})});
  return Next::update_watch;
}

TlsHandshakes::Stepped TlsHandshakes::take_back(TlsLayer& tls, HandshakeStep step) {
  const bool has_more = !tls.arrived.empty();
  tls.stage = Stage::their_turn;
  tls.session = std::move(step.session);
  tls.arrived.insert(0, step.arrived);
  tls.leaving.append(step.leaving);
  return {step.progress, has_more};
}

TlsHandshakes::Next TlsHandshakes::go_on(Connection& connection, Stepped stepped, bool is_sent) {
  if (stepped.progress == TlsSession::Progress::failed) return on_refused(connection);
  if (!is_sent) return fail(connection, {Reason::closed, "it has closed the connection"});
  if (stepped.progress == TlsSession::Progress::done) return establish(connection);
  return stepped.has_more ? run_step(connection) : Next::update_watch;
}

TlsHandshakes::Next TlsHandshakes::establish(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  if (!admits(tls)) return fail(connection, {Reason::protocol, "the TLS settings have become stricter since it began"});
  tls.stage = Stage::established;
  lane_of(tls).leave(connection.id);
  credentials_->count_handshake();
  return Next::open;
}

// OpenSSL offers one key in a handshake, so the previous secret needs a new connection [peers-by-key].
TlsHandshakes::Next TlsHandshakes::on_refused(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  const TlsFailure failure = tls.session->failure();
  if (!connection.is_dialled() || connection.receiving || failure.reason != Reason::peer_key ||
      tls.keys_tried >= credentials_->peer_keys().size()) {
    return fail(connection, failure);
  }
  tls.session.reset();
  tls.arrived.clear();
  tls.note_sent(tls.unsent_records().size());
  return Next::dial_again;
}

TlsHandshakes::Next TlsHandshakes::fail(const Connection& connection, const TlsFailure& failure) {
  note_failure(connection, failure);
  return Next::close;
}

void TlsHandshakes::note_failure(const Connection& connection, const TlsFailure& failure) {
  credentials_->count_failure(failure.reason);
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
}

// ---- after the handshake

void TlsHandshakes::retire(Connection& connection) {
  TlsLayer& tls = *connection.tls;
  HandshakeLane& lane = lane_of(tls);
  lane.leave(connection.id);
  if (tls.session != nullptr) lane.discard(std::move(tls.session));
}

TlsSession::ClientCertificate TlsHandshakes::client_certificate() const {
  return checks_clients_ ? credentials_->client_certificate() : TlsSession::ClientCertificate::ignored;
}

bool TlsHandshakes::admits(const TlsLayer& tls) const {
  return tls.is_peer || credentials_->admits(*tls.session, client_certificate());
}

}  // namespace chainring::io
