#include "session/client/blocked_clients.h"

#include <algorithm>
#include <map>

#include "base/text.h"
#include "session/client/connections.h"
#include "session/client/turn_line.h"
#include "session/quarantine/quarantine.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

constexpr Micros kFirstPoll = 10 * kMicrosPerMilli;
constexpr Micros kLastPoll = 200 * kMicrosPerMilli;
// Of requests that a client sends while it waits. Beyond it, they stay in its socket.
constexpr size_t kInputWhileBlockedMax = 64 * 1024;
constexpr int kWaiterProbeSeconds = 10;
// The memory of a blocking command, and that of each argument beside its text. It includes what the role keeps.
constexpr size_t kBlockedBytes = 384, kBlockedArgumentBytes = 80;

}  // namespace

void BlockedClients::set_timer(ClientId client, Blocked& blocked, Micros at) {
  if (blocked.timer == at) return;
  timers_.erase({blocked.timer, client});
  blocked.timer = at;
  if (at != kNever) timers_.insert({at, client});
}

BlockedClients::Blocked* BlockedClients::add(Client& client, const protocol::CommandSpec& command,
                                             std::span<const std::string_view> args) {
  size_t bytes = kBlockedBytes;
  for (const std::string_view arg : args) bytes += kBlockedArgumentBytes + arg.size();
  if (!connections_.has_room_for(client, bytes)) {
    connections_.answer_error(client, kNoRoomForState);
    return nullptr;
  }
  connections_.count_state(client, 0, bytes);
  const auto [at, added] = clients_.try_emplace(client.id);
  ASSERT(added, "a client waits in one command at most");
  at->second.command = &command;
  at->second.bytes = bytes;
  at->second.request = digest_of(args);
  at->second.args.assign(args.begin(), args.end());
  connections_.wait_for_reply(client, {connections_.open_position(client), Awaited::For::blocking});
  return &at->second;
}

// [waiter-leaves]: a lock should not be granted to a client whose host has died long ago.
void BlockedClients::wait_for_lock(Client& client, const protocol::CommandSpec& command,
                                   std::span<const std::string_view> args) {
  if (!std::exchange(client.state.probed, true)) env_.transport.probe_after(client.conn, kWaiterProbeSeconds);
  if (Blocked* const blocked = add(client, command, args)) send_try(client, *blocked);
  if (has(client.id)) watch_for_end(client);
}

// On a guarded connection each try is a transaction, which waits in no line [guarded-connection].
void BlockedClients::block(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
                           const protocol::BlockingCall& call) {
  if (call.keys > kKeysMax)
    return connections_.answer_error(client, concat("ERR a blocking command may name at most ", kKeysMax, " keys"));
  Blocked* const added = add(client, command, args);
  if (added == nullptr) return;
  Blocked& blocked = *added;
  blocked.call = call;
  const bool is_guarded = client.options.guarded && protocol::may_write(command);
  blocked.poll_after = is_guarded || env_.backend.must_poll(command, args) ? kFirstPoll : 0;
  if (command.id == CommandId::xread) {
    for (size_t i = call.first_key + call.keys; i < args.size(); ++i) {
      if (args[i] == "$") blocked.unknown_ids.push_back(i);
    }
  }
  if (call.timeout != kNever) blocked.until = env_.now.mono + call.timeout;
  // The first try sets the timer, so no command times out before it has looked at its keys.
  if (blocked.is_large() && (!large_.empty() || keys_in_flight_ >= kKeysInFlightMax))
    return try_soon(client.id, blocked);
  send_try(client, blocked);
}

void BlockedClients::set_under_way(Blocked& blocked, bool is_under_way) {
  if (std::exchange(blocked.under_way, is_under_way) == is_under_way || !blocked.is_large()) return;
  is_under_way ? keys_in_flight_ += blocked.call.keys : keys_in_flight_ -= blocked.call.keys;
}

void BlockedClients::forget(ClientId client) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return;
  timers_.erase({at->second.timer, client});
  set_under_way(at->second, false);
  if (Client* const found = connections_.find(client)) connections_.count_state(*found, at->second.bytes, 0);
  clients_.erase(at);
}

