// The part of Network that buffers and sends output.
#include <algorithm>

#include "base/check.h"
#include "io/net/network.h"

namespace chainring::io {
namespace {

constexpr size_t kSpareOutputsMax = 64;
constexpr size_t kSpareOutputBytesMax = 64 * 1024;
const size_t kInlineCapacity = std::string().capacity();

// Whether a copy costs more than a system call. A stored string fills its memory, and is seldom in the processor's
// cache.
bool is_costly_to_copy(std::string_view bytes) {
  if (bytes.size() <= 2 * kUnsharedBytesMax) return false;
  const std::shared_ptr<const OfferedMemory> owner = OfferedMemory::owner_of(bytes);
  return owner != nullptr && bytes.size() >= owner->offered_bytes() / 2;
}

}  // namespace

[[gnu::flatten]] std::string* Network::output(ConnId conn) {
  Connection* connection = find(conn);
  if (connection == nullptr) return nullptr;
  return connection->in_flush_list ? &connection->output : begin_output(*connection);
}

[[gnu::noinline, gnu::flatten]] std::string* Network::begin_output(Connection& connection) {
  if (connection.output.capacity() <= kInlineCapacity && connection.output.empty() && !spare_outputs_.empty()) {
    connection.output.swap(spare_outputs_.back());
    spare_outputs_.pop_back();
  }
  schedule_flush(connection);
  return &connection.output;
}

[[gnu::flatten]] void Network::write(ConnId conn, std::string_view bytes) {
  std::string* const out = output(conn);
  if (out == nullptr) return;
  if (bytes.size() > kUnsharedBytesMax) return write_long(*find(conn), bytes);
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
  Connection* const connection = find(conn);
  if (connection == nullptr) return;
  connection->append_common(bytes);
  if (!connection->in_flush_list) schedule_flush(*connection);
}

[[gnu::flatten]] size_t Network::output_memory(ConnId conn) const {
  const Connection* connection = find(conn);
  return connection == nullptr ? 0 : connection->output_memory();
}

// A slow reader must not keep more memory alive than unsent() says.
[[gnu::noinline]] void Network::end_borrowing() {
  for (const ConnId conn : borrowers_) {
    if (Connection* const connection = find_any(conn)) connection->copy_borrowed();
  }
  borrowers_.clear();
}

void Network::seal_output(ConnId conn) {
  Connection* const connection = find(conn);
  if (connection != nullptr && connection->unsent() > kOutputLowWater) connection->seal_output();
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
  if (connection.fd.number() < others_below_) return false;
  return connection.fd.number() >= options_.accepts_below ||
         (connection.accepted_at != 0 && connection.accepted_at != favoured_port_);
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
                                !is_surplus(connection) && connection.sends_all_at_once();
  const Connection::Sent sent = connection.send(shutdown_follows);
  sent_in_turn_ += unsent - connection.unsent();
  note_traffic(connection, unsent - connection.unsent());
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
  const size_t capacity = connection.output.capacity();
  if (capacity <= kBlockBytesMin && connection.is_link()) return;
  if (capacity > kSpareOutputBytesMax || spare_outputs_.size() >= kSpareOutputsMax) {
    std::string().swap(connection.output);
  } else if (capacity > kInlineCapacity) {
    spare_outputs_.push_back(std::move(connection.output));
    connection.output.clear();
  }
}

void Network::mark_peer_link(ConnId conn) {
  Connection* const connection = find(conn);
  if (connection == nullptr) return;
  connection->mark_peer_link();
  std::erase_if(links_, [&](ConnId id) { return id == conn || find(id) == nullptr; });
  links_.push_back(conn);
  limit_buffers(*connection);
  if (connection->is_tcp) limit_unsent(connection->fd.number(), true, kKernelUnsentBytesMax);  // [short-send-queue]
}

}  // namespace chainring::io
