// The part of Network that receives input, and limits its memory.
#include <poll.h>

#include <algorithm>
#include <cerrno>

#include "base/check.h"
#include "base/text.h"
#include "io/net/network.h"

namespace chainring::io {
namespace {

bool has_failed(int socket) {
  pollfd asked{socket, 0, 0};
  return ::poll(&asked, 1, 0) > 0;
}

}  // namespace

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
  if (has_much_input() || connection.read_bytes_max != kBlockBytesMax) [[unlikely]]
    limit_read(connection);
  if (connection.tls != nullptr) return receive_records(connection);
  if (!has_room_for_input(connection, connection.growth())) return;
  const size_t capacity_before = connection.input.capacity(), size_before = connection.input.size();
  const Connection::Received received = connection.receive(pool_);
  input_capacity_ += connection.input.capacity() - capacity_before;
  note_input(connection, size_before);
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
  // A client that is held keeps the beginning of its next request, which must not keep a large block.
  const bool may_shrink = connection->input.size() == 0 || (!connection->reading && !connection->is_link());
  if (!may_shrink || connection->in_emptied_list) return;
  if (ring_ == nullptr && connection->is_link() && connection->input.capacity() <= kBlockBytesMin) return;
  connection->in_emptied_list = true;
  emptied_.push_back(connection);
}

[[gnu::flatten]] void Network::set_reading(ConnId conn, bool reading) {
  Connection* connection = find(conn);
  if (connection == nullptr || connection->reading == reading) return;
  connection->reading = reading;
  // The next read announces the window, so the buffer has to grow before it.
  if (reading && connection->use.tuned_size != 0) limit_buffers(*connection);
  if (connection->state == Connection::State::open) watch_readable(*connection, reading);
  if (reading && connection->input.size() + connection->held_bytes > 0) queue_input_event(*connection);
}

void Network::probe_after(ConnId conn, int seconds) {
  if (const Connection* connection = find(conn)) keep_alive(connection->fd.number(), seconds);
}

void Network::release_input(Connection& connection) {
  const size_t capacity_before = connection.input.capacity();
  connection.input.release_if_empty(pool_);
  if (!connection.reading && has_much_input()) connection.input.shrink_to_fit(pool_);
  input_capacity_ -= capacity_before - connection.input.capacity();
}

}  // namespace chainring::io
