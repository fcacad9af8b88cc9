// The network interface of a Process (base/world/process.h). io/net/network.h implements it with real sockets, and the
// tests with simulated ones.
//
// A connection is a byte stream that delivers in order until it breaks, like TCP. When it breaks, any suffix of the
// bytes that were sent may be lost. The two ends notice at different times, and perhaps only through a timeout.
//
// No call blocks. In each event-loop iteration, the process receives a list of NetEvents and appends to output buffers.
// The loop sends the buffers afterwards, with one write for each connection.
//
// Thread-safety: none; it belongs to one event loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/shared_bytes.h"
#include "base/time.h"
#include "base/world/cluster_version.h"
#include "base/world/tls_state.h"

namespace chainring {

using ConnId = uint64_t;  // never used twice by one Transport; *dead* once its connection is closed
inline constexpr ConnId kNoConn = 0;

// A process that pauses its output because unsent() exceeds this gets a `drained` event when it can continue.
inline constexpr size_t kOutputLowWater = 64 * 1024;
// See Transport::delay_output(). A shorter timer would cost more CPU time than the packets that it saves.
inline constexpr Micros kOutputDelayMax = 5 * kMicrosPerMilli;

struct Address {
  std::string host;  // a numeric address or a name that the system resolves
  uint16_t port = 0;
  friend bool operator==(const Address&, const Address&) = default;
};

struct NetEvent {
  enum class Kind {
    accepted,   // a peer or client connected to our listener
    connected,  // our connect() succeeded
    input,      // input(conn) has grown, or reading was switched on again with bytes waiting
    ended,      // the other end has closed its sending side, see allow_half_close(); input(conn) does not grow any more
    broken,     // nobody receives the output any more, but the input can still be read; see allow_half_close()
    drained,    // the system has taken all output, after common bytes or more than kOutputLowWater were waiting
    closed,     // closed by the other end, by an error or by a failed connect(); the id is already dead
  };
  Kind kind;
  ConnId conn;
};

// How the other end of an accepted connection has come.
struct ConnOrigin {
  bool is_local = true;       // from this machine
  bool is_tls = false;        // known once the connection has had input
  bool has_peer_key = false;  // by TLS with the key that is derived from the peers' secret [peers-by-key]
};

// What the system knows about input that the process has not read. It is known only while memory is short.
struct UnreadInput {
  bool has_ended = false;  // the other end has closed the connection
  Micros resends_by = 0;   // packets were dropped for lack of memory, and the other end may pause until this time
};

class Transport {
 public:
  virtual ~Transport() = default;

  // Returns the port that was bound (for port 0, the one chosen).
  [[nodiscard]] virtual Result<uint16_t> listen(const Address& address) = 0;

  // From now on new connections are refused. Those that are there stay.
  virtual void stop_listening() = 0;
  virtual void stop_listening_at(uint16_t port) = 0;  // the same for one port

  // Always returns an id. The outcome arrives as an event, `connected` or `closed`.
  virtual ConnId connect(const Address& address) = 0;

  // All bytes received and not consumed, contiguous. Empty for a dead id.
  // Lifetime: until consume() on this connection or the end of the turn.
  [[nodiscard]] virtual std::string_view input(ConnId conn) const = 0;
  // REQUIRES: bytes <= input(conn).size().
  virtual void consume(ConnId conn, size_t bytes) = 0;

  // The output buffer to append to; nullptr for a dead id. It may hold bytes that the system has not taken, so a
  // caller may only append. Lifetime of the pointer: until the next call of this Transport.
  [[nodiscard]] virtual std::string* output(ConnId conn) = 0;
  // Appends to the output. Large bytes are not copied where they can be shared (base/shared_bytes.h).
  virtual void write(ConnId conn, std::string_view bytes) {
    if (std::string* const out = output(conn)) out->append(bytes);
  }
  // The same for bytes that many connections send. REQUIRES: bytes.is_common().
  virtual void write_common(ConnId conn, const SharedBytes& bytes) { write(conn, bytes.view()); }
  // The memory that the unsent output takes for this connection alone, which leaves out common bytes.
  [[nodiscard]] virtual size_t output_memory(ConnId conn) const { return unsent(conn); }
  // Says that the output ends with something long. What follows then goes into a new buffer, so that the present one is
  // not copied to grow.
  virtual void seal_output(ConnId /*conn*/) {}
  // Says that more output will follow the `bytes` that were just appended, so that all of it may leave in one packet.
  // The output then waits for end_delay(), but for kOutputDelayMax at most. It never delays output that was appended
  // before the first of these calls, or more than kOutputLowWater bytes.
  virtual void delay_output(ConnId /*conn*/, size_t /*bytes*/) {}
  virtual void end_delay(ConnId /*conn*/) {}
  // Bytes appended and not yet handed to the system.
  [[nodiscard]] virtual size_t unsent(ConnId conn) const = 0;
  // How many bytes the system took after it first had no room for them, since the connection was made. While this
  // number grows the other end is reading, even if it sends nothing. For a client, it also grows when the system's own
  // queue shrinks. 0 for a dead id.
  [[nodiscard]] virtual uint64_t backlog_sent(ConnId conn) const = 0;
  [[nodiscard]] virtual UnreadInput unread_input(ConnId /*conn*/) const { return {}; }

  // The port of the listener that has accepted the connection. 0 for a dialled connection or a dead id.
  [[nodiscard]] virtual uint16_t accepted_at(ConnId /*conn*/) const { return 0; }

  [[nodiscard]] virtual ConnOrigin origin(ConnId /*conn*/) const { return {}; }

  [[nodiscard]] virtual TlsState tls_state() const { return {}; }

  // Whether an accepted connection has taken one of the last places, which this process needs for itself. It is to be
  // told so, and closed at once.
  [[nodiscard]] virtual bool is_surplus(ConnId /*conn*/) const { return false; }

  // Declares that the connection is an authenticated link, whose output is whole frames from now on. If this process
  // crashes in a request, the report goes to these connections [crash-once].
  // REQUIRES: the output ends with a whole frame now, and at the end of every turn.
  virtual void mark_peer_link(ConnId /*conn*/) {}

  // Backpressure: with false, nothing more is read from the peer, and the kernel's buffers fill up.
  virtual void set_reading(ConnId conn, bool reading) = 0;

  // From now on the system probes the other end after so many seconds of silence, so that a dead host is noticed soon.
  virtual void probe_after(ConnId /*conn*/, int /*seconds*/) {}

  // With true, the connection stays open for output when the other end closes its sending side, and an `ended` event
  // comes after the last `input`. With false, as at first, the connection is closed then.
  // With true, the id also outlives a reset [sent-requests-run]. A `broken` event comes, and output is discarded from
  // then on. The input that has reached this host still comes, up to `ended`. `closed` follows after a bounded time.
  virtual void allow_half_close(ConnId conn, bool allowed) = 0;

  // Closes and forgets at once; unsent output is lost. No event follows. No effect on a dead id.
  virtual void close(ConnId conn) = 0;
  // Closes once the output has been sent, or when the other end has taken none of it for a bounded time. Input is
  // ignored from now on; no event follows.
  virtual void close_after_flush(ConnId conn) = 0;

  // "host:port" of the other end, for CLIENT LIST and logs. Empty for a dead id.
  [[nodiscard]] virtual std::string peer_name(ConnId conn) const = 0;

  // The version of the frames on all links of this process.
  [[nodiscard]] ClusterVersion& version() { return version_; }
  [[nodiscard]] const ClusterVersion& version() const { return version_; }

 private:
  ClusterVersion version_;
};

}  // namespace chainring
