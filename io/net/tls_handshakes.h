// Takes connections through the stages of their TlsLayer, until TLS is established. It chooses the lane and the
// credentials of each, and counts and logs the failures. The rules are in docs/design/tls.md. Internal to io.
//
// It neither receives from a socket, nor watches or closes one. Its functions return what the caller has to do next.
// Thread-safety: none; belongs to its Network.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "io/net/connection.h"
#include "io/poller.h"
#include "io/tls/credentials.h"
#include "io/tls/handshake_lane.h"

namespace chainring::io {

class TlsHandshakes {
 public:
  enum class Next {
    nothing,
    give_places,   // the connection has begun to wait for give_place()
    update_watch,  // its session has gone to the thread, or has come back and needs input
    open,          // TLS is established, and TlsLayer::arrived may have the first records
    dial_again,    // the other end has refused the key, and a new socket can try the next one
    close,
  };
  // What take_back() has found.
  struct Stepped {
    TlsSession::Progress progress;
    bool has_more;  // further bytes have arrived during the step
  };

  // `poller`, `log` and `credentials` outlive it. Without credentials, only give_place() and waiting() may be called.
  // `checks_clients` is that of NetworkOptions. Each lane has so many `places`, and gives its finished steps to `take`.
  TlsHandshakes(Poller& poller, Log& log, TlsCredentials* credentials, bool checks_clients, size_t places,
                const HandshakeLane::Taker& take);

  // Connections that are accepted at this port must use TLS.
  void add_tls_port(uint16_t port) { tls_ports_.push_back(port); }
  // Gives a newly accepted connection the TlsLayer that the other functions require. begin_dialled() adds its own.
  void expect(Connection& connection) const;
  // Whether the first bytes of a connection begin a handshake. REQUIRES: `bytes` is not empty.
  [[nodiscard]] static bool is_tls(std::string_view bytes);
  // Takes received bytes. REQUIRES: TLS is not established, and is_tls() held for the first ones.
  [[nodiscard]] Next take_bytes(Connection& connection, std::string_view bytes);

  // Returns a waiting connection that may begin now, or kNoConn. Peers come first.
  [[nodiscard]] ConnId give_place();
  [[nodiscard]] size_t waiting() const { return peer_lane_.waiting() + client_lane_.waiting(); }
  // These two begin a handshake, and return `update_watch` or `close`. An accepted connection needs a place first.
  [[nodiscard]] Next begin_accepted(Connection& connection);
  [[nodiscard]] Next begin_dialled(Connection& connection);

  // Puts the results of a step into the TlsLayer. The caller then sends its records, and calls go_on().
  [[nodiscard]] static Stepped take_back(TlsLayer& tls, HandshakeStep step);
  // `is_sent` is false if the socket has failed.
  [[nodiscard]] Next go_on(Connection& connection, Stepped stepped, bool is_sent);

  // For a failure that the caller has found. It then has to close the connection.
  void note_failure(const Connection& connection, const TlsFailure& failure);
  // Frees the place and the session of a connection that is closed, in whatever stage.
  void retire(Connection& connection);

  // Returns true once after each change of the credentials. admits() may then refuse established connections.
  [[nodiscard]] bool take_new_credentials() {
    if (revision_ == credentials_->revision()) return false;
    revision_ = credentials_->revision();
    return true;
  }
  // Whether the present settings allow this session [stricter-reaches-all]. REQUIRES: its last step is done.
  [[nodiscard]] bool admits(const TlsLayer& tls) const;

 private:
  [[nodiscard]] HandshakeLane& lane_of(const TlsLayer& tls) { return tls.is_peer ? peer_lane_ : client_lane_; }
  [[nodiscard]] Next read_first_record(Connection& connection);
  [[nodiscard]] const PeerKey* find_named_key(const TlsLayer& tls) const;
  [[nodiscard]] bool has_credentials_for(const Connection& connection);
  [[nodiscard]] Next run_step(Connection& connection);
  [[nodiscard]] Next establish(Connection& connection);
  [[nodiscard]] Next on_refused(Connection& connection);
  [[nodiscard]] Next fail(const Connection& connection, const TlsFailure& failure);
  [[nodiscard]] TlsSession::ClientCertificate client_certificate() const;

  Log& log_;
  TlsCredentials* const credentials_;
  const bool checks_clients_;
  HandshakeLane peer_lane_;
  HandshakeLane client_lane_;
  std::vector<uint16_t> tls_ports_;
  uint64_t revision_ = 0;  // of the credentials, as of the last take_new_credentials()
};

}  // namespace chainring::io
