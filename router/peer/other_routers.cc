#include "router/peer/other_routers.h"

#include <algorithm>
#include <functional>

#include "base/release.h"
#include "protocol/resp.h"
#include "protocol/wire/frame.h"
#include "session/diagnostics/monitors.h"
#include "session/pubsub/tracking.h"

namespace chainring::router {

using protocol::BetweenRouters;
using Kind = protocol::BetweenRouters::Kind;

namespace {

// Of one router to a command of another: the lines of CLIENT LIST for 200,000 clients.
constexpr size_t kAnswerBytesMax = size_t{64} << 20;
constexpr std::string_view kTold = ":1\r\n";   // the answer of the router that has told the client
constexpr std::string_view kGone = ":-1\r\n";  // that of the router to which the client was connected

}  // namespace

void OtherRouters::send(Lane* node, Kind kind, Incarnation to, uint64_t call, std::string_view tail) {
  if (node != nullptr) node->post(protocol::FrameType::between_routers, BetweenRouters{kind, self_, to, call}, tail);
}

// Another one each time: a frozen node that owes nothing does not count as silent.
Lane* OtherRouters::any_node() {
  std::vector<Lane*> nodes = links_.open_node_lanes();
  const auto prefer = [&nodes](const auto& is_better) {
    if (std::ranges::any_of(nodes, is_better)) std::erase_if(nodes, std::not_fn(is_better));
  };
  prefer([](Lane* node) { return !node->silent(); });
  prefer([this](Lane* node) { return links_.is_linked_by_all(node->member()); });
  return nodes.empty() ? nullptr : nodes[next_node_++ % nodes.size()];
}

uint64_t OtherRouters::ask(std::span<const std::string_view> args, Caller& caller) {
  Lane* const node = any_node();
  if (node == nullptr) return 0;
  calls_.emplace(++last_call_, &caller);
  send(node, Kind::call, 0, last_call_, protocol::request_bytes(args));
  return last_call_;
}

std::string OtherRouters::execute(std::string_view request) {
  protocol::RequestParser parser;
  const bool whole = parser.parse(request) == protocol::RequestParser::State::ready && !parser.args().empty();
  const protocol::CommandSpec* const command = whole ? protocol::find_command(parser.args()) : nullptr;
  const bool fits =
      command != nullptr && protocol::arity_fits(*command, parser.args().size()) && command->has(protocol::kAllRouters);
  if (!fits) return protocol::error_reply("ERR unsupported request from a router of another version");
  const session::RawRequest raw{request};
  const session::Quarantine& quarantine = clients_.env().quarantine;
  if (const auto* const crash = quarantine.find(raw)) return protocol::error_reply(quarantine.refusal(*crash));
  const Activity activity(raw);
  spent_ += session::TurnLine::cost_of_report(*command, clients_.count());
  std::string reply = clients_.run(0, parser.args(), protocol::RespVersion::resp2);
  return reply.size() <= kAnswerBytesMax ? reply : protocol::error_reply("ERR the answer is too long");
}

void OtherRouters::on_call(Lane& lane, const BetweenRouters& header, std::string_view request) {
  if (waiting_.empty() && spent_ < session::TurnLine::kBudgetBytes)
    return send(&lane, Kind::answer, header.from, header.call, execute(request));
  if (waiting_bytes_ >= kWaitingBytesMax) return;
  waiting_bytes_ += sizeof(WaitingCall) + request.size();
  waiting_.push_back({header, std::string(request)});
}

void OtherRouters::answer_waiting() {
  for (; !waiting_.empty() && spent_ < session::TurnLine::kBudgetBytes; waiting_.pop_front()) {
    const auto& [header, request] = waiting_.front();
    waiting_bytes_ -= sizeof(WaitingCall) + request.size();
    send(any_node(), Kind::answer, header.from, header.call, execute(request));
  }
  spent_ = 0;
}

std::string_view OtherRouters::tell(std::string_view encoded) {
  // See session::draw_client_ids().
  const auto is_own = [this](session::ClientId id) { return id >> 32 == clients_.facts().client_ids_from >> 32; };
  const auto redirected = decode<protocol::Redirected>(encoded);
  if (redirected && clients_.tracking().tell_redirected(*redirected)) {
    targets_.add(redirected->told, redirected->reader);
    return kTold;
  }
  return redirected && is_own(redirected->told) ? kGone : ":0\r\n";
}

void OtherRouters::on_told(const BetweenRouters& header, std::string_view answer) {
  if (answer != kGone) return messages_.answered(header.call, header.from, answer == kTold);
  if (const auto redirected = messages_.take(header.call)) clients_.tracking().redirect_is_broken(*redirected);
}

OtherRouters::Caller* OtherRouters::on_frame(Lane& lane, std::string_view payload, Micros now) {
  BetweenRouters header;
  std::string_view tail;
  if (!protocol::split_payload(payload, header, tail)) return nullptr;
  switch (header.kind) {
    case Kind::call:
      on_call(lane, header, tail);
      return nullptr;
    case Kind::redirected:
      send(&lane, Kind::answer, header.from, header.call, tell(tail));
      return nullptr;
    case Kind::passed:
    case Kind::answer: {
      const auto at = calls_.find(header.call);
      if (at == calls_.end()) {
        header.kind == Kind::passed ? messages_.passed(header.call, header.routers) : on_told(header, tail);
        return nullptr;
      }
      Caller* const caller = at->second;  // it may forget the call
      const Activity activity(*caller);
      header.kind == Kind::passed ? caller->asked(header.routers) : caller->replied(tail);
      return caller;
    }
    case Kind::monitors:
      monitoring_[header.from] = now + kMonitorsFor;
      clients_.monitors().keep_lines(true);
      return nullptr;
    case Kind::monitored:
      clients_.monitors().show_lines(tail);
      return nullptr;
  }
  return nullptr;
}

void OtherRouters::send_redirected(Micros now) {
  for (protocol::Redirected& redirected : clients_.tracking().take_redirected()) {
    const bool is_greeting = !redirected.all && redirected.keys.empty();
    if (is_greeting && links_.transport().version().current() < kGrowthVersion) continue;
    if (!messages_.add(redirected, now)) clients_.tracking().redirect_has_failed(redirected);
  }
  for (RedirectedMessages::Message& message : messages_.take_due(now)) {
    if (RedirectedMessages::is_lost(message, now)) {
      clients_.tracking().redirect_has_failed(message.redirected);
      continue;
    }
    protocol::Redirected sent = message.redirected;
    sent.reader = protocol::address_id(routers_.self());
    send(any_node(), Kind::redirected, messages_.router_of(message), ++last_call_, encode(sent));
    messages_.sent(last_call_, std::move(message), now);
  }
}

void OtherRouters::tick(Micros now) {
  answer_waiting();
  send_redirected(now);
  if (!monitoring_.empty()) {
    const std::string lines = clients_.monitors().take_lines();
    std::erase_if(monitoring_, [now](const auto& router) { return router.second <= now; });
    if (monitoring_.empty()) clients_.monitors().keep_lines(false);
    Lane* const node = lines.empty() ? nullptr : any_node();
    for (const auto& [router, until] : monitoring_) {
      if (node == nullptr || node->unsent() >= session::Monitors::kKeptBytesMax) break;
      send(node, Kind::monitored, router, 0, lines);
    }
  }
  if (!clients_.monitors().any()) {
    monitors_told_at_ = 0;
  } else if (monitors_told_at_ == 0 || now >= monitors_told_at_ + kTellEvery) {
    monitors_told_at_ = now;
    send(any_node(), Kind::monitors, 0, 0, {});
  }
}

}  // namespace chainring::router
