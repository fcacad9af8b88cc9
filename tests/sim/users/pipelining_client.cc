#include "tests/sim/users/pipelining_client.h"

#include <utility>

namespace chainring::sim {

Status PipeliningClient::start(Now now) {
  acts_at_ = now.mono;
  return {};
}

void PipeliningClient::turn(Now now, std::span<const NetEvent> events) {
  now_ = now.mono;
  for (const NetEvent& event : events) {
    if (event.conn != conn_) continue;
    if (event.kind == NetEvent::Kind::connected) opened();
    if (event.kind != NetEvent::Kind::closed) continue;
    conn_ = kNoConn;
    handlers_.clear();
    lost();
  }
  take_replies();
  if (now_ < acts_at_) return;
  acts_at_ = kNever;
  act();
}

void PipeliningClient::take_replies() {
  while (conn_ != kNoConn) {
    Reply reply;
    const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn_), reply);
    if (extent.state != protocol::ReplyExtent::State::ready) return;
    transport_.consume(conn_, extent.size);
    if (handlers_.empty()) {
      take_unasked(reply);
      continue;
    }
    const Handler handler = std::move(handlers_.front());
    handlers_.pop_front();
    handler(reply);
  }
}

void PipeliningClient::dial(uint16_t port) {
  hang_up();
  conn_ = transport_.connect({"127.0.0.1", port});
}

void PipeliningClient::hang_up() {
  if (conn_ != kNoConn) transport_.close(std::exchange(conn_, kNoConn));
  handlers_.clear();
}

void PipeliningClient::send(const Command& command, Handler handler) {
  std::string* const out = transport_.output(conn_);
  if (out == nullptr) return;  // the end of the connection is among the next events
  protocol::append_request(*out, std::vector<std::string_view>(command.begin(), command.end()));
  if (handler) handlers_.push_back(std::move(handler));
}

}  // namespace chainring::sim
