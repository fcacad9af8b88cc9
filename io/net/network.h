// The Transport (base/world/transport.h) of one event loop, over TCP sockets, and Unix sockets within a machine.
//
// wait() reads the sockets that are ready. The loop then collects the events, and after the process' turn it tells the
// Network to write all output. So each connection is read from once and written to once in a turn.
//
// Open connections go by a SocketRing where the system has one: all that is to be sent leaves with the next wait(), by
// the same system call. Everything else, and all where there is no ring, goes by the Poller. The ring waits for the
// Poller, not the Poller for the ring: that would take two more system calls in each turn.
//
// With credentials in its options, it accepts TLS at every port, and may dial with TLS (docs/design/tls.md). The
// process sees only the decrypted bytes. Thread-safety: none; belongs to one Loop.
#pragma once

#include <queue>
#include <span>
#include <string>
#include <vector>

#include "base/fifo.h"
#include "base/time.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "io/net/acceptor.h"
#include "io/net/block_pool.h"
#include "io/net/connection.h"
#include "io/net/connection_table.h"
#include "io/net/host_cache.h"
#include "io/net/input_memory.h"
#include "io/net/resolver.h"
#include "io/net/ring_driver.h"
#include "io/net/socket.h"
#include "io/net/socket_limits.h"
#include "io/net/spare_outputs.h"
#include "io/net/tls_handshakes.h"
#include "io/poller.h"
#include "io/tls/credentials.h"

namespace chainring::io {

struct NetworkOptions {
  // Memory for the input of all connections. A connection that would exceed it is closed. This most likely hits the
  // connection with the longest unfinished request. Processes have lower limits for each client.
  size_t input_bytes_max = size_t{4} << 30;
  // The ends of so many accepted connections are noticed in one turn, and further ones in the next turns. Closing takes
  // 20 to 40 us, so 10,000 clients that leave at once would cost a node its lease.
  size_t ends_per_turn_max = 128;
  // When the system has copied so much output in one turn, that of further clients leaves in the next ones. One long
  // message to thousands of subscribers would otherwise cost a node its lease [fan-out-yields].
  size_t sent_per_turn_bytes_max = size_t{32} << 20;
  // A process has so long to use the input of a connection that is broken [sent-requests-run].
  Micros broken_timeout = 60 * kMicrosPerSecond;
  // After how many silent seconds a connection is probed (TCP keep-alive); 0: never.
  int keepalive_seconds = 300;
  // Whether to use io_uring where the system has it.
  bool ring = true;
  // Whether to use Unix sockets within the machine (io/net/local_socket.h).
  bool local_sockets = true;
  // An accepted connection whose descriptor is not below this is surplus: see Transport::is_surplus(). The system gives
  // the lowest free number, so that as many are always left for files, other processes and HTTP.
  int accepts_below = 1 << 30;
  // Finds the addresses of host names, on threads beside the loop.
  HostLookup lookup = look_up_host;
  // Provides the socket for Network::listen(). A worker gets it from its parent.
  std::function<Result<Listener>(const Address&)> open_listener = io::open_listener;
  // nullptr: all connections are plain. It is not owned, and outlives the Network.
  TlsCredentials* tls = nullptr;
  // Whether tls-auth-clients holds here. With false, no client is asked for a certificate.
  bool checks_clients = true;
  // So many handshakes of clients may be unfinished, and as many of peers, each for so long [handshakes-beside].
  size_t handshakes_max = 1024;
  Micros handshake_timeout = 10 * kMicrosPerSecond;
};

class Network final : public Transport {
 public:
  // `poller` and `log` outlive it.
  Network(Poller& poller, Log& log, const NetworkOptions& options);
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  // See NetworkOptions; for connections that are accepted from now on.
  void set_keepalive(int seconds) { options_.keepalive_seconds = seconds; }

  // Limits the bytes in the socket buffers of all connections, with what is read ahead of the process [socket-budget].
  // With 0, as at first, there is no limit.
  void set_buffer_budget(size_t bytes) { limits_.set_budget(bytes, now_); }

  // Connections that are accepted at other ports than this one become surplus `files` descriptors earlier.
  void reserve_files(uint16_t port, int files) {
    favoured_port_ = port;
    others_below_ = options_.accepts_below - files;
  }

