// The state of TLS on one Connection [tls-in-io]. Internal to io. TlsHandshakes moves it through its stages.
//
// Thread-safety: none; belongs to its Connection.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "io/net/socket.h"
#include "io/tls/session.h"

namespace chainring::io {

struct TlsLayer {
  enum class Stage {
    first_byte,    // an accepted connection has sent nothing, so it may still turn out to be plain [one-port]
    first_record,  // its first record is incomplete
    waiting,       // it waits for a place in its HandshakeLane
    on_thread,     // the session is on the lane's thread, and nothing is received meanwhile
    their_turn,    // the handshake needs more from the other end
    established,
  };

  explicit TlsLayer(Stage first_stage) : stage(first_stage) {}

  [[nodiscard]] bool is_in_handshake() const { return stage != Stage::first_byte && stage != Stage::established; }
  [[nodiscard]] std::string_view unsent_records() const { return std::string_view(leaving).substr(leaving_sent); }
  // The system has taken so many bytes of unsent_records(). An idle connection keeps no buffer.
  void note_sent(size_t bytes) {
    leaving_sent += bytes;
    if (leaving_sent < leaving.size()) return;
    std::string().swap(leaving);
    leaving_sent = 0;
  }

  Stage stage;
  bool may_be_plain = false;
  bool is_peer = false;    // the handshake uses the peers' key
  bool has_ended = false;  // the other end has sent its closing alert
  bool is_closed = false;  // this end has encrypted its own
  std::unique_ptr<TlsSession> session;
  std::string arrived;  // what the handshake has not used yet
  std::string leaving;
  size_t leaving_sent = 0;

  // Of a dialled connection, so that it can be dialled again with the next key.
  SocketAddress dialled{};
  size_t keys_tried = 0;
};

}  // namespace chainring::io
