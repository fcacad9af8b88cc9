// The part of Network that waits, receives and sends through io_uring.
#include <sys/eventfd.h>

#include <algorithm>
#include <cerrno>

#include "base/check.h"
#include "base/text.h"
#include "io/net/network.h"

namespace chainring::io {
namespace {

Connection::Received outcome_of(int result) {
  if (result > 0) return Connection::Received::bytes;
  return result == 0 ? Connection::Received::end : Connection::Received::failed;
}

}  // namespace

void Network::open_ring() {
  ring_trouble_.clear();
  if (!options_.ring) return;
  Result<std::unique_ptr<SocketRing>> ring = SocketRing::open(pool_, poller_.open_descriptor());
  if (ring.ok()) {
    ring_ = *std::move(ring);
  } else {
    ring_trouble_ = ring.status().message();
    poller_.close_descriptor();
  }
}

int Network::wake_descriptor() {
  if (!wake_fd_.is_open()) {
    wake_fd_ = Fd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    ASSERT(wake_fd_.is_open(), "the system has a descriptor left at the start");
    watch_wake_descriptor();
  }
  return wake_fd_.number();
}

// Both ways report each write, so nobody has to read the counter.
void Network::watch_wake_descriptor() {
  if (ring_ != nullptr) return ring_->wake_on(wake_fd_.number());
  wake_watch_.emplace(poller_, wake_fd_.number(), [](int) {}).set(EV_READ | EV_ET);
}

void Network::wait(Micros at_most) {
  if (ring_ == nullptr) return poller_.wait(at_most);
  ask_ring();
  ring_->replace_blocks(!has_much_input());
  if (!take_from_ring(at_most)) return;
  if (ring_->may_have_backlog() && now_ >= pass_backlog_at_) return pass_backlog();
  if (ring_->has_other_events()) poller_.wait(0);
}

// Links and listeners must not wait in the ring behind thousands of clients [oldest-passes]. The ring receives only
// during a wait, so the bytes of a link stay in order.
[[gnu::noinline]] void Network::pass_backlog() {
  constexpr Micros kPassBacklogEvery = 5 * kMicrosPerMilli;
  constexpr Micros kRoundEvery = 2 * kMicrosPerMilli;
  constexpr Micros kRoundsMax = 16;
  // After a long turn, more is fetched. Otherwise new clients would time out before they are read.
  const Micros late_by = read_mono() - now_;
  pass_backlog_at_ = now_ + kPassBacklogEvery;
  for (Micros rounds = std::min(late_by / kRoundEvery, kRoundsMax); rounds > 0 && ring_->may_have_backlog(); --rounds) {
    if (!take_from_ring(0)) return;
  }
  for (const ConnId id : std::vector(links_)) {
    Connection* const link = find(id);
    if (link == nullptr || link->state != Connection::State::open || link->is_in_handshake()) continue;
    if (link->reading && !link->peer_ended && link->held_bytes == 0 && link->input_event_turn != turn_) receive(*link);
  }
  poller_.wait(0);
}

// Only now, since views of the input were valid until the end of the turn.
void Network::take_held_blocks() {
  for (const ConnId conn : to_receive_) {
    Connection* const connection = find_any(conn);
    if (connection == nullptr || connection->held_bytes == 0 || connection->state != Connection::State::open) continue;
    take_block(*connection, std::move(connection->held), std::exchange(connection->held_bytes, 0));
  }
}

void Network::ask_ring() {
  take_held_blocks();  // it may close connections, so it comes before their sends
  std::erase_if(leaving_, [](const Leaving& one) { return one.connection->state == Connection::State::closed; });
  for (size_t i = 0; i < leaving_.size(); ++i) {
    const Connection& connection = *leaving_[i].connection;
    leaving_[i].result = static_cast<ssize_t>(connection.next_output().size());  // unless the ring says otherwise
    ring_->send(i, connection.fd.number(), connection.next_output());
  }
  for (const ConnId conn : to_cancel_) ring_->cancel_receive(conn);
  to_cancel_.clear();
  for (const ConnId conn : to_receive_) {
    Connection* const connection = find_any(conn);
    if (connection == nullptr) continue;
    if (!connection->wants_input && !connection->is_in_handshake()) {
      connection->receiving = false;  // the process has stopped reading in this turn, so the input stays in the kernel
    } else if (connection->expected_bytes() > SocketRing::kReceivedBytesMax && connection->tls == nullptr) {
      ring_->await_input(conn, connection->fd.number());  // long input would be copied out of the ring's block
    } else {
      ring_->receive(conn, connection->fd.number());
    }
  }
  to_receive_.clear();
}

// Waits for completions and handles them. Returns false if some were lost. The network then stops using the ring.
bool Network::take_from_ring(Micros wait_at_most) {
  ring_->wait(wait_at_most);
  if (ring_->has_lost_any()) {
    leave_ring();
    return false;
  }
  for (const SocketRing::Unsent& unsent : ring_->unsent()) leaving_[unsent.send].result = unsent.result;
  for (const auto& [connection, result] : leaving_) {
    const size_t unsent = connection->unsent();
    on_sent(*connection, unsent, connection->note_sent(result));
  }
  leaving_.clear();
  for (SocketRing::Received& received : ring_->received()) on_ring_received(received);
  return true;
}

// Whose bytes were lost is unknown, so that no stream can be trusted any more.
void Network::leave_ring() {
  size_t ended = 0;
  for (size_t i = 0; i < connections_.size(); ++i) {
    Connection* const connection = connections_[i].get();
    if (connection == nullptr || connection->state == Connection::State::connecting) continue;
    close_with_event(*connection);
    ++ended;
  }
  leaving_.clear();
  to_receive_.clear();
  to_cancel_.clear();
  ring_.reset();
  open_ring();
  if (wake_fd_.is_open()) watch_wake_descriptor();
  log_.warning(
      concat("io_uring lost socket completions because the kernel was out of memory; connections closed: ", ended));
}

void Network::on_ring_received(SocketRing::Received& received) {
  Connection* const connection = find_any(received.conn);
  if (connection == nullptr) return pool_.give(std::move(received.block));
  connection->receiving = false;
  if (received.result == -ENOBUFS) {  // the input is long, or many connections had something at once
    if (connection->wants_input || connection->is_in_handshake()) receive(*connection);
  } else if (connection->state != Connection::State::open) {
    pool_.give(std::move(received.block));
    on_discarded(*connection, outcome_of(received.result));
  } else if (!connection->reading && !connection->is_in_handshake()) {
    // set_reading(false) came too late. An end or an error is found again by the next receive.
    connection->held = std::move(received.block);
    connection->held_bytes = static_cast<size_t>(std::max(received.result, 0));
    if (received.result > 0) connection->held = pool_.cut(std::move(connection->held), 0, connection->held_bytes);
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
  const size_t capacity_before = connection.input.capacity(), size_before = connection.input.size();
  const bool is_full = count == block.size;
  connection.take(std::move(block), count, pool_);
  // More is likely to wait. Whatever else this finds, the ring finds it again, in the next turn.
  if (is_full && !has_much_input()) {
    limit_read(connection);
    static_cast<void>(connection.receive(pool_));
  }
  input_capacity_ += connection.input.capacity() - capacity_before;
  note_input(connection, size_before);
  queue_input_event(connection);
}

void Network::take_block_of_records(Connection& connection, Block block, size_t count) {
  const bool is_full = count == block.size;
  take_records(connection, {block.memory.get(), count});
  pool_.give(std::move(block));
  if (!is_full || connection.state != Connection::State::open || connection.tls == nullptr) return;
  if (connection.is_in_handshake() || connection.tls->has_ended || has_much_input()) return;
  limit_read(connection);
  // More is likely to wait. The end must not be found here, because the process has not seen the last input yet.
  Block more = pool_.take(kBlockBytesMax);
  if (connection.receive_into(more, count) == Connection::Received::bytes)
    decrypt(connection, {more.memory.get(), count});
  pool_.give(std::move(more));
}

}  // namespace chainring::io
