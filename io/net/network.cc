#include "io/net/network.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "io/net/local_socket.h"
#include "io/real_clock.h"

namespace chainring::io {
namespace {

constexpr Micros kConnectTimeout = 5 * kMicrosPerSecond;
constexpr Micros kFlushTimeout = 5 * kMicrosPerSecond;  // for the output of a connection that is closed
constexpr Micros kLingerTimeout = 1 * kMicrosPerSecond;

constexpr size_t kTextSpaceBytesMin = 4096;
// Closing thousands of connections in one turn would cost a node its lease.
constexpr int64_t kShutOutAtOnceMax = 128;
constexpr Micros kShutOutInterval = 10 * kMicrosPerMilli;

// Whether a copy costs more than a system call. A stored string fills its memory, and is seldom in the processor's
// cache.
bool is_costly_to_copy(std::string_view bytes) {
  if (bytes.size() <= 2 * kUnsharedBytesMax) return false;
  const std::shared_ptr<const OfferedMemory> owner = OfferedMemory::owner_of(bytes);
  return owner != nullptr && bytes.size() >= owner->offered_bytes() / 2;
}

bool has_failed(int socket) {
  pollfd asked{socket, 0, 0};
  return ::poll(&asked, 1, 0) > 0;
}

Connection::Received outcome_of(int result) {
  if (result > 0) return Connection::Received::bytes;
  return result == 0 ? Connection::Received::end : Connection::Received::failed;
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
      input_(options.input_bytes_max),
      ring_(poller, input_.pool()),
      limits_(connections_, input_, acceptor_, ring_),
      handshakes_(poller, log, options.tls, options.checks_clients, options.handshakes_max,
                  [this](HandshakeStep step) { on_handshake_step(std::move(step)); }) {
  resolved_watch_.set(EV_READ);
  if (options.ring) ring_.open();
}

// ---- turns of the loop

[[gnu::flatten]] Micros Network::next_deadline() const {
  if (!put_off_ends_.empty()) return now_;
  Micros next = std::min(acceptor_.paused_until(), first_delay_ends_);
  next = std::min(next, limits_.next_deadline());
  return deadlines_.empty() ? next : std::min(next, deadlines_.top().at);
}

std::span<const NetEvent> Network::begin_turn(Micros now) {
  now_ = now;
  ++turn_;
  if (now >= acceptor_.paused_until()) acceptor_.resume();
  limits_.begin_turn(now);
  if (options_.tls != nullptr) {
    options_.tls->refresh();
    if (handshakes_.take_new_credentials()) follow_credentials();
  }
  while (!deadlines_.empty() && deadlines_.top().at <= now) {
    const Deadline due = deadlines_.top();
    deadlines_.pop();
    Connection* connection = connections_.find_any(due.conn);
    if (connection == nullptr || connection->deadline != due.at) continue;
    if (connection->is_in_handshake()) {
      fail_handshake(*connection, {TlsFailure::Reason::timeout, "it did not finish in time"});
    } else {
      close_with_event(*connection);
    }
  }
  ends_in_turn_ = sent_in_turn_ = 0;
  if (!put_off_ends_.empty()) resume_ends();
  turn_events_.clear();
  turn_events_.swap(pending_events_);
  return turn_events_;
}

[[gnu::flatten]] void Network::finish_turn() {
  if (connections_.has_removed()) begin_waiting_handshakes();  // a closed connection may have had a place
  size_t delayed = 0;
  first_delay_ends_ = kNever;
  for (Connection* connection : to_flush_) {
    if (connection->delayed_until > now_ && connection->state == Connection::State::open &&
        connection->unsent() <= kOutputLowWater) {
      first_delay_ends_ = std::min(first_delay_ends_, connection->delayed_until);
      to_flush_[delayed++] = connection;
      continue;
    }
    if (must_send_later(*connection)) {
      first_delay_ends_ = now_;
      to_flush_[delayed++] = connection;
      continue;
    }
    connection->delayed_until = 0;
    connection->in_flush_list = false;
    if (connection->output.size() > kCopiedBytesMax) connection->seal_output();
    if (connection->tls != nullptr && !prepare_tls_output(*connection)) continue;
    // What is to follow a send, beyond the next turn, is not left to the ring: wait() would not return because of it.
    const bool by_ring = ring_.is_open() && connection->state == Connection::State::open &&
                         !connection->waits_for_writable && !connection->awaits_drained &&
                         !connection->has_sealed_parts() && connection->unsent() > 0 &&
                         connection->unsent() <= std::min(kOutputLowWater, connection->send_bytes_max);
    if (by_ring && (connection->tls == nullptr || connection->encrypt_output())) {
      ring_.send(*connection);
      sent_in_turn_ += connection->unsent();
      limits_.note_traffic(*connection, connection->unsent(), now_);
    } else if (connection->state != Connection::State::closed) {
      flush(*connection);
    }
  }
  to_flush_.resize(delayed);
  sent_in_turn_ = 0;
  if (!borrowers_.empty()) end_borrowing();
  input_.finish_turn();
  connections_.free_removed();
}

// ---- waiting

void Network::wait(Micros at_most) {
  if (!ring_.is_open()) return poller_.wait(at_most);
  take_held_blocks();  // it may close connections, so it comes before their sends
  ring_.submit(connections_, !input_.is_much());
  if (!take_from_ring(at_most)) return;
  if (ring_.is_pass_due(now_)) return pass_backlog();
  if (ring_.has_other_events()) poller_.wait(0);
}

// Links and listeners must not wait in the ring behind thousands of clients [oldest-passes]. The ring receives only
// during a wait, so the bytes of a link stay in order.
[[gnu::noinline]] void Network::pass_backlog() {
  for (int64_t rounds = ring_.begin_pass(now_); rounds > 0 && ring_.may_have_backlog(); --rounds) {
    if (!take_from_ring(0)) return;
  }
  for (const ConnId id : std::vector(connections_.links())) {
    Connection* const link = connections_.find(id);
    if (link == nullptr || link->state != Connection::State::open || link->is_in_handshake()) continue;
    if (link->reading && !link->peer_ended && link->held_bytes == 0 && link->input_event_turn != turn_) receive(*link);
  }
  poller_.wait(0);
}

// Only now, since views of the input were valid until the end of the turn.
void Network::take_held_blocks() {
  for (const ConnId conn : ring_.receivers()) {
    Connection* const connection = connections_.find_any(conn);
    if (connection == nullptr || connection->held_bytes == 0 || connection->state != Connection::State::open) continue;
    take_block(*connection, std::move(connection->held), std::exchange(connection->held_bytes, 0));
  }
}

// Waits for completions and handles them. Returns false if some were lost. The network then stops using the ring.
bool Network::take_from_ring(Micros wait_at_most) {
  if (!ring_.wait(wait_at_most)) {
    leave_ring();
    return false;
  }
  for (const auto& [connection, result] : ring_.sends()) {
    const size_t unsent = connection->unsent();
    on_sent(*connection, unsent, connection->note_sent(result));
  }
  ring_.forget_sends();
  for (SocketRing::Received& received : ring_.received()) on_ring_received(received);
  return true;
}

// Whose bytes were lost is unknown, so that no stream can be trusted any more.
void Network::leave_ring() {
  size_t ended = 0;
  for (const std::unique_ptr<Connection>& connection : connections_.places()) {
    if (connection == nullptr || connection->state == Connection::State::connecting) continue;
    close_with_event(*connection);
    ++ended;
  }
  ring_.open();
  log_.warning(
      concat("io_uring lost socket completions because the kernel was out of memory; connections closed: ", ended));
}

void Network::on_ring_received(SocketRing::Received& received) {
  Connection* const connection = connections_.find_any(received.conn);
  if (connection == nullptr) return input_.pool().give(std::move(received.block));
  connection->receiving = false;
  if (received.result == -ENOBUFS) {  // the input is long, or many connections had something at once
    if (connection->wants_input || connection->is_in_handshake()) receive(*connection);
  } else if (connection->state != Connection::State::open) {
    input_.pool().give(std::move(received.block));
    on_discarded(*connection, outcome_of(received.result));
  } else if (!connection->reading && !connection->is_in_handshake()) {
    // set_reading(false) came too late. An end or an error is found again by the next receive.
    connection->held = std::move(received.block);
    connection->held_bytes = static_cast<size_t>(std::max(received.result, 0));
    if (received.result > 0)
      connection->held = input_.pool().cut(std::move(connection->held), 0, connection->held_bytes);
  } else if (received.result <= 0) {
    on_received(*connection, outcome_of(received.result));
  } else {
    take_block(*connection, std::move(received.block), static_cast<size_t>(received.result));
  }
  if (connection->state != Connection::State::closed) update_watch(*connection);
}

void Network::take_block(Connection& connection, Block block, size_t count) {
  if (connection.tls != nullptr) return take_block_of_records(connection, std::move(block), count);
  if (!has_room_for_input(connection, connection.growth_by(block, count))) return;
  const size_t size_before = connection.input.size();
  // Behind a full block, more is likely to wait. Whatever else that read finds, the ring finds again in the next turn.
  const bool reads_on = count == block.size && !input_.is_much();
  if (reads_on) limits_.limit_read(connection);
  input_.take(connection, std::move(block), count);
  if (reads_on) static_cast<void>(input_.receive(connection));
  limits_.note_input(connection, size_before, now_);
  queue_input_event(connection);
}

void Network::take_block_of_records(Connection& connection, Block block, size_t count) {
  const bool is_full = count == block.size;
  take_records(connection, {block.memory.get(), count});
  input_.pool().give(std::move(block));
  if (!is_full || connection.state != Connection::State::open || connection.tls == nullptr) return;
  if (connection.is_in_handshake() || connection.tls->has_ended || input_.is_much()) return;
  limits_.limit_read(connection);
  // More is likely to wait. The end must not be found here, because the process has not seen the last input yet.
  Block more = input_.pool().take(kBlockBytesMax);
  if (connection.receive_into(more, count) == Connection::Received::bytes)
    decrypt(connection, {more.memory.get(), count});
  input_.pool().give(std::move(more));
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

Result<uint16_t> Network::listen_for_tls(const Address& address) {
  ASSERT(options_.tls != nullptr, "only a Network with credentials has a port for TLS alone");
  Result<Listener> listener = options_.open_listener(address);
  if (!listener) return listener.status();
  handshakes_.add_tls_port(listener->port);
  acceptor_.add(std::move(listener->fd), listener->port);
  return listener->port;
}

bool Network::on_accepted(Accepted accepted) {
  Connection& connection = connections_.add(std::move(accepted.fd), std::move(accepted.peer), Connection::State::open);
  connection.accepted_at = accepted.listener_port;
  connection.is_tcp = accepted.is_tcp;
  connection.is_local = accepted.is_local;
  limits_.note_accepted(connection, now_);
  if (options_.tls != nullptr) handshakes_.expect(connection);
  watch_readable(connection, true);
  queue_event(NetEvent::Kind::accepted, connection.id);
  return is_surplus(connection);
}

bool Network::is_surplus(const Connection& connection) const {
  if (connection.fd.number() < others_below_) return false;
  return connection.fd.number() >= options_.accepts_below ||
         (connection.accepted_at != 0 && connection.accepted_at != favoured_port_);
}

bool Network::is_surplus(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection != nullptr && is_surplus(*connection);
}

// ---- connecting

ConnId Network::connect(const Address& address) {
  Connection& connection =
      connections_.add(Fd(), concat(address.host, ':', address.port), Connection::State::connecting);
  const ConnId id = connection.id;
  set_deadline(connection, kConnectTimeout);
  if (const std::optional<SocketAddress> found = find_address(address)) {
    dial(connection, *found);
  } else {
    std::erase_if(unresolved_, [&](const Unresolved& waiting) { return connections_.find(waiting.conn) == nullptr; });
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
      Connection* connection = connections_.find(waiting.conn);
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
    return follow_handshake(connection, handshakes_.begin_dialled(connection));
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
  if (connection.peer_ended && has_failed(connection.fd.number()) && !outlives_failure(connection)) return;
  if ((events & EV_READ) != 0 && !connection.peer_ended) receive(connection);
  if (connection.state == Connection::State::closed || !connection.waits_for_writable || (events & EV_WRITE) == 0)
    return;
  watch_writable(connection, false);
  must_send_later(connection) ? schedule_flush(connection) : flush(connection);
}

void Network::receive(Connection& connection) {
  if (connection.state != Connection::State::open) return on_discarded(connection, connection.discard());
  if (input_.is_much() || connection.read_bytes_max != kBlockBytesMax) [[unlikely]]
    limits_.limit_read(connection);
  if (connection.tls != nullptr) return receive_records(connection);
  if (!has_room_for_input(connection, connection.growth())) return;
  const size_t size_before = connection.input.size();
  const Connection::Received received = input_.receive(connection);
  limits_.note_input(connection, size_before, now_);
  on_received(connection, received);
}

// Closes the connection when there is none.
bool Network::has_room_for_input(Connection& connection, size_t more_bytes) {
  if (input_.has_room(more_bytes)) return true;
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
      input_.release(connection);
      break;
    case Connection::Received::end:
      on_input_end(connection);
      break;
    case Connection::Received::failed:
      if (outlives_failure(connection)) on_input_end(connection);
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
    if (Connection* const connection = connections_.find_any(put_off_ends_.front())) {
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
  Connection* connection = connections_.find(conn);
  if (connection == nullptr) return;
  connection->half_close_allowed = allowed;
  if (!allowed && (connection->peer_ended || connection->is_broken)) close_with_event(*connection);
}

[[gnu::noinline]] void Network::on_discarded(Connection& connection, Connection::Received received) {
  if (received == Connection::Received::bytes || received == Connection::Received::nothing) return;
  const bool failed = received == Connection::Received::failed;
  if (failed || connection.state == Connection::State::lingering) return close_silently(connection);
  connection.peer_ended = true;  // the peer may have closed only its sending side, and still read our output
  update_watch(connection);
}

[[gnu::flatten]] std::string_view Network::input(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection == nullptr ? std::string_view() : connection->input.bytes();
}

[[gnu::flatten]] void Network::consume(ConnId conn, size_t bytes) {
  Connection* connection = connections_.find(conn);
  if (connection == nullptr) {
    ASSERT(bytes == 0, "a dead connection has no input to consume");
    return;
  }
  connection->input.consume(bytes);
  // A client that is held keeps the beginning of its next request, which must not keep a large block.
  const bool may_shrink = connection->input.size() == 0 || (!connection->reading && !connection->is_link());
  if (!may_shrink || connection->in_emptied_list) return;
  if (!ring_.is_open() && connection->is_link() && connection->input.capacity() <= kBlockBytesMin) return;
  input_.release_after_turn(*connection);
}

[[gnu::flatten]] void Network::set_reading(ConnId conn, bool reading) {
  Connection* connection = connections_.find(conn);
  if (connection == nullptr || connection->reading == reading) return;
  connection->reading = reading;
  // The next read announces the window, so the buffer has to grow before it.
  if (reading && connection->use.tuned_size != 0) limits_.limit_buffers(*connection, now_);
  if (connection->state == Connection::State::open) watch_readable(*connection, reading);
  if (reading && connection->input.size() + connection->held_bytes > 0) queue_input_event(*connection);
}

UnreadInput Network::unread_input(ConnId conn) const {
  const Connection* const connection = connections_.find(conn);
  if (connection == nullptr) return {};
  const SocketUse& use = connection->use;
  return {use.has_ended, std::max(use.resends_by, use.resumes_by)};
}

void Network::probe_after(ConnId conn, int seconds) {
  if (const Connection* connection = connections_.find(conn)) keep_alive(connection->fd.number(), seconds);
}

// ---- output

[[gnu::flatten]] std::string* Network::output(ConnId conn) {
  Connection* connection = connections_.find(conn);
  if (connection == nullptr) return nullptr;
  return connection->in_flush_list ? &connection->output : begin_output(*connection);
}

[[gnu::noinline, gnu::flatten]] std::string* Network::begin_output(Connection& connection) {
  spare_outputs_.lend(connection.output);
  schedule_flush(connection);
  return &connection.output;
}

[[gnu::flatten]] void Network::write(ConnId conn, std::string_view bytes) {
  std::string* const out = output(conn);
  if (out == nullptr) return;
  if (bytes.size() > kUnsharedBytesMax) return write_long(*connections_.find(conn), bytes);
  out->append(bytes);
}

// Short output stays in one buffer, because the ring sends only one, and TLS makes a record of each.
[[gnu::noinline]] void Network::write_long(Connection& connection, std::string_view bytes) {
  const bool is_short = connection.unsent() + bytes.size() <= kOutputLowWater;
  if (is_short && (connection.tls != nullptr || !is_costly_to_copy(bytes)))
    return static_cast<void>(connection.output.append(bytes));
  if (connection.waits_for_writable) return connection.append_shared(SharedBytes(bytes));
  // The bytes are likely to leave in this turn, so they can be sent from the buffer in which they have arrived.
  connection.append_shared(SharedBytes::borrow(bytes));
  if (borrowers_.empty() || borrowers_.back() != connection.id) borrowers_.push_back(connection.id);
}

void Network::write_common(ConnId conn, const SharedBytes& bytes) {
  Connection* const connection = connections_.find(conn);
  if (connection == nullptr) return;
  connection->append_common(bytes);
  if (!connection->in_flush_list) schedule_flush(*connection);
}

[[gnu::flatten]] size_t Network::output_memory(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection == nullptr ? 0 : connection->output_memory();
}

// A slow reader must not keep more memory alive than unsent() says.
[[gnu::noinline]] void Network::end_borrowing() {
  for (const ConnId conn : borrowers_) {
    if (Connection* const connection = connections_.find_any(conn)) connection->copy_borrowed();
  }
  borrowers_.clear();
}

void Network::seal_output(ConnId conn) {
  Connection* const connection = connections_.find(conn);
  if (connection != nullptr && connection->unsent() > kOutputLowWater) connection->seal_output();
}

void Network::delay_output(ConnId conn, size_t bytes) {
  Connection* const connection = connections_.find(conn);
  if (connection == nullptr || connection->delayed_until != 0 || connection->unsent() != bytes) return;
  connection->delayed_until = now_ + kOutputDelayMax;
  schedule_flush(*connection);
}

void Network::end_delay(ConnId conn) {
  if (Connection* const connection = connections_.find(conn)) connection->delayed_until = 0;
}

[[gnu::flatten]] size_t Network::unsent(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection == nullptr ? 0 : connection->unsent();
}

uint64_t Network::backlog_sent(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection == nullptr ? 0 : connection->backlog_sent();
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
                                !is_surplus(connection) && connection.sends_all_at_once();
  const Connection::Sent sent = connection.send(shutdown_follows);
  sent_in_turn_ += unsent - connection.unsent();
  limits_.note_traffic(connection, unsent - connection.unsent(), now_);
  on_sent(connection, unsent, sent);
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
      return on_send_failed(connection);
  }
}

[[gnu::noinline]] void Network::on_send_failed(Connection& connection) {
  if (!outlives_failure(connection)) return;
  connection.discard_output();
  on_output_sent(connection);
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
  if (connection.output.capacity() <= kBlockBytesMin && connection.is_link()) return;
  spare_outputs_.take_back(connection.output);
}

void Network::mark_peer_link(ConnId conn) {
  Connection* const connection = connections_.find(conn);
  if (connection == nullptr) return;
  connection->mark_peer_link();
  connections_.note_link(conn);
  limits_.limit_buffers(*connection, now_);
  if (!connection->is_tcp) return;
  limit_unsent(connection->fd.number(), true, kKernelUnsentBytesMax);  // [short-send-queue]
  retransmit_sooner(connection->fd.number());
}

// ---- TLS before the handshake

[[gnu::noinline]] void Network::receive_records(Connection& connection) {
  Block block =
      input_.pool().take(connection.tls->stage == TlsLayer::Stage::established ? kBlockBytesMax : kBlockBytesMin);
  size_t count = 0;
  const Connection::Received received = connection.receive_into(block, count);
  if (received == Connection::Received::bytes) {
    take_records(connection, {block.memory.get(), count});
  } else {
    on_received(connection, received);
  }
  input_.pool().give(std::move(block));
}

void Network::take_records(Connection& connection, std::string_view bytes) {
  if (connection.tls->stage == TlsLayer::Stage::established) return decrypt(connection, bytes);
  if (connection.tls->stage == TlsLayer::Stage::first_byte) {
    if (!TlsHandshakes::is_tls(bytes)) return take_first_plain_bytes(connection, bytes);
    set_handshake_deadline(connection);
  }
  follow_handshake(connection, handshakes_.take_bytes(connection, bytes));
}

void Network::take_first_plain_bytes(Connection& connection, std::string_view bytes) {
  if (!connection.tls->may_be_plain) {
    return fail_handshake(connection,
                          {TlsFailure::Reason::protocol, "it does not use TLS, and this port accepts nothing else"});
  }
  connection.tls.reset();
  const std::span<char> space = make_input_space(connection, bytes.size());
  if (space.empty()) return;
  connection.input.received(bytes.copy(space.data(), space.size()));
  limits_.note_input(connection, 0, now_);
  queue_input_event(connection);
}

// ---- the TLS handshake

[[gnu::noinline]] void Network::follow_handshake(Connection& connection, TlsHandshakes::Next next) {
  switch (next) {
    case TlsHandshakes::Next::nothing:
      return;
    case TlsHandshakes::Next::give_places:
      return begin_waiting_handshakes();
    case TlsHandshakes::Next::update_watch:
      return update_watch(connection);
    case TlsHandshakes::Next::open:
      return on_established(connection);
    case TlsHandshakes::Next::dial_again:
      connection.watch.reset();
      connection.fd.reset();
      connection.state = Connection::State::connecting;
      return dial(connection, connection.tls->dialled);
    case TlsHandshakes::Next::close:
      return close_with_event(connection);
  }
}

[[gnu::noinline]] void Network::begin_waiting_handshakes() {
  for (ConnId conn = handshakes_.give_place(); conn != kNoConn; conn = handshakes_.give_place()) {
    Connection& connection = *connections_.find_any(conn);
    const TlsHandshakes::Next next = handshakes_.begin_accepted(connection);
    if (next != TlsHandshakes::Next::close) set_handshake_deadline(connection);
    follow_handshake(connection, next);
  }
}

// Between turns, now_ is as old as the last wait was long.
void Network::set_handshake_deadline(Connection& connection) {
  set_deadline(connection, read_mono() - now_ + options_.handshake_timeout);
}

void Network::on_handshake_step(HandshakeStep step) {
  if (Connection* const connection = connections_.find_any(step.conn)) {
    const TlsHandshakes::Stepped stepped = TlsHandshakes::take_back(*connection->tls, std::move(step));
    const bool is_sent = send_handshake(*connection);
    follow_handshake(*connection, handshakes_.go_on(*connection, stepped, is_sent));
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

void Network::on_established(Connection& connection) {
  connection.deadline = kNever;
  watch_readable(connection, connection.reading);
  if (connection.is_dialled()) queue_event(NetEvent::Kind::connected, connection.id);
  decrypt(connection, std::exchange(connection.tls->arrived, {}));
  if (connection.state == Connection::State::open && connection.unsent() > 0) flush(connection);
}

[[gnu::noinline]] void Network::fail_handshake(Connection& connection, const TlsFailure& failure) {
  handshakes_.note_failure(connection, failure);
  close_with_event(connection);
}

// ---- TLS after the handshake

// Returns no space after it has closed the connection.
std::span<char> Network::make_input_space(Connection& connection, size_t bytes) {
  if (!has_room_for_input(connection, connection.input.capacity_for(bytes) - connection.input.capacity())) return {};
  return input_.make_space(connection, bytes);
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
  if (connection.input.size() == size_before) return input_.release(connection);
  limits_.note_input(connection, size_before, now_);
  if (connection.reading) queue_input_event(connection);
}

// Returns whether the output of the process may be sent now. No byte of it leaves during a handshake.
[[gnu::noinline]] bool Network::prepare_tls_output(Connection& connection) {
  if (connection.state == Connection::State::closed) return false;
  if (connection.tls->stage == TlsLayer::Stage::established) return true;
  const bool is_closing = connection.state == Connection::State::flushing;
  // A process speaks first only to turn a connection away, which is not worth a handshake.
  if (connection.tls->stage == TlsLayer::Stage::first_byte && connection.tls->may_be_plain &&
      (is_closing || connection.unsent() > 0)) {
    connection.tls.reset();
    return true;
  }
  if (is_closing) close_silently(connection);
  return false;
}

// Closes the TLS connections that could not be made any more [stricter-reaches-all].
[[gnu::noinline]] void Network::follow_credentials() {
  int64_t count = 0;
  for (const std::unique_ptr<Connection>& connection : connections_.places()) {
    if (connection == nullptr || connection->state != Connection::State::open || connection->tls == nullptr) continue;
    if (connection->tls->stage != TlsLayer::Stage::established || handshakes_.admits(*connection->tls)) continue;
    set_deadline(*connection, count++ / kShutOutAtOnceMax * kShutOutInterval);
  }
  if (count > 0) log_.info(concat("closing the TLS connections that the new settings do not allow: ", count));
}

void Network::close_plain_links() {
  for (const std::unique_ptr<Connection>& connection : connections_.places()) {
    if (connection != nullptr && connection->state == Connection::State::open && connection->is_dialled() &&
        connection->is_tcp && connection->tls == nullptr) {
      set_deadline(*connection, 0);  // the process may be using its input now
    }
  }
}

ConnOrigin Network::origin(ConnId conn) const {
  const Connection* const connection = connections_.find(conn);
  if (connection == nullptr) return {.is_local = false};
  const bool is_tls = connection->tls != nullptr && connection->tls->stage == TlsLayer::Stage::established;
  return {connection->is_local, is_tls, is_tls && connection->tls->session->has_peer_key()};
}

TlsState Network::tls_state() const { return options_.tls == nullptr ? TlsState() : options_.tls->state(); }

void Network::tls_metrics(MetricsWriter& out) const {
  uint64_t by_certificate = 0;
  uint64_t by_peer_key = 0;
  uint64_t plain_links = 0;
  for (const std::unique_ptr<Connection>& connection : connections_.places()) {
    if (connection == nullptr) continue;
    const TlsLayer* const tls = connection->tls.get();
    if (tls == nullptr && connection->is_tcp && connection->peer_socket.is_marked()) ++plain_links;
    if (tls != nullptr && tls->stage == TlsLayer::Stage::established) ++(tls->is_peer ? by_peer_key : by_certificate);
  }
  out.value(Metric::tls_connections, by_certificate, {"certificate"});
  out.value(Metric::tls_connections, by_peer_key, {"peer_key"});
  out.value(Metric::tls_handshakes_waiting, handshakes_.waiting());
  out.value(Metric::plain_peer_links, plain_links);
}

// ---- closing

void Network::close(ConnId conn) {
  Connection* const connection = connections_.find(conn);
  if (connection == nullptr) return;
  connection->send_closing_alert();
  close_silently(*connection);
}

void Network::close_after_flush(ConnId conn) {
  Connection* connection = connections_.find(conn);
  if (connection == nullptr) return;
  if (connection->state == Connection::State::connecting || connection->is_in_handshake() || connection->is_broken) {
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

// [sent-requests-run]: the system keeps what it has received before a reset. Returns false after it has closed the
// connection instead.
[[gnu::noinline]] bool Network::outlives_failure(Connection& connection) {
  if (!connection.half_close_allowed || connection.state != Connection::State::open) {
    close_with_event(connection);
    return false;
  }
  if (std::exchange(connection.is_broken, true)) return true;
  ::shutdown(connection.fd.number(), SHUT_WR);  // whatever has failed, no output may follow the discarded bytes
  // Between turns, now_ is as old as the last wait was long.
  if (connection.deadline == kNever) set_deadline(connection, read_mono() - now_ + options_.broken_timeout);
  update_watch(connection);
  queue_event(NetEvent::Kind::broken, connection.id);
  return true;
}

[[gnu::noinline]] void Network::close_with_event(Connection& connection) {
  if (connection.alive()) queue_event(NetEvent::Kind::closed, connection.id);
  close_silently(connection);
}

[[gnu::noinline]] void Network::close_silently(Connection& connection) {
  connection.state = Connection::State::closed;
  if (connection.receiving) ring_.cancel_receive(connection);
  if (connection.watch != nullptr) connection.watch->set(0);
  connection.peer_socket.forget();
  if (connection.tls != nullptr) handshakes_.retire(connection);
  connection.fd.reset();
  input_.note_closed(connection);
  connections_.remove(connection);
}

uint16_t Network::accepted_at(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection == nullptr ? 0 : connection->accepted_at;
}

std::string Network::peer_name(ConnId conn) const {
  const Connection* connection = connections_.find(conn);
  return connection == nullptr ? std::string() : connection->peer_name;
}

// ---- bookkeeping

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
  if (receives && ring_.is_open() && !connection.receiving) ring_.receive(connection);
  int events = (connection.waits_for_writable ? EV_WRITE : 0) | (receives && !ring_.is_open() ? EV_READ : 0);
  if (events == 0 && connection.peer_ended && !connection.is_broken) events = EV_READ | EV_ET;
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
