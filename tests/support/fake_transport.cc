#include "tests/support/fake_transport.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace chainring::test {
namespace {

constexpr uint16_t kFirstFreePort = 40000;

}  // namespace

ConnId FakeTransport::accept(std::string peer, uint16_t port) {
  const ConnId conn = ++last_conn_;
  if (peer.empty()) peer = concat("127.0.0.1:", 50000 + conn);
  connections_[conn].peer = std::move(peer);
  connections_[conn].accepted_at = port;
  events_.push_back({NetEvent::Kind::accepted, conn});
  return conn;
}

void FakeTransport::establish(ConnId conn) {
  ASSERT(known(conn).state == State::dialling, "only a connection that is dialled is established");
  connections_[conn].state = State::open;
  events_.push_back({NetEvent::Kind::connected, conn});
}

void FakeTransport::receive(ConnId conn, std::string_view bytes) {
  Connection* connection = alive(conn);
  if (connection == nullptr) return;  // like bytes to a closed socket
  if (!connection->reading) {
    connection->in_system.append(bytes);
    return;
  }
  connection->input.append(bytes);
  events_.push_back({NetEvent::Kind::input, conn});
}

std::string FakeTransport::take_output(ConnId conn, size_t bytes_max) {
  Connection& connection = connections_.at(conn);
  if (connection.output.size() > kOutputLowWater) connection.awaits_drained = true;
  const size_t size = std::min(bytes_max, connection.output.size());
  std::string taken = connection.output.substr(0, size);
  connection.output.erase(0, size);
  connection.taken += size;
  auto& common = connection.common;
  for (; !common.empty() && common.begin()->first <= connection.taken; common.erase(common.begin()))
    connection.common_bytes -= common.begin()->second->size();
  if (connection.system_is_full) connection.backlog_sent += size;
  connection.system_is_full = !connection.output.empty();
  if (!connection.output.empty()) return taken;
  if (std::exchange(connection.awaits_drained, false) && connection.state == State::open) {
    events_.push_back({NetEvent::Kind::drained, conn});
  }
  if (connection.state == State::flushing) connection.state = State::closed;
  return taken;
}

void FakeTransport::disconnect(ConnId conn) {
  if (alive(conn) == nullptr) return;
  connections_[conn].state = State::closed;
  connections_[conn].output.clear();
  connections_[conn].common.clear();
  events_.push_back({NetEvent::Kind::closed, conn});
}

void FakeTransport::end_input(ConnId conn) {
  Connection* connection = alive(conn);
  if (connection == nullptr) return;
  if (!connection->half_close_allowed) return disconnect(conn);
  connection->ended = true;
  if (connection->reading) events_.push_back({NetEvent::Kind::ended, conn});
}

std::vector<NetEvent> FakeTransport::take_events() { return std::exchange(events_, {}); }

FakeTransport::State FakeTransport::state(ConnId conn) const { return known(conn).state; }
bool FakeTransport::reading(ConnId conn) const { return known(conn).reading; }
size_t FakeTransport::unread(ConnId conn) const { return known(conn).in_system.size(); }

Result<uint16_t> FakeTransport::listen(const Address& address) {
  listeners_.push_back(address);
  if (address.port != 0) return address.port;
  return static_cast<uint16_t>(kFirstFreePort + listeners_.size());
}

ConnId FakeTransport::connect(const Address& address) {
  const ConnId conn = ++last_conn_;
  Connection& connection = connections_[conn];
  connection.state = State::dialling;
  connection.peer = concat(address.host, ':', address.port);
  dials_.push_back({conn, address});
  return conn;
}

std::string_view FakeTransport::input(ConnId conn) const {
  const Connection* connection = alive(conn);
  return connection == nullptr ? std::string_view() : std::string_view(connection->input);
}

void FakeTransport::consume(ConnId conn, size_t bytes) {
  Connection* connection = alive(conn);
  ASSERT(connection != nullptr || bytes == 0, "a dead connection has no input to consume");
  if (connection == nullptr) return;
  ASSERT(bytes <= connection->input.size(), "only what has come can be consumed");
  connection->input = connection->input.substr(bytes);  // moves the rest into other memory
}

