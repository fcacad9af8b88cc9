#include "io/net/network.h"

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
constexpr Micros kLingerTimeout = 1 * kMicrosPerSecond;

// Where cores are scarce, an event loop gets three times the CPU time of a thread with this nice value. With a higher
// one, a busy machine would starve new clients, and a loop might wait long for a lock that the thread holds.
constexpr int kClientHandshakeNiceness = 5;

constexpr unsigned kIndexBits = 24;
constexpr uint64_t kIndexMask = (uint64_t{1} << kIndexBits) - 1;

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

[[gnu::flatten]] Micros Network::next_deadline() const {
  if (!put_off_ends_.empty()) return now_;
  Micros next = std::min(acceptor_.paused_until(), first_delay_ends_);
  next = std::min(next, wake_to_measure_at_);
  return deadlines_.empty() ? next : std::min(next, deadlines_.top().at);
}

std::span<const NetEvent> Network::begin_turn(Micros now) {
  now_ = now;
  ++turn_;
  if (now >= acceptor_.paused_until()) acceptor_.resume();
  if (now >= measure_at_) measure_buffers();
  if (options_.tls != nullptr) {
    options_.tls->refresh();
    if (tls_revision_ != options_.tls->revision()) follow_credentials();
  }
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
  ends_in_turn_ = sent_in_turn_ = 0;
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
    const bool by_ring = ring_ != nullptr && connection->state == Connection::State::open &&
                         !connection->waits_for_writable && !connection->awaits_drained &&
                         !connection->has_sealed_parts() && connection->unsent() > 0 &&
                         connection->unsent() <= std::min(kOutputLowWater, connection->send_bytes_max);
    if (by_ring && (connection->tls == nullptr || connection->encrypt_output())) {
      leaving_.push_back({connection, 0});
      sent_in_turn_ += connection->unsent();
      note_traffic(*connection, connection->unsent());
    } else if (connection->state != Connection::State::closed) {
      flush(*connection);
    }
  }
  to_flush_.resize(delayed);
  sent_in_turn_ = 0;
  if (!borrowers_.empty()) end_borrowing();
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
  if (has_budget()) enter_budget(connection);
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
