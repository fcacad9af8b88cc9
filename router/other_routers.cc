#include "router/other_routers.h"

#include <vector>

#include "protocol/resp.h"
#include "protocol/wire/frame.h"

namespace chainring::router {

using protocol::BetweenRouters;
using protocol::CommandId;
using Kind = protocol::BetweenRouters::Kind;

namespace {

// Of one router to a command of another: the lines of CLIENT LIST for 200,000 clients.
constexpr size_t kAnswerBytesMax = size_t{64} << 20;
constexpr std::string_view kTold = ":1\r\n";  // the answer of the router that has told the client

}  // namespace

bool OtherRouters::concern(CommandId command) { return protocol::command(command).has(protocol::kAllRouters); }

void OtherRouters::tell(Lane& lane, BetweenRouters said, std::string_view tail) {
  said.from = self_;
  if (std::string* const out = lane.output()) {
    protocol::append_frame(*out, protocol::FrameType::between_routers, said, tail);
  }
}

// Another one each time: a frozen node that owes nothing does not count as silent.
Lane* OtherRouters::any_node() {
  const std::vector<Lane*> nodes = links_.open_node_lanes();
  for (size_t i = 0; i < nodes.size(); ++i) {
    Lane* const node = nodes[next_node_++ % nodes.size()];
    if (!node->silent()) return node;
  }
  return nodes.empty() ? nullptr : nodes.front();
}

uint64_t OtherRouters::ask(std::span<const std::string_view> args, Caller& caller) {
  Lane* const node = any_node();
  if (node == nullptr) return 0;
  BetweenRouters said;
  said.kind = Kind::call;
  said.call = ++last_call_;
  calls_.emplace(said.call, &caller);
  tell(*node, said, request_bytes(args));
  return said.call;
}

std::string OtherRouters::execute(std::string_view request) {
  protocol::RequestParser parser;
  const bool whole = parser.parse(request) == protocol::RequestParser::State::ready && !parser.args().empty();
  const protocol::CommandSpec* const command = whole ? protocol::find_command(parser.args()) : nullptr;
  const bool fits = command != nullptr && protocol::arity_fits(*command, parser.args().size()) && concern(command->id);
  if (!fits) return protocol::error_reply("ERR another version of the router has sent this");
  std::string reply = clients_.run(0, parser.args(), protocol::RespVersion::resp2);
  return reply.size() <= kAnswerBytesMax ? reply : protocol::error_reply("ERR the answer is too long");
}

void OtherRouters::answer(Lane& lane, const BetweenRouters& call, std::string_view reply) {
  BetweenRouters answer;
  answer.kind = Kind::answer;
  answer.to = call.from;
  answer.call = call.call;
  tell(lane, answer, reply);
}

OtherRouters::Caller* OtherRouters::on_frame(Lane& lane, const BetweenRouters& said, std::string_view tail,
                                             Micros now) {
  switch (said.kind) {
    case Kind::call:
      answer(lane, said, execute(tail));
      return nullptr;
    case Kind::redirected: {
      const auto redirected = decode<protocol::Redirected>(tail);
      answer(lane, said, redirected && clients_.tell_redirected(*redirected) ? kTold : ":0\r\n");
      return nullptr;
    }
    case Kind::passed:
    case Kind::answer: {
      const auto at = calls_.find(said.call);
      if (at == calls_.end()) {
        said.kind == Kind::passed ? words_.passed(said.call, said.routers)
                                  : words_.answered(said.call, said.from, tail == kTold);
        return nullptr;
      }
      Caller* const caller = at->second;  // it may forget the call
      said.kind == Kind::passed ? caller->asked(said.routers) : caller->replied(tail);
      return caller;
    }
    case Kind::monitors:
      monitoring_[said.from] = now + kMonitorsFor;
      clients_.keep_monitored(true);
      return nullptr;
    case Kind::monitored:
      clients_.show_monitored(tail);
      return nullptr;
  }
  return nullptr;
}

void OtherRouters::send_redirected(Micros now) {
  for (protocol::Redirected& redirected : clients_.take_redirected()) {
    if (!words_.add(redirected, now)) clients_.redirect_is_broken(redirected);
  }
  for (RedirectedWords::Word& word : words_.take_due(now)) {
    if (RedirectedWords::is_lost(word, now)) {
      clients_.redirect_is_broken(word.redirected);
      continue;
    }
    BetweenRouters said;
    said.kind = Kind::redirected;
    said.to = words_.router_of(word);
    said.call = ++last_call_;
    if (Lane* const node = any_node()) tell(*node, said, encode(word.redirected));
    words_.sent(said.call, std::move(word), now);
  }
}

void OtherRouters::tick(Micros now) {
  send_redirected(now);
  if (!monitoring_.empty()) {
    const std::string lines = clients_.take_monitored();
    std::erase_if(monitoring_, [now](const auto& router) { return router.second <= now; });
    if (monitoring_.empty()) clients_.keep_monitored(false);
    Lane* const node = lines.empty() ? nullptr : any_node();
    for (const auto& [router, until] : monitoring_) {
      BetweenRouters said;
      said.kind = Kind::monitored;
      said.to = router;
      if (node != nullptr && node->unsent() < session::Clients::kMonitoredBytesMax) tell(*node, said, lines);
    }
  }
  if (!clients_.any_monitors()) {
    monitors_told_at_ = 0;
  } else if (monitors_told_at_ == 0 || now >= monitors_told_at_ + kTellEvery) {
    monitors_told_at_ = now;
    BetweenRouters said;
    said.kind = Kind::monitors;
    if (Lane* const node = any_node()) tell(*node, said, {});
  }
}

}  // namespace chainring::router