void BlockedClients::send_try(Client& client, Blocked& blocked) {
  ASSERT(!blocked.under_way, "one request at a time");
  const RequestDigest blamed = blocked.request;  // a reply may destroy `blocked`
  const Activity activity(blamed);
  set_under_way(blocked, true);
  blocked.woken = false;
  set_timer(client.id, blocked, blocked.until);
  const bool looks_up = !blocked.unknown_ids.empty();
  const bool looks_up_one = blocked.unknown_ids.size() == 1;
  const protocol::CommandSpec& command = looks_up_one ? protocol::command(CommandId::xrevrange) : *blocked.command;
  std::vector<std::string_view> args(blocked.args.begin(), blocked.args.end());
  if (looks_up_one) {
    args = {"XREVRANGE", args[blocked.unknown_ids.back() - blocked.call.keys], "+", "-", "COUNT", "1"};
  } else if (looks_up) {
    std::ranges::fill(std::span(args).last(blocked.call.keys), "+");  // the last entry of each stream [ask-at-once]
  }
  const std::string bytes = protocol::request_bytes(args);
  client.arrivals.restart(client.awaited->position, env_.now.mono);  // durations are those of tries
  ClientRequest request = connections_.request_of(client, client.awaited->position, command, args, bytes);
  request.blocks = !looks_up_one;
  connections_.ask(client, request);
}

// Returns false when the reply is an error.
bool BlockedClients::learn_id(Blocked& blocked, std::string_view reply) {
  protocol::ReplyValue entries;
  const protocol::ReplyExtent extent = protocol::parse_reply(reply, entries);
  using Kind = protocol::ReplyValue::Kind;
  if (extent.state != protocol::ReplyExtent::State::ready || entries.kind == Kind::error) return false;
  std::map<std::string_view, std::string_view> last_ids;  // by key
  const auto note = [&](std::string_view key, const protocol::ReplyValue& last) {
    if (!last.items.empty() && !last.items[0].items.empty()) last_ids[key] = last.items[0].items[0].text;
  };
  if (blocked.unknown_ids.size() == 1) {
    note(blocked.args[blocked.unknown_ids[0] - blocked.call.keys], entries);
  } else if (entries.kind == Kind::map) {
    for (size_t at = 0; at + 1 < entries.items.size(); at += 2) note(entries.items[at].text, entries.items[at + 1]);
  } else {
    for (const protocol::ReplyValue& stream : entries.items) {
      if (stream.items.size() == 2) note(stream.items[0].text, stream.items[1]);
    }
  }
  for (const size_t id : std::exchange(blocked.unknown_ids, {})) {
    const auto last = last_ids.find(blocked.args[id - blocked.call.keys]);
    blocked.args[id] = last == last_ids.end() ? "0-0" : last->second;
  }
  return true;
}

// Comes in the midst of the Backend's work, so the next try is later in the turn.
void BlockedClients::on_reply(Client& client, std::string_view reply) {
  Blocked& blocked = clients_.at(client.id);
  ASSERT(blocked.under_way, "a reply answers a request");
  const RequestDigest blamed = blocked.request;
  const Activity activity(blamed);
  set_under_way(blocked, false);
  if (blocked.waits_for_lock()) {
    client.arrivals.restart(client.awaited->position, env_.now.mono);  // waiting is no work
    const std::string error = blocked.answer.starts_with('-') ? std::move(blocked.answer) : std::string();
    return finish(client, !error.empty() && protocol::is_null_reply(reply) ? error : reply);
  }
  const bool looked_up = !blocked.unknown_ids.empty();
  if (looked_up ? !learn_id(blocked, reply) : !protocol::is_null_reply(reply)) return finish(client, reply);
  if (!blocked.answer.empty()) {
    gave_up_.push_back(client.id);
    return finish(client, std::exchange(blocked.answer, {}));
  }
  if (looked_up || blocked.woken) return try_soon(client.id, blocked);
  if (blocked.poll_after != 0)
    set_timer(client.id, blocked, std::min(blocked.until, env_.now.mono + blocked.poll_after));
  blocked.poll_after = std::min(2 * blocked.poll_after, kLastPoll);
  watch_for_end(client);
}

// The client's connection is read, so that its end is seen: elements must not be taken for a client that is gone.
void BlockedClients::watch_for_end(Client& client) {
  if (client.state.ended) return connections_.kill(client);
  client.state.watched_for_end = true;
  env_.transport.set_reading(client.conn, env_.transport.input(client.conn).size() < kInputWhileBlockedMax);
}

void BlockedClients::finish(Client& client, std::string_view reply) {
  forget(client.id);
  const uint64_t position = connections_.take_awaited(client).position;
  if (std::exchange(client.state.watched_for_end, false)) env_.transport.set_reading(client.conn, false);
  connections_.complete(client, position, reply);
}

bool BlockedClients::try_again(ClientId client) {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return false;
  at->second.woken = true;
  if (!at->second.under_way) try_soon(client, at->second);
  return true;
}

void BlockedClients::try_soon(ClientId client, Blocked& blocked) {
  if (!std::exchange(blocked.is_due, true)) (blocked.is_large() ? large_ : trying_).push_back(client);
}

std::vector<std::string_view> BlockedClients::request_of(ClientId client) const {
  const auto at = clients_.find(client);
  if (at == clients_.end()) return {};
  return {at->second.args.begin(), at->second.args.end()};
}