  // Opens a further port, which accepts only TLS. REQUIRES: the options have credentials.
  [[nodiscard]] Result<uint16_t> listen_for_tls(const Address& address);
  // Also accepts clients at the Unix socket `path`, as if they had come to `port`. REQUIRES: port != 0.
  void listen_at_file(Listener listener, uint16_t port, std::string_view path) {
    acceptor_.add_file(std::move(listener), port, path);
  }
  // Closes the dialled TCP connections without TLS at the start of the next turn, so that the process dials them again.
  void close_plain_links();
  void tls_metrics(MetricsWriter& out) const;

  // For the loop. A turn is wait(), begin_turn(), the process' turn, and finish_turn().
  // Waits for anything that the Poller watches, and for these connections.
  void wait(Micros at_most);
  // An eventfd that this Network owns. Each write to it, by any thread, ends the present or the next wait().
  [[nodiscard]] int wake_descriptor() { return ring_.wake_descriptor(); }
  [[nodiscard]] bool has_ring() const { return ring_.is_open(); }
  // Why there is none, although the options ask for it.
  [[nodiscard]] const std::string& ring_trouble() const { return ring_.trouble(); }
  // Whether events are waiting already, so that the loop must not wait for sockets.
  [[nodiscard]] bool has_events() const { return !pending_events_.empty(); }
  // The latest time for the next turn, because of the network's own deadlines.
  [[nodiscard]] Micros next_deadline() const;
  // All events since the last call. Lifetime: until the next call.
  [[nodiscard]] std::span<const NetEvent> begin_turn(Micros now);
  void finish_turn();

  [[nodiscard]] Result<uint16_t> listen(const Address& address) override;
  void stop_listening() override { acceptor_.clear(); }
  void stop_listening_at(uint16_t port) override { acceptor_.remove(port); }
  ConnId connect(const Address& address) override;
  [[nodiscard]] std::string_view input(ConnId conn) const override;
  void consume(ConnId conn, size_t bytes) override;
  [[nodiscard]] std::string* output(ConnId conn) override;
  void write(ConnId conn, std::string_view bytes) override;
  void write_common(ConnId conn, const SharedBytes& bytes) override;
  [[nodiscard]] size_t output_memory(ConnId conn) const override;
  void seal_output(ConnId conn) override;
  void delay_output(ConnId conn, size_t bytes) override;
  void end_delay(ConnId conn) override;
  [[nodiscard]] size_t unsent(ConnId conn) const override;
  [[nodiscard]] uint64_t backlog_sent(ConnId conn) const override;
  [[nodiscard]] UnreadInput unread_input(ConnId conn) const override;
  [[nodiscard]] uint16_t accepted_at(ConnId conn) const override;
  [[nodiscard]] ConnOrigin origin(ConnId conn) const override;
  [[nodiscard]] TlsState tls_state() const override;
  [[nodiscard]] bool is_surplus(ConnId conn) const override;
  void set_reading(ConnId conn, bool reading) override;
  void probe_after(ConnId conn, int seconds) override;
  void mark_peer_link(ConnId conn) override;
  void allow_half_close(ConnId conn, bool allowed) override;
  void close(ConnId conn) override;
  void close_after_flush(ConnId conn) override;
  [[nodiscard]] std::string peer_name(ConnId conn) const override;

  // The memory for input of all connections together; for tests and INFO.
  [[nodiscard]] size_t input_capacity() const { return input_.capacity(); }

 private:
  // A connection whose host is being looked up.
  struct Unresolved {
    ConnId conn;
    Address to;
  };
  struct Deadline {
    Micros at;
    ConnId conn;
    bool operator>(const Deadline& other) const { return at > other.at; }
  };

  void pass_backlog();
  void take_held_blocks();
  [[nodiscard]] bool take_from_ring(Micros wait_at_most);
  void leave_ring();
  void on_ring_received(SocketRing::Received& received);
  void take_block(Connection& connection, Block block, size_t count);
  void take_block_of_records(Connection& connection, Block block, size_t count);

