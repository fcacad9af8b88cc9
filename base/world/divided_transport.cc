#include "base/world/divided_transport.h"

#include <algorithm>

#include "base/text.h"

namespace chainring {

void DividedTransport::distribute(std::span<const NetEvent> events) {
  for (const NetEvent& event : events) {
    if (event.kind == NetEvent::Kind::accepted) accept(event.conn);
    const auto owner = owners_.find(event.conn);
    if (owner == owners_.end()) continue;
    owner->second->socket_events_.push_back(event);
    if (event.kind == NetEvent::Kind::closed) owners_.erase(owner);
  }
  if (links_.size() > 1)
    links_.remove_if([](const MemoryLink& link) { return !link.dialled.is_open() && !link.accepted.is_open(); });
}

// The port may have been closed since the connection came.
void DividedTransport::accept(ConnId conn) {
  const uint16_t port = whole_.accepted_at(conn);
  Side& side = node_.has_port(port) ? node_ : router_;
  if (!side.has_port(port)) return whole_.close(conn);
  owners_.emplace(conn, &side);
}

DividedTransport::Side::Side(DividedTransport& both, MemoryLink::End MemoryLink::* end)
    : both_(both), whole_(both.whole_), end_(end) {
  version() = whole_.version();
}

bool DividedTransport::Side::has_events() const {
  return !socket_events_.empty() ||
         std::ranges::any_of(both_.links_, [this](const MemoryLink& link) { return (link.*end_).has_events(); });
}

std::span<const NetEvent> DividedTransport::Side::take_events() {
  turn_events_.clear();
  for (MemoryLink& link : both_.links_) (link.*end_).receive(turn_events_);
  if (turn_events_.empty()) {
    turn_events_.swap(socket_events_);
  } else {
    turn_events_.insert(turn_events_.end(), socket_events_.begin(), socket_events_.end());
    socket_events_.clear();
  }
  return turn_events_;
}

void DividedTransport::Side::close_all() {
  stop_listening();
  socket_events_.clear();
  std::vector<ConnId> sockets;
  for (const auto& [conn, owner] : both_.owners_) {
    if (owner == this) sockets.push_back(conn);
  }
  for (const ConnId conn : sockets) close_after_flush(conn);
  for (MemoryLink& link : both_.links_) (link.*end_).close_after_flush();
}

MemoryLink::End* DividedTransport::Side::find(ConnId conn) const {
  for (MemoryLink& link : both_.links_) {
    if (link.id == conn && (link.*end_).is_open()) return &(link.*end_);
  }
  return nullptr;
}

bool DividedTransport::Side::has_port(uint16_t port) const { return std::ranges::find(ports_, port) != ports_.end(); }

Result<uint16_t> DividedTransport::Side::listen(const Address& address) {
  Result<uint16_t> port = whole_.listen(address);
  if (!port.ok()) return port;
  add_port(*port);
  if (this == &both_.node_ && both_.node_address_.port == 0) both_.node_address_.port = *port;
  return port;
}

void DividedTransport::Side::stop_listening() {
  while (!ports_.empty()) stop_listening_at(ports_.back());
}

void DividedTransport::Side::stop_listening_at(uint16_t port) {
  if (std::erase(ports_, port) != 0) whole_.stop_listening_at(port);
}

ConnId DividedTransport::Side::connect(const Address& address) {
  if (this == &both_.router_ && address == both_.node_address_ && !both_.node_.ports_.empty())
    return both_.links_.emplace_back(both_.next_link_++).id;
  const ConnId conn = whole_.connect(address);
  both_.owners_.emplace(conn, this);
  return conn;
}

std::string_view DividedTransport::Side::input(ConnId conn) const {
  if (is_socket(conn)) return whole_.input(conn);
  const MemoryLink::End* const end = find(conn);
  return end == nullptr ? std::string_view() : end->input();
}

void DividedTransport::Side::consume(ConnId conn, size_t bytes) {
  if (is_socket(conn)) return whole_.consume(conn, bytes);
  if (MemoryLink::End* const end = find(conn)) end->consume(bytes);
}

std::string* DividedTransport::Side::output(ConnId conn) {
  if (is_socket(conn)) return whole_.output(conn);
  MemoryLink::End* const end = find(conn);
  return end == nullptr ? nullptr : &end->output();
}

void DividedTransport::Side::write(ConnId conn, std::string_view bytes) {
  if (is_socket(conn)) return whole_.write(conn, bytes);
  if (MemoryLink::End* const end = find(conn)) end->write(bytes);
}

void DividedTransport::Side::write_common(ConnId conn, const SharedBytes& bytes) {
  is_socket(conn) ? whole_.write_common(conn, bytes) : write(conn, bytes.view());
}

size_t DividedTransport::Side::output_memory(ConnId conn) const {
  return is_socket(conn) ? whole_.output_memory(conn) : unsent(conn);
}

size_t DividedTransport::Side::unsent(ConnId conn) const {
  if (is_socket(conn)) return whole_.unsent(conn);
  const MemoryLink::End* const end = find(conn);
  return end == nullptr ? 0 : end->unsent();
}

uint64_t DividedTransport::Side::backlog_sent(ConnId conn) const {
  if (is_socket(conn)) return whole_.backlog_sent(conn);
  const MemoryLink::End* const end = find(conn);
  return end == nullptr ? 0 : end->backlog_sent();
}

uint16_t DividedTransport::Side::accepted_at(ConnId conn) const {
  if (is_socket(conn)) return whole_.accepted_at(conn);
  return this == &both_.node_ && find(conn) != nullptr && !ports_.empty() ? ports_.front() : 0;
}

void DividedTransport::Side::set_reading(ConnId conn, bool reading) {
  if (is_socket(conn)) return whole_.set_reading(conn, reading);
  if (MemoryLink::End* const end = find(conn)) end->set_reading(reading);
}

void DividedTransport::Side::close(ConnId conn) {
  if (MemoryLink::End* const end = find(conn)) return end->close();
  if (both_.owners_.erase(conn) != 0) whole_.close(conn);
}

void DividedTransport::Side::close_after_flush(ConnId conn) {
  if (MemoryLink::End* const end = find(conn)) return end->close_after_flush();
  if (both_.owners_.erase(conn) != 0) whole_.close_after_flush(conn);
}

std::string DividedTransport::Side::peer_name(ConnId conn) const {
  if (is_socket(conn)) return whole_.peer_name(conn);
  const MemoryLink::End* const end = find(conn);
  return end == nullptr ? std::string() : concat(both_.node_address_.host, ":0");
}

void DividedTransport::Side::seal_output(ConnId conn) {
  if (is_socket(conn)) whole_.seal_output(conn);
}

void DividedTransport::Side::delay_output(ConnId conn, size_t bytes) {
  if (is_socket(conn)) whole_.delay_output(conn, bytes);
}

void DividedTransport::Side::end_delay(ConnId conn) {
  if (is_socket(conn)) whole_.end_delay(conn);
}

UnreadInput DividedTransport::Side::unread_input(ConnId conn) const {
  return is_socket(conn) ? whole_.unread_input(conn) : UnreadInput();
}

ConnOrigin DividedTransport::Side::origin(ConnId conn) const {
  return is_socket(conn) ? whole_.origin(conn) : ConnOrigin();
}

bool DividedTransport::Side::is_surplus(ConnId conn) const { return is_socket(conn) && whole_.is_surplus(conn); }

void DividedTransport::Side::mark_peer_link(ConnId conn) {
  if (is_socket(conn)) whole_.mark_peer_link(conn);
}

void DividedTransport::Side::probe_after(ConnId conn, int seconds) {
  if (is_socket(conn)) whole_.probe_after(conn, seconds);
}

void DividedTransport::Side::allow_half_close(ConnId conn, bool allowed) {
  if (is_socket(conn)) whole_.allow_half_close(conn, allowed);
}

}  // namespace chainring
