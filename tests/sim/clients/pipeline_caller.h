// A simulated client that a test or a director drives by hand.
//
// Thread-safety: none.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/resp.h"

namespace chainring::sim {

// Sends requests at once and keeps their replies.
class PipelineCaller final : public Process {
 public:
  using Command = std::vector<std::string>;

  explicit PipelineCaller(Transport& transport) : transport_(transport) {}

  void call(uint16_t port, const std::vector<Command>& commands) {
    if (conn_ != kNoConn) transport_.close(conn_);
    conn_ = transport_.connect({"127.0.0.1", port});
    request_.clear();
    for (const Command& command : commands) {
      protocol::append_request(request_, std::vector<std::string_view>(command.begin(), command.end()));
    }
    replies_left_ = commands.size();
    reply_.reset();
    replies_.clear();
    closed_ = false;
  }
  [[nodiscard]] const std::optional<protocol::ReplyValue>& reply() const { return reply_; }
  [[nodiscard]] const std::vector<protocol::ReplyValue>& replies() const { return replies_; }  // so far
  [[nodiscard]] bool closed() const { return closed_; }

  Status start(Now) override { return {}; }
  void turn(Now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.conn != conn_) continue;
      if (event.kind == NetEvent::Kind::connected) transport_.output(conn_)->append(request_);
      if (event.kind == NetEvent::Kind::closed) closed_ = true;
    }
    protocol::ReplyValue value;
    while (replies_left_ > 0 && conn_ != kNoConn && !closed_) {
      const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn_), value);
      if (extent.state != protocol::ReplyExtent::State::ready) return;
      transport_.consume(conn_, extent.size);
      replies_.push_back(value);
      if (--replies_left_ == 0) reply_ = value;
    }
  }
  Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  bool finished() const override { return false; }
  Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  ConnId conn_ = kNoConn;
  std::string request_;
  size_t replies_left_ = 0;
  std::optional<protocol::ReplyValue> reply_;
  std::vector<protocol::ReplyValue> replies_;
  bool closed_ = false;
};

}  // namespace chainring::sim