  bool on_accepted(Accepted accepted);  // an Acceptor::Taker
  [[nodiscard]] bool is_surplus(const Connection& connection) const;
  [[nodiscard]] std::optional<SocketAddress> find_address(const Address& address);
  void take_resolved();
  void dial(Connection& connection, const SocketAddress& address);
  void finish_connect(Connection& connection);

  void on_ready(Connection& connection, int events);
  void receive(Connection& connection);
  [[nodiscard]] bool has_room_for_input(Connection& connection, size_t more_bytes);
  void close_for_its_input(Connection& connection);
  void on_received(Connection& connection, Connection::Received received);
  [[nodiscard]] bool put_off_end(Connection& connection);
  void resume_ends();
  void on_input_end(Connection& connection);
  void on_discarded(Connection& connection, Connection::Received received);

  std::string* begin_output(Connection& connection);
  void write_long(Connection& connection, std::string_view bytes);
  void end_borrowing();
  [[nodiscard]] bool must_send_later(const Connection& connection) const {
    return sent_in_turn_ >= options_.sent_per_turn_bytes_max && connection.state == Connection::State::open &&
           !connection.is_link();
  }
  void flush(Connection& connection);
  void on_sent(Connection& connection, size_t unsent_before, Connection::Sent sent);
  void on_send_failed(Connection& connection);
  void on_output_sent(Connection& connection);
  void recycle_output(Connection& connection);

  void receive_records(Connection& connection);
  void take_records(Connection& connection, std::string_view bytes);
  void take_first_plain_bytes(Connection& connection, std::string_view bytes);
  void follow_handshake(Connection& connection, TlsHandshakes::Next next);
  void begin_waiting_handshakes();
  void set_handshake_deadline(Connection& connection);
  void on_handshake_step(HandshakeStep step);  // a HandshakeLane::Taker
  [[nodiscard]] bool send_handshake(Connection& connection);
  void on_established(Connection& connection);
  void fail_handshake(Connection& connection, const TlsFailure& failure);
  [[nodiscard]] std::span<char> make_input_space(Connection& connection, size_t bytes);
  void decrypt(Connection& connection, std::string_view records);
  [[nodiscard]] bool prepare_tls_output(Connection& connection);
  void follow_credentials();

  void begin_lingering_close(Connection& connection);
  [[nodiscard]] bool outlives_failure(Connection& connection);
  void close_with_event(Connection& connection);  // closes it and tells the process with a `closed` event
  void close_silently(Connection& connection);    // closes it without an event; it is freed at the end of the turn

  void queue_event(NetEvent::Kind kind, ConnId conn);
  void queue_input_event(Connection& connection);
  void schedule_flush(Connection& connection);
  void watch_readable(Connection& connection, bool wanted);
  void watch_writable(Connection& connection, bool wanted);
  void update_watch(Connection& connection);
  void set_deadline(Connection& connection, Micros delay);

  Poller& poller_;
  Log& log_;
  NetworkOptions options_;
  Micros now_;
  uint64_t turn_ = 1;

  uint16_t favoured_port_ = 0;  // see reserve_files()
  int others_below_ = options_.accepts_below;
  Acceptor acceptor_;
  HostCache hosts_;
  Resolver resolver_;
  Watch resolved_watch_;
  std::vector<Unresolved> unresolved_;

  ConnectionTable connections_;

  std::vector<NetEvent> pending_events_;  // for the next turn
  std::vector<NetEvent> turn_events_;
  std::vector<Connection*> to_flush_;  // between turns, it has the connections whose output is delayed
  Micros first_delay_ends_ = kNever;
  size_t ends_in_turn_ = 0;
  size_t sent_in_turn_ = 0;  // in bytes; what is sent during a wait counts apart
  Fifo<ConnId> put_off_ends_;
  std::vector<ConnId> borrowers_;  // their output may keep a larger buffer alive, until the end of the turn
  std::priority_queue<Deadline, std::vector<Deadline>, std::greater<>> deadlines_;

  InputMemory input_;
  RingDriver ring_;  // it is destroyed before the connections and the pool of blocks
  SpareOutputs spare_outputs_;
  SocketLimits limits_;
  TlsHandshakes handshakes_;
};

}  // namespace chainring::io
