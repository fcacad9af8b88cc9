#include "io/net/network.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "base/check.h"
#include "base/text.h"
#include "io/net/local_socket.h"
#include "io/real_clock.h"

namespace chainring::io {
namespace {

constexpr Micros kConnectTimeout = 5 * kMicrosPerSecond;
constexpr Micros kFlushTimeout = 5 * kMicrosPerSecond;
constexpr Micros kLingerTimeout = 1 * kMicrosPerSecond;
constexpr size_t kSpareOutputsMax = 64;
constexpr size_t kSpareOutputBytesMax = 64 * 1024;
const size_t kInlineCapacity = std::string().capacity();

// Where cores are scarce, an event loop gets three times the CPU time of a thread with this nice value. With a higher
// one, a busy machine would starve new clients, and a loop might wait long for a lock that the thread holds.
constexpr int kClientHandshakeNiceness = 5;

constexpr unsigned kIndexBits = 24;
constexpr uint64_t kIndexMask = (uint64_t{1} << kIndexBits) - 1;

bool has_failed(int socket) {
  pollfd asked{socket, 0, 0};
  return ::poll(&asked, 1, 0) > 0;
}

}  // namespace

Network::Network(Poller& poller, Log& log, const NetworkOptions& options)
    : poller_(poller),
      log_(log),
      options_(options),
      now_(read_mono()),
      acceptor_(poller, log, options_.keepalive_seconds, [this](Accepted one) { return on_accepted(std::move(one)); }),
      resolver_(options.lookup),
      resolved_watch_(poller, resolver_.fd(), [this](int) { take_resolved(); }),
      peer_lane_(poller, options.handshakes_max, 0, [this](HandshakeStep step) { on_handshake_step(std::move(step)); }),
      client_lane_(poller, options.handshakes_max, kClientHandshakeNiceness,
                   [this](HandshakeStep step) { on_handshake_step(std::move(step)); }) {
  resolved_watch_.set(EV_READ);
  open_ring();
}

// ---- turns of the loop

Micros Network::next_deadline() const {
  if (!put_off_ends_.empty()) return now_;
  return std::min({deadlines_.empty() ? kNever : deadlines_.top().at, acceptor_.paused_until(), first_delay_ends_});
}

std::span<const NetEvent> Network::begin_turn(Micros now) {
  now_ = now;
  ++turn_;
  if (now >= acceptor_.paused_until()) acceptor_.resume();
  if (options_.tls != nullptr) follow_credentials();
  while (!deadlines_.empty() && deadlines_.top().at <= now) {
    const Deadline due = deadlines_.top();
    deadlines_.pop();
    Connection* connection = find_any(due.conn);
    if (connection == nullptr || connection->deadline != due.at) continue;
    if (connection->is_in_handshake()) {
      fail_handshake(*connection, {TlsFailure::Reason::timeout, "it did not finish in time"});
    } else {
      close_with_event(*connection);
    }
  }
  ends_in_turn_ = 0;
  if (!put_off_ends_.empty()) resume_ends();
  turn_events_.clear();
  turn_events_.swap(pending_events_);
  return turn_events_;
}

[[gnu::flatten]] void Network::finish_turn() {
  if (!closed_.empty()) begin_waiting_handshakes();  // a closed connection may have had a place
  size_t delayed = 0;
  first_delay_ends_ = kNever;
  for (Connection* connection : to_flush_) {
    if (connection->delayed_until > now_ && connection->state == Connection::State::open &&
        connection->unsent() <= kOutputLowWater) {
      first_delay_ends_ = std::min(first_delay_ends_, connection->delayed_until);
      to_flush_[delayed++] = connection;
      continue;
    }
    connection->delayed_until = 0;
    connection->in_flush_list = false;
    if (connection->output.size() > kCopiedBytesMax) connection->seal_output();
    if (connection->tls != nullptr && !prepare_tls_output(*connection)) continue;
    // What is to follow a send, beyond the next turn, is not left to the ring: wait() would not return because of it.
    const bool by_ring = ring_ != nullptr && connection->state == Connection::State::open &&
                         !connection->waits_for_writable && !connection->awaits_drained && connection->unsent() > 0 &&
                         connection->unsent() <= kOutputLowWater;
    if (by_ring && (connection->tls == nullptr || connection->encrypt_output())) {
      leaving_.push_back({connection, 0});
    } else if (connection->state != Connection::State::closed) {
      flush(*connection);
    }
  }
  to_flush_.resize(delayed);
  for (Connection* connection : emptied_) {
    connection->in_emptied_list = false;
    if (connection->state != Connection::State::closed) release_input(*connection);
  }
  emptied_.clear();
  closed_.clear();
}

// ---- listening

Result<uint16_t> Network::listen(const Address& address) {
  Result<Listener> listener = options_.open_listener(address);
  if (!listener) return listener.status();
  const uint16_t port = listener->port;
  if (options_.local_sockets && !listener->shared) {  // one process would get all local connections of a shared port
    if (Fd local = listen_locally(listener->bound); local.is_open()) acceptor_.add(std::move(local), port);
  }
  acceptor_.add(std::move(listener->fd), port);
  return port;
}

bool Network::on_accepted(Accepted accepted) {
  Connection& connection = add(std::move(accepted.fd), std::move(accepted.peer), Connection::State::open);
  connection.accepted_at = accepted.listener_port;
  connection.is_tcp = accepted.is_tcp;
  connection.is_local = accepted.is_local;
  if (options_.tls != nullptr) expect_tls(connection);
  watch_readable(connection, true);
  queue_event(NetEvent::Kind::accepted, connection.id);
  return is_surplus(connection);
}

// ---- connecting

ConnId Network::connect(const Address& address) {
  Connection& connection = add(Fd(), concat(address.host, ':', address.port), Connection::State::connecting);
  const ConnId id = connection.id;
  set_deadline(connection, kConnectTimeout);
  if (const std::optional<SocketAddress> found = find_address(address)) {
    dial(connection, *found);
  } else {
    std::erase_if(unresolved_, [&](const Unresolved& waiting) { return find(waiting.conn) == nullptr; });
    unresolved_.push_back({id, address});
  }
  return id;
}

// nullopt while the name is being looked up.
std::optional<SocketAddress> Network::find_address(const Address& address) {
  if (const std::optional<SocketAddress> numeric = numeric_address(address)) return numeric;
  const HostCache::Found found = hosts_.find(address.host, now_);
  if (found.look_up) resolver_.look_up(address.host);
  if (!found.address) return std::nullopt;
  return with_port(*found.address, address.port);
}

void Network::take_resolved() {
  for (const Resolver::Answer& answer : resolver_.take_answers()) {
    if (hosts_.on_answer(answer.host, answer.address, now_)) {
      if (answer.address) {
        log_.info(concat("the host '", answer.host, "' resolves again"));
      } else {
        log_.warning(answer.address.status().message());
      }
    }
    std::erase_if(unresolved_, [&](const Unresolved& waiting) {
      if (waiting.to.host != answer.host) return false;
      Connection* connection = find(waiting.conn);
      if (connection == nullptr) return true;
      if (answer.address) {
        dial(*connection, with_port(*answer.address, waiting.to.port));
      } else {
        close_with_event(*connection);
      }
      return true;
    });
  }
}

void Network::dial(Connection& connection, const SocketAddress& address) {
  Fd local = options_.local_sockets ? connect_locally(address) : Fd();
  connection.is_tcp = !local.is_open();
  Result<Fd> fd = local.is_open() ? Result<Fd>(std::move(local)) : begin_connect(address);
  if (!fd) {
    log_.debug(fd.status().message());
    return close_with_event(connection);
  }
  connection.fd = *std::move(fd);
  watch_writable(connection, true);
}

[[gnu::noinline]] void Network::finish_connect(Connection& connection) {
  if (!is_connected(connection.fd.number())) return close_with_event(connection);
  connection.state = Connection::State::open;
  connection.waits_for_writable = false;
  if (connection.is_tcp && options_.tls != nullptr && options_.tls->encrypts_links()) {
    return begin_dialled_handshake(connection);
  }
  connection.tls.reset();  // of an attempt with another key
  connection.deadline = kNever;
  watch_readable(connection, connection.reading);
  queue_event(NetEvent::Kind::connected, connection.id);
  if (connection.unsent() > 0) flush(connection);
}

// ---- input

[[gnu::flatten]] void Network::on_ready(Connection& connection, int events) {
  if (connection.state == Connection::State::connecting) return finish_connect(connection);
  if (connection.peer_ended && has_failed(connection.fd.number())) return close_with_event(connection);
  if ((events & EV_READ) != 0 && !connection.peer_ended) receive(connection);
  if (connection.state == Connection::State::closed || !connection.waits_for_writable || (events & EV_WRITE) == 0)
    return;
  watch_writable(connection, false);
  flush(connection);
}

void Network::receive(Connection& connection) {
  if (connection.state != Connection::State::open) return on_discarded(connection, connection.discard());
  if (connection.tls != nullptr) return receive_records(connection);
  if (!has_room_for_input(connection, connection.growth())) return;
  const size_t capacity_before = connection.input.capacity();
  const Connection::Received received = connection.receive(pool_);
  input_capacity_ += connection.input.capacity() - capacity_before;
  on_received(connection, received);
}

// Closes the connection when there is none.
bool Network::has_room_for_input(Connection& connection, size_t more_bytes) {
  if (input_capacity_ + more_bytes <= options_.input_bytes_max) return true;
  close_for_its_input(connection);
  return false;
}

[[gnu::noinline]] void Network::close_for_its_input(Connection& connection) {
  log_.stranger_warning(concat("closing the connection of ", connection.peer_name,
                               ": the input of all connections reached ", options_.input_bytes_max, " bytes"));
  close_with_event(connection);
}

void Network::on_received(Connection& connection, Connection::Received received) {
  const bool is_over = received == Connection::Received::end || received == Connection::Received::failed;
  if (is_over && put_off_end(connection)) return;
  if (is_over && connection.is_in_handshake()) {
    if (connection.tls->stage == TlsLayer::Stage::on_thread) return;  // the next receive finds the end again
    return fail_handshake(connection, {TlsFailure::Reason::closed, "it has closed the connection"});
  }
  switch (received) {
    case Connection::Received::bytes:
      queue_input_event(connection);
      break;
    case Connection::Received::nothing:
      release_input(connection);
      break;
    case Connection::Received::end:
      on_input_end(connection);
      break;
    case Connection::Received::failed:
      close_with_event(connection);
      break;
  }
}

// The end of a link is never put off, because a failover may be waiting for it.
[[gnu::noinline]] bool Network::put_off_end(Connection& connection) {
  if (connection.is_link()) return false;
  if (++ends_in_turn_ <= options_.ends_per_turn_max) return false;
  connection.end_is_put_off = true;
  put_off_ends_.push_back(connection.id);
  update_watch(connection);
  return true;
}

// The next receive finds their ends again.
[[gnu::noinline]] void Network::resume_ends() {
  for (size_t i = 0; i < options_.ends_per_turn_max && !put_off_ends_.empty(); ++i) {
    if (Connection* const connection = find_any(put_off_ends_.front())) {
      connection->end_is_put_off = false;
      update_watch(*connection);
    }
    put_off_ends_.pop_front();
  }
}

[[gnu::noinline]] void Network::on_input_end(Connection& connection) {
  if (!connection.half_close_allowed) return close_with_event(connection);
  connection.peer_ended = true;
  update_watch(connection);
  queue_event(NetEvent::Kind::ended, connection.id);
}

void Network::allow_half_close(ConnId conn, bool allowed) {
  Connection* connection = find(conn);
  if (connection == nullptr) return;
  connection->half_close_allowed = allowed;
  if (!allowed && connection->peer_ended) close_with_event(*connection);
}

[[gnu::noinline]] void Network::on_discarded(Connection& connection, Connection::Received received) {
  if (received == Connection::Received::bytes || received == Connection::Received::nothing) return;
  const bool failed = received == Connection::Received::failed;
  if (failed || connection.state == Connection::State::lingering) return close_silently(connection);
  connection.peer_ended = true;  // the peer may have closed only its sending side, and still read our output
  update_watch(connection);
}

[[gnu::flatten]] std::string_view Network::input(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection == nullptr ? std::string_view() : connection->input.bytes();
}

[[gnu::flatten]] void Network::consume(ConnId conn, size_t bytes) {
  Connection* connection = find(conn);
  if (connection == nullptr) {
    ASSERT(bytes == 0, "a dead connection has no input to consume");
    return;
  }
  connection->input.consume(bytes);
  if (connection->input.size() > 0 || connection->in_emptied_list) return;
  if (ring_ == nullptr && connection->is_link() && connection->input.capacity() <= kBlockBytesMin) return;
  connection->in_emptied_list = true;
  emptied_.push_back(connection);
}

void Network::set_reading(ConnId conn, bool reading) {
  Connection* connection = find(conn);
  if (connection == nullptr || connection->reading == reading) return;
  connection->reading = reading;
  if (connection->state == Connection::State::open) watch_readable(*connection, reading);
  if (reading && connection->input.size() + connection->held_bytes > 0) queue_input_event(*connection);
}

void Network::probe_after(ConnId conn, int seconds) {
  if (const Connection* connection = find(conn)) keep_alive(connection->fd.number(), seconds);
}

void Network::release_input(Connection& connection) {
  const size_t capacity_before = connection.input.capacity();
  connection.input.release_if_empty(pool_);
  input_capacity_ -= capacity_before - connection.input.capacity();
}

// ---- output

[[gnu::flatten]] std::string* Network::output(ConnId conn) {
  Connection* connection = find(conn);
  if (connection == nullptr) return nullptr;
  return connection->in_flush_list ? &connection->output : begin_output(*connection);
}

[[gnu::noinline]] std::string* Network::begin_output(Connection& connection) {
  if (connection.output.capacity() <= kInlineCapacity && connection.output.empty() && !spare_outputs_.empty()) {
    connection.output = std::move(spare_outputs_.back());
    spare_outputs_.pop_back();
  }
  schedule_flush(connection);
  return &connection.output;
}

void Network::write(ConnId conn, std::string_view bytes) {
  std::string* const out = output(conn);
  if (out == nullptr) return;
  if (bytes.size() > kCopiedBytesMax) return find(conn)->append_shared(bytes);
  out->append(bytes);
}

void Network::delay_output(ConnId conn, size_t bytes) {
  Connection* const connection = find(conn);
  if (connection == nullptr || connection->delayed_until != 0 || connection->unsent() != bytes) return;
  connection->delayed_until = now_ + kOutputDelayMax;
  schedule_flush(*connection);
}

void Network::end_delay(ConnId conn) {
  if (Connection* const connection = find(conn)) connection->delayed_until = 0;
}

[[gnu::flatten]] size_t Network::unsent(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection == nullptr ? 0 : connection->unsent();
}

uint64_t Network::backlog_sent(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection == nullptr ? 0 : connection->backlog_sent();
}

bool Network::is_surplus(const Connection& connection) const {
  return connection.fd.number() >= options_.accepts_below;
}

bool Network::is_surplus(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection != nullptr && is_surplus(*connection);
}

void Network::flush(Connection& connection) {
  if (connection.state == Connection::State::connecting || connection.waits_for_writable) return;
  if (connection.is_in_handshake()) {
    if (!send_handshake(connection)) close_with_event(connection);
    return;
  }
  if (!connection.has_output()) return on_output_sent(connection);
  const size_t unsent = connection.unsent();
  if (unsent > kOutputLowWater) connection.awaits_drained = true;
  // The end of the stream leaves in one packet with the last reply. A client then cannot see the reply, take the
  // connection for open, and send another request on it. begin_lingering_close() pushes that packet out.
  const bool shutdown_follows = connection.state == Connection::State::flushing && !connection.peer_ended &&
                                !is_surplus(connection) && connection.next_output().size() == unsent;
  on_sent(connection, unsent, connection.send(shutdown_follows));
}

void Network::on_sent(Connection& connection, size_t unsent_before, Connection::Sent sent) {
  switch (sent) {
    case Connection::Sent::all:
      return on_output_sent(connection);
    case Connection::Sent::part:
      if (connection.state == Connection::State::flushing && connection.unsent() < unsent_before) {
        set_deadline(connection, kFlushTimeout);  // the other end still reads
      }
      return watch_writable(connection, true);
    case Connection::Sent::failed:
      return close_with_event(connection);
  }
}

void Network::on_output_sent(Connection& connection) {
  recycle_output(connection);
  if (connection.state == Connection::State::flushing) return begin_lingering_close(connection);
  if (!connection.awaits_drained) return;
  connection.awaits_drained = false;
  queue_event(NetEvent::Kind::drained, connection.id);
}

// A client without waiting output keeps no buffer. Links are few and busy, so they keep a small one.
void Network::recycle_output(Connection& connection) {
  connection.output.clear();
  connection.sent = 0;
  const size_t capacity = connection.output.capacity();
  if (capacity <= kBlockBytesMin && connection.is_link()) return;
  if (capacity > kSpareOutputBytesMax || spare_outputs_.size() >= kSpareOutputsMax) {
    std::string().swap(connection.output);
  } else if (capacity > kInlineCapacity) {
    spare_outputs_.push_back(std::move(connection.output));
    connection.output = std::string();
  }
}

void Network::mark_peer_link(ConnId conn) {
  Connection* const connection = find(conn);
  if (connection != nullptr) connection->mark_peer_link();
}

// ---- closing

void Network::close(ConnId conn) {
  Connection* const connection = find(conn);
  if (connection == nullptr) return;
  connection->send_closing_alert();
  close_silently(*connection);
}

void Network::close_after_flush(ConnId conn) {
  Connection* connection = find(conn);
  if (connection == nullptr) return;
  if (connection->state == Connection::State::connecting || connection->is_in_handshake()) {
    return close_silently(*connection);
  }
  connection->state = Connection::State::flushing;
  watch_readable(*connection, true);
  set_deadline(*connection, kFlushTimeout);
  schedule_flush(*connection);
}

// Closing a socket with unread input sends a reset, which can destroy our last reply before the other end has read it.
// So the sending side is closed first, and further input is read and discarded for a while.
[[gnu::noinline]] void Network::begin_lingering_close(Connection& connection) {
  connection.state = Connection::State::lingering;
  if (is_surplus(connection)) {  // it gets no time, as others need its descriptor
    static_cast<void>(connection.discard());
    return close_silently(connection);
  }
  if (connection.peer_ended || ::shutdown(connection.fd.number(), SHUT_WR) != 0) return close_silently(connection);
  set_deadline(connection, kLingerTimeout);
}

[[gnu::noinline]] void Network::close_with_event(Connection& connection) {
  if (connection.alive()) queue_event(NetEvent::Kind::closed, connection.id);
  close_silently(connection);
}

[[gnu::noinline]] void Network::close_silently(Connection& connection) {
  connection.state = Connection::State::closed;
  if (connection.receiving) to_cancel_.push_back(connection.id);
  if (connection.watch != nullptr) connection.watch->set(0);
  connection.peer_socket.forget();
  if (connection.tls != nullptr) retire_tls(connection);
  connection.fd.reset();
  input_capacity_ -= connection.input.capacity();
  const auto index = static_cast<uint32_t>(connection.id & kIndexMask);
  closed_.push_back(std::move(connections_[index]));
  free_indices_.push_back(index);
}

uint16_t Network::accepted_at(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection == nullptr ? 0 : connection->accepted_at;
}

std::string Network::peer_name(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection == nullptr ? std::string() : connection->peer_name;
}

// ---- bookkeeping

Connection& Network::add(Fd fd, std::string peer, Connection::State state) {
  if (free_indices_.empty()) {
    ASSERT(connections_.size() <= kIndexMask, "the system has fewer file descriptors than this");
    free_indices_.push_back(static_cast<uint32_t>(connections_.size()));
    connections_.emplace_back();
  }
  const uint32_t index = free_indices_.back();
  free_indices_.pop_back();
  const ConnId id = (next_serial_++ << kIndexBits) | index;
  connections_[index] = std::make_unique<Connection>(id, std::move(fd), std::move(peer), state);
  return *connections_[index];
}

Connection* Network::find_any(ConnId conn) const {
  const uint64_t index = conn & kIndexMask;
  if (index >= connections_.size()) return nullptr;
  Connection* connection = connections_[index].get();
  return connection != nullptr && connection->id == conn ? connection : nullptr;
}

Connection* Network::find(ConnId conn) const {
  Connection* connection = find_any(conn);
  return connection != nullptr && connection->alive() ? connection : nullptr;
}

void Network::queue_event(NetEvent::Kind kind, ConnId conn) { pending_events_.push_back(NetEvent{kind, conn}); }

void Network::queue_input_event(Connection& connection) {
  if (connection.input_event_turn == turn_) return;  // already queued
  connection.input_event_turn = turn_;
  queue_event(NetEvent::Kind::input, connection.id);
}

void Network::schedule_flush(Connection& connection) {
  if (connection.in_flush_list) return;
  connection.in_flush_list = true;
  to_flush_.push_back(&connection);
}

void Network::watch_readable(Connection& connection, bool wanted) {
  connection.wants_input = wanted;
  update_watch(connection);
}

void Network::watch_writable(Connection& connection, bool wanted) {
  connection.waits_for_writable = wanted;
  update_watch(connection);
}

// A socket at its end stays readable, so that the loop would spin: from then on only changes are watched for, to
// notice a failure.
[[gnu::noinline]] void Network::update_watch(Connection& connection) {
  const bool connecting = connection.state == Connection::State::connecting;
  // A handshake goes on even if the process does not read.
  const bool wants_input =
      connection.is_in_handshake() ? connection.tls->stage != TlsLayer::Stage::on_thread : connection.wants_input;
  const bool receives = wants_input && !connection.peer_ended && !connection.end_is_put_off && !connecting;
  if (receives && ring_ != nullptr && !connection.receiving) {
    connection.receiving = true;
    to_receive_.push_back(connection.id);
  }
  int events = (connection.waits_for_writable ? EV_WRITE : 0) | (receives && ring_ == nullptr ? EV_READ : 0);
  if (events == 0 && connection.peer_ended) events = EV_READ | EV_ET;
  if (connection.watch == nullptr) {
    if (events == 0) return;
    connection.watch = std::make_unique<Watch>(poller_, connection.fd.number(),
                                               [this, &connection](int ready) { on_ready(connection, ready); });
  }
  connection.watch->set(events);
}

[[gnu::noinline]] void Network::set_deadline(Connection& connection, Micros delay) {
  connection.deadline = now_ + delay;
  deadlines_.push(Deadline{connection.deadline, connection.id});
}

}  // namespace chainring::io
