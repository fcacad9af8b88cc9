#include "tests/sim/clients/router_client.h"

#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr Micros kDialRouterAgain = 30 * kMicrosPerMilli;

}  // namespace

RouterClient::RouterClient(Plan plan, Notebook& notebook, const Micros& world_time, Transport& transport,
                           Random& random)
    : plan_(std::move(plan)), notebook_(notebook), world_time_(world_time), transport_(transport), random_(random) {}

Status RouterClient::start(Now now) {
  call_at_ = now.mono;
  return {};
}

void RouterClient::end(Micros now) {
  conn_ = kNoConn;
  up_ = false;
  skipped_ = 0;
  call_at_ = now + kDialRouterAgain;
  lost();
  asked_ = false;
}

void RouterClient::hang_up(bool dials_at_once) {
  transport_.close_after_flush(conn_);
  end(dials_at_once ? call_at_ - kDialRouterAgain : call_at_);
}

void RouterClient::turn(Now now, std::span<const NetEvent> events) {
  for (const NetEvent& event : events) {
    if (event.conn != conn_) continue;
    if (event.kind == NetEvent::Kind::connected) {
      up_ = true;
      opened();
    }
    if (event.kind == NetEvent::Kind::closed) end(now.mono);
  }
  while (up_) {
    protocol::ReplyValue reply;
    const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn_), reply);
    if (extent.state != protocol::ReplyExtent::State::ready) break;
    transport_.consume(conn_, extent.size);
    if (reply.kind == protocol::ReplyValue::Kind::push) {
      take_push(reply);
    } else if (skipped_ > 0) {
      --skipped_;
      take_skipped(reply);
    } else {
      asked_ = false;
      call_at_ = now.mono + static_cast<Micros>(random_.below(static_cast<uint64_t>(plan_.think_most)));
      ++notebook_.answered;
      take_reply(reply);
    }
  }
  if (asked_ || (now.mono < call_at_ && last_calls_ == 0)) return;
  if (conn_ == kNoConn) {
    router_ = random_.below(plan_.routers.size());
    conn_ = transport_.connect(plan_.routers[router_]);
  }
  if (!up_) return;
  if (last_calls_ > 0) return last_call(--last_calls_);
  if (calling_) call();
}

void RouterClient::send(const Command& command) {
  std::string* out = transport_.output(conn_);
  if (out == nullptr) return;
  protocol::append_request(*out, std::vector<std::string_view>(command.begin(), command.end()));
  asked_ = true;
  asked_at_ = world_time_;
}

void RouterClient::set_up(const Command& command) {
  std::string* out = transport_.output(conn_);
  if (out == nullptr) return;
  protocol::append_request(*out, std::vector<std::string_view>(command.begin(), command.end()));
  ++skipped_;
}

bool RouterClient::accepts(const protocol::ReplyValue& error) {
  ++notebook_.errors;
  if (says_outage(error.text, notebook_) && asked_at_ < notebook_.no_errors_from) return true;
  notebook_.complaints.push_back(concat("client ", plan_.id, " at ", world_time_, ": ", error.text));
  return false;
}

}  // namespace chainring::sim
