#include "tests/sim/large/counting_client.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/resp.h"

namespace chainring::sim {
namespace {

constexpr size_t kWritesInPassMax = 512;  // in flight
constexpr size_t kWritesAtOnce = 4;
constexpr Micros kWriteInterval = 100 * kMicrosPerMilli;

}  // namespace

Status CountingClient::start(Now) {
  conn_ = transport_.connect(plan_.router);
  return {};
}

void CountingClient::turn(Now now, std::span<const NetEvent> events) {
  for (const NetEvent& event : events) {
    if (event.kind == NetEvent::Kind::connected) up_ = true;
    if (event.kind != NetEvent::Kind::closed) continue;
    up_ = false;
    complaint_ = "the router has closed the connection";
  }
  take_replies();
  if (now.mono < next_wake()) return;
  const size_t of_pass = std::min(pass_left_, kWritesInPassMax);
  pass_left_ -= of_pass;
  write(of_pass > 0 ? of_pass : kWritesAtOnce);
  write_at_ = now.mono + kWriteInterval;
}

Micros CountingClient::next_wake() const {
  if (!up_ || !awaited_.empty()) return kNever;
  if (is_in_pass()) return 0;
  return stops_ ? kNever : write_at_;
}

void CountingClient::take_replies() {
  protocol::ReplyValue reply;
  while (!awaited_.empty()) {
    const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn_), reply);
    if (extent.state != protocol::ReplyExtent::State::ready) return;
    const size_t key = awaited_.front();
    awaited_.pop_front();
    const std::string_view got = transport_.input(conn_).substr(0, extent.size);
    if (got == concat(":", ++counts_[key], "\r\n")) {
      ++writes_;
    } else if (complaint_.empty()) {
      complaint_ = concat("INCR number ", counts_[key], " of ", name_of(key), " was answered with ", got);
    }
    transport_.consume(conn_, extent.size);
  }
}

void CountingClient::write(size_t keys) {
  for (size_t i = 0; i < keys; ++i) {
    const std::string name = name_of(next_key_);
    protocol::append_request(*transport_.output(conn_), std::vector<std::string_view>{"INCR", name});
    awaited_.push_back(next_key_);
    next_key_ = (next_key_ + 1) % plan_.keys;
  }
}

std::string CountingClient::name_of(size_t key) const { return concat("count:", plan_.id, ":", key); }

}  // namespace chainring::sim
