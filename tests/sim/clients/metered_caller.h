// A process of a simulated world that sends one request at a time, to any port.
//
// Thread-safety: none. The transport is not owned and outlives it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/world/process.h"
#include "base/world/transport.h"
#include "protocol/resp.h"

namespace chainring::sim {

class MeteredCaller final : public Process {
 public:
  explicit MeteredCaller(Transport& transport) : transport_(transport) {}
  void call(uint16_t port, const std::vector<std::string_view>& words) {
    port_ = port;
    request_.clear();
    protocol::append_request(request_, words);
    reply_.reset();
    sent_ = false;
  }
  [[nodiscard]] const std::optional<protocol::ReplyValue>& reply() const { return reply_; }

  Status start(Now) override { return {}; }
  void turn(Now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.kind == NetEvent::Kind::connected) up_.insert(event.conn);
      if (event.kind != NetEvent::Kind::closed) continue;
      up_.erase(event.conn);
      sent_ = false;  // nothing is under way when a node ends in order
      std::erase_if(links_, [&](const auto& link) { return link.second == event.conn; });
    }
    if (request_.empty()) return;
    if (!links_.contains(port_)) links_[port_] = transport_.connect({"127.0.0.1", port_});
    const ConnId conn = links_[port_];
    if (!up_.contains(conn)) return;
    if (!std::exchange(sent_, true)) *transport_.output(conn) += request_;
    protocol::ReplyValue value;
    const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn), value);
    if (extent.state != protocol::ReplyExtent::State::ready) return;
    transport_.consume(conn, extent.size);
    request_.clear();
    reply_ = value;
  }
  Micros next_wake() const override { return kNever; }
  void request_stop(Now) override {}
  bool finished() const override { return false; }
  Status outcome() const override { return {}; }

 private:
  Transport& transport_;
  std::map<uint16_t, ConnId> links_;
  std::set<ConnId> up_;
  uint16_t port_ = 0;
  std::string request_;
  bool sent_ = false;
  std::optional<protocol::ReplyValue> reply_;
};

}  // namespace chainring::sim