bool BlockedClients::unblock(ClientId id, std::string_view error) {
  Client* const client = connections_.find_alive(id);
  if (client == nullptr || !has(id)) return false;
  std::string answer;
  protocol::ReplyWriter reply(answer, client->options.resp);
  error.empty() ? reply.null_array() : reply.error(error);
  if (Blocked& blocked = clients_.at(id); blocked.under_way) {
    if (blocked.waits_for_lock() && blocked.answer.empty()) gave_up_.push_back(id);
    blocked.answer = std::move(answer);
    set_timer(id, blocked, kNever);
    return true;
  }
  forget(id);  // so that the Backend finds that it waits no more
  client->arrivals.restart(client->awaited->position, env_.now.mono);  // waiting is no work
  env_.backend.stop_waiting(id);
  finish(*client, answer);
  return true;
}

std::vector<ClientId> BlockedClients::oldest_first() const {
  std::vector<ClientId> ids;
  ids.reserve(clients_.size());
  for (const auto& [id, blocked] : clients_) ids.push_back(id);
  std::ranges::sort(ids);
  return ids;
}

void BlockedClients::fail_waits(bool (*is_meant)(const Blocked&)) {
  for (const ClientId id : oldest_first()) {
    Blocked& blocked = clients_.at(id);
    if (is_meant(blocked) && std::exchange(blocked.failure, protocol::errors::kClusterDown).empty())
      failing_.push_back(id);
  }
}

void BlockedClients::fail_writers(const std::function<std::string_view(ClientId)>& refusal) {
  for (const ClientId id : oldest_first()) {
    Blocked& blocked = clients_.at(id);
    const std::string_view error = blocked.command->has(protocol::kWrite) ? refusal(id) : std::string_view();
    if (!error.empty() && std::exchange(blocked.failure, error).empty()) failing_.push_back(id);
  }
}

// A try that is in flight, or that is repeated anyway, has its own timeout.
void BlockedClients::fail_waits_for_keys() {
  fail_waits([](const Blocked& blocked) { return !blocked.under_way && blocked.poll_after == 0; });
}

void BlockedClients::fail_waits_for_locks() {
  fail_waits([](const Blocked& blocked) { return blocked.waits_for_lock(); });
}

void BlockedClients::try_all_again() {
  for (const ClientId id : oldest_first()) try_again(id);
}

size_t BlockedClients::cost_of(const Blocked& blocked) {
  return (blocked.args.size() + 1) * TurnLine::kWordBytes + blocked.bytes;
}

void BlockedClients::tick(bool writes_paused) {
  for (const ClientId id : std::exchange(gave_up_, {})) env_.backend.stop_waiting(id);
  end_waits();
  send_tries(writes_paused);
}

void BlockedClients::end_waits() {
  size_t cost = 0;
  for (; !failing_.empty() && cost < TurnLine::kBudgetBytes; failing_.pop_front()) {
    const auto at = clients_.find(failing_.front());
    if (at == clients_.end() || at->second.failure.empty()) continue;  // that command has been answered meanwhile
    cost += cost_of(at->second);
    unblock(failing_.front(), at->second.failure);
  }
  while (!timers_.empty() && timers_.begin()->first <= env_.now.mono && cost < TurnLine::kBudgetBytes) {
    const ClientId client = timers_.begin()->second;
    Blocked& blocked = clients_.at(client);
    cost += cost_of(blocked);
    set_timer(client, blocked, kNever);
    blocked.until <= env_.now.mono ? unblock(client) : try_again(client);
  }
}

void BlockedClients::send_tries(bool writes_paused) {
  size_t cost = 0;
  for (size_t left = trying_.size(); left > 0 && cost < TurnLine::kBudgetBytes; --left, trying_.pop_front())
    cost += try_now(trying_.front(), writes_paused);
  cost = 0;
  for (size_t left = large_.size(); left > 0 && cost < TurnLine::kBudgetBytes && may_try_large();
       --left, large_.pop_front())
    cost += try_now(large_.front(), writes_paused);
}

size_t BlockedClients::try_now(ClientId id, bool writes_paused) {
  Client* const client = connections_.find_alive(id);
  if (client == nullptr || !has(id)) return 0;  // it has been answered meanwhile
  Blocked& blocked = clients_.at(id);
  if (!std::exchange(blocked.is_due, false)) return 0;  // its earlier command was meant
  blocked.woken = true;
  const size_t cost = cost_of(blocked);
  if (const Quarantine::Entry* const crash = env_.quarantine.find(blocked.request)) {
    unblock(id, env_.quarantine.refusal(*crash));
  } else if (writes_paused && protocol::may_write(*blocked.command)) {
    set_timer(id, blocked, std::min(blocked.until, env_.now.mono + kLastPoll));
    watch_for_end(*client);
  } else {
    send_try(*client, blocked);
  }
  return cost;
}

}  // namespace chainring::session