std::string* FakeTransport::output(ConnId conn) {
  if (on_output) on_output(conn);
  Connection* connection = alive(conn);
  return connection == nullptr ? nullptr : &connection->output;
}

void FakeTransport::write(ConnId conn, std::string_view bytes) {
  if (OfferedMemory::owner_of(bytes) != nullptr) offered_bytes += bytes.size();
  Transport::write(conn, bytes);
}

void FakeTransport::write_common(ConnId conn, const SharedBytes& bytes) {
  Connection* const connection = alive(conn);
  if (connection == nullptr) return;
  connection->output.append(bytes.view());
  if (connection->common.empty()) connection->common_bytes = 0;
  connection->common_bytes += bytes.size();
  connection->common[connection->taken + connection->output.size()] =
      std::make_shared<SharedBytes>(bytes.another_share());
}

size_t FakeTransport::output_memory(ConnId conn) const {
  const Connection* const connection = alive(conn);
  if (connection == nullptr) return 0;
  if (connection->common.empty()) return connection->output.size();
  const auto& [end, first] = *connection->common.begin();
  const size_t taken_of_first = first->size() - std::min<size_t>(first->size(), end - connection->taken);
  return connection->output.size() - (connection->common_bytes - taken_of_first);
}

size_t FakeTransport::unsent(ConnId conn) const {
  const Connection* connection = alive(conn);
  return connection == nullptr ? 0 : connection->output.size();
}

uint64_t FakeTransport::backlog_sent(ConnId conn) const {
  const Connection* connection = alive(conn);
  return connection == nullptr ? 0 : connection->backlog_sent;
}

void FakeTransport::set_reading(ConnId conn, bool reading) {
  Connection* connection = alive(conn);
  if (connection == nullptr || std::exchange(connection->reading, reading) == reading || !reading) return;
  connection->input.append(std::exchange(connection->in_system, {}));
  if (!connection->input.empty()) events_.push_back({NetEvent::Kind::input, conn});
  if (connection->ended) events_.push_back({NetEvent::Kind::ended, conn});
}

void FakeTransport::probe_after(ConnId conn, int seconds) {
  if (Connection* const connection = alive(conn)) connection->probe_seconds = seconds;
}

void FakeTransport::allow_half_close(ConnId conn, bool allowed) {
  Connection* connection = alive(conn);
  if (connection == nullptr) return;
  connection->half_close_allowed = allowed;
  if (!allowed && connection->ended) disconnect(conn);
}

void FakeTransport::close(ConnId conn) {
  Connection* connection = alive(conn);
  if (connection == nullptr) return;
  connection->state = State::closed;
  connection->output.clear();
  connection->common.clear();
  std::erase_if(events_, [&](const NetEvent& event) { return event.conn == conn; });
}

void FakeTransport::close_after_flush(ConnId conn) {
  Connection* connection = alive(conn);
  if (connection == nullptr) return;
  connection->state = connection->output.empty() ? State::closed : State::flushing;
  std::erase_if(events_, [&](const NetEvent& event) { return event.conn == conn; });
}

std::string FakeTransport::peer_name(ConnId conn) const {
  const Connection* connection = alive(conn);
  return connection == nullptr ? std::string() : connection->peer;
}

const FakeTransport::Connection* FakeTransport::alive(ConnId conn) const {
  const auto found = connections_.find(conn);
  if (found == connections_.end()) return nullptr;
  const State state = found->second.state;
  return state == State::open || state == State::dialling ? &found->second : nullptr;
}

FakeTransport::Connection* FakeTransport::alive(ConnId conn) {
  return const_cast<Connection*>(std::as_const(*this).alive(conn));
}

const FakeTransport::Connection& FakeTransport::known(ConnId conn) const { return connections_.at(conn); }

}  // namespace chainring::test
