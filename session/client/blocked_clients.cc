#include "session/client/blocked_clients.h"

#include <algorithm>

#include "base/check.h"
#include "protocol/resp.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

constexpr Micros kFirstPoll = 10 * kMicrosPerMilli;
constexpr Micros kLastPoll = 200 * kMicrosPerMilli;

}  // namespace

void BlockedClients::set_timer(ClientId client, Blocked& blocked, Micros at) {
  if (blocked.timer == at) return;
  timers_.erase({blocked.timer, client});
  blocked.timer = at;
  if (at != kNever) timers_.insert({at, client});
}

void BlockedClients::begin(ClientId client, const protocol::CommandSpec& command,
                           std::span<const std::string_view> args, const protocol::BlockingCall& call, bool polls,
                           Micros now) {
  const auto [at, added] = clients_.try_emplace(client);
  ASSERT(added, "a client waits in one command at most");
  Blocked& blocked = at->second;
  blocked.command = &command;
  blocked.args.assign(args.begin(), args.end());
  blocked.call = call;
  blocked.poll_after = polls ? kFirstPoll : 0;
  if (command.id == CommandId::xread) {
    for (size_t i = call.first_key + call.keys; i < args.size(); ++i) {
      if (args[i] == "$") blocked.unknown_ids.push_back(i);
    }
  }
  if (call.timeout != kNever) blocked.until = now + call.timeout;
  set_timer(client, blocked, blocked.until);
}

void BlockedClients::forget(ClientId client) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return;
  timers_.erase({at->second.timer, client});
  clients_.erase(at);
}

BlockedClients::Request BlockedClients::next_request(ClientId client) {
  Blocked& blocked = clients_.at(client);
  ASSERT(!blocked.under_way, "one request at a time");
  blocked.under_way = true;
  blocked.woken = false;
  set_timer(client, blocked, blocked.until);
  if (!blocked.unknown_ids.empty()) {
    const std::string& key = blocked.args[blocked.unknown_ids.back() - blocked.call.keys];
    return {&protocol::command(CommandId::xrevrange), {"XREVRANGE", key, "+", "-", "COUNT", "1"}, false};
  }
  return {blocked.command, {blocked.args.begin(), blocked.args.end()}, true};
}

// Returns false when the reply is an error.
bool BlockedClients::learn_id(Blocked& blocked, std::string_view reply) {
  protocol::ReplyValue entries;
  const protocol::ReplyExtent extent = protocol::parse_reply(reply, entries);
  using Kind = protocol::ReplyValue::Kind;
  if (extent.state != protocol::ReplyExtent::State::ready || entries.kind == Kind::error) return false;
  const bool any = !entries.items.empty() && !entries.items[0].items.empty();
  blocked.args[blocked.unknown_ids.back()] = any ? entries.items[0].items[0].text : "0-0";
  blocked.unknown_ids.pop_back();
  return true;
}

BlockedClients::Next BlockedClients::on_reply(ClientId client, std::string_view reply, Micros now) {
  Blocked& blocked = clients_.at(client);
  ASSERT(blocked.under_way, "a reply answers a request");
  blocked.under_way = false;
  if (!blocked.unknown_ids.empty()) {
    if (!learn_id(blocked, reply)) return Next::answer;
  } else if (!protocol::is_null_reply(reply)) {
    blocked.answer.clear();
    return Next::answer;
  } else if (!blocked.woken) {
    if (!blocked.answer.empty()) return Next::answer;
    if (blocked.poll_after == 0) return Next::wait;
    set_timer(client, blocked, std::min(blocked.until, now + blocked.poll_after));
    blocked.poll_after = std::min(2 * blocked.poll_after, kLastPoll);
    return Next::wait;
  }
  return blocked.answer.empty() ? Next::try_again : Next::answer;
}

bool BlockedClients::wake(ClientId client) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return false;
  if (at->second.under_way) at->second.woken = true;
  return !at->second.under_way;
}

bool BlockedClients::end(ClientId client, std::string answer) {
  Blocked& blocked = clients_.at(client);
  blocked.answer = std::move(answer);
  blocked.until = kNever;
  set_timer(client, blocked, kNever);
  return !blocked.under_way;
}

std::string BlockedClients::take_answer(ClientId client) {
  std::string answer = std::move(clients_.at(client).answer);
  forget(client);
  return answer;
}

BlockedClients::Due BlockedClients::take_due(Micros now) {
  Due due;
  while (!timers_.empty() && timers_.begin()->first <= now) {
    const ClientId client = timers_.begin()->second;
    Blocked& blocked = clients_.at(client);
    set_timer(client, blocked, kNever);
    (blocked.until <= now ? due.over : due.again).push_back(client);
  }
  return due;
}

}  // namespace chainring::session
